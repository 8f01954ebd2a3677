//! Device numbers, inode numbers and timestamps that do not depend on the host's file systems.
//!
//! A file that still has the host's time gets the node's time at which a program first observes it.

use std::collections::{BTreeMap, BTreeSet};

use super::entropy::stable_hash;
use super::footprint::{ENTRY_BYTES, Footprint};
use crate::aliases::{NODES_ROOT, PROGRAM_ROOT};
use crate::command::{DEFAULT_DATE_NS, TimeNs};

/// The directory, within a node's own, that stands in for `/dev/shm`.
pub(crate) const NODE_SHM_DIR: &str = ".shm";

/// The identity of a file on the host.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct FileKey {
    pub(crate) device: u64,
    pub(crate) inode: u64,
    /// The creation time, which distinguishes the file from a deleted one with the same inode
    /// number. It is 0 for a file from before the run.
    pub(crate) created_ns: i128,
}

/// File metadata on the host. Times are in nanoseconds since the Unix epoch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct HostMetadata {
    pub(crate) key: FileKey,
    /// The `S_IFMT` bits of the mode.
    pub(crate) kind: u32,
    pub(crate) size: u64,
    pub(crate) modified_ns: i128,
    /// Whether the modification time is from during the run, rather than earlier or set explicitly.
    pub(crate) is_recent: bool,
}

/// The virtual file system of a file. The value is its minor device number.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Volume {
    /// Installed software. It keeps its modification times, because caches such as Python's
    /// bytecode and the JVM's class archive are valid only for those.
    System = 1,
    /// The program's own files.
    Program,
    /// The nodes' directories.
    Nodes,
    /// `/dev/shm`.
    SharedMemory,
    /// Pipes, sockets, devices, `/proc` and `/sys`.
    Kernel,
}

impl Volume {
    /// Classifies a path as programs see it.
    pub(crate) fn of_path(path: &str) -> Self {
        let is_below = |dir| std::path::Path::new(path).starts_with(dir);
        if path.split('/').any(|name| name == NODE_SHM_DIR) {
            Self::SharedMemory
        } else if is_below(NODES_ROOT) {
            Self::Nodes
        } else if path.starts_with(PROGRAM_ROOT) && !path.contains("/lib/python") {
            Self::Program
        } else if !is_below("/") || is_below("/dev") || is_below("/proc") || is_below("/sys") {
            Self::Kernel
        } else {
            Self::System
        }
    }
}

/// File metadata as reported to programs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct VirtualMetadata {
    pub(crate) volume: Volume,
    pub(crate) inode: u64,
    pub(crate) created_ns: i128,
    pub(crate) modified_ns: i128,
    pub(crate) changed_ns: i128,
}

/// The files that programs have observed.
#[derive(Debug, Default)]
pub(crate) struct FileTable {
    /// The last observation of each file.
    entries: BTreeMap<FileKey, (HostMetadata, VirtualMetadata)>,
    /// The number of different files that have had each path.
    generations: BTreeMap<String, u64>,
    /// The files that have been mapped for writing. The kernel updates their times only at the
    /// first store after each writeback, so only a new size counts as a change.
    pub(crate) mapped: BTreeSet<FileKey>,
    /// The access times that programs have set. Reading a file does not change its times.
    pub(crate) accessed_ns: BTreeMap<FileKey, i128>,
    /// The modification times that were set explicitly, and that the host's clock could also give.
    pub(crate) explicit_times_ns: BTreeSet<i128>,
    /// The numbers that `/proc` shows for pipes and sockets, by their real inode numbers.
    anonymous_inodes: BTreeMap<u64, usize>,
}

/// Returns the inode number of a file that follows `generation` others at `path`. It has 52 bits,
/// so that JavaScript represents it exactly.
pub(crate) fn inode_number(path: &str, generation: u64) -> u64 {
    stable_hash(&[generation], path.as_bytes()) >> 12
}

impl FileTable {
    /// Returns the inode number that `/proc` shows for a pipe or a socket.
    pub(crate) fn anonymous_inode(&mut self, real: u64) -> usize {
        let next = self.anonymous_inodes.len() + 1;
        *self.anonymous_inodes.entry(real).or_insert(next)
    }

    /// Returns whether the file has been inserted.
    pub(crate) fn contains(&self, key: FileKey) -> bool {
        self.entries.contains_key(&key)
    }

    /// Records a file that a program has found at `path`, when its wall clock read `now_ns`.
    pub(crate) fn insert(&mut self, host: HostMetadata, path: &str, now_ns: TimeNs) {
        let volume = Volume::of_path(path);
        let has_own_time = is_mutable(volume, host) && volume != Volume::Program;
        let modified_ns = if !has_own_time {
            DEFAULT_DATE_NS.into()
        } else if host.is_recent {
            now_ns.into()
        } else {
            host.modified_ns
        };

        // A sandbox creates its own copies of directories such as `/`.
        let generation = if has_own_time || !path.starts_with('/') {
            self.next_generation(path)
        } else {
            0
        };

        let reported = VirtualMetadata {
            volume,
            inode: inode_number(path, generation),
            created_ns: modified_ns,
            modified_ns,
            changed_ns: modified_ns,
        };
        self.entries.insert(host.key, (host, reported));
    }

