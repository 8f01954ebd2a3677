//! A campaign runs a matrix of programs, options and seeds. It expands to the same plan on every
//! machine.
//!
//! - `parse` reads the campaign file, and `matrix` expands its `[[run]]` tables.
//! - `controls` adds the known-good and known-bad programs that serve as a self-check.
//! - `plan` defines the runs, and `deadlines` gives them time to recover.
//! - `swarm`, `search`, `sweep` and `harsh` draw their options from `calibration` and `profile`.
//! - `rounds` lets a part of those runs test many endings and conflicts.
//! - `schedule` decides their order, which does not affect their results.

mod calibration;
mod controls;
mod deadlines;
mod harsh;
mod matrix;
mod parse;
mod plan;
mod profile;
mod rounds;
mod schedule;
mod search;
mod swarm;
mod sweep;
#[cfg(test)]
mod tests;

pub use calibration::{Calibrator, Timing};
pub use deadlines::LONG_DEADLINE_S;
pub use parse::{schema, write_file};
pub use plan::{Campaign, MatrixCell, PlannedRun, ProgramSpec, RunBasis};
pub use profile::Profile;
pub use schedule::CampaignScheduler;
pub use sweep::{Injection, Pattern};
