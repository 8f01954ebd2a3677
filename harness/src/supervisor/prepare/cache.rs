//! A cache of built programs in `~/.cache/splitbrain/programs`, keyed by a hash of their files.
//!
//! An entry never changes once it is complete, so editing the sources cannot disturb a campaign
//! that is running. Its path is stable, so a replay runs the same executable.

use std::fmt::Debug;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use results::run_dir::{read_json, remove_tree, write_json};

use super::entry_point;
use super::error::{PrepareError, PrepareErrorKind};
use super::project::Project;
use super::upload::{Upload, hash_uploads};
use super::workspace::{BuildOptions, Workspace};
use crate::supervisor::Program;
use crate::supervisor::sandbox_policy::{cache_dir, create_private_dir, work_root};

/// The file that marks an entry as complete. It holds the `Program`, and is rewritten on each use.
const PROGRAM_FILE: &str = "program.json";
/// Entries that have not been used for this long are deleted.
const MAX_AGE: Duration = Duration::from_secs(14 * 24 * 3600);

/// An entry of the cache, which other processes cannot use until this value is dropped.
pub(crate) struct CacheEntry {
    /// The directory of the entry, which may not exist yet.
    pub(crate) dir: PathBuf,
    _lock: File,
}

impl CacheEntry {
    /// Locks the entry for `key`. Blocks while another process holds it.
    pub(crate) fn lock(key: &impl Debug) -> io::Result<Self> {
        // The home directory may be read-only, as in some containers.
        let cache = cache_dir().map(|dir| dir.join("programs"));
        let cache = match cache.filter(|dir| fs::create_dir_all(dir).is_ok()) {
            Some(cache) => cache,
            None => create_private_dir(work_root().with_extension("programs"))?,
        };
        let key = format!("{:?}", (env!("CARGO_PKG_VERSION"), key));
        let dir = cache.join(&blake3::hash(key.as_bytes()).to_hex()[..20]);
        let lock = File::create(dir.with_extension("lock"))?;
        // Some file systems do not support locks.
        let _ = lock.lock();
        Ok(Self { dir, _lock: lock })
    }

    /// Deletes the remains of an incomplete build, and the entries that are no longer used.
    pub(crate) fn clear(&self) -> io::Result<()> {
        self.dir.parent().into_iter().for_each(evict_unused);
        remove_tree(&self.dir)
    }
}

/// Builds the program in `uploads`, or returns the result of an earlier build of the same files.
pub(super) async fn build(
    uploads: &[Upload],
    exercise: &str,
    options: &BuildOptions,
) -> Result<Program, PrepareError> {
    let io_error = |error: &dyn std::fmt::Display| {
        let message = format!("cannot write to the build cache: {error}");
        PrepareError::new(PrepareErrorKind::MachineFailed, message)
    };
    let entry = options
        .is_automatic()
        .then(|| predict_entry(uploads, exercise));
    let key = (hash_uploads(uploads), entry, options);
    let entry = CacheEntry::lock(&key).map_err(|error| io_error(&error))?;
    let dir = &entry.dir;
    let program = match read_json::<Program>(&dir.join(PROGRAM_FILE)) {
        Ok(program) => program,
        Err(_) => {
            entry.clear().map_err(|error| io_error(&error))?;
            let workspace = Workspace::stage(uploads, dir, &[])?;
            workspace.run_custom_build(options).await?;
            workspace.build(exercise, options).await?
        }
    };
    write_json(&dir.join(PROGRAM_FILE), &program).map_err(|error| io_error(&error))?;
    Ok(program)
}

/// Returns the entry point that a build would choose. Keying the cache by it, and not by the
/// exercise, lets a suite and the replay of one of its runs share a build.
fn predict_entry(uploads: &[Upload], exercise: &str) -> Option<PathBuf> {
    if let [dir] = uploads
        && let Ok(entry) = entry_point::find(&Project::scan(dir.path()), exercise)
    {
        return Some(entry.path.clone());
    }
    let temp = tempfile::tempdir().ok()?;
    let workspace = Workspace::stage(uploads, temp.path(), &[]).ok()?;
    Some(
        workspace
            .detect(exercise, &BuildOptions::default())
            .ok()?
            .entry,
    )
}

/// Deletes the entries whose directories have not been modified for `MAX_AGE`.
fn evict_unused(cache: &Path) {
    for entry in cache.read_dir().into_iter().flatten().flatten() {
        let modified = entry.metadata().and_then(|metadata| metadata.modified());
        if modified.is_ok_and(|time| time.elapsed().is_ok_and(|age| age > MAX_AGE)) {
            // An entry that cannot be deleted only wastes space.
            let _ = remove_tree(&entry.path());
        }
    }
}
