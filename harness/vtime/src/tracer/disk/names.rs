//! Passes the changes to directories to the model, once their system calls have succeeded.

use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use cap_std::fs::{Dir, MetadataExt};

use super::entries::{EntryChange, open_root};
use super::{BlindSpot, TrackedDisk};
use crate::model::disk::{Change, Inode};

impl TrackedDisk {
    /// Records that `node` is about to request a directory change.
    pub(crate) fn before_entry_change(&mut self, node: usize, change: EntryChange) {
        debug_assert!(self.unconfirmed.is_none(), "`Disks::get` confirms changes");
        self.unconfirmed = Some((node, change));
    }

    pub(super) fn confirm_entry_change(&mut self) {
        let Some((node, change)) = self.unconfirmed.take() else {
            return;
        };
        let Ok(root) = open_root(&self.root) else {
            self.blind_spots.insert(BlindSpot::Unreadable);
            return;
        };
        if !change.has_happened(&root) {
            return;
        }

        self.log(node, format_args!("{change}"));
        if let EntryChange::Rename { from, to, replaced } = &change {
            self.rename_written(from, to);
            if replaced.is_some()
                && let Some(inode) = find_file(&root, to)
            {
                self.model.on_replacement(inode.id);
            }
        }

        if let Some((id, file)) = change.removed_file()
            && let Ok(metadata) = file.metadata()
            && metadata.nlink() == 0
        {
            self.model.release_space(
                Inode {
                    id,
                    len: metadata.len(),
                },
                &Change::SetLen(0),
            );
        }

        let is_creation = matches!(change, EntryChange::Create(_));
        let files = affected_files(&root, &change);
        self.model.push_directory_change(node, change);
        for inode in files {
            if is_creation {
                // A new file may reuse the inode number of one that left the disk unnoticed.
                self.forget_file(inode.id);
                self.model.on_created(inode);
            } else {
                self.model.on_relinked(inode);
            }
        }
    }

    /// Moves the written files at or below `from` to `to`. The name `from` itself stays, because a
    /// power loss can restore a file that it has replaced.
    pub(super) fn rename_written(&mut self, from: &Path, to: &Path) {
        let moved: Vec<_> = self
            .written
            .range((from.to_owned(), 0)..)
            .take_while(|(path, _)| path.starts_with(from))
            .cloned()
            .collect();

        let depth = from.iter().count();
        for (path, node) in moved {
            let renamed = to.iter().chain(path.iter().skip(depth)).collect();
            if path != from {
                self.written.remove(&(path, node));
            }
            self.written.insert((renamed, node));
        }
    }
}

/// Returns the regular files that a change has given a name, or taken one from.
fn affected_files(root: &Dir, change: &EntryChange) -> Vec<Inode> {
    let mut files = Vec::from_iter(change.paths().filter_map(|path| find_file(root, path)));
    if let Some((id, file)) = change.removed_file()
        && let Ok(metadata) = file.metadata()
    {
        files.push(Inode {
            id,
            len: metadata.len(),
        });
    }
    files
}

fn find_file(root: &Dir, path: &Path) -> Option<Inode> {
    let metadata = root.symlink_metadata(path).ok()?;
    metadata.is_file().then(|| Inode {
        id: metadata.ino(),
        len: metadata.len(),
    })
}
