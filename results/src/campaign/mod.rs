//! Campaign results.
//!
//! A [`Manifest`] lists the planned runs, and a [`RunRecord`] holds the result of one run.
//! [`Records`] combines the two and merges like a grow-only set. The [`CampaignDocument`] is
//! derived from the records and contains no timestamps, so it does not depend on how the runs were
//! ordered, interrupted or sharded.

mod directory;
mod document;
mod records;
#[cfg(test)]
pub(crate) mod tests;

pub use directory::{CAMPAIGN_FILE, CampaignDir, MANIFEST_FILE, RECORDS_FILE, RUNS_DIR};
pub use document::{CampaignDocument, CellResult, ControlResult};
pub use records::{Cell, Manifest, Records, RunRecord, Shard};
