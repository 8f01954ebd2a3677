//! A run in memory, for viewers: its messages, operations, faults and logs.
//!
//! - `model`: the data; `read`: from a run directory.
//! - `evidence`: which further messages explain an anomaly.
//! - `perfetto`, `shiviz`: for the viewers of others. Our own is in `render::page`.

mod evidence;
mod model;
mod perfetto;
mod read;
mod shiviz;
#[cfg(test)]
mod tests;

pub use model::{Finding, Op, Trace};
pub use read::Extent;
pub(crate) use read::log_of;
