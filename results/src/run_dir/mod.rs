//! The directory that stores the files of a run. It stays readable if the harness is killed at any
//! point.
//!
//! Files are written in this order:
//!
//! 1. `plan.json` and `environment.json`, before the run starts.
//! 2. `history.jsonl`, `journal.jsonl.zst` and `nodes/`, during the run.
//! 3. `verdict.json`, atomically, after the run.

mod create;
mod error;
mod events;
mod excerpt;
mod faults;
mod file_operations;
mod files;
mod format;
mod header;
mod history;
mod journal;
mod line;
mod link;
mod lock;
mod lookup;
pub(crate) mod names;
mod node_log;
mod outputs;
mod own_files;
mod remove;
mod sequence;
mod stored;
mod traffic;
mod trim;
mod usage;
mod validate;
mod walk;

use std::path::{Path, PathBuf};

use checker::Verdict;
use serde::Serialize;
use workloads::event::RUN_FORMAT;

use crate::document::{EnvironmentDocument, Evidence, VerdictDocument};
pub(crate) use create::world_readable_permissions;
pub use create::{IGNORE_FILE, IGNORE_TEXT, LATEST_LINK, create_unique_dir};
pub use error::RunDirError;
pub use events::{EventReader, EventWriter, RecordingSummary};
pub use files::{
    MAX_LOG_FILE_BYTES, is_temporary, open_regular_file, read_json, read_text, resolve_subdir,
    write_atomically, write_json,
};
pub(crate) use files::{is_present, read_line, readable_entries};
pub use format::read_schema;
pub(crate) use format::{check_format, read_document};
pub use history::HistoryReader;
pub use journal::{JournalReader, hash_journal};
pub(crate) use line::JournalEvent;
pub use line::JournalLine;
pub use link::link_tree;
pub use lock::DirLock;
pub use lookup::EvidenceQuery;
pub use names::PROGRAMS_ARCHIVE;
pub use node_log::OutputLine;
pub(crate) use node_log::{MAX_TOTAL_LOG_BYTES, read_output, read_timestamped_log};
pub use outputs::{SAVED_SUFFIX, retain_files, save_files};
pub use own_files::{OwnFiles, ResultKind, remove_result, remove_run};
pub(crate) use own_files::{RUN_FILES, list, remove_if_empty};
pub use remove::{make_writable, remove_tree};
pub(crate) use stored::locate_grade;
pub use stored::{START_DIR, read_verdict, replay_command, write_verdict};
pub use trim::{omit_to_size, remove_and_list, trim_to_size};
pub use usage::{SizeError, check_size, disk_usage, tree_entries};
pub(crate) use validate::validate_history_line;
pub use walk::walk_tree;

/// File name of the plan, which holds everything that is decided before the run starts.
pub const PLAN_FILE: &str = "plan.json";
/// File name of the document that describes the machine and the software versions.
pub const ENVIRONMENT_FILE: &str = "environment.json";
/// The list of the files that were deleted to save space.
pub const REMOVED_FILE: &str = "removed.txt";
/// File name of the history: every invocation and completion.
pub const HISTORY_FILE: &str = "history.jsonl";
/// File name of the journal: every message and fault.
pub const JOURNAL_FILE: &str = "journal.jsonl.zst";
/// File name of the verdict.
pub const VERDICT_FILE: &str = "verdict.json";
/// File name of the HTML report.
pub const REPORT_FILE: &str = "report.html";
/// File name of the shrink log, which records how a larger run was reduced to this one.
pub const SHRINK_FILE: &str = "shrink.json";
/// Name of the directory that holds the smallest run with the same failure.
pub const SHRUNK_DIR: &str = "shrunk";
/// The end of the name of the directory next to a run that has the result of `shrink`.
pub const SHRUNK_SUFFIX: &str = "-shrunk";
/// Name of the directory of the plan that is being tried in the search for that run.
pub const CANDIDATE_DIR: &str = "shrunk~";
/// Name of the directory that holds the nodes' logs, and the files that they have changed.
pub const NODES_DIR: &str = "nodes";
/// File name of the copy of the scenario, in a cluster run.
pub const SCENARIO_FILE: &str = "scenario.toml";
/// File name of the copy of a custom workload. Runs of built-in workloads do not have one.
pub const WORKLOAD_FILE: &str = "workload.toml";
/// Name of the directory that holds a copy of the project. A run keeps only the changed files.
pub const PROGRAMS_DIR: &str = "programs";

/// A handle to the directory that stores the files of one run.
#[derive(Debug, Clone)]
pub struct RunDir {
    path: PathBuf,
    /// Keeps other runs from writing to the directory. `None` if it was opened for reading.
    _lock: Option<DirLock>,
}

