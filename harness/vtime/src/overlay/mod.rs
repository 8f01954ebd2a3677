//! Shows programs a private, writable view of a directory, at a cost that depends only on the files
//! that they use.
//!
//! Before a system call, the tracer follows its path through the upper directory, and creates the
//! directories and links on the way. It then copies the file, or leads the call to the original.
//! The kernel does everything else on real files. Unlike overlayfs, this needs no mount namespace.
//!
//! - `walk`: follows a path.
//! - `tree`: the entries of one layer, and the copying.
//! - `times`: the times that programs see.

#[cfg(test)]
mod tests;
mod times;
mod tree;
mod walk;

use std::ffi::OsString;
use std::fs::{FileType, Metadata};
use std::io;
use std::path::{Path, PathBuf};

use crate::layer::Layer;
pub(crate) use times::{FileTimes, shift_time};
use tree::Tree;

/// The effect of a system call on the file that its path names.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Intent {
    /// It reads only the metadata.
    Inspect,
    Read,
    Execute,
    /// It may create the file, or change its contents or its metadata.
    Change,
    Remove,
    /// It affects everything below a directory, as a rename does.
    Move,
    /// It reports changes to the entries of a directory.
    Watch,
}

/// The use that a system call makes of a path.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Usage {
    pub(crate) intent: Intent,
    /// Whether it follows a symbolic link in the last component.
    pub(crate) follows_link: bool,
}

/// An original or its unchanged copy. Programs must not be able to tell them apart.
pub(crate) struct KnownFile {
    /// Its path in the upper directory.
    pub(crate) path: PathBuf,
    pub(crate) metadata: Metadata,
    pub(crate) times: FileTimes,
}

/// The layers of a run.
#[derive(Default)]
pub(crate) struct Overlay {
    /// The upper directories of the later layers are inside that of the first.
    trees: Vec<Tree>,
    new_files: Vec<KnownFile>,
}

impl Overlay {
    /// Adds a layer, whose upper directory must exist.
    pub(crate) fn add(&mut self, layer: Layer) -> io::Result<()> {
        debug_assert!(self.trees.is_empty() || self.is_writable(&layer.upper));
        self.trees.push(Tree::new(layer)?);
        Ok(())
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.trees.is_empty()
    }

    /// Returns whether a real path is in an upper directory.
    pub(crate) fn is_writable(&self, path: &Path) -> bool {
        let first = self.trees.first();
        first.is_some_and(|tree| path.starts_with(&tree.layer.upper))
    }

    /// Returns the entries that programs see in the upper directory `dir`, although it lacks them.
    pub(crate) fn missing_entries(&self, dir: &Path) -> io::Result<Vec<(OsString, FileType)>> {
        match self.trees.iter().find(|tree| tree.has_dir(dir)) {
            Some(tree) => tree.missing_entries(dir),
            None => Ok(Vec::new()),
        }
    }

    /// Returns the files that have been found or copied since the last call.
    pub(crate) fn take_new_files(&mut self) -> Vec<KnownFile> {
        std::mem::take(&mut self.new_files)
    }
}
