//! The fingerprint of the inputs of a result. A campaign, a grade or a build is reused only if its
//! fingerprint is unchanged, and a replay compares the same hashes of files.
//!
//! - `contents`: hashes files, and remembers the hashes until a file changes.
//! - `tree`: adds the files of a directory.
//! - `installed`: the libraries and interpreters that programs turn out to read.
//! - `outputs`: recognizes the files that Splitbrain has written, which are not inputs.
//! - `programs`: finds the files and variables that a program depends on.

mod contents;
pub(crate) mod installed;
mod outputs;
mod programs;
#[cfg(test)]
mod tests;
mod tree;

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::fmt::Debug;
use std::fs::Metadata;
use std::hash::{BuildHasher, RandomState};
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use sandbox::lookup;

use crate::program::Settings;
pub(crate) use contents::{
    FileVersion, ReadBudget, binary_hash, bytecode_source, hash_file, short_hash,
};
pub(crate) use outputs::{is_recorded_output, record_output};
pub(crate) use programs::shell_words;
pub(crate) use tree::Selection;

/// An input whose contents are unknown.
#[derive(Debug, thiserror::Error)]
#[error("cannot fingerprint {}: {source}", path.display())]
pub(crate) struct UnreadableInput {
    path: PathBuf,
    source: io::Error,
}

impl UnreadableInput {
    /// Returns whether another attempt would fail too.
    pub(crate) fn is_permanent(&self) -> bool {
        use io::ErrorKind::{FileTooLarge, PermissionDenied};
        matches!(self.source.kind(), PermissionDenied | FileTooLarge)
    }
}

/// A hash of values and files, and of the Splitbrain binary. It includes neither the locations of
/// the files nor their times.
pub(crate) struct Fingerprint {
    pub(crate) settings: Settings,
    hasher: blake3::Hasher,
    is_portable: bool,
    /// The canonical paths of the directories that were added, and of all that was excluded.
    covered_paths: BTreeSet<OsString>,
    /// The names of the installed programs that were added.
    tools: BTreeSet<String>,
    budget: ReadBudget,
    unreadable_input: Option<UnreadableInput>,
}

impl Fingerprint {
    /// Starts a fingerprint for a result that stays on this machine.
    pub(crate) fn local(settings: &Settings) -> Self {
        let mut fingerprint = Self {
            settings: settings.clone(),
            hasher: blake3::Hasher::new(),
            is_portable: false,
            covered_paths: BTreeSet::new(),
            tools: BTreeSet::new(),
            budget: ReadBudget::new(settings),
            unreadable_input: None,
        };

        match binary_hash(settings) {
            Ok(hash) => fingerprint.add_bytes(hash.as_bytes()),
            Err(error) => fingerprint.add_unreadable("splitbrain".as_ref(), error),
        }
        fingerprint
    }

    /// Starts a fingerprint that is the same in every clone of a repository. It leaves out empty
    /// directories, and the permissions that depend on the umask.
    pub(crate) fn portable(settings: &Settings) -> Self {
        Self {
            is_portable: true,
            ..Self::local(settings)
        }
    }

    /// Leaves `path` out of the directories that are added from now on.
    pub(crate) fn exclude(&mut self, path: &Path) {
        self.covered_paths
            .extend(lookup::canonicalize(path).map(OsString::from));
    }

    /// Adds the `Debug` form of a value. It is stable, because the binary is an input too.
    pub(crate) fn add_value(&mut self, value: &dyn Debug) {
        self.add_bytes(format!("{value:?}").as_bytes());
    }

    /// Returns the names of the installed programs that have been added.
    pub(crate) fn tools(&self) -> &BTreeSet<String> {
        &self.tools
    }

    /// Returns the first input that could not be read.
    pub(crate) fn unreadable_input(&self) -> Option<&UnreadableInput> {
        self.unreadable_input.as_ref()
    }

    /// Returns the hash as `blake3:...`. If an input was unreadable, it equals no other hash.
    pub(crate) fn finish(self) -> String {
        format!("blake3:{}", self.hasher.finalize())
    }

    /// Returns the metadata of the file that `path` leads to, or `None` if there is none.
    fn find(&mut self, path: &Path) -> Option<Metadata> {
        use io::ErrorKind::{InvalidFilename, InvalidInput, NotADirectory, NotFound};

        let error = match path.metadata() {
            Ok(metadata) => return Some(metadata),
            Err(error) => error,
        };
        let is_missing = matches!(
            error.kind(),
            NotFound | NotADirectory | InvalidFilename | InvalidInput
        );
        let is_loop = error.raw_os_error() == Some(nix::libc::ELOOP);
        if !is_missing && !is_loop {
            self.add_unreadable(path, error);
        }
        None
    }

    /// Adds the regular file that `path` leads to, or the fact that there is none.
    fn add_file(&mut self, path: &Path) {
        let Some(metadata) = self.find(path).filter(Metadata::is_file) else {
            self.add_bytes(b"no file");
            return;
        };

        let hash = path
            .canonicalize()
            .and_then(|file| hash_file(&file, &mut self.budget, &self.settings));
        match hash {
            Ok(hash) => self.add_entry(b"", &metadata, hash.as_bytes()),
            Err(error) => self.add_unreadable(path, error),
        }
    }

    /// Adds the name, type, permissions and contents of a file.
    fn add_entry(&mut self, name: &[u8], metadata: &Metadata, contents: &[u8]) {
        let ignored_bits = if self.is_portable { 0o077 } else { 0 };
        let mode = metadata.mode() & !ignored_bits;
        self.add_bytes(name);
        self.hasher.update(&mode.to_le_bytes());
        self.add_bytes(contents);
    }

    fn add_bytes(&mut self, bytes: &[u8]) {
        self.hasher.update(&(bytes.len() as u64).to_le_bytes());
        self.hasher.update(bytes);
    }

    /// Adds a random number in place of an input, which therefore never counts as unchanged.
    fn add_unreadable(&mut self, path: &Path, source: io::Error) {
        tracing::debug!(?path, %source, "cannot fingerprint an input");
        self.add_value(&RandomState::new().hash_one(path));

        let path = path.to_owned();
        self.unreadable_input
            .get_or_insert(UnreadableInput { path, source });
    }
}
