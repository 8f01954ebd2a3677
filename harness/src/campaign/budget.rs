//! Keeps a campaign within its time budget.
//!
//! A run that would not fit is left out instead of shortened, so that each run is the same on every
//! machine.

use std::time::Duration;

use workloads::campaign::{RunCosts, RunSize};

use crate::os::Deadline;

/// The number of runs in a row that must be too long for a cell to end.
const MAX_MISSES: u32 = 8;
/// The time for which a run may overrun the budget, at least and as a fraction of it.
const MIN_GRACE: Duration = Duration::from_secs(10);
const GRACE_FRACTION: f64 = 0.25;

/// The time that is left, and the measured cost of each cell.
pub(super) struct Budget {
    end: Deadline,
    cells: Vec<CellBudget>,
    /// The number of runs that were left out although they might have had the whole budget.
    pub(super) oversized_runs: usize,
}

#[derive(Clone, Default)]
struct CellBudget {
    costs: RunCosts,
    has_started: bool,
    misses: u32,
}

/// The decision about a run.
pub(super) enum Admission {
    /// It starts, and is stopped at this time.
    Start(Option<Deadline>),
    /// It is left out.
    Omit,
    /// It is left out together with the remaining runs of its cell.
    CloseCell,
}

impl Budget {
    pub(super) fn new(end: Deadline, cell_count: usize) -> Self {
        Self {
            end,
            cells: vec![CellBudget::default(); cell_count],
            oversized_runs: 0,
        }
    }

    /// Decides whether a run of `cell` starts now. The first one always finishes, so that a slow
    /// server makes progress in every campaign.
    pub(super) fn admit(&mut self, cell: usize, size: RunSize) -> Admission {
        let cell = &mut self.cells[cell];
        if !std::mem::replace(&mut cell.has_started, true) {
            return Admission::Start(None);
        }

        let remaining = self.end.remaining();
        let estimate_s = cell.costs.estimate_s(size);
        if estimate_s <= remaining.as_secs_f64() {
            cell.misses = 0;
            let grace = self.end.length.mul_f64(GRACE_FRACTION).max(MIN_GRACE);
            return Admission::Start(Some(Deadline::after(remaining + grace)));
        }

        self.oversized_runs += usize::from(estimate_s > self.end.length.as_secs_f64());
        cell.misses += 1;
        if cell.misses < MAX_MISSES {
            Admission::Omit
        } else {
            Admission::CloseCell
        }
    }

    /// Records the real time of a run that has passed. One that fails may end early.
    pub(super) fn record(&mut self, cell: usize, size: RunSize, wall_ms: u64) {
        self.cells[cell].costs.push(size, wall_ms as f64 / 1e3);
    }
}

#[cfg(test)]
mod tests {
    use workloads::RunOptions;

    use super::*;

    #[test]
    fn run_starts_only_if_it_is_expected_to_fit() {
        const DAY_S: u64 = 86_400;
        let size = |time_limit| {
            RunSize::new(&RunOptions {
                time_limit,
                ..RunOptions::default()
            })
        };
        let mut budget = Budget::new(Deadline::after(Duration::from_secs(DAY_S)), 1);

        assert!(matches!(budget.admit(0, size(1.0)), Admission::Start(None)));
        budget.record(0, size(1.0), 1000 * DAY_S / 100);

        assert!(matches!(budget.admit(0, size(400.0)), Admission::Omit));
        assert!(matches!(
            budget.admit(0, size(4.0)),
            Admission::Start(Some(_))
        ));
        for _ in 1..MAX_MISSES {
            assert!(matches!(budget.admit(0, size(400.0)), Admission::Omit));
        }
        assert!(matches!(budget.admit(0, size(400.0)), Admission::CloseCell));
    }
}
