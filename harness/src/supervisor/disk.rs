//! Limits the disk space that a node uses. Unprivileged processes cannot set quotas, so the usage
//! is polled.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use nix::unistd::Pid;
use results::run_dir::{exceeds_size, remove_tree};

use super::sandbox_policy::is_grading_submissions;

/// Maximum size of a node's working directory that is kept with the results of a submission.
const MAX_KEPT_BYTES: u64 = 1 << 20;

/// Returns whether the files in `dir` take more than `max_bytes`, including deleted files on the
/// same file system that the processes `pids` still hold open.
pub(crate) fn exceeds_disk_limit(dir: &Path, pids: &[Pid], max_bytes: u64) -> bool {
    let device = dir.metadata().map(|dir| dir.dev()).ok();
    let descriptors = pids
        .iter()
        .flat_map(|pid| fs::read_dir(format!("/proc/{pid}/fd")));
    let open_files = descriptors
        .flatten()
        .flatten()
        .flat_map(|fd| fd.path().metadata());
    let deleted = open_files.filter(|file| file.nlink() == 0 && Some(file.dev()) == device);
    let by_inode: BTreeMap<_, _> = deleted
        .map(|file| (file.ino(), file.blocks() * 512))
        .collect();
    let remaining = max_bytes.checked_sub(by_inode.values().sum());
    remaining.is_none_or(|bytes| exceeds_size(dir, bytes))
}

/// Deletes a node's working directory after its run if it is large and belongs to a submission.
/// Otherwise the runs of one student could fill the disk. Returns whether it was deleted.
pub(crate) fn discard_large_dir(dir: &Path) -> bool {
    is_grading_submissions() && exceeds_size(dir, MAX_KEPT_BYTES) && remove_tree(dir).is_ok()
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use super::*;

    #[test]
    fn deleted_open_files_count() {
        let dir = tempfile::tempdir().unwrap();
        let mut file = tempfile::tempfile_in(dir.path()).unwrap();
        file.write_all(&[1; 2 << 20]).unwrap();
        let exceeds = |pids: &[Pid]| exceeds_disk_limit(dir.path(), pids, 1 << 20);
        assert!(!exceeds(&[]));
        assert_eq!(exceeds(&[Pid::this()]), cfg!(target_os = "linux"));
    }
}
