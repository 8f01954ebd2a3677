//! Tells the files that Splitbrain has written in a result from those that the user has added.
//!
//! A file is Splitbrain's if it has a name that Splitbrain uses in that place. Results of every
//! version, and those of a killed command, are therefore recognized without a list of their files.

use std::ffi::OsStr;
use std::fs::{self, DirEntry};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use super::files::{is_temporary, read_head};
use super::link::link_or_copy;
use super::names::{
    CAMPAIGN_FILE, CHANGES_FILE, CLASS_FILE, EXPORT_DIR, GRADE_FILE, INPUTS_FILE, MANIFEST_FILE,
    PREVIOUS_DIR, PROGRAMS_ARCHIVE, RECORDS_FILE, REPLACED_DIR, REPLACED_DRAFT_DIR,
    STAFF_REPORT_FILE, UPLOAD_SUFFIX,
};
use super::{
    CANDIDATE_DIR, ENVIRONMENT_FILE, HISTORY_FILE, JOURNAL_FILE, NODES_DIR, PLAN_FILE,
    PROGRAMS_DIR, REMOVED_FILE, REPORT_FILE, SAVED_SUFFIX, SCENARIO_FILE, SHRINK_FILE, SHRUNK_DIR,
    START_DIR, VERDICT_FILE, WORKLOAD_FILE, open_regular_file, remove_tree,
};

/// The entries of a run.
pub(crate) const RUN_FILES: &[&str] = &[
    PLAN_FILE,
    ENVIRONMENT_FILE,
    SCENARIO_FILE,
    WORKLOAD_FILE,
    HISTORY_FILE,
    JOURNAL_FILE,
    NODES_DIR,
    PROGRAMS_DIR,
    REMOVED_FILE,
    VERDICT_FILE,
    REPORT_FILE,
    SHRINK_FILE,
    SHRUNK_DIR,
    CANDIDATE_DIR,
];
const GRADE_FILES: &[&str] = &[
    GRADE_FILE,
    INPUTS_FILE,
    REPORT_FILE,
    STAFF_REPORT_FILE,
    PROGRAMS_ARCHIVE,
    REMOVED_FILE,
    "build.stderr.log",
    "build.stdout.log",
    "download.stderr.log",
    "download.stdout.log",
];
const CLASS_FILES: &[&str] = &[CLASS_FILE, INPUTS_FILE, REPORT_FILE];
const CAMPAIGN_FILES: &[&str] = &[
    MANIFEST_FILE,
    INPUTS_FILE,
    RECORDS_FILE,
    CAMPAIGN_FILE,
    CHANGES_FILE,
    REPORT_FILE,
];

/// The endings of the files in which a run or a transcript keeps the output of its programs, and
/// a class its uploads.
const OUTPUT_SUFFIXES: [&str; 8] = [
    SAVED_SUFFIX,
    UPLOAD_SUFFIX,
    ".disk.log",
    ".disk.times",
    ".stderr.log",
    ".stderr.times",
    ".stdout.log",
    ".stdout.times",
];
/// The directories in which a command works, and that it deletes when it is done.
const SCRATCH_DIRS: [&str; 3] = [EXPORT_DIR, REPLACED_DIR, REPLACED_DRAFT_DIR];

/// The documents that identify a result. A damaged one still does if the second file is next to it.
const DOCUMENTS: [(ResultKind, &str, &str); 5] = [
    (ResultKind::Run, PLAN_FILE, ENVIRONMENT_FILE),
    (ResultKind::Run, VERDICT_FILE, JOURNAL_FILE),
    (ResultKind::Class, CLASS_FILE, INPUTS_FILE),
    (ResultKind::Grade, GRADE_FILE, INPUTS_FILE),
    (ResultKind::Campaign, MANIFEST_FILE, RECORDS_FILE),
];

/// The depth below which no result has files. It bounds the recursion.
const MAX_DEPTH: usize = 100;

/// The job that a directory of results belongs to.
#[derive(Debug, Clone, Copy, PartialEq, Eq, strum::Display)]
#[strum(serialize_all = "lowercase")]
pub enum ResultKind {
    /// The result of `test`, `replay` or `shrink`.
    Run,
    /// The result of `grade`, or of one submission in a class.
    Grade,
    /// The result of `grade --all`.
    Class,
    /// The result of `campaign`.
    Campaign,
}

impl ResultKind {
    /// Returns the kind of result in `dir`, which may be unfinished.
    ///
    /// # Errors
    ///
    /// Fails if the directory exists, but cannot be read.
    pub fn find(dir: &Path) -> io::Result<Option<Self>> {
        Self::from_entries(dir, &list(dir)?)
    }

    fn from_entries(dir: &Path, entries: &[DirEntry]) -> io::Result<Option<Self>> {
        let has = |name: &str| entries.iter().any(|entry| entry.file_name() == name);
        for (kind, document, companion) in DOCUMENTS {
            if has(document) && (has(companion) || is_document(&dir.join(document))?) {
                return Ok(Some(kind));
            }
        }
        Ok(has(REPLACED_DIR).then_some(Self::Grade))
    }

