//! The results of campaigns.
//!
//! A [`Manifest`] says what is to be run, and a [`RunRecord`] how one run ended. [`Records`] are
//! both; they merge like a grow-only set. The [`CampaignDocument`] is a function of them, without
//! times, so it is the same however the runs were ordered, interrupted or sharded.

mod directory;
mod document;
mod records;
#[cfg(test)]
pub(crate) mod tests;

pub use directory::{CAMPAIGN, CampaignDir, MANIFEST, RECORDS, RUNS};
pub use document::{CampaignDocument, CellResult, ControlResult};
pub use records::{Cell, Manifest, Records, RunRecord, Shard};
