//! Simulated disks, which can fail and lose their unsynced changes.
//!
//! A disk is the tree under a node's working directory. Programs change the real files, and the
//! tracer keeps enough information to undo that. `syscalls::disk` reports each change before the
//! kernel makes it, and `model::disk` decides what is durable.

mod blind_spot;
mod blocks;
mod disks;
pub(crate) mod entries;
mod faults;
mod mapped;
mod names;
mod rollback;
pub(crate) mod text_logs;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Write};
use std::fs::{File, Metadata};

use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use hardware::FileSystem;

use crate::command::TimeNs;
use crate::model::disk::{
    Change, Disk, FileId, Inode, MIN_SYNC_NS, SyncScope, WHOLE_FILE, sample_sync_ns,
};
use crate::model::entropy::Entropy;
use crate::model::footprint::{ENTRY_BYTES, Footprint, total_bytes};
pub(crate) use blind_spot::BlindSpot;
use blind_spot::MAX_MAPPED_FILES;
use blocks::{deleted_bytes, read_block};
pub(super) use disks::{Descriptor, Disks};
use entries::EntryChange;
use mapped::MappedFile;

/// Limit on the lines about a node's file operations that wait to be reported.
const MAX_LOG_BYTES: usize = 1 << 20;

/// Limit on the emptied files whose closing is awaited. Further ones count as closed.
const MAX_EMPTIED_FILES: usize = 16;

/// A file or directory on a disk.
pub(crate) struct OpenFile {
    /// The link in `/proc` to a descriptor of it.
    pub(crate) link: PathBuf,
    /// The path relative to the disk.
    pub(crate) path: PathBuf,
    pub(crate) metadata: Metadata,
}

impl OpenFile {
    pub(crate) fn inode(&self) -> Inode {
        Inode {
            id: self.metadata.ino(),
            len: self.metadata.len(),
        }
    }
}

/// The tracer's state for one disk.
pub(crate) struct TrackedDisk {
    /// The canonical path of the working directory.
    root: PathBuf,
    pub(crate) model: Disk<EntryChange>,
    /// The latest requested directory change, with its node. Its system call may have failed. Only
    /// one thread runs at a time, so the outcome is visible when the disk is next used.
    unconfirmed: Option<(usize, EntryChange)>,
    /// The files that were emptied and have not been closed since, oldest first. Each has the link
    /// to the descriptor of its last write.
    emptied: Vec<(FileId, Option<PathBuf>)>,
    /// The files that have a writable shared mapping, oldest first.
    mapped: Vec<MappedFile>,
    /// The files that nodes have written, with those nodes. Only they can be corrupted.
    written: BTreeSet<(PathBuf, usize)>,
    /// The files that have been synced, or changed by anything but appending and emptying.
    data_files: BTreeSet<FileId>,
    /// The paths that programs have looked for.
    looked_up: BTreeSet<PathBuf>,
    /// The changes since the last power loss that the next one cannot undo.
    blind_spots: BTreeSet<BlindSpot>,
    /// The unreported lines about the file operations of each node.
    logs: BTreeMap<usize, String>,
    pub(crate) random: Entropy,
}

impl TrackedDisk {
    fn new(root: PathBuf, file_system: FileSystem, random: Entropy) -> Self {
        Self {
            root,
            model: Disk::new(file_system),
            unconfirmed: None,
            emptied: Vec::new(),
            mapped: Vec::new(),
            written: BTreeSet::new(),
            data_files: BTreeSet::new(),
            looked_up: BTreeSet::new(),
            blind_spots: BTreeSet::new(),
            logs: BTreeMap::new(),
            random,
        }
    }

    /// Adds a line to the log of a node's file operations.
    pub(crate) fn log(&mut self, node: usize, line: fmt::Arguments<'_>) {
        let log = self.logs.entry(node).or_default();
        if log.len() < MAX_LOG_BYTES {
            let _infallible = writeln!(log, "{line}");
            if log.len() >= MAX_LOG_BYTES {
                log.push_str("[truncated: too many operations at once]\n");
            }
        }
    }

    pub(super) fn take_log(&mut self, node: usize) -> Option<String> {
        self.logs.remove(&node)
    }

    fn advance_to(&mut self, now_ns: TimeNs) {
        self.confirm_entry_change();
        self.model.advance_to(now_ns);
        for change in std::mem::take(&mut self.model.committed_changes) {
            if let Some((id, file)) = change.removed_file()
                && file.metadata().is_ok_and(|metadata| metadata.nlink() == 0)
                && !self.can_restore(id)
            {
                self.forget_file(id);
            }
        }
    }

    /// Returns whether a power loss can bring back a removed name of a file.
    fn can_restore(&self, id: FileId) -> bool {
        self.model
            .directory_changes()
            .filter_map(EntryChange::removed_file)
            .any(|(file, _)| file == id)
    }

    /// Records that `node` is about to change a regular file.
    pub(crate) fn before_change(&mut self, node: usize, file: &OpenFile, change: &Change) {
        let inode = file.inode();
        // A new `O_TMPFILE` may reuse the inode number of an earlier one.
        if file.metadata.nlink() == 0 && inode.len == 0 && !self.can_restore(inode.id) {
            self.forget_file(inode.id);
        }
        self.record_use(node, file, change);
        if let Some(mapped) = self.mapped.iter_mut().find(|mapped| mapped.id == inode.id) {
            mapped.before_change(&mut self.model, change);
        }

        // An append saves nothing, so the file is opened on demand.
        let mut opened = None;
        let mut is_unreadable = false;
        let mut read = |offset, block: &mut [u8]| {
            is_unreadable |= match opened.get_or_insert_with(|| File::open(&file.link)) {
                Ok(opened) => read_block(opened, offset, block).is_err(),
                Err(_) => true,
            };
        };
        self.model.record(node, inode, change, &mut read);
        if is_unreadable {
            self.blind_spots.insert(BlindSpot::Unreadable);
            self.model.forget_file(inode.id);
        }
    }

