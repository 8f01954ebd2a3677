//! Adds the files of a directory to a fingerprint.

use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::fs::Metadata;
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

use results::run_dir::is_temporary;

use super::Fingerprint;
use super::contents::HashIndex;
use super::outputs::{FileId, recorded_outputs};
use crate::program::files::{FileClass, classify, classify_by_path, classify_listed};
use crate::program::sandbox_policy::{cache_dir, state_dir};

/// The part of a directory that is an input.
#[derive(Clone, Copy)]
pub(crate) enum Selection {
    /// All that a program can read in it, and the targets of its symbolic links.
    Readable,
    /// The untrusted files that are staged for a build. Links are not followed.
    Staged,
}

impl Selection {
    fn includes(self, class: FileClass) -> bool {
        match self {
            Self::Readable => class.is_significant(),
            Self::Staged => class.is_submitted(),
        }
    }
}

impl Fingerprint {
    /// Adds the file or directory `root`, and the toolchains of the source files in it.
    pub(crate) fn add_tree(&mut self, root: &Path, selection: Selection) {
        if let Err(error) = self.try_add_tree(root, selection) {
            self.add_unreadable(root, error);
        }
        self.add_bytes(b"end of tree");
    }

    fn try_add_tree(&mut self, root: &Path, selection: Selection) -> io::Result<()> {
        let mut root = root.to_owned();
        if let Selection::Staged = selection {
            self.budget.distrust();
        } else {
            root = root.canonicalize()?;
            let is_new = self.covered_paths.insert(root.clone().into());
            if !is_new {
                return Ok(());
            }
            for dir in [cache_dir(), state_dir()].iter().flatten() {
                self.exclude(dir);
            }
        }

        let mut walk = TreeWalk {
            index: HashIndex::load(&root, &self.settings),
            fingerprint: self,
            root: &root,
            selection,
            outputs: BTreeSet::new(),
            pending_dirs: Vec::new(),
            links: Vec::new(),
        };
        let metadata = root.symlink_metadata()?;
        if metadata.is_dir() {
            walk.outputs = recorded_outputs(&walk.fingerprint.settings);
        }
        walk.visit(root.clone(), metadata);
        walk.finish();
        Ok(())
    }
}

/// The state of [`Fingerprint::add_tree`].
struct TreeWalk<'a> {
    fingerprint: &'a mut Fingerprint,
    root: &'a Path,
    selection: Selection,
    index: HashIndex,
    outputs: BTreeSet<FileId>,
    pending_dirs: Vec<(PathBuf, Metadata)>,
    links: Vec<PathBuf>,
}

impl TreeWalk<'_> {
    /// Adds the pending directories, and then the targets of all links.
    fn finish(mut self) {
        while let Some((dir, metadata)) = self.pending_dirs.pop() {
            if let Err(error) = self.add_dir(&dir, &metadata) {
                self.fingerprint.add_unreadable(&dir, error);
            }
        }
        self.index.save();

        // The links of a submission grant no access.
        if matches!(self.selection, Selection::Readable)
            && !self.fingerprint.settings.trust().is_graded()
        {
            for link in &self.links {
                let is_inside = link
                    .canonicalize()
                    .is_ok_and(|target| target.starts_with(self.root));
                if !is_inside {
                    self.fingerprint.add_path(link);
                }
            }
        }
    }

    fn visit(&mut self, path: PathBuf, metadata: Metadata) {
        if metadata.is_dir() {
            self.pending_dirs.push((path, metadata));
        } else if let Err(error) = self.add_file(&path, &metadata) {
            self.fingerprint.add_unreadable(&path, error);
        }
    }

    fn add_dir(&mut self, dir: &Path, metadata: &Metadata) -> io::Result<()> {
        self.fingerprint.budget.spend(0)?;
        let mut entries = Vec::new();
        for entry in dir.read_dir()? {
            let entry = entry?;
            entries.push((entry.file_name(), entry));
        }
        entries.sort_unstable_by(|(left, _), (right, _)| left.cmp(right));

        if dir != self.root {
            if !self.selection.includes(classify_listed(dir, &entries)) {
                return Ok(());
            }
            if !self.fingerprint.is_portable {
                self.add_entry(dir, metadata, b"");
            }
        }

        for (name, entry) in entries {
            let path = dir.join(&name);
            if self.is_skipped(&path, &name, entry.file_type()?.is_dir()) {
                continue;
            }
            // Unlike that of a path, the metadata of an entry needs no lookup of its parents.
            let metadata = entry.metadata()?;
            if !self.outputs.contains(&FileId::new(&metadata)) {
                self.visit(path, metadata);
            }
        }
        Ok(())
    }

    fn is_skipped(&self, path: &Path, name: &OsStr, is_dir: bool) -> bool {
        // The contents of a directory are classified when it is listed.
        let class = if is_dir {
            classify_by_path(path)
        } else {
            Some(classify(path, false))
        };
        if class.is_some_and(|class| !self.selection.includes(class)) {
            return true;
        }

        matches!(self.selection, Selection::Readable)
            && (is_temporary(name) || self.fingerprint.covered_paths.contains(path.as_os_str()))
    }

    /// Adds a regular file or a symbolic link. Sockets, pipes and devices have no contents.
    fn add_file(&mut self, path: &Path, metadata: &Metadata) -> io::Result<()> {
        self.fingerprint.budget.spend(metadata.len())?;
        if metadata.is_symlink() {
            self.add_entry(path, metadata, path.read_link()?.as_os_str().as_bytes());
            self.links.push(path.to_owned());
        } else if metadata.is_file() {
            let hash = self.index.hash(path, metadata)?;
            self.add_entry(path, metadata, hash.as_bytes());
            self.fingerprint.add_toolchain(path);
        }
        Ok(())
    }

    fn add_entry(&mut self, path: &Path, metadata: &Metadata, contents: &[u8]) {
        let name = &path.as_os_str().as_bytes()[self.root.as_os_str().len()..];
        self.fingerprint.add_entry(name, metadata, contents);
    }
}
