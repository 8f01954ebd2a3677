//! Recognizes Splitbrain's own reports and logs among the files of a project.

use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::fs::{self, Metadata};
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::sync::{Mutex, PoisonError};
use std::time::UNIX_EPOCH;

use sandbox::lookup;

use crate::os::dir_entries;
use crate::program::Settings;
use crate::program::cache::OUTPUTS_CACHE;
use crate::program::sandbox_policy::user_cache;

/// The outputs of this process.
static OWN_OUTPUTS: Mutex<BTreeSet<FileId>> = Mutex::new(BTreeSet::new());

/// The identity of a file. Another file at the same path has another one.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct FileId {
    inode: u64,
    /// Distinguishes the files that reuse an inode. Not every file system has it.
    created_at_ns: Option<u128>,
}

impl FileId {
    pub(super) fn new(metadata: &Metadata) -> Self {
        let created_at = metadata.created().ok();
        let since_epoch = created_at.and_then(|time| time.duration_since(UNIX_EPOCH).ok());
        Self {
            inode: metadata.ino(),
            created_at_ns: since_epoch
                .map(|time| time.as_nanos())
                .filter(|time| *time > 0),
        }
    }

    fn parse(name: &OsStr) -> Option<Self> {
        let (inode, created_at_ns) = name.to_str()?.split_once('-')?;
        Some(Self {
            inode: inode.parse().ok()?,
            created_at_ns: Some(created_at_ns.parse().ok()?),
        })
    }
}

/// Declares that the regular file at `path`, if there is one, is a report or a log of Splitbrain.
/// This and later commands leave it out of the fingerprint of its directory.
pub(crate) fn record_output(path: &Path) {
    let Some(metadata) = lookup::ok(path, path.metadata()).filter(Metadata::is_file) else {
        return;
    };
    let id = FileId::new(&metadata);
    OWN_OUTPUTS
        .lock()
        .unwrap_or_else(PoisonError::into_inner)
        .insert(id);

    if let Some(created_at_ns) = id.created_at_ns
        && let Ok(dir) = user_cache(OUTPUTS_CACHE)
    {
        // Without the marker, later commands only reuse less.
        let _ = fs::write(dir.join(format!("{}-{created_at_ns}", id.inode)), "");
    }
}

/// Returns the files that have been passed to [`record_output`].
pub(super) fn recorded_outputs(settings: &Settings) -> BTreeSet<FileId> {
    match settings.worker {
        Some(_) => own_outputs(),
        None => all_outputs(),
    }
}

fn own_outputs() -> BTreeSet<FileId> {
    let outputs = OWN_OUTPUTS.lock().unwrap_or_else(PoisonError::into_inner);
    outputs.clone()
}

fn all_outputs() -> BTreeSet<FileId> {
    let mut outputs = own_outputs();
    if let Ok(dir) = user_cache(OUTPUTS_CACHE) {
        outputs.extend(dir_entries(&dir).filter_map(|entry| FileId::parse(&entry.file_name())));
    }
    outputs
}

/// Returns whether `path` has been passed to [`record_output`].
pub(crate) fn is_recorded_output(path: &Path) -> bool {
    let metadata = lookup::ok(path, path.symlink_metadata());
    metadata.is_some_and(|metadata| all_outputs().contains(&FileId::new(&metadata)))
}
