//! Compares two runs of the same plan.
//!
//! - `compare`: two journals, line by line.
//! - `recorded`: a recorded run, opened for a replay.
//! - `story`: describes a line of the journal.
//! - `report`: the outcome as text, with changes of the environment.

mod compare;
mod recorded;
mod report;
mod retest;
mod seal;
mod story;

pub use compare::{Comparison, Divergence, compare};
pub use recorded::{Recorded, RecordedError};
pub use report::{Circumstances, in_a_sentence, is_same, report};
pub use retest::Retest;

#[cfg(test)]
mod tests;
pub(crate) use seal::seal;