/// Returns whether the run in `dir` still has its journal and its history. A campaign or a class
/// deletes some to save space.
#[must_use]
pub fn has_recording(dir: &Path) -> bool {
    is_present(&dir.join(JOURNAL_FILE)) && is_present(&dir.join(HISTORY_FILE))
}

/// Returns the run that contains `dir` as its shrunk run, or else `dir`. A new directory belongs
/// next to that one, where `list runs` and `prune` find it.
#[must_use]
pub fn outermost_run(dir: &Path) -> &Path {
    match dir.parent() {
        Some(parent) if dir.ends_with(SHRUNK_DIR) && is_present(&parent.join(PLAN_FILE)) => parent,
        _ => dir,
    }
}

impl RunDir {
    /// Creates and locks `<root>/<workload>/<time>-<seed>`, and points `<root>/latest` to it.
    ///
    /// A numeric suffix is appended if the directory already exists.
    pub fn create(
        root: &Path,
        workload: &str,
        now: &jiff::ZonedDateTime,
        seed: &str,
    ) -> Result<Self, RunDirError> {
        let path = create_unique_dir(root, workload, now, seed)?;
        create::update_latest_link(root, &path);
        Ok(Self {
            _lock: Some(DirLock::acquire(&path)?),
            path,
        })
    }

    /// Points the symlink `<root>/latest` to `run`, which must be below `root`.
    ///
    /// Suites use this for their runs, which are nested in the suite's directory. Errors are
    /// ignored, because the link is only a convenience.
    pub fn update_latest_link(root: &Path, run: &Path) {
        create::update_latest_link(root, run);
    }

    /// Creates and locks a run directory at `path`, removing the files of any earlier run.
    ///
    /// # Errors
    ///
    /// Fails if another file is in the way of those of a run, if another run is writing to it,
    /// or on an I/O error.
    pub fn create_at(path: &Path) -> Result<Self, RunDirError> {
        let lock = DirLock::acquire(path)?;
        create::remove_previous_run(path)?;
        Ok(Self {
            path: path.to_owned(),
            _lock: Some(lock),
        })
    }

    /// Opens the directory of an earlier run, which may be incomplete.
    ///
    /// # Errors
    ///
    /// Fails if the directory has no readable `plan.json`, or is not in the current [`RUN_FORMAT`].
    pub fn open(path: &Path) -> Result<Self, RunDirError> {
        let path = path.to_owned();
        if !is_present(&path.join(PLAN_FILE)) {
            return Err(RunDirError::NotARunDir { path });
        }
        match read_schema(&path.join(PLAN_FILE))? {
            Some(format) if format == RUN_FORMAT => Ok(Self { path, _lock: None }),
            format => Err(RunDirError::UnsupportedFormat {
                path,
                expected: RUN_FORMAT,
                format,
            }),
        }
    }

    /// Returns the path of the directory.
    #[must_use]
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Returns the canonical path of the directory that contains the run.
    #[must_use]
    pub fn parent_dir(&self) -> Option<String> {
        let path = self.path.canonicalize().ok()?;
        Some(path.parent()?.to_string_lossy().into_owned())
    }

    /// Creates a node's working directory, which outlives the node, and returns its path.
    pub fn create_node_dir(&self, id: &str) -> Result<PathBuf, RunDirError> {
        let path = self.path.join(NODES_DIR).join(id);
        std::fs::create_dir_all(&path).map_err(RunDirError::create(&path))?;
        Ok(path)
    }

    /// Returns the path of a node's stderr log relative to the run directory, for use in documents.
    #[must_use]
    pub fn relative_stderr_path(id: &str) -> String {
        format!("{NODES_DIR}/{id}.stderr.log")
    }

    /// Writes the plan. Must be called before any program is started.
    pub fn write_plan(&self, plan: &impl Serialize) -> Result<(), RunDirError> {
        write_json(&self.path.join(PLAN_FILE), plan)
    }

    /// Stores a copy of the scenario or workload file under `name` ([`SCENARIO_FILE`] or
    /// [`WORKLOAD_FILE`]).
    pub fn write_file(&self, name: &str, text: &str) -> Result<(), RunDirError> {
        write_atomically(&self.path.join(name), text.as_bytes())
    }

    /// Writes the environment of the run.
    pub fn write_environment(&self, environment: &EnvironmentDocument) -> Result<(), RunDirError> {
        write_json(&self.path.join(ENVIRONMENT_FILE), environment)
    }

