//! The rule that decides whether an exported file is Splitbrain's to replace.
//!
//! It is if its directory has a receipt with the hash of its contents. The receipts are next to the
//! exports, and not in the user's home, so that they last as long as a workspace that successive
//! containers mount.

use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::Export;
use crate::exit::Exit;
use crate::run_dir::{
    IGNORE_FILE, IGNORE_TEXT, RunDirError, list, read_json, resolve_subdir, write_atomically,
    write_json,
};

/// The name of the directory with the receipts of the exports next to it.
pub const LEDGER_DIR: &str = ".splitbrain-exports";

/// The proof that Splitbrain has written a file.
#[derive(Serialize, Deserialize)]
struct Receipt {
    /// The path of the file, relative to the directory of the exports.
    name: String,
    format: String,
    /// The hashes of the latest contents and of those before, since a kill may leave either.
    hashes: Vec<String>,
}

/// A handle to the receipts of the exports in and below a directory.
#[derive(Debug, Clone, Copy)]
pub(super) struct Ledger<'a>(pub(super) &'a Path);

impl Ledger<'_> {
    /// Returns whether the existing file `name` is an export in this `format` that nobody has
    /// edited. A log only grows, so its contents do not matter.
    pub(super) fn owns(self, name: &Path, format: Export) -> Result<bool, RunDirError> {
        let Some(receipt) = read_receipt(&self.receipt_path(name)?)? else {
            return Ok(false);
        };
        if receipt.format != format.as_ref() {
            return Ok(false);
        }
        Ok(format == Export::Events || receipt.hashes.contains(&hash_file(&self.0.join(name))?))
    }

    /// Returns the names of the exports in this `format`. Some may have been deleted since.
    pub(super) fn names(self, format: Export) -> Result<Vec<PathBuf>, RunDirError> {
        let dir = resolve_subdir(self.0, LEDGER_DIR)?;
        let mut names = Vec::new();
        for entry in list(&dir).map_err(RunDirError::read(&dir))? {
            if let Some(receipt) = read_receipt(&entry.path())?
                && receipt.format == format.as_ref()
            {
                names.push(PathBuf::from(receipt.name));
            }
        }
        Ok(names)
    }

    /// Records that `name` may have the contents of any of the `files`. It must be called before
    /// the export changes.
    pub(super) fn add(
        self,
        name: &Path,
        format: Export,
        files: &[&Path],
    ) -> Result<(), RunDirError> {
        let mut hashes = Vec::new();
        for file in files {
            hashes.push(hash_file(file)?);
        }
        let receipt = Receipt {
            name: name.to_string_lossy().into_owned(),
            format: format.as_ref().to_owned(),
            hashes,
        };
        self.create_dir()?;
        write_json(&self.receipt_path(name)?, &receipt)
    }

    /// Deletes the receipt of an export that is gone.
    pub(super) fn remove(self, name: &Path) -> Result<(), RunDirError> {
        let path = self.receipt_path(name)?;
        crate::run_dir::remove_tree(&path).map_err(RunDirError::write(&path))
    }

    fn receipt_path(self, name: &Path) -> Result<PathBuf, RunDirError> {
        const DIGITS: usize = 32;

        let hash = blake3::hash(name.as_os_str().as_encoded_bytes()).to_hex();
        Ok(resolve_subdir(self.0, LEDGER_DIR)?.join(&hash[..DIGITS]))
    }

    /// Creates the directory of the receipts. Whoever can write an export can write its receipt.
    fn create_dir(self) -> Result<(), RunDirError> {
        let dir = self.0.join(LEDGER_DIR);
        match fs::create_dir(&dir) {
            Err(error) if error.kind() == ErrorKind::AlreadyExists => return Ok(()),
            result => result.map_err(RunDirError::create(&dir))?,
        }
        // Not every file system has permissions.
        let parent = self.0.metadata();
        let _ = parent.and_then(|parent| fs::set_permissions(&dir, parent.permissions()));
        write_atomically(&dir.join(IGNORE_FILE), IGNORE_TEXT.as_bytes())
    }
}

/// Reads a receipt. One that is damaged proves nothing.
fn read_receipt(path: &Path) -> Result<Option<Receipt>, RunDirError> {
    match read_json(path) {
        Err(error) if error.exit_code() != Exit::Io => Ok(None),
        result => result.map(Some),
    }
}

fn hash_file(path: &Path) -> Result<String, RunDirError> {
    let hash = || -> io::Result<String> {
        let mut hasher = blake3::Hasher::new();
        hasher.update_reader(File::open(path)?)?;
        Ok(hasher.finalize().to_string())
    };
    hash().map_err(RunDirError::read(path))
}
