//! Finds the turning point of a failed run: the message at which failure becomes likely.
//!
//! A continuation repeats the run up to a message and resamples everything after it. The method
//! follows the causality analysis of Antithesis.
//!
//! - `baseline`: the failed run, from which continuations are planned and judged.
//! - `search`: chooses the messages at which continuations branch off.
//! - `narrowing`: repeats the search for a bug that most continuations hit sooner or later.
//! - `report`: builds the result document and the terminal report.

mod baseline;
mod narrowing;
pub(crate) mod report;
pub(crate) mod runner;
mod search;
#[cfg(test)]
mod tests;

pub use baseline::{Baseline, Outcome, Trial};
pub use narrowing::NarrowingSearch;
pub use search::{Finding, Tally, TurningPointSearch};

/// The default limit on the number of continuations.
pub const DEFAULT_MAX_RUNS: u32 = 240;
