//! The on-disk layout of a campaign. It survives a kill at any point: records are appended, a
//! cut last line is ignored, and all other writes are atomic replacements.

use std::fs::File;
use std::io::{self, BufReader, ErrorKind, Write};
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::changes::Changes;
use super::document::{CampaignDocument, StoredVerdicts};
use super::memory::Memory;
use super::migrate;
use super::records::{Manifest, Records};
use super::run_record::RunRecord;
use crate::document::VerdictDocument;
use crate::run_dir::names::{CAMPAIGN_FILE, CHANGES_FILE, MANIFEST_FILE, RECORDS_FILE};
use crate::run_dir::{
    RunDirError, check_format, is_present, open_regular_file, read_json, read_line, read_text,
    read_verdict, readable_entries, resolve_subdir, write_atomically, write_json,
};

/// The maximum size of the records file, enough for about ten million runs.
const MAX_RECORDS_BYTES: u64 = 4 << 30;

/// The name of the directory that contains the run directories, each named after its run ID.
pub const RUNS_DIR: &str = "runs";

/// The format of the manifest and the records.
const FORMAT: &str = "splitbrain/campaign-manifest/1";

/// The contents of [`MANIFEST_FILE`]. It is read in two parts, because a flattened field cannot be
/// deserialized if it has a float and `serde_json` uses arbitrary precision.
#[derive(Serialize, Deserialize)]
struct StoredManifest<M> {
    /// A manifest without this field has version 1.
    schema: Option<String>,
    #[serde(flatten)]
    manifest: M,
    /// The number of records when the file was written. With a time budget, nothing else reveals
    /// that some were lost.
    #[serde(default)]
    record_count: usize,
}

/// A handle to the campaign directory at the given path.
#[derive(Debug, Clone, Copy)]
pub struct CampaignDir<'a>(pub &'a Path);

