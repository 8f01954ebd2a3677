//! Working directories for nodes. They are in `/tmp`, because the run directory may be on a network
//! file system, or have a path that is too long for a Unix socket. A run that is killed therefore
//! leaves none of their files in the user's project.
//!
//! The usual paths are `/tmp/splitbrain-USER/SLOT/NODE`, and each run locks its own slot.

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use engine::plan::Plan;
use results::run_dir::{
    PROGRAMS_DIR, REMOVED_FILE, remove_tree, retain_files, save_files, trim_to_size,
};
use sandbox::lookup;
use vtime::HIDDEN_PREFIX;

use crate::prepare::scenario::StagedFiles;
use crate::program::Settings;
use crate::program::sandbox_policy::{Slot, Trust, discard_large_dir, lock_user_slot};

/// The maximum size of the nodes' files that a run keeps, if a replay can recreate the others.
const MAX_KEPT_BYTES: u64 = 4 << 20;

/// The nodes' working directories for one run, in a locked slot. Dropping it deletes them.
pub(crate) struct WorkDirs {
    slot: Slot,
    trust: Trust,
    /// The directory of each host. The hosts that work in the copy of the project share one.
    hosts: Vec<PathBuf>,
    /// The path in the run directory for each of them.
    final_dirs: BTreeMap<PathBuf, PathBuf>,
}

impl WorkDirs {
    /// Locks a free slot, and creates an empty directory for each host. Their files will be saved
    /// in `nodes_dir`, and those of the project's copy next to it.
    pub(crate) fn acquire(nodes_dir: &Path, plan: &Plan, settings: &Settings) -> io::Result<Self> {
        let slot = lock_user_slot(settings)?;

        let mut final_dirs = Vec::new();
        for host in plan.layout.hosts() {
            if plan.layout.is_in_project(host) {
                final_dirs.push(nodes_dir.with_file_name(PROGRAMS_DIR));
            } else {
                final_dirs.push(nodes_dir.join(&plan.layout.ids[host]));
            }
        }

        Self::create_in(slot, settings.trust(), final_dirs)
    }

    /// Locks a free slot for a worker, which divides it into slots again. Dropping the result
    /// deletes the files in it.
    pub(crate) fn acquire_empty(settings: &Settings) -> io::Result<Self> {
        let slot = lock_user_slot(settings)?;
        fs::create_dir(&slot.path)?;
        Self::create_in(slot, settings.trust(), Vec::new())
    }

    /// Creates a directory in `slot` for each of `final_dirs`, with the same name.
    fn create_in(slot: Slot, trust: Trust, final_dirs: Vec<PathBuf>) -> io::Result<Self> {
        let mut dirs = Self {
            slot,
            trust,
            hosts: Vec::new(),
            final_dirs: BTreeMap::new(),
        };
        for final_dir in final_dirs {
            let name = final_dir.file_name().expect("a directory has a name");
            let work_dir = dirs.root().join(name);
            fs::create_dir_all(&work_dir)?;
            // Programs must not see the umask.
            fs::set_permissions(&work_dir, fs::Permissions::from_mode(0o755))?;
            dirs.hosts.push(work_dir.clone());
            dirs.final_dirs.insert(work_dir, final_dir);
        }
        Ok(dirs)
    }

    /// Returns the parent of the working directories.
    pub(crate) fn root(&self) -> &Path {
        &self.slot.path
    }

    /// Returns a host's working directory.
    pub(crate) fn directory(&self, host: usize) -> &Path {
        &self.hosts[host]
    }

    /// Saves the regular files that differ from `staged` in the run directory, and releases the
    /// slot. With a `list_dir`, it keeps only [`MAX_KEPT_BYTES`], and lists the other files there.
    ///
    /// # Errors
    ///
    /// Returns the first error from saving a directory. The others are still saved.
    pub(crate) fn save(self, staged: &StagedFiles, list_dir: Option<&Path>) -> io::Result<()> {
        retain_files(self.root(), &|path| self.is_output(path, staged))?;
        if let Some(dir) = list_dir {
            trim_to_size(self.root(), &[], MAX_KEPT_BYTES);
            // The list is missing if nothing was deleted.
            let _ = fs::copy(self.root().join(REMOVED_FILE), dir.join(REMOVED_FILE));
        }

        let mut first_error = Ok(());
        for (work_dir, final_dir) in &self.final_dirs {
            // The files of a cluster are evidence for its checks.
            if !final_dir.ends_with(PROGRAMS_DIR) {
                discard_large_dir(work_dir, self.trust);
            }
            if lookup::exists(work_dir) {
                first_error = first_error.and(save_files(work_dir, final_dir));
            }
        }
        first_error
    }

    /// Returns whether a program has written `path`, or may have written below it.
    fn is_output(&self, path: &Path, staged: &StagedFiles) -> bool {
        if path.parent() == Some(self.root()) {
            return self.final_dirs.contains_key(path);
        }
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        !name.starts_with(HIDDEN_PREFIX) && !staged.is_unchanged(path)
    }
}

impl Drop for WorkDirs {
    fn drop(&mut self) {
        // Errors are ignored, because the next run in this slot removes any leftovers.
        let _ = remove_tree(self.root());
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::program::sandbox_policy::lock_free_slot;

    fn acquire_in(root: &Path, run: &Path) -> io::Result<WorkDirs> {
        fs::create_dir_all(run)?;
        WorkDirs::create_in(
            lock_free_slot(root)?,
            Trust::Own,
            vec![run.join("n0"), run.join("n1")],
        )
    }

    #[test]
    fn slots_are_exclusive_and_reused() {
        let temp = tempfile::tempdir().expect("a directory");
        let acquire =
            |run: &str| acquire_in(temp.path(), &temp.path().join(run)).expect("a slot is free");
        let first = acquire("a");
        let second = acquire("b");
        assert_eq!(first.directory(1), temp.path().join("00/n1"));
        assert_eq!(second.directory(1), temp.path().join("01/n1"));
        drop(first);
        assert_eq!(acquire("c").directory(0), temp.path().join("00/n0"));
    }

    #[test]
    fn run_directory_gets_files_only_at_the_end() {
        let temp = tempfile::tempdir().expect("a directory");
        let run = temp.path().join("run");
        let work_dirs = acquire_in(temp.path(), &run).expect("a slot is free");
        fs::write(work_dirs.directory(0).join("log"), "text").expect("written");
        assert_eq!(run.read_dir().expect("readable").count(), 0);

        work_dirs
            .save(&StagedFiles::default(), None)
            .expect("the files can be saved");
        let text = fs::read_to_string(run.join("n0/log.saved")).expect("readable");
        assert_eq!(text, "text");
        assert!(!temp.path().join("00").exists());
    }

    #[test]
    fn leftovers_of_killed_run_are_removed() {
        let temp = tempfile::tempdir().expect("a directory");
        fs::create_dir_all(temp.path().join("00/n0/old")).expect("left over");
        let run = temp.path().join("run");
        let work_dirs = acquire_in(temp.path(), &run).expect("a slot is free");
        let entries = fs::read_dir(work_dirs.directory(0)).expect("readable");
        assert_eq!(entries.count(), 0);
    }
}
