//! Limits the disk space that a node uses. Unprivileged processes cannot set quotas, so the usage
//! is polled.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use nix::unistd::Pid;
use results::run_dir::{SizeError, check_size, remove_tree};
use workloads::event::ResourceLimit;

use super::{Trust, memory_limit_bytes};
use crate::os::dir_entries;
use crate::program::Settings;

/// The factor by which builds and cluster servers may exceed `--disk-limit`. Compilers need room.
pub(crate) const BUILD_DISK_FACTOR: u64 = 8;
/// Maximum size of a node's working directory that is kept with the results of a submission.
const MAX_KEPT_BYTES: u64 = 1 << 20;

/// Returns a limit if the files in `dir` may take more than `max_bytes`, including deleted files on
/// the same file system that the processes `pids` still hold open. Their other unnamed files, as
/// from `memfd_create`, count towards `--memory-limit`.
pub(crate) fn exceeded_disk_limit(
    dir: &Path,
    pids: &[Pid],
    max_bytes: u64,
    settings: &Settings,
) -> Option<ResourceLimit> {
    let device = dir.metadata().map(|dir| dir.dev()).ok();
    let mut remaining = max_bytes;
    let mut memory_bytes = 0;
    for file in unnamed_files(pids) {
        let bytes = file.blocks() * 512;
        if Some(file.dev()) == device {
            remaining = remaining.saturating_sub(bytes);
        } else {
            memory_bytes += bytes;
        }
    }

    if memory_bytes > memory_limit_bytes(settings) {
        return Some(ResourceLimit::Memory(memory_limit_bytes(settings)));
    }
    match check_size(dir, remaining) {
        Ok(_) => None,
        Err(SizeError::TooLarge) => Some(ResourceLimit::Disk(max_bytes)),
        // A test of permissions locks a directory for a moment, which a poll may happen to see.
        Err(SizeError::UnreadableDirectory) if !settings.trust().is_graded() => None,
        Err(SizeError::UnreadableDirectory) => Some(ResourceLimit::UnreadableDirectory),
    }
}

/// Returns the distinct files without a name that the processes `pids` hold open.
fn unnamed_files(pids: &[Pid]) -> impl Iterator<Item = fs::Metadata> {
    let mut by_identity = BTreeMap::new();
    for pid in pids {
        for descriptor in dir_entries(Path::new(&format!("/proc/{pid}/fd"))) {
            if let Ok(file) = descriptor.path().metadata()
                && file.nlink() == 0
            {
                by_identity.insert((file.dev(), file.ino()), file);
            }
        }
    }
    by_identity.into_values()
}

/// Deletes a node's working directory after its run if it is large and belongs to a submission.
/// Otherwise the runs of one student could fill the disk.
pub(crate) fn discard_large_dir(dir: &Path, trust: Trust) {
    if trust == Trust::Submission && check_size(dir, MAX_KEPT_BYTES).is_err() {
        // Files that cannot be deleted only waste space.
        let _ = remove_tree(dir);
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use super::*;

    #[test]
    fn own_program_may_have_a_directory_that_cannot_be_listed() {
        // Even root cannot list a directory whose path is too long.
        let dir = tempfile::tempdir().unwrap();
        let nested = vec!["d".repeat(200); 12].join("/");
        let top = results::untrusted::UntrustedDir::open(dir.path()).unwrap();
        top.create_dir_all(&nested).unwrap();
        top.subdir(&nested)
            .unwrap()
            .create_dir_all(&nested)
            .unwrap();

        let size = check_size(dir.path(), u64::MAX);
        let limit = exceeded_disk_limit(dir.path(), &[], u64::MAX, &Settings::unsandboxed());

        assert_eq!(size, Err(SizeError::UnreadableDirectory));
        assert_eq!(limit, None);
    }

    #[test]
    fn deleted_open_files_count() {
        let dir = tempfile::tempdir().unwrap();
        let mut file = tempfile::tempfile_in(dir.path()).unwrap();
        file.write_all(&[1; 2 << 20]).unwrap();
        let exceeds = |pids: &[Pid]| {
            exceeded_disk_limit(dir.path(), pids, 1 << 20, &Settings::unsandboxed()).is_some()
        };
        assert!(!exceeds(&[]));
        assert_eq!(exceeds(&[Pid::this()]), cfg!(target_os = "linux"));
    }
}
