//! Campaigns: programs × options × seeds, expanded to a plan that is the same on every machine.
//!
//! - `read`, `controls`: the file, and the programs that must fail and must pass.
//! - `plan`: the runs. `schedule`: their order, which changes nothing else.

mod controls;
mod plan;
mod read;
mod schedule;
#[cfg(test)]
mod tests;

pub use plan::{Campaign, Cell, PlannedRun, Subject};
pub use read::schema;
pub use schedule::Schedule;