    /// Returns whether such a result may have an entry with this name.
    #[must_use]
    pub fn uses_name(self, name: &OsStr) -> bool {
        let names = match self {
            Self::Run => RUN_FILES,
            Self::Grade => GRADE_FILES,
            Self::Class => CLASS_FILES,
            Self::Campaign => CAMPAIGN_FILES,
        };
        names.iter().any(|known| name == *known)
    }
}

/// Returns whether a file starts like one of Splitbrain's documents.
fn is_document(path: &Path) -> io::Result<bool> {
    if !path.symlink_metadata()?.is_file() {
        return Ok(false);
    }
    let head = read_head(open_regular_file(path, u64::MAX)?)?;
    // A manifest may have no `schema`.
    Ok(head.contains("\"splitbrain/") || head.contains("\"plan_hash\""))
}

/// Lists a directory. One that does not exist is empty.
pub(crate) fn list(dir: &Path) -> io::Result<Vec<DirEntry>> {
    match fs::read_dir(dir) {
        Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => {
            Ok(Vec::new())
        }
        entries => entries?.collect(),
    }
}

/// The contents of a result, or of a part of one. Symbolic links are not followed.
#[derive(Debug, Default)]
pub struct OwnFiles {
    root: PathBuf,
    files: Vec<PathBuf>,
    scratch_dirs: Vec<PathBuf>,
    /// The directories that may lead to `files`. Each comes after those inside it.
    dirs: Vec<PathBuf>,
    /// The files and directories that do not belong to it.
    pub others: Vec<PathBuf>,
}

impl OwnFiles {
    /// Finds the files of the result in `dir`, and of all results inside it. Leaves out the earlier
    /// results that it has kept available.
    ///
    /// # Errors
    ///
    /// Fails if a directory cannot be listed.
    pub fn of_result(dir: &Path) -> io::Result<Self> {
        let mut own = Self::new(dir);
        own.add_dir(dir, 0)?;
        Ok(own)
    }

    /// Like [`Self::of_result`], for a directory that is known to be that of a run.
    pub fn of_run(dir: &Path) -> io::Result<Self> {
        let mut own = Self::new(dir);
        for entry in list(dir)? {
            own.add_entry(&entry, Some(ResultKind::Run), 0)?;
        }
        Ok(own)
    }

    /// Finds the files of the grade in `dir` that grading the items with these IDs replaces.
    pub fn of_items(dir: &Path, ids: &[String]) -> io::Result<Self> {
        let mut own = Self::new(dir);
        for entry in list(dir)? {
            let name = entry.file_name();
            let is_item = name == START_DIR || ids.iter().any(|id| name == **id);
            let file_type = entry.file_type()?;
            if is_item && file_type.is_symlink() {
                own.files.push(entry.path());
            } else if is_item || !file_type.is_dir() {
                own.add_entry(&entry, Some(ResultKind::Grade), 0)?;
            } else {
                own.others.push(entry.path());
            }
        }
        Ok(own)
    }

    fn new(root: &Path) -> Self {
        Self {
            root: root.to_owned(),
            ..Self::default()
        }
    }

    fn add_dir(&mut self, dir: &Path, depth: usize) -> io::Result<()> {
        let entries = list(dir)?;
        let kind = ResultKind::from_entries(dir, &entries)?;
        for entry in entries {
            self.add_entry(&entry, kind, depth)?;
        }
        Ok(())
    }

    /// Adds an entry of a directory, which is the top of a result if it has a `kind`.
    fn add_entry(
        &mut self,
        entry: &DirEntry,
        kind: Option<ResultKind>,
        depth: usize,
    ) -> io::Result<()> {
        let name = entry.file_name();
        let path = entry.path();
        let has_own_name = match kind {
            Some(kind) => kind.uses_name(&name),
            None => is_output(&name),
        };

        if !entry.file_type()?.is_dir() {
            if has_own_name || is_temporary(&name) {
                self.files.push(path);
            } else {
                self.others.push(path);
            }
        } else if SCRATCH_DIRS.iter().any(|scratch| name == *scratch) {
            self.scratch_dirs.push(path);
        } else if name == PREVIOUS_DIR
            || depth == MAX_DEPTH
            || (kind == Some(ResultKind::Run) && !has_own_name)
        {
            self.others.push(path);
        } else {
            self.add_dir(&path, depth + 1)?;
            self.dirs.push(path);
        }
        Ok(())
    }

    /// Leaves out the files with these `names` at the top.
    #[must_use]
    pub fn except(mut self, names: &[&str]) -> Self {
        let root = &self.root;
        self.files
            .retain(|file| names.iter().all(|name| *file != root.join(name)));
        self
    }

