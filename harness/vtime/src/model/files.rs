//! Deterministic inode numbers and timestamps for files created or modified during a run.
//!
//! The tracer is not notified of file writes. A change is timestamped with the node's time at which
//! a program first observes it.

use std::collections::BTreeMap;

use crate::command::TimeNs;

/// First virtual inode number, chosen to exceed the inode numbers of small file systems.
const FIRST_INODE: u64 = 10_000_000;

/// File metadata on the host. Times are in nanoseconds since the Unix epoch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct HostMetadata {
    pub(crate) device: u64,
    pub(crate) inode: u64,
    /// Creation time, which distinguishes the file from a deleted one with the same inode number.
    pub(crate) created_ns: i128,
    pub(crate) size: u64,
    pub(crate) modified_ns: i128,
}

/// File metadata as reported to programs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct VirtualMetadata {
    pub(crate) inode: u64,
    pub(crate) created_ns: i128,
    pub(crate) modified_ns: i128,
}

#[derive(Debug, Clone, Copy)]
struct FileEntry {
    size: u64,
    modified_ns: i128,
    reported: VirtualMetadata,
}

/// The files that a node has observed.
#[derive(Debug, Clone, Default)]
pub(crate) struct FileTable {
    /// The files, keyed by the host's `(device, inode, created_ns)`.
    entries: BTreeMap<(u64, u64, i128), FileEntry>,
}

impl FileTable {
    /// Returns the metadata to report for a file that changed during the run, and records the file.
    ///
    /// `start_ns` is the real time at which the run started, and `now_ns` is the node's virtual
    /// wall clock. Both are relative to the Unix epoch. A modification time before `start_ns` was
    /// set explicitly by a program and is preserved.
    pub(crate) fn virtualize(
        &mut self,
        host: HostMetadata,
        start_ns: i128,
        now_ns: TimeNs,
    ) -> VirtualMetadata {
        let (now_ns, next_inode) = (i128::from(now_ns), FIRST_INODE + self.entries.len() as u64);
        let has_explicit_mtime = host.modified_ns < start_ns;
        let key = (host.device, host.inode, host.created_ns);
        let entry = self.entries.entry(key).or_insert(FileEntry {
            size: host.size,
            modified_ns: host.modified_ns,
            reported: VirtualMetadata {
                inode: next_inode,
                created_ns: now_ns,
                modified_ns: now_ns,
            },
        });
        if (entry.size, entry.modified_ns) != (host.size, host.modified_ns) {
            (entry.size, entry.modified_ns) = (host.size, host.modified_ns);
            entry.reported.modified_ns = now_ns;
        }
        if has_explicit_mtime {
            entry.reported.modified_ns = host.modified_ns;
        }
        entry.reported
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FILE: HostMetadata = HostMetadata {
        device: 1,
        inode: 77,
        created_ns: 1_000,
        size: 5,
        modified_ns: 1_000,
    };

    #[test]
    fn assigns_inode_and_time_on_first_observation() {
        let mut files = FileTable::default();
        let first = files.virtualize(FILE, 500, 10);
        let other = files.virtualize(HostMetadata { inode: 78, ..FILE }, 500, 20);
        assert_eq!((first.inode, first.modified_ns), (FIRST_INODE, 10));
        assert_eq!((other.inode, other.modified_ns), (FIRST_INODE + 1, 20));
        assert_eq!(files.virtualize(FILE, 500, 30), first);
    }

    #[test]
    fn timestamps_change_when_first_observed() {
        let mut files = FileTable::default();
        let first = files.virtualize(FILE, 500, 10);
        let longer = HostMetadata { size: 6, ..FILE };
        let seen = files.virtualize(longer, 500, 30);
        assert_eq!(seen.modified_ns, 30);
        assert_eq!((seen.inode, seen.created_ns), (first.inode, 10));
        assert_eq!(files.virtualize(longer, 500, 40).modified_ns, 30);
    }

    #[test]
    fn reused_host_inode_gets_new_virtual_inode() {
        let mut files = FileTable::default();
        files.virtualize(FILE, 500, 10);
        let later = HostMetadata {
            created_ns: 2_000,
            ..FILE
        };
        assert_eq!(files.virtualize(later, 500, 20).inode, FIRST_INODE + 1);
    }

    #[test]
    fn preserves_explicit_mtime() {
        let mut files = FileTable::default();
        files.virtualize(FILE, 500, 10);
        let set = HostMetadata {
            modified_ns: 123,
            ..FILE
        };
        assert_eq!(files.virtualize(set, 500, 20).modified_ns, 123);
    }
}
