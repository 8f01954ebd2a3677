//! Replay support: opens a recorded run, and compares it with a second run of the same plan.
//!
//! - `compare` compares two journals line by line.
//! - `recorded` opens a recorded run.
//! - `describe` formats journal lines for display.
//! - `report` formats the outcome, including changes to the environment.

mod compare;
mod recorded;
mod report;
mod retest;
mod seal;
mod story;

pub use compare::{Comparison, Divergence, compare_journals};
pub use recorded::{OpenRunError, RecordedRun};
pub use report::{ReplayContext, format_report, format_summary, is_reproduced};
pub use retest::RetestOutcome;

#[cfg(test)]
mod tests;
pub(crate) use seal::program_mac;