impl CampaignDir<'_> {
    /// Returns the path of the directory for run `id`.
    #[must_use]
    pub fn run_path(self, id: &str) -> PathBuf {
        self.0.join(RUNS_DIR).join(id)
    }

    /// Reads the verdict of run `id`.
    pub(crate) fn read_verdict(self, id: &str) -> Result<VerdictDocument, RunDirError> {
        let dir = resolve_subdir(self.0, Path::new(RUNS_DIR).join(id))?;
        read_verdict(&dir)
    }

    /// Reads the manifest.
    ///
    /// # Errors
    ///
    /// Fails if the manifest is missing or invalid.
    pub fn read_manifest(self) -> Result<Manifest, RunDirError> {
        Ok(self.read_stored_manifest()?.manifest)
    }

    fn read_stored_manifest(self) -> Result<StoredManifest<Manifest>, RunDirError> {
        let path = self.0.join(MANIFEST_FILE);
        let text = read_text(&path)?;
        let corrupt = |source| RunDirError::Parse {
            path: path.clone(),
            source,
        };

        let stored: StoredManifest<()> =
            serde_json::from_slice(text.as_bytes()).map_err(corrupt)?;
        check_format(&path, stored.schema.as_deref().unwrap_or(FORMAT), FORMAT)?;
        let manifest: Manifest = serde_json::from_slice(text.as_bytes())
            .or_else(|error| migrate::manifest(&text).ok_or(error))
            .map_err(corrupt)?;
        manifest
            .validate()
            .map_err(|reason| corrupt(serde::de::Error::custom(reason)))?;
        Ok(StoredManifest {
            schema: stored.schema,
            manifest,
            record_count: stored.record_count,
        })
    }

    /// Reads the manifest and the run records. A campaign that has lost records counts as
    /// unfinished.
    ///
    /// # Errors
    ///
    /// Fails if the manifest is missing or invalid, or if the records file exists but cannot be
    /// read. Also fails if [`RUNS_DIR`] leads elsewhere, because a merge reads from it and a resume
    /// writes to it.
    pub fn read(self) -> Result<Records, RunDirError> {
        resolve_subdir(self.0, RUNS_DIR)?;
        let stored = self.read_stored_manifest()?;
        let mut records = Records::new(stored.manifest);
        let path = self.0.join(RECORDS_FILE);
        if let Err(error) = read_runs(&path, &mut records)
            && error.kind() != ErrorKind::NotFound
        {
            return Err(RunDirError::read(&path)(error));
        }
        migrate::complete_faults(&mut records);

        if records.runs.len() < stored.record_count {
            records.manifest.ended.clear();
        }
        Ok(records)
    }

    /// Returns the result of `records`. A finished campaign keeps the verdicts that it has stored.
    pub(crate) fn read_result(self, records: &Records) -> Result<CampaignDocument, RunDirError> {
        let mut document = CampaignDocument::from_records(records);
        let path = self.0.join(CAMPAIGN_FILE);
        let is_finished = !records.manifest.ended.is_empty() && records.damaged_lines.is_empty();
        if is_finished && is_present(&path) {
            read_json::<StoredVerdicts>(&path)?.apply_to(&mut document);
        }
        Ok(document)
    }

    /// Writes the manifest, the records sorted by cell and run number, and the campaign's verdict.
    /// Returns the verdict.
    ///
    /// # Errors
    ///
    /// Fails if a file cannot be written.
    pub fn write(self, records: &Records) -> Result<CampaignDocument, RunDirError> {
        let stored = StoredManifest {
            schema: Some(FORMAT.to_owned()),
            manifest: &records.manifest,
            record_count: records.runs.len(),
        };
        write_json(&self.0.join(MANIFEST_FILE), &stored)?;

        let mut lines = Vec::new();
        for record in records.runs.values() {
            lines.extend(to_json_line(record));
        }
        write_atomically(&self.0.join(RECORDS_FILE), &lines)?;

        let document = CampaignDocument::from_records(records);
        write_json(&self.0.join(CAMPAIGN_FILE), &document)?;
        Ok(document)
    }

    /// Appends a record to the records file in a single write.
    ///
    /// # Errors
    ///
    /// Fails if the file does not exist or cannot be written.
    pub fn append(self, record: &RunRecord) -> Result<(), RunDirError> {
        let path = self.0.join(RECORDS_FILE);
        File::options()
            .append(true)
            .open(&path)
            .and_then(|mut file| file.write_all(&to_json_line(record)))
            .map_err(RunDirError::write(&path))
    }

    /// Finds the most recent campaign that started before that of `manifest`, has the same name and
    /// shard, and is complete. Searches `others` and the siblings of `own_dir`, which need not
    /// exist.
    #[must_use]
    pub fn find_previous(
        own_dir: Option<&Path>,
        manifest: &Manifest,
        others: Vec<PathBuf>,
    ) -> Option<PathBuf> {
        let resolve = |dir: &Path| {
            dir.canonicalize()
                .or_else(|_| std::path::absolute(dir))
                .ok()
        };
        let own_dir = own_dir.and_then(resolve);
        let parent = own_dir.as_deref().and_then(Path::parent);
        let siblings = parent
            .into_iter()
            .flat_map(readable_entries)
            .map(|entry| entry.path());

        let mut earlier = Vec::new();
        for dir in siblings.chain(others) {
            let Ok(other) = CampaignDir(&dir).read_manifest() else {
                continue;
            };
            let is_comparable = other.name == manifest.name
                && other.shard == manifest.shard
                && other.origin.date < manifest.origin.date
                && other.missing_shards().is_empty();
            if is_comparable && resolve(&dir) != own_dir {
                earlier.push((other.origin, dir));
            }
        }

        let (_origin, latest_dir) = earlier.into_iter().max()?;
        Some(latest_dir)
    }

    /// Compares `records` with the state after the `previous` campaign, and saves the result.
    ///
    /// # Errors
    ///
    /// Fails if the file cannot be written.
    pub fn write_changes(self, records: &Records, previous: &Memory) -> Result<(), RunDirError> {
        write_json(&self.0.join(CHANGES_FILE), &Changes::new(previous, records))
    }

    /// Reads the comparison with the previous campaign, if there is one.
    #[must_use]
    pub fn read_changes(self) -> Option<Changes> {
        read_json(&self.0.join(CHANGES_FILE)).ok()
    }
}

/// Adds the lines of a records file to `records`.
fn read_runs(path: &Path, records: &mut Records) -> io::Result<()> {
    let mut reader = BufReader::new(open_regular_file(path, MAX_RECORDS_BYTES)?);
    let mut line = Vec::new();
    for number in 1.. {
        read_line(&mut reader, &mut line)?;
        if line.is_empty() {
            break;
        }

        let record = serde_json::from_slice(&line).ok();
        match record.or_else(|| migrate::record(&line)) {
            Some(record) if records.accepts(&record) => records.insert(record),
            // A kill or a full disk has cut the last line.
            None if !line.ends_with(b"\n") => {}
            _ => records.damaged_lines.push(number),
        }
    }
    Ok(())
}

fn to_json_line(record: &RunRecord) -> Vec<u8> {
    let mut line = crate::json::to_line(record)
        .expect("records are serializable")
        .into_bytes();
    line.push(b'\n');
    line
}
