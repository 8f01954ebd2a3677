//! An in-memory trace of a run for viewers: its messages, operations, faults and logs.
//!
//! - `model` defines the data, and `read` loads it from a run directory.
//! - `evidence` finds further messages that explain an anomaly.
//! - `perfetto` exports to the Perfetto viewer. The built-in viewer is in `render::html`.

mod evidence;
mod model;
mod perfetto;
mod read;
#[cfg(test)]
mod tests;

pub(crate) use model::Sample;
pub use model::{Op, Timings, Trace};
pub use read::MessageLimit;
