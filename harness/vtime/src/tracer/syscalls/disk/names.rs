//! System calls that create, remove, rename or truncate a file by its path.

use std::fs::{self, File};
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use cap_std::fs::{Dir, MetadataExt};
use hardware::DiskMode;

use super::{Outcome, path_on_disk};
use crate::model::disk::{Change, MAX_FILE_BYTES};
use crate::sys::fd::open_in_root;
use crate::tracer::World;
use crate::tracer::disk::OpenFile;
use crate::tracer::disk::entries::{EntryChange, RemovedEntry, exists, open_file, open_root};
use crate::tracer::syscalls::{PathArg, Syscall};

/// The change that a call makes to its first path.
#[derive(Clone, Copy)]
pub(crate) enum NameChange {
    /// Creates or empties it, depending on the flags of `open`.
    Open,
    /// Like `Open`, with the flags in a `struct open_how`.
    OpenHow,
    CreateOrEmpty,
    /// Sets its length to the second argument.
    Truncate,
    Create,
    /// Like `Create`, but needs a free block.
    CreateDirectory,
    Remove,
    /// Links the second path to it.
    Link,
    /// Moves it to the second path.
    Rename,
    /// Like `Rename`, with the flags of `renameat2`.
    RenameWithFlags,
}

/// Records the change that the call requests, if it affects the node's disk.
pub(super) fn observe(world: &mut World, call: &Syscall, change: NameChange) -> Option<Outcome> {
    let paths = call.path_args;
    let mut request = Request { world, call };
    match change {
        NameChange::Open => request.open(paths[0], call.open_flags()),
        NameChange::OpenHow => {
            let flags = call.memory.read_u32(call.args[2]).unwrap_or(0);
            request.open(paths[0], flags.cast_signed())
        }
        NameChange::CreateOrEmpty => request.open(paths[0], libc::O_CREAT | libc::O_TRUNC),
        NameChange::Truncate => request.truncate(paths[0], call.args[1]),
        NameChange::Create => request.create(paths[0], EntryChange::Create),
        NameChange::CreateDirectory => return request.create_directory(paths[0]),
        NameChange::Remove => request.remove(paths[0]),
        NameChange::Link => request.create(paths[1], EntryChange::Link),
        NameChange::Rename => request.rename(paths[0], paths[1], 0),
        NameChange::RenameWithFlags => request.rename(paths[0], paths[1], call.args[4] as u32),
    };
    None
}

/// A system call with paths. Its methods return `None` if there is nothing to record.
struct Request<'a> {
    world: &'a mut World,
    call: &'a Syscall,
}