    fn record_use(&mut self, node: usize, file: &OpenFile, change: &Change) {
        let Inode { id, len } = file.inode();
        self.written.insert((file.path.clone(), node));
        let is_append = matches!(change, Change::Write(range) if range.start == len);
        if !is_append && *change != Change::SetLen(0) {
            self.data_files.insert(id);
        }

        match self.emptied.iter_mut().find(|(emptied, _)| *emptied == id) {
            Some((_, link)) if matches!(change, Change::Write(_)) => {
                *link = Some(file.link.clone());
            }
            None if *change == Change::SetLen(0) => self.emptied.push((id, None)),
            _ => {}
        }
        if self.emptied.len() > MAX_EMPTIED_FILES {
            let (oldest, _) = self.emptied.remove(0);
            self.model.on_replacement(oldest);
        }
    }

    /// Tells the model about the emptied files that have been closed. Call it before a commit, and
    /// before a descriptor can be reused. That spares programs a stop at every `close`.
    pub(crate) fn notice_closed_files(&mut self) {
        let is_closed = |(id, link): &mut (FileId, Option<PathBuf>)| match link {
            Some(link) => !link.metadata().is_ok_and(|file| file.ino() == *id),
            None => false,
        };
        for (id, _) in self.emptied.extract_if(.., is_closed) {
            self.model.on_replacement(id);
        }
    }

    /// Records that `node` is about to map a file for writing. `reader` is the tracer's descriptor.
    pub(crate) fn before_mmap(&mut self, node: usize, file: &OpenFile, reader: File) {
        let id = file.inode().id;
        self.written.insert((file.path.clone(), node));
        self.data_files.insert(id);
        if self.mapped.iter().any(|mapped| mapped.id == id) {
            return;
        }

        if self.mapped.len() < MAX_MAPPED_FILES {
            self.mapped.push(MappedFile::new(node, id, reader));
        } else {
            self.blind_spots.insert(BlindSpot::TooManyMappings);
        }
    }

    /// Records the stores to the mapped files in `scope`, so that the next sync covers them.
    pub(crate) fn record_stores(&mut self, scope: &SyncScope) {
        for file in &mut self.mapped {
            match scope {
                SyncScope::File { id, range, .. } if *id == file.id => {
                    file.record_stores(&mut self.model, range);
                }
                SyncScope::Everything => file.record_stores(&mut self.model, &WHOLE_FILE),
                SyncScope::File { .. } | SyncScope::Directory(_) => {}
            }
        }
    }

    /// Returns whether a store to a mapping of `node` has needed free space since the last call.
    pub(super) fn take_filled_holes(&mut self, node: usize) -> bool {
        self.record_stores(&SyncScope::Everything);
        let mut has_filled_hole = false;
        for file in self.mapped.iter_mut().filter(|file| file.node == node) {
            has_filled_hole |= std::mem::take(&mut file.has_filled_hole);
        }
        has_filled_hole
    }

    pub(crate) fn is_mapped(&self, id: FileId) -> bool {
        self.mapped.iter().any(|file| file.id == id)
    }

    /// Returns the scope of a sync of the directory at `path`.
    pub(crate) fn directory_scope(&self, path: &Path) -> SyncScope {
        let last = self
            .model
            .directory_changes()
            .zip(1..)
            .filter(|(change, _)| change.affects(path))
            .last();
        SyncScope::Directory(last.map_or(0, |(_, count)| count))
    }

    /// Starts a sync at `now_ns`, and returns the time at which it completes.
    pub(crate) fn begin_sync(&mut self, scope: SyncScope, now_ns: TimeNs) -> TimeNs {
        self.notice_closed_files();
        if let SyncScope::File { id, .. } = scope {
            self.data_files.insert(id);
        }

        let duration_ns = if self.model.is_clean(&scope) {
            MIN_SYNC_NS
        } else {
            sample_sync_ns(&mut self.random)
        };
        self.model.begin_sync(scope, now_ns + duration_ns);
        now_ns + duration_ns
    }

    /// Makes all changes durable at once.
    pub(super) fn sync_now(&mut self) {
        self.confirm_entry_change();
        self.record_stores(&SyncScope::Everything);
        self.model.sync_now();
        self.blind_spots
            .retain(|blind_spot| *blind_spot == BlindSpot::TooManyMappings);
    }

    fn forget_file(&mut self, id: FileId) {
        self.model.forget_file(id);
        self.mapped.retain(|mapped| mapped.id != id);
        self.data_files.remove(&id);
        self.emptied.retain(|(emptied, _)| *emptied != id);
    }
}

impl Footprint for TrackedDisk {
    fn footprint_bytes(&self) -> usize {
        let removed_bytes: usize = self
            .model
            .directory_changes()
            .filter_map(EntryChange::removed_file)
            .map(|(_, file)| deleted_bytes(file))
            .sum();
        self.model.footprint_bytes()
            + removed_bytes
            + total_bytes(&self.mapped)
            + total_bytes(self.written.iter().map(|(path, _)| path))
            + ENTRY_BYTES * self.data_files.len()
    }
}
