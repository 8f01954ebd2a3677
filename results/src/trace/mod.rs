//! An in-memory trace of a run for the HTML viewer: its messages, operations, faults and logs.
//!
//! `model` defines the data, and `read` loads it from a run directory.

mod model;
mod read;
#[cfg(test)]
mod tests;

pub(crate) use model::Sample;
pub use model::{Op, Timings, Trace};