    /// Deletes the files, and the directories that are then empty.
    ///
    /// # Errors
    ///
    /// Fails if a file cannot be deleted.
    pub fn remove(mut self) -> io::Result<()> {
        self.files.sort_by_cached_key(|path| removal_rank(path));
        for path in self.scratch_dirs.iter().chain(&self.files) {
            remove_tree(path)?;
        }
        self.dirs.iter().try_for_each(|dir| remove_if_empty(dir))
    }

    /// Gives the directory `to` a hard link to, or else a copy of, each file.
    ///
    /// # Errors
    ///
    /// Fails if a file cannot be created.
    pub fn link_into(&self, to: &Path) -> io::Result<()> {
        fs::create_dir_all(to)?;
        for file in &self.files {
            if file.symlink_metadata()?.is_file() {
                let name = file.strip_prefix(&self.root);
                let target = to.join(name.expect("the files are below their root"));
                fs::create_dir_all(target.parent().unwrap_or(to))?;
                link_or_copy(file, &target)?;
            }
        }
        Ok(())
    }
}

fn is_output(name: &OsStr) -> bool {
    let has_suffix = |suffix: &&str| name.as_encoded_bytes().ends_with(suffix.as_bytes());
    name == REMOVED_FILE || OUTPUT_SUFFIXES.iter().any(has_suffix)
}

/// Orders deletions so that a kill leaves a result that is recognized, and is not taken for valid.
fn removal_rank(path: &Path) -> u8 {
    if path.ends_with(VERDICT_FILE) && path.with_file_name(PLAN_FILE).exists() {
        0
    } else if DOCUMENTS.iter().any(|(_, name, _)| path.ends_with(name)) {
        3
    } else if path.ends_with(INPUTS_FILE) {
        2
    } else {
        1
    }
}

pub(crate) fn remove_if_empty(dir: &Path) -> io::Result<()> {
    use ErrorKind::{DirectoryNotEmpty, NotADirectory, NotFound};

    match fs::remove_dir(dir) {
        Err(error) if matches!(error.kind(), DirectoryNotEmpty | NotADirectory | NotFound) => {
            Ok(())
        }
        result => result,
    }
}

/// Deletes the result or the part of a result at `path`, except for the files of the user. A
/// symbolic link is deleted itself.
///
/// # Errors
///
/// Fails if a file cannot be listed or deleted.
pub fn remove_result(path: &Path) -> io::Result<()> {
    if !path.is_symlink() {
        remove_with(&path.join(PREVIOUS_DIR), OwnFiles::of_result)?;
    }
    remove_with(path, OwnFiles::of_result)
}

/// Like [`remove_result`], for a directory that is known to be that of a run, however damaged.
pub fn remove_run(path: &Path) -> io::Result<()> {
    remove_with(path, OwnFiles::of_run)
}

fn remove_with(path: &Path, find: fn(&Path) -> io::Result<OwnFiles>) -> io::Result<()> {
    if path.is_symlink() {
        return fs::remove_file(path);
    }
    find(path)?.remove()?;
    remove_if_empty(path)
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;

    fn create(dir: &Path, names: &[&str]) {
        for name in names {
            let path = dir.join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            let text = if name.contains("mine") {
                "{}"
            } else {
                "\"splitbrain/"
            };
            fs::write(path, text).unwrap();
        }
    }

    fn remaining(dir: &Path) -> Vec<String> {
        let walk = crate::run_dir::walk_tree(dir).sort_by_file_name();
        let files = walk
            .into_iter()
            .flatten()
            .filter(|entry| !entry.file_type().is_dir());
        let name = |path: &Path| path.strip_prefix(dir).unwrap().display().to_string();
        files.map(|entry| name(entry.path())).collect()
    }

    #[test]
    fn name_counts_only_where_splitbrain_uses_it() {
        let dir = tempfile::tempdir().unwrap();
        let users = [
            "grade.stderr.log",
            "item/copy/plan.json",
            "item/nodes/n0/notes",
            "mine/manifest.json",
            "mine/report.html",
            "scenario.toml",
        ];
        create(dir.path(), &users);
        create(
            dir.path(),
            &[
                ".previous/1/grade.json",
                ".tmpAb12Cd",
                "grade.json",
                "item/nodes/n0/state.saved",
                "item/plan.json",
                "item/scenario.toml",
                "transcript/program.stderr.log",
            ],
        );

        remove_result(dir.path()).unwrap();

        assert_eq!(remaining(dir.path()), users);
    }

    #[test]
    fn items_leave_other_results_and_the_targets_of_links() {
        let dir = tempfile::tempdir().unwrap();
        let others = ["a-copy/plan.json", "b/plan.json"];
        create(dir.path(), &others);
        create(dir.path(), &["a/plan.json", "grade.json"]);
        symlink("b", dir.path().join("c")).unwrap();

        let own = OwnFiles::of_items(dir.path(), &["a".into(), "c".into()]);
        own.unwrap().remove().unwrap();

        assert_eq!(remaining(dir.path()), others);
    }
}
