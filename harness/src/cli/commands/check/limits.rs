//! The time and memory limits of a check, and its progress reports.

use std::cell::Cell;
use std::fmt::Arguments;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::{Duration, Instant};

use checker::{Budget, Level};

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
            timeout: args.timeout_s().map(Duration::from_secs),
            memory_bytes: args.memory_limit.saturating_mul(1 << 20),
            spent: Cell::default(),
            output,
        }
    }

    /// Returns limits that allow one of `count` equal parts of the remaining time.
    pub(super) fn share(&self, count: usize) -> Self {
        let spent = self.spent.get();
        Self {
            timeout: self
                .timeout
                .map(|timeout| spent + timeout.saturating_sub(spent) / count as u32),
            spent: Cell::new(spent),
            ..*self
        }
    }

    /// Adds the time that was spent within a [`share`](Self::share).
    pub(super) fn charge(&self, share: &Self) {
        self.spent.set(share.spent.get());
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
