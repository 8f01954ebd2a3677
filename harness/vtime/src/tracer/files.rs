//! The names under which programs see their directories, and the files that they have used.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::path::{Path, PathBuf};

use crate::aliases::PathAliases;
use crate::command::TimeNs;
use crate::host_time::host_time_ns;
use crate::model::files::FileTable;
use crate::model::footprint::{Footprint, total_bytes};
use crate::overlay::Overlay;
use crate::stubs::StubDir;

/// The maximum number of paths in [`FileView::opened_files`].
const MAX_OPENED_FILES: usize = 20_000;

/// The time by which the timestamp of a file may lag behind the host's clock.
const TIMESTAMP_LAG_NS: i128 = 1_000_000_000;

/// The file system as programs see it.
pub(crate) struct FileView {
    /// The replacements for files that would expose the host.
    pub(super) stubs: StubDir,
    /// The virtual metadata of the files that programs have examined.
    pub(super) table: FileTable,
    /// The files whose times are yet to be corrected, by node and real path. Each has the reading
    /// of the node's wall clock at its last change.
    pub(super) changed_paths: BTreeMap<(usize, PathBuf), TimeNs>,
    /// The time at which the first of them was changed.
    pub(super) first_change_ns: TimeNs,
    /// Whether a program uses inotify.
    pub(super) has_watcher: bool,
    /// See `World::used_paths`.
    pub(super) used_paths: BTreeMap<OsString, bool>,
    /// The layers. Reading the arguments of a call is enough to copy a file.
    pub(super) overlay: RefCell<Overlay>,
    aliases: PathAliases,
    opened_files: BTreeSet<PathBuf>,
    opened_dirs: BTreeSet<PathBuf>,
    created_at_ns: i128,
}

impl FileView {
    pub(super) fn new() -> Self {
        Self {
            stubs: StubDir::default(),
            table: FileTable::default(),
            changed_paths: BTreeMap::new(),
            first_change_ns: 0,
            has_watcher: false,
            used_paths: BTreeMap::new(),
            overlay: RefCell::default(),
            aliases: PathAliases::default(),
            opened_files: BTreeSet::new(),
            opened_dirs: BTreeSet::new(),
            created_at_ns: host_time_ns(),
        }
    }

    /// Returns the earliest real timestamp that a change during the run can have.
    pub(super) fn earliest_timestamp_ns(&self) -> i128 {
        self.created_at_ns - TIMESTAMP_LAG_NS
    }

    /// Returns whether the host's clock has given a file this time during the run.
    pub(super) fn is_recent(&self, modified_ns: i128) -> bool {
        modified_ns >= self.earliest_timestamp_ns()
            && !self.table.explicit_times_ns.contains(&modified_ns)
    }

    /// Records that a file has been given a virtual time. If the run's date is not in the past,
    /// that would look like a change.
    pub(super) fn record_explicit_time(&mut self, time_ns: i128) {
        if time_ns >= self.earliest_timestamp_ns() {
            self.table.explicit_times_ns.insert(time_ns);
        }
    }

    pub(super) fn set_aliases(&mut self, aliases: PathAliases) {
        self.aliases = aliases;
    }

    pub(super) fn aliases(&self) -> &PathAliases {
        &self.aliases
    }

    pub(super) fn opened_files(&self) -> &BTreeSet<PathBuf> {
        &self.opened_files
    }

    pub(super) fn record_opened_file(&mut self, path: PathBuf) {
        if self.opened_files.len() < MAX_OPENED_FILES {
            self.opened_files.insert(path);
        }
    }

    pub(super) fn opened_dirs(&self) -> &BTreeSet<PathBuf> {
        &self.opened_dirs
    }

    pub(super) fn record_opened_dir(&mut self, path: PathBuf) {
        if self.opened_dirs.len() < MAX_OPENED_FILES {
            self.opened_dirs.insert(path);
        }
    }

    pub(super) fn record_used_path(&mut self, path: &Path, is_change: bool) {
        let is_stub = self.stubs.contains(&path.to_string_lossy());
        if !is_stub && self.used_paths.len() < MAX_OPENED_FILES {
            *self.used_paths.entry(path.into()).or_default() |= is_change;
        }
    }

    /// Returns a name for a real path, or for a link target such as `pipe:[123]`, that is the same
    /// in every run.
    pub(super) fn visible_name(&self, real: &[u8]) -> String {
        let aliased = self.aliases.fixed_path(real);
        let path = String::from_utf8_lossy(aliased.as_deref().unwrap_or(real));

        if path.starts_with("/proc/") || self.stubs.contains(&path) {
            "proc".to_owned()
        } else if let Some((_, rest)) = path.split_once("/.shm/tmp-") {
            // The name of an emulated directory ends with its path, with `+` for each slash.
            let (name, below) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
            let dir = name.trim_start_matches(|character| character != '+');
            self.visible_name((dir.replace('+', "/") + below).as_bytes())
        } else if let Some((dir, _)) = path.split_once("/#") {
            // The name of an `O_TMPFILE` is its inode number.
            format!("{dir}/#")
        } else if path.starts_with('/') {
            path.into_owned()
        } else {
            "anonymous".to_owned()
        }
    }
}

impl Footprint for FileView {
    fn footprint_bytes(&self) -> usize {
        total_bytes(&self.opened_files)
            + total_bytes(&self.opened_dirs)
            + self.table.footprint_bytes()
    }
}
