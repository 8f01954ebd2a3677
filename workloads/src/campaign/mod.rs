//! A campaign runs a matrix of programs, options and seeds. It expands to the same plan on every
//! machine.
//!
//! - `parse` reads the campaign file, and `matrix` expands its `[[run]]` tables.
//! - `controls` adds the known-good and known-bad programs that serve as a self-check.
//! - `plan` defines the runs, and `deadlines` gives them time to recover.
//! - `swarm`, `search`, `sweep` and `harsh` draw their options from `calibration` and `profile`.
//! - `rounds` lets a part of those runs test many endings and conflicts.
//! - `guidance` steers them by earlier campaigns, and by the findings in the file of `accepted`.
//! - `schedule` decides their order, and `cost` which of them fit. Neither affects their results.
//! - `revision` lets a recorded run use its scenario as it is today.

mod accepted;
mod calibration;
mod controls;
mod cost;
mod deadlines;
mod guidance;
mod harsh;
mod matrix;
mod parse;
mod plan;
mod profile;
mod revision;
mod rounds;
mod schedule;
mod search;
mod swarm;
mod sweep;
#[cfg(test)]
mod tests;

pub use accepted::AcceptedFinding;
pub use calibration::{Calibrator, Timing};
pub use cost::{RunCosts, RunSize};
pub use deadlines::LONG_DEADLINE_S;
pub use guidance::{Guidance, pair_name};
pub use parse::{schema, write_file};
pub use plan::{Campaign, MatrixCell, PlannedRun, ProgramSpec, RunBasis};
pub use profile::Profile;
pub use revision::Revision;
pub use schedule::CampaignScheduler;
pub use sweep::{Injection, Pattern};
