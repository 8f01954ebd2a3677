//! Budgets of time, memory and steps. All work for one judgement shares one budget: searches,
//! evidence and levels.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

/// Limits of time, memory and work.
///
/// Work is counted in steps. A step looks at one item and takes some nanoseconds, so that a limit
/// of steps ends the work at the same point on any machine. The caller measures the time, because a
/// library has no clock.
#[derive(Clone, Copy)]
pub struct Budget<'a> {
    /// Maximum memory in use at one time, approximately.
    pub memory_bytes: usize,
    /// Called regularly. Returns whether the time is over.
    pub is_over: &'a (dyn Fn() -> bool + Sync),
    /// Remaining steps, if there is a limit.
    pub(crate) steps: Option<&'a Steps<'a>>,
}

/// A trial may use 1 / `TRIALS` of the remaining steps.
const TRIALS: u64 = 64;
/// Maximum memory of a trial. Most trials need almost none, and the others are not worth it.
const TRIAL_MEMORY_BYTES: usize = 64 << 20;

/// Remaining steps, perhaps a share of others.
pub(crate) struct Steps<'a> {
    left: AtomicU64,
    parent: Option<&'a Self>,
}

/// The resource that a budget lacks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Exhausted {
    /// Time: [`Budget::is_over`] returned true.
    Time,
    /// Memory: [`Budget::memory_bytes`].
    Memory,
    /// Steps: [`Budget::share`].
    Steps,
    /// Slots: more operations are pending at once than a search has slots for, 2048.
    Room,
}

impl Exhausted {
    /// The reason why something is undecided, for reports.
    #[must_use]
    pub fn reason(self) -> &'static str {
        match self {
            Self::Time => "the time limit was reached (--timeout)",
            Self::Memory => "the memory limit was reached (--memory)",
            Self::Steps => "the search reached its step limit",
            Self::Room => "more than 2048 operations are pending at once",
        }
    }
}

impl<'a> Budget<'a> {
    /// One gigabyte of memory, without a limit of time or steps.
    pub const AMPLE: Budget<'static> = Budget::new(1 << 30, &|| false);

    /// A budget of memory and time, without a limit of steps.
    #[must_use]
    pub const fn new(memory_bytes: usize, is_over: &'a (dyn Fn() -> bool + Sync)) -> Self {
        Self {
            memory_bytes,
            is_over,
            steps: None,
        }
    }

    /// Takes this number of steps. Returns whether the budget still allows them.
    #[must_use]
    pub fn allows(&self, steps: u64) -> bool {
        self.exhausted(steps, 0).is_none()
    }

    /// Takes this number of steps. Returns what is lacking, with `bytes` of memory in use.
    #[must_use]
    pub fn exhausted(&self, steps: u64, bytes: usize) -> Option<Exhausted> {
        // A share takes no more steps from its parent than it has left.
        let all = std::iter::successors(self.steps, |steps| steps.parent);
        let taken = all.fold(steps, |steps, limited| limited.take(steps));
        if taken < steps {
            Some(Exhausted::Steps)
        } else if bytes > self.memory_bytes {
            Some(Exhausted::Memory)
        } else {
            (self.is_over)().then_some(Exhausted::Time)
        }
    }

    /// Number of remaining steps.
    #[must_use]
    pub fn left(&self) -> u64 {
        let all = std::iter::successors(self.steps, |steps| steps.parent);
        let left = all.map(|steps| steps.left.load(Relaxed));
        left.min().unwrap_or(u64::MAX)
    }

    /// Runs one of several trials. It may use only a small part of what is left, so that the others
    /// have some.
    pub(crate) fn trial<T>(&self, work: impl FnOnce(&Budget<'_>) -> T) -> T {
        let budget = Budget {
            memory_bytes: self.memory_bytes.min(TRIAL_MEMORY_BYTES),
            ..*self
        };
        budget.share(self.left() / TRIALS, work)
    }

    /// Runs work that may take at most this number of steps.
    pub fn share<T>(&self, steps: u64, work: impl FnOnce(&Budget<'_>) -> T) -> T {
        let steps = Steps {
            left: AtomicU64::new(steps),
            parent: self.steps,
        };
        work(&Budget {
            steps: Some(&steps),
            ..*self
        })
    }
}

impl Steps<'_> {
    /// Takes this number of steps, or all that are left, so that no later work continues where this
    /// had to stop. Returns the number taken.
    fn take(&self, steps: u64) -> u64 {
        let left = |left: u64| Some(left.saturating_sub(steps));
        let before = self.left.fetch_update(Relaxed, Relaxed, left);
        before.map_or(0, |before| before.min(steps))
    }
}
