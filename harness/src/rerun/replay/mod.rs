//! Interprets the outcome of a replay. The `run` module opens the recorded run and compares the two
//! runs.
//!
//! - `retest`: the outcome of replaying a plan against a program that has changed.
//! - `report`: formats the outcome, including changes to the environment.
//! - `runner`: executes the replay.
//! - `regression`: runs a kept plan, also in a worker.
//! - `restore`: recreates the files that a class has deleted.

pub(crate) mod regression;
mod report;
pub(crate) mod restore;
mod retest;
pub(crate) mod runner;

pub use report::{ReplayContext, format_report, replay_verdict};
pub use retest::{NearbySchedules, RetestOutcome};

#[cfg(test)]
mod tests;