    /// Records the metadata of a file from before the run, which programs find at `path`.
    pub(crate) fn insert_known(&mut self, host: HostMetadata, path: &str, seen: VirtualMetadata) {
        self.generations.entry(path.to_owned()).or_insert(1);
        self.entries.entry(host.key).or_insert((host, seen));
    }

    /// Counts a new file at `path`, and returns the number of earlier ones.
    fn next_generation(&mut self, path: &str) -> u64 {
        let count = self.generations.entry(path.to_owned()).or_default();
        let generation = *count;
        *count += 1;
        generation
    }

    /// Returns the metadata to report when the node's wall clock reads `now_ns`. Panics if the file
    /// has not been inserted.
    pub(crate) fn observe(&mut self, host: HostMetadata, now_ns: TimeNs) -> VirtualMetadata {
        let (last, reported) = self
            .entries
            .get_mut(&host.key)
            .expect("the file was inserted");

        let is_touched = last.modified_ns != host.modified_ns
            && !(host.is_recent && self.mapped.contains(&host.key));
        if is_mutable(reported.volume, host) && (is_touched || last.size != host.size) {
            reported.modified_ns = if host.is_recent {
                now_ns.into()
            } else {
                host.modified_ns
            };
            reported.changed_ns = reported.modified_ns;
        }
        *last = host;
        *reported
    }
}

/// Returns whether programs see changes to the time of a file. Other processes of the host change
/// directories such as `/tmp` at any moment.
fn is_mutable(volume: Volume, host: HostMetadata) -> bool {
    match volume {
        Volume::Nodes | Volume::SharedMemory => true,
        // A program has created it, and it has a virtual time.
        Volume::System if host.key.created_ns != 0 && !host.is_recent => true,
        Volume::System | Volume::Program => host.kind == libc::S_IFREG,
        Volume::Kernel => false,
    }
}

impl Footprint for FileTable {
    fn footprint_bytes(&self) -> usize {
        let entries = self.entries.len()
            + self.mapped.len()
            + self.explicit_times_ns.len()
            + self.accessed_ns.len()
            + self.anonymous_inodes.len();
        let path_bytes: usize = self.generations.keys().map(String::len).sum();
        ENTRY_BYTES * entries + path_bytes
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FILE: HostMetadata = HostMetadata {
        key: FileKey {
            device: 1,
            inode: 77,
            created_ns: 1_000,
        },
        kind: libc::S_IFREG,
        size: 5,
        modified_ns: 1_000,
        is_recent: true,
    };
    const OLD: HostMetadata = HostMetadata {
        modified_ns: 123,
        is_recent: false,
        ..FILE
    };

    fn table(host: HostMetadata, path: &str) -> FileTable {
        let mut files = FileTable::default();
        files.insert(host, path, 10);
        files
    }

    #[test]
    fn change_has_the_time_of_its_first_observation() {
        let mut files = table(FILE, "/virtual-nodes/a");
        let longer = HostMetadata { size: 6, ..FILE };
        for (host, now_ns, expected) in [
            (FILE, 20, 10),
            (longer, 30, 30),
            (longer, 40, 30),
            (OLD, 50, 123),
            (FILE, 60, 60),
        ] {
            assert_eq!(files.observe(host, now_ns).modified_ns, expected);
        }

        files.mapped.insert(FILE.key);
        let touched = HostMetadata {
            modified_ns: 2_000,
            ..FILE
        };
        assert_eq!(files.observe(touched, 70).modified_ns, 60);
    }

    #[test]
    fn replaced_file_gets_another_inode() {
        let mut files = table(FILE, "/virtual-nodes/a");
        let later = HostMetadata {
            key: FileKey {
                created_ns: 2_000,
                ..FILE.key
            },
            ..FILE
        };
        files.insert(later, "/virtual-nodes/a", 20);
        assert_ne!(
            files.observe(later, 20).inode,
            files.observe(FILE, 20).inode
        );
    }

    #[test]
    fn only_installed_files_keep_their_times() {
        let time_ns = |path| table(OLD, path).observe(OLD, 20).modified_ns;
        assert_eq!(time_ns("/usr/lib/os.py"), 123);
        assert_eq!(time_ns("/virtual-program/_/.venv/lib/python3.12/a.py"), 123);
        assert_eq!(time_ns("/virtual-program/_/a.py"), DEFAULT_DATE_NS.into());
    }
}
