//! An in-memory trace of a run for the HTML viewer: its messages, operations, faults and logs.
//!
//! - `model` defines the data, and `read` loads it from a run directory.
//! - `evidence` finds further messages that explain an anomaly.

mod evidence;
mod excerpt;
mod model;
mod read;
#[cfg(test)]
mod tests;

pub(crate) use excerpt::ExcerptRow;
pub(crate) use model::Sample;
pub use model::{Op, Timings, Trace};
