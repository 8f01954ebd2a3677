//! The run directory. It stays usable after a kill at any moment.
//!
//! Order of writing: `plan.json` and `environment.json` before the start, `history.jsonl`,
//! `journal.jsonl.zst` and `nodes/` during the run, and last, atomically, `verdict.json`.

mod error;
mod excerpt;
mod files;
mod history;
mod hold;
mod journal;
mod line;
mod lookup;
mod place;
mod tail;
mod tree;

use std::path::{Path, PathBuf};

use serde::Serialize;

pub use error::RunDirError;
pub(crate) use files::MAX_RECORD_BYTES;
use files::read_text;
pub use files::{open_regular, read_json, write_atomically, write_json};
pub use history::{HistoryReader, HistoryWriter};
pub use hold::Hold;
pub use journal::{JournalReader, JournalWriter, hash_of_journal};
pub use line::{JournalEvent, JournalLine};
pub use lookup::Wanted;
pub(crate) use place::RUN_FILES;
pub use tail::tail_of;
pub use tree::{make_ours, remove_tree};

use crate::document::{EnvironmentDocument, Evidence, VerdictDocument};

/// File name of the plan: everything that was decided before the start.
pub const PLAN: &str = "plan.json";
/// File name of the environment.
pub const ENVIRONMENT: &str = "environment.json";
/// File name of the history: every invocation and completion.
pub const HISTORY: &str = "history.jsonl";
/// File name of the journal: every message and fault.
pub const JOURNAL: &str = "journal.jsonl.zst";
/// File name of the verdict.
pub const VERDICT: &str = "verdict.json";
/// File name of the HTML report.
pub const REPORT: &str = "report.html";
/// File name of the record of how a run was shrunk to this one.
pub const SHRINK: &str = "shrink.json";
/// Directory name of the files of all nodes.
pub const NODES: &str = "nodes";
/// File name of the scenario of a cluster, as it was run.
pub const SCENARIO: &str = "scenario.toml";
/// The file that describes the workload, if it is not part of Splitbrain.
pub const WORKLOAD: &str = "workload.toml";
/// Directory name of the copies of a cluster's programs.
pub const PROGRAMS: &str = "programs";

/// The directory of one run.
#[derive(Debug, Clone)]
pub struct RunDir {
    path: PathBuf,
    /// The lock against other runs, while it is written.
    _hold: Option<Hold>,
}

impl RunDir {
    /// Creates `<root>/<workload>/<time>-<seed>` for a run that starts now, and points
    /// `<root>/latest` to it. The name gets a numeric suffix if it exists.
    pub fn create(
        root: &Path,
        workload: &str,
        now: &jiff::Zoned,
        seed: &str,
    ) -> Result<Self, RunDirError> {
        let path = place::make_unique(root, workload, now, seed)?;
        place::point_latest(root, &path);
        Ok(Self {
            _hold: Some(Hold::take(&path)?),
            path,
        })
    }

    /// Points `<root>/latest` to a run of a suite, whose directory is below that of the suite.
    /// Errors are ignored: the link is a convenience.
    pub fn point_latest(root: &Path, run: &Path) {
        place::point_latest(root, run);
    }

    /// Creates a run directory at this path. An existing one must be empty or hold only an earlier
    /// run, which is removed. One that another run is writing is refused.
    pub fn create_at(path: &Path) -> Result<Self, RunDirError> {
        let hold = Hold::take(path)?;
        place::make_fresh(path)?;
        Ok(Self {
            path: path.to_owned(),
            _hold: Some(hold),
        })
    }

    /// Opens the directory of an earlier run, complete or not.
    pub fn open(path: &Path) -> Result<Self, RunDirError> {
        if path.join(PLAN).is_file() {
            Ok(Self {
                path: path.to_owned(),
                _hold: None,
            })
        } else {
            Err(RunDirError::NoRun {
                path: path.to_owned(),
            })
        }
    }

    /// Its path.
    #[must_use]
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Creates a node's working directory, which outlives the node, and returns its path.
    pub fn make_node_dir(&self, id: &str) -> Result<PathBuf, RunDirError> {
        let path = self.path.join(NODES).join(id);
        std::fs::create_dir_all(&path).map_err(RunDirError::create(&path))?;
        Ok(path)
    }

    /// The path of a node's stderr. Its directory exists after [`Self::make_node_dir`].
    #[must_use]
    pub fn stderr_path(&self, id: &str) -> PathBuf {
        self.path.join(Self::stderr_name(id))
    }

