//! Campaign results.
//!
//! A [`Manifest`] lists the planned runs, and a [`RunRecord`] holds the result of one run.
//! [`Records`] combines the two and merges like a grow-only set. The [`CampaignDocument`] is
//! derived from the records and has no time of its own, so it does not depend on how the runs were
//! ordered, interrupted or sharded. The date and the commit are in the manifest. So is the
//! [`Memory`] of the previous campaign, and the comparison with it is in [`Changes`].

mod anomalies;
mod causes;
mod cell_result;
mod changes;
mod coverage;
mod directory;
mod document;
mod fault_table;
mod finding;
#[cfg(test)]
mod finding_tests;
mod memory;
mod migrate;
mod records;
mod run_record;
#[cfg(test)]
pub(crate) mod tests;
mod triggers;

pub use anomalies::{AnomalyCount, Category};
pub use causes::{Diagnosis, KnownFailures};
pub use cell_result::CellResult;
pub use changes::{Change, ChangeStatus, Changes};
pub use coverage::{Coverage, UntriedFaults};
pub use directory::{CampaignDir, RUNS_DIR};
pub use document::{CampaignDocument, ControlResult};
pub use fault_table::{FaultRow, InjectionOutcome, InjectionResult};
pub use finding::Finding;
pub use memory::{CellMemory, Memory, OpenFinding};
pub use records::{
    Cell, Manifest, Origin, ParseShardError, Records, Shard, TimeBudget, default_seed,
};
pub use run_record::RunRecord;
pub use triggers::Trigger;

pub use crate::run_dir::names::{CAMPAIGN_FILE, MANIFEST_FILE, RECORDS_FILE};
