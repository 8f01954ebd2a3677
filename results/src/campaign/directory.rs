//! The directory of a campaign. It stays usable after a kill at any moment: records are only
//! appended, a line that was cut off is ignored, and other files are replaced atomically.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{ErrorKind, Read, Write};
use std::path::{Path, PathBuf};

use super::document::CampaignDocument;
use super::records::{Manifest, Records, RunRecord};
use crate::run_dir::{RunDirError, open_regular, read_json, write_atomically, write_json};

/// Maximum size of the records: about ten million runs.
const MAX_BYTES: u64 = 4 << 30;

/// The plan.
pub const MANIFEST: &str = "manifest.json";
/// A line for each run that has ended.
pub const RECORDS: &str = "results.jsonl";
/// The verdict.
pub const CAMPAIGN: &str = "campaign.json";
/// A directory for each run, by its id.
pub const RUNS: &str = "runs";

/// The directory at a path.
#[derive(Debug, Clone, Copy)]
pub struct CampaignDir<'a>(pub &'a Path);

impl CampaignDir<'_> {
    /// The directory of a run.
    #[must_use]
    pub fn run(self, id: &str) -> PathBuf {
        self.0.join(RUNS).join(id)
    }

    /// Reads the plan.
    ///
    /// # Errors
    /// When this is no directory of a campaign.
    pub fn manifest(self) -> Result<Manifest, RunDirError> {
        read_json(&self.0.join(MANIFEST))
    }

    /// Reads the plan and all whole records.
    ///
    /// # Errors
    /// When this is no directory of a campaign, or cannot be read.
    pub fn read(self) -> Result<Records, RunDirError> {
        let mut records = Records {
            manifest: self.manifest()?,
            runs: BTreeMap::new(),
        };
        let path = self.0.join(RECORDS);
        let mut bytes = Vec::new();
        match open_regular(&path, MAX_BYTES).and_then(|mut file| file.read_to_end(&mut bytes)) {
            Err(error) if error.kind() != ErrorKind::NotFound => {
                return Err(RunDirError::read(&path)(error));
            }
            _ => {}
        }
        let text = String::from_utf8_lossy(&bytes);
        text.lines()
            .filter_map(|line| serde_json::from_str(line).ok())
            .for_each(|run| records.add(run));
        Ok(records)
    }

    /// Writes the plan, the records in its order, and the verdict.
    ///
    /// # Errors
    /// When a file cannot be written.
    pub fn write(self, records: &Records) -> Result<CampaignDocument, RunDirError> {
        write_json(&self.0.join(MANIFEST), &records.manifest)?;
        let mut lines = Vec::new();
        records
            .runs
            .values()
            .for_each(|record| lines.extend(line(record)));
        write_atomically(&self.0.join(RECORDS), &lines)?;
        let document = CampaignDocument::of(records);
        write_json(&self.0.join(CAMPAIGN), &document)?;
        Ok(document)
    }

    /// Appends a record by a single write.
    ///
    /// # Errors
    /// When the file cannot be written.
    pub fn append(self, record: &RunRecord) -> Result<(), RunDirError> {
        let path = self.0.join(RECORDS);
        let file = File::options().append(true).open(&path);
        file.and_then(|mut file| file.write_all(&line(record)))
            .map_err(RunDirError::write(&path))
    }

    /// The verdict of the last campaign of the same name beside it that began earlier and ended.
    #[must_use]
    pub fn previous(self, own: &Manifest) -> Option<CampaignDocument> {
        let path = self.0.canonicalize().ok()?;
        let mut earlier: Vec<PathBuf> = fs::read_dir(path.parent()?)
            .ok()?
            .flatten()
            .map(|entry| entry.path())
            .collect();
        earlier.retain(|other| *other < path);
        earlier.sort_unstable();
        let is_like = |other: Manifest| {
            (&other.name, other.shard) == (&own.name, own.shard)
                && other.missing_shards().is_empty()
        };
        let last = earlier
            .iter()
            .rfind(|other| CampaignDir(other).manifest().is_ok_and(is_like))?;
        read_json(&last.join(CAMPAIGN)).ok()
    }
}

fn line(record: &RunRecord) -> Vec<u8> {
    let mut line = serde_json::to_vec(record).unwrap_or_default();
    line.push(b'\n');
    line
}