    /// The same, relative to the run directory, for documents.
    #[must_use]
    pub fn stderr_name(id: &str) -> String {
        format!("{NODES}/{id}.stderr.log")
    }

    /// The last lines of a node's stderr; none if there is no such file.
    #[must_use]
    pub fn stderr_tail(&self, id: &str, lines: usize) -> Vec<String> {
        tail_of(&self.stderr_path(id), lines).unwrap_or_default()
    }

    /// Writes the plan. This must precede the start of any program.
    pub fn write_plan(&self, plan: &impl Serialize) -> Result<(), RunDirError> {
        write_json(&self.path.join(PLAN), plan)
    }

    /// Writes the file of a scenario or a workload ([`SCENARIO`], [`WORKLOAD`]), as it is run.
    pub fn write_file(&self, name: &str, text: &str) -> Result<(), RunDirError> {
        let path = self.path.join(name);
        std::fs::write(&path, text).map_err(RunDirError::write(&path))
    }

    /// The plan's text.
    pub fn read_plan(&self) -> Result<String, RunDirError> {
        read_text(&self.path.join(PLAN))
    }

    /// Writes the environment of the run.
    pub fn write_environment(&self, found: &EnvironmentDocument) -> Result<(), RunDirError> {
        write_json(&self.path.join(ENVIRONMENT), found)
    }

    /// Reads the environment of the run; `None` if an earlier version did not write it.
    pub fn read_environment(&self) -> Result<Option<EnvironmentDocument>, RunDirError> {
        if !self.path.join(ENVIRONMENT).is_file() {
            return Ok(None);
        }
        read_json(&self.path.join(ENVIRONMENT)).map(Some)
    }

    /// The file of the workload, if it is not part of Splitbrain.
    pub fn read_workload(&self) -> Result<Option<String>, RunDirError> {
        if !self.path.join(WORKLOAD).exists() {
            return Ok(None);
        }
        read_text(&self.path.join(WORKLOAD)).map(Some)
    }

    /// Creates the history.
    pub fn history(&self) -> Result<HistoryWriter, RunDirError> {
        HistoryWriter::create(&self.path.join(HISTORY))
    }

    /// Creates the journal.
    pub fn journal(&self) -> Result<JournalWriter, RunDirError> {
        JournalWriter::create(&self.path.join(JOURNAL))
    }

    /// Reads the history, as far as it was written.
    pub fn read_history(&self) -> Result<HistoryReader, RunDirError> {
        HistoryReader::open(&self.path.join(HISTORY))
    }

    /// Reads the journal, as far as it was written.
    pub fn read_journal(&self) -> Result<JournalReader, RunDirError> {
        JournalReader::open(&self.path.join(JOURNAL))
    }

    /// Verifies the journal by the hash in the verdict.
    ///
    /// # Errors
    /// When it was changed or cut off, or cannot be read.
    pub fn check_journal(&self, verdict: &VerdictDocument) -> Result<(), RunDirError> {
        let path = self.path.join(JOURNAL);
        // A run whose journal failed has no hash.
        if verdict.journal_hash.is_empty() {
            return Ok(());
        }
        match hash_of_journal(&path) {
            Ok(hash) if hash == verdict.journal_hash => Ok(()),
            // Corrupt compressed data has the kind `Other`.
            Err(RunDirError::Read { source, .. }) if source.kind() != std::io::ErrorKind::Other => {
                Err(RunDirError::Read { path, source })
            }
            _ => Err(RunDirError::Changed { path }),
        }
    }

    /// Quotes operations and messages from the history and the journal. Both must have been
    /// flushed.
    pub fn quote(&self, wanted: &Wanted) -> Result<Evidence, RunDirError> {
        lookup::quote(self, wanted)
    }

    /// Writes the verdict atomically, after everything else.
    pub fn write_verdict(&self, verdict: &VerdictDocument) -> Result<(), RunDirError> {
        write_json(&self.path.join(VERDICT), verdict)
    }

    /// Writes how a larger run was shrunk to this one.
    pub fn write_shrink(&self, document: &impl Serialize) -> Result<(), RunDirError> {
        write_json(&self.path.join(SHRINK), document)
    }

    /// Reads the verdict.
    pub fn read_verdict(&self) -> Result<VerdictDocument, RunDirError> {
        read_json(&self.path.join(VERDICT))
    }

    /// Whether there is a verdict; a run that was killed has none.
    #[must_use]
    pub fn has_verdict(&self) -> bool {
        self.path.join(VERDICT).exists()
    }
}

#[cfg(test)]
mod tests;
