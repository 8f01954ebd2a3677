//! Time, memory and step limits. The searches, witness minimization and consistency level checks
//! for one report all share one budget.

use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

/// Limits on the time, memory and work of a check.
///
/// Work is counted in steps. A step examines one item and takes a few nanoseconds. Unlike a
/// timeout, a step limit stops the work at the same point on every machine. Only
/// [`Self::with_timeout`] reads a clock.
#[derive(Clone, Copy)]
pub struct Budget<'a> {
    /// The approximate limit on peak memory use, in bytes.
    pub memory_bytes: usize,
    /// A callback that returns `true` once the time limit is reached. It is polled regularly.
    pub is_timed_out: &'a (dyn Fn() -> bool + Sync),
    /// A callback that gets a description of the progress of a search. It is called very often.
    pub on_progress: &'a (dyn Fn(std::fmt::Arguments<'_>) + Sync),
    /// Remaining steps, if there is a limit.
    pub(crate) steps: Option<&'a StepCounter<'a>>,
}

impl Default for Budget<'_> {
    fn default() -> Self {
        Budget::DEFAULT
    }
}

impl std::fmt::Debug for Budget<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Budget")
            .field("memory_bytes", &self.memory_bytes)
            .field("remaining_steps", &self.remaining_steps())
            .finish_non_exhaustive()
    }
}

/// One call of `Budget::run_trial` may use at most 1 / `TRIAL_STEP_DIVISOR` of the remaining steps.
const TRIAL_STEP_DIVISOR: u64 = 64;
/// Maximum memory for one call of `Budget::run_trial`. Most trials need almost none, and the rest
/// are not worth finishing.
const MAX_TRIAL_MEMORY_BYTES: usize = 64 << 20;

/// A counter of remaining steps. Steps spent here are also deducted from the parent counter.
pub(crate) struct StepCounter<'a> {
    remaining: AtomicU64,
    parent: Option<&'a Self>,
}

/// The resource that ran out before a check could finish.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Exhausted {
    /// [`Budget::is_timed_out`] returned `true`.
    Time,
    /// Memory use exceeded [`Budget::memory_bytes`].
    Memory,
    /// The limit set by [`Budget::with_step_limit`] was reached.
    Steps,
}

impl Exhausted {
    /// Returns a user-facing explanation of why the result is unknown.
    #[must_use]
    pub fn reason(self) -> &'static str {
        match self {
            Self::Time => "the time limit was reached",
            Self::Memory => "the memory limit was reached",
            Self::Steps => "the search reached its step limit",
        }
    }
}

impl<'a> Budget<'a> {
    /// A budget of 1 GiB of memory, with no time or step limit.
    pub const DEFAULT: Budget<'static> = Budget::new(1 << 30, &|| false);

    /// Creates a budget with memory and time limits, but no step limit.
    #[must_use]
    pub const fn new(memory_bytes: usize, is_timed_out: &'a (dyn Fn() -> bool + Sync)) -> Self {
        Self {
            memory_bytes,
            is_timed_out,
            on_progress: &|_| {},
            steps: None,
        }
    }

    /// Spends `steps` steps. Returns `false` if the step limit or the time limit is reached.
    #[must_use]
    pub fn try_spend(&self, steps: u64) -> bool {
        self.spend(steps, 0).is_none()
    }

    /// Spends `steps` steps and checks all limits, given that `bytes` bytes of memory are in use.
    /// Returns the exhausted resource, if any.
    #[must_use]
    pub fn spend(&self, steps: u64, bytes: usize) -> Option<Exhausted> {
        // Each counter passes on to its parent only the steps that it could deduct itself.
        let mut deducted_steps = steps;
        for counter in self.counters() {
            deducted_steps = counter.take(deducted_steps);
        }

        if deducted_steps < steps {
            Some(Exhausted::Steps)
        } else if bytes > self.memory_bytes {
            Some(Exhausted::Memory)
        } else if (self.is_timed_out)() {
            Some(Exhausted::Time)
        } else {
            None
        }
    }

    /// Returns the number of remaining steps, or `u64::MAX` if there is no step limit.
    #[must_use]
    pub fn remaining_steps(&self) -> u64 {
        self.counters()
            .map(|counter| counter.remaining.load(Relaxed))
            .min()
            .unwrap_or(u64::MAX)
    }

    /// Returns the step counters of this budget and of those around it, innermost first.
    fn counters(&self) -> impl Iterator<Item = &'a StepCounter<'a>> {
        std::iter::successors(self.steps, |counter| counter.parent)
    }

    /// Runs `work` as a trial: one of many attempts, such as the checks during witness
    /// minimization. It gets a small fraction of the remaining budget, so that it cannot starve the
    /// others.
    pub(crate) fn run_trial<T>(&self, work: impl FnOnce(&Budget<'_>) -> T) -> T {
        let budget = Budget {
            memory_bytes: self.memory_bytes.min(MAX_TRIAL_MEMORY_BYTES),
            ..*self
        };
        budget.with_step_limit(self.remaining_steps() / TRIAL_STEP_DIVISOR, work)
    }

    /// Runs `work` with a nested budget that also ends after `timeout`.
    ///
    /// ```
    /// # use splitbrain_checker::Budget;
    /// # use std::time::Duration;
    /// assert!(!Budget::DEFAULT.with_timeout(Duration::ZERO, |budget| budget.try_spend(1)));
    /// ```
    #[expect(clippy::disallowed_methods, reason = "the caller asks for a timeout")]
    pub fn with_timeout<T>(&self, timeout: Duration, work: impl FnOnce(&Budget<'_>) -> T) -> T {
        let start = Instant::now();
        work(&Budget {
            is_timed_out: &|| start.elapsed() >= timeout || (self.is_timed_out)(),
            ..*self
        })
    }

    /// Runs `work` with a nested budget of at most `steps` steps. The steps that it spends also
    /// count against this budget.
    pub fn with_step_limit<T>(&self, steps: u64, work: impl FnOnce(&Budget<'_>) -> T) -> T {
        let counter = StepCounter {
            remaining: AtomicU64::new(steps),
            parent: self.steps,
        };
        work(&Budget {
            steps: Some(&counter),
            ..*self
        })
    }
}

impl StepCounter<'_> {
    /// Deducts up to `steps` steps and returns the number deducted. A request that is too large
    /// drains the counter, so that all later work stops too.
    fn take(&self, steps: u64) -> u64 {
        let subtract = |left: u64| Some(left.saturating_sub(steps));
        let before = self.remaining.try_update(Relaxed, Relaxed, subtract);
        before.map_or(0, |before| before.min(steps))
    }
}
