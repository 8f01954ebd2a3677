//! Interprets the outcome of a replay. The `run` module opens the recorded run and compares the two
//! runs.
//!
//! - `retest`: the outcome of replaying a plan against a program that has changed.
//! - `report`: formats the outcome, including changes to the environment.

mod report;
mod retest;

pub use report::{ReplayContext, format_report, replay_verdict};
pub use retest::{NearbySchedules, RetestOutcome};

#[cfg(test)]
mod tests;