    /// Reads the environment of the run.
    pub fn read_environment(&self) -> Result<EnvironmentDocument, RunDirError> {
        read_document(&self.path.join(ENVIRONMENT_FILE))
    }

    /// Like [`Self::read_environment`], but also returns the text of the file.
    pub fn read_environment_with_text(&self) -> Result<(EnvironmentDocument, String), RunDirError> {
        let path = self.path.join(ENVIRONMENT_FILE);
        let text = read_text(&path)?;
        Ok((format::parse_document(&path, &text)?, text))
    }

    /// Returns the path of the scenario or workload file. A built-in workload has none.
    #[must_use]
    pub fn definition_file(&self) -> Option<PathBuf> {
        let paths = [SCENARIO_FILE, WORKLOAD_FILE].map(|name| self.path.join(name));
        paths.into_iter().find(|path| is_present(path))
    }

    /// Opens the history for reading. It may be incomplete if the run was killed.
    pub fn read_history(&self) -> Result<HistoryReader, RunDirError> {
        HistoryReader::open(&self.path.join(HISTORY_FILE))
    }

    /// Opens the journal for reading. It may be incomplete if the run was killed.
    pub fn read_journal(&self) -> Result<JournalReader, RunDirError> {
        JournalReader::open(&self.path.join(JOURNAL_FILE))
    }

    /// Verifies the journal against the hash in `verdict`.
    ///
    /// # Errors
    ///
    /// Fails if the journal was modified or truncated, or cannot be read.
    pub fn verify_journal(&self, verdict: &VerdictDocument) -> Result<(), RunDirError> {
        let path = self.path.join(JOURNAL_FILE);
        // There is no hash if writing the journal failed.
        if verdict.journal_hash.is_empty() {
            return Ok(());
        }
        match hash_journal(&path) {
            Ok(hash) if hash == verdict.journal_hash => Ok(()),
            // Decompression errors have the kind `Other`, and count as a modified journal.
            Err(RunDirError::Read { source, .. }) if source.kind() != std::io::ErrorKind::Other => {
                Err(RunDirError::Read { path, source })
            }
            _ => Err(RunDirError::HashMismatch { path }),
        }
    }

    /// Looks up the requested operations and messages in the history and the journal. Both files
    /// must have been flushed.
    pub fn collect_evidence(&self, query: &EvidenceQuery) -> Result<Evidence, RunDirError> {
        lookup::collect_evidence(self, query)
    }

    /// Adds the account of the first anomaly to `run`, which has its other evidence and
    /// statistics: the sequence of messages, the traffic of a stuck node, and the faults of a
    /// server or a disk.
    pub fn add_account(&self, run: &mut VerdictDocument) -> Result<(), RunDirError> {
        let Some(anomaly) = run.primary_anomaly() else {
            return Ok(());
        };
        let is_server = run.stats.links.is_some();
        let has_disks = run
            .nodes
            .iter()
            .any(|node| is_present(&self.path.join(file_operations::log_name(&node.id))));
        if run.verdict == Verdict::Invalid && (is_server || has_disks) {
            let faults = faults::collect(self, anomaly, &run.evidence)?;
            run.evidence.faults =
                faults.filter(|faults| is_server || faults.file_operations.is_some());
        }

        let is_whole = self.add_sequence(run)?;
        if !is_whole {
            run.evidence.traffic = traffic::summarize(self, run)?;
        }
        Ok(())
    }

    /// Adds only the sequence of messages. Returns whether it shows the whole run.
    pub(crate) fn add_sequence(&self, run: &mut VerdictDocument) -> Result<bool, RunDirError> {
        let sequence = sequence::read(self, run)?;
        run.evidence.sequence = sequence.rows;
        run.evidence.sequence_note = sequence.note;
        Ok(sequence.is_whole)
    }

    /// Writes the verdict atomically. Call this after the history and the journal are complete.
    pub fn write_verdict(&self, verdict: &VerdictDocument) -> Result<(), RunDirError> {
        write_verdict(&self.path, verdict)
    }

    /// Writes the shrink log, which records how a larger run was reduced to this one.
    pub fn write_shrink_log(&self, document: &impl Serialize) -> Result<(), RunDirError> {
        write_json(&self.path.join(SHRINK_FILE), document)
    }

    /// Reads the verdict, as [`read_verdict`] does.
    pub fn read_verdict(&self) -> Result<VerdictDocument, RunDirError> {
        read_verdict(&self.path)
    }

    /// Returns `true` if the verdict file exists. A run that was killed has none.
    #[must_use]
    pub fn has_verdict(&self) -> bool {
        is_present(&self.path.join(VERDICT_FILE))
    }
}

#[cfg(test)]
mod tests;