impl Request<'_> {
    fn open(&mut self, path: PathArg, flags: i32) -> Option<()> {
        let is_created =
            flags & libc::O_CREAT != 0 && self.create(path, EntryChange::Create).is_some();
        if is_created || flags & (libc::O_TRUNC | libc::O_EXCL | libc::O_PATH) != libc::O_TRUNC {
            return None;
        }
        self.truncate(path, 0)
    }

    fn truncate(&mut self, path: PathArg, len: u64) -> Option<()> {
        if len > MAX_FILE_BYTES {
            return None;
        }

        let path = self.canonicalize(&self.read_path(path)?)?;
        let path = path_on_disk(self.world, self.call, &path)?;
        let file = self
            .world
            .failures
            .check_resources(open_file(&self.root()?, &path, false))?;
        let link = PathBuf::from(format!("/proc/self/fd/{}", file.as_raw_fd()));
        let metadata = file.metadata().ok()?;

        self.world
            .record_file_change(self.call.thread, "truncate", &path);
        let node = self.node();
        let disk = self.world.disk(node);
        disk.log(node, format_args!("truncate {path:?} to {len} bytes"));
        disk.before_change(
            node,
            &OpenFile {
                link,
                path,
                metadata,
            },
            &Change::SetLen(len),
        );
        Some(())
    }

    fn create(&mut self, path: PathArg, change: fn(PathBuf) -> EntryChange) -> Option<()> {
        let path = self.entry(path)?;
        if exists(&self.root()?, &path) {
            return None;
        }
        self.record(Ok(change(path)))
    }

    /// Returns an outcome only if the disk is full.
    fn create_directory(&mut self, arg: PathArg) -> Option<Outcome> {
        let node = self.node();
        let path = self.entry(arg)?;
        if let Some((fault, _)) = self
            .world
            .disks
            .find_fault(node, &path, |mode| mode == DiskMode::Full)
            && !exists(&self.root()?, &path)
        {
            self.world.disks.hit(node, fault, &path, false);
            self.world
                .disk(node)
                .log(node, format_args!("create {path:?}: ENOSPC"));
            return Some(Outcome::failure(libc::ENOSPC));
        }
        self.create(arg, EntryChange::Create);
        None
    }

    fn remove(&mut self, path: PathArg) -> Option<()> {
        let path = self.entry(path)?;
        let removed = RemovedEntry::capture(&self.root()?, &path).transpose()?;
        self.record(removed.map(|entry| EntryChange::Remove(path, entry)))
    }

    fn rename(&mut self, from: PathArg, to: PathArg, flags: u32) -> Option<()> {
        let change = match (self.entry(from), self.entry(to)) {
            (None, None) => return None,
            (Some(from), _) if !exists(&self.root()?, &from) => return None,
            (Some(from), Some(to)) if flags & !libc::RENAME_NOREPLACE == 0 => {
                let replaced = RemovedEntry::capture(&self.root()?, &to);
                replaced.map(|replaced| EntryChange::Rename { from, to, replaced })
            }
            (Some(from), Some(to)) if flags == libc::RENAME_EXCHANGE => {
                let id = self.root()?.symlink_metadata(&from).ok()?.ino();
                Ok(EntryChange::Exchange([from, to], id))
            }
            // A rename into or out of the disk.
            _ => Err(io::ErrorKind::Unsupported.into()),
        };
        self.record(change)
    }

    /// Records a change. If it cannot be undone, it is durable together with all earlier ones.
    fn record(&mut self, change: io::Result<EntryChange>) -> Option<()> {
        let node = self.node();
        match self.world.failures.check_resources(change) {
            Some(change) => {
                let (verb, path) = match &change {
                    EntryChange::Create(path) | EntryChange::Link(path) => ("create", path),
                    EntryChange::Remove(path, _) => ("remove", path),
                    EntryChange::Rename { to, .. } | EntryChange::Exchange([_, to], _) => {
                        ("rename", to)
                    }
                };
                self.world.record_file_change(self.call.thread, verb, path);
                self.world.disk(node).before_entry_change(node, change);
            }
            None => self.world.disk(node).model.commit_all(),
        }
        Some(())
    }

    fn node(&self) -> usize {
        self.world.node_index(self.call.thread)
    }

    fn root(&self) -> Option<Dir> {
        let root = open_root(&self.world.nodes[self.node()].directory);
        self.world.failures.check_resources(root)
    }

    /// Returns the directory entry that an argument names, relative to the disk.
    fn entry(&self, arg: PathArg) -> Option<PathBuf> {
        let given = self.read_path(arg)?;
        let parent = self.canonicalize(given.parent()?)?;
        let absolute = parent.join(given.file_name()?);

        let relative = path_on_disk(self.world, self.call, &absolute)?;
        let is_root = relative.file_name().is_none();
        if is_root { None } else { Some(relative) }
    }

    /// Returns an argument as an absolute path.
    fn read_path(&self, arg: PathArg) -> Option<PathBuf> {
        let pointer = self.call.args[arg.index()];
        let path = self.call.memory.read_c_string(pointer)?;
        arg.resolve(self.call, &path)
    }

    /// Resolves all symlinks in an absolute path, as the tracee would.
    fn canonicalize(&self, path: &Path) -> Option<PathBuf> {
        let root = format!("/proc/{}/root", self.call.tid());
        let handle = match self.world.nodes[self.node()].init {
            Some(_) => open_in_root(root.as_ref(), path, true),
            None => File::options()
                .read(true)
                .custom_flags(libc::O_PATH)
                .open(path),
        };
        let handle = self.world.failures.check_resources(handle)?;
        fs::read_link(format!("/proc/self/fd/{}", handle.as_raw_fd())).ok()
    }
}
