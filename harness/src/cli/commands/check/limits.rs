//! The time and memory limits of a check, and its progress reports.

use std::cell::Cell;
use std::collections::VecDeque;
use std::fmt::Arguments;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::{Duration, Instant};

use checker::{Budget, Level, Verdict};

use super::CheckArgs;
use crate::cli::output::Output;

const PROGRESS_INTERVAL_S: u64 = 3;

/// The limits shared by all checks of one history. Time spent reading or waiting for input does not
/// count.
pub(super) struct CheckLimits {
    pub(super) timeout: Option<Duration>,
    memory_bytes: usize,
    spent: Cell<Duration>,
    pub(super) output: Output,
}

impl CheckLimits {
    pub(super) fn new(args: &CheckArgs, output: Output) -> Self {
        Self {
            timeout: args.timeout(),
            memory_bytes: args.search_memory.saturating_mul(1 << 20),
            spent: Cell::default(),
            output,
        }
    }

    /// Calls `check` for each level until one is violated, and returns the results.
    ///
    /// Each level has an equal share of the time, so that a hard one cannot hide the violation of
    /// an easy one. The levels that needed more then get what the others have left.
    pub(super) fn take_turns<T, E>(
        &self,
        levels: impl IntoIterator<Item = Level>,
        verdict_of: fn(&T) -> Verdict,
        mut check: impl FnMut(Level, &Self) -> Result<T, E>,
    ) -> Result<Vec<T>, E> {
        let mut queue = VecDeque::from_iter(levels);
        let mut first_turns = queue.len();
        let mut results = Vec::new();
        while let Some(level) = queue.pop_front() {
            let share = self.share(first_turns.max(1));
            let result = check(level, &share)?;
            self.spent.set(share.spent.get());
            first_turns = first_turns.saturating_sub(1);

            let verdict = verdict_of(&result);
            if verdict == Verdict::Unknown && share.is_used_up() && first_turns > 0 {
                queue.push_back(level);
                continue;
            }
            results.push(result);
            if verdict == Verdict::Invalid {
                break;
            }
        }
        Ok(results)
    }

    /// Returns limits that allow one of `count` equal parts of the remaining time.
    fn share(&self, count: usize) -> Self {
        let spent = self.spent.get();
        Self {
            timeout: self
                .timeout
                .map(|timeout| spent + timeout.saturating_sub(spent) / count as u32),
            spent: Cell::new(spent),
            ..*self
        }
    }

    pub(super) fn is_used_up(&self) -> bool {
        self.timeout
            .is_some_and(|timeout| self.spent.get() >= timeout)
    }

    /// Calls `check` with the remaining budget and adds its running time to the time spent.
    #[expect(
        clippy::disallowed_methods,
        reason = "the timeout is measured in real time"
    )]
    pub(super) fn with_budget<T>(&self, check: impl FnOnce(&Budget<'_>) -> T) -> T {
        // The callbacks must be `Sync`, so they cannot borrow `self`.
        let timeout = self.timeout;
        let output = self.output;

        let start = Instant::now();
        let spent_before = self.spent.get();
        let total_spent = || spent_before + start.elapsed();
        let is_expired = || timeout.is_some_and(|timeout| total_spent() >= timeout);

        let report_count = AtomicU64::new(0);
        let on_progress = |text: Arguments<'_>| {
            let due_count = start.elapsed().as_secs() / PROGRESS_INTERVAL_S;
            let previous_count = report_count.fetch_max(due_count, Relaxed);
            if previous_count < due_count {
                let seconds = total_spent().as_secs();
                output.info(&format!("After {seconds} s, the search has {text}."));
            }
        };

        let mut budget = Budget::new(self.memory_bytes, &is_expired);
        budget.on_progress = &on_progress;
        let result = check(&budget);
        self.spent.set(total_spent());
        result
    }

    /// Returns a hint if the time limit was reached.
    pub(super) fn advice(&self, level: Level) -> Option<String> {
        let timeout = self.timeout.filter(|_| self.is_used_up())?;

        let seconds = timeout.as_secs().max(1).saturating_mul(10);
        let alternative = if level.is_isolation() {
            "reveal the order of writes with `commit_ts` or with list appends"
        } else {
            "record a shorter history with fewer timeouts"
        };
        Some(format!("Try --timeout {seconds}, or {alternative}."))
    }
}

#[cfg(test)]
mod tests {
    use std::convert::Infallible;

    use super::*;

    const HARD: Level = Level::Serializable;
    const EASY: Level = Level::ReadYourWrites;

    /// Simulates a check of two levels with a timeout of 20 s. The first needs `hard_s` seconds to
    /// pass, and the second needs one second to reach `easy_verdict`.
    fn verdicts(hard_s: u64, easy_verdict: Verdict) -> Vec<Verdict> {
        let limits = CheckLimits {
            timeout: Some(Duration::from_secs(20)),
            memory_bytes: 0,
            spent: Cell::default(),
            output: Output::new(true, false),
        };
        let check = |level, share: &CheckLimits| {
            let needed_s = if level == HARD { hard_s } else { 1 };
            let end = share.spent.get() + Duration::from_secs(needed_s);
            share.spent.set(end.min(share.timeout.unwrap()));

            let verdict = if share.is_used_up() {
                Verdict::Unknown
            } else if level == HARD {
                Verdict::Valid
            } else {
                easy_verdict
            };
            Ok::<_, Infallible>(verdict)
        };

        let Ok(verdicts) = limits.take_turns([HARD, EASY], |verdict| *verdict, check);
        verdicts
    }

    #[test]
    fn hard_level_does_not_hide_the_violation_of_an_easy_one() {
        assert_eq!(verdicts(100, Verdict::Invalid), [Verdict::Invalid]);
    }

    #[test]
    fn level_that_runs_out_of_time_stays_unknown() {
        assert_eq!(verdicts(9, Verdict::Valid), [Verdict::Valid; 2]);
        assert_eq!(
            verdicts(100, Verdict::Valid),
            [Verdict::Valid, Verdict::Unknown]
        );
    }
}
