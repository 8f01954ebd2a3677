//! The submitted files of a class: those that a command names, and the copies of earlier ones.

use std::collections::BTreeSet;
use std::io::Read;
use std::path::{Path, PathBuf};

use checker::text::read_bytes;
use results::document::SubmittedFile;
use results::outcome::{EXPORT_DIR, UPLOAD_SUFFIX, UPLOADS_DIR};
use results::run_dir::{RunDirError, open_regular_file, resolve_subdir, write_atomically};
use sandbox::lookup;

use crate::os::dir_entries;
use crate::prepare::{Upload, decode_name, hash_contents, is_archive, upload_copy};
use crate::program::Settings;
use crate::program::fingerprint::{Fingerprint, Selection};

/// The part of a file that is searched for the name of another.
const MAX_SEARCHED_BYTES: u64 = 1 << 20;

/// A file, folder or archive of a student.
#[derive(Debug, Clone)]
pub(super) struct ClassFile {
    pub(super) facts: SubmittedFile,
    /// Its location, if the command names it or has restored it from its copy.
    pub(super) path: Option<PathBuf>,
}

impl ClassFile {
    /// Returns a file of an earlier command.
    pub(super) fn recorded(facts: SubmittedFile) -> Self {
        Self { facts, path: None }
    }

    /// Reads the entry at `path` of the directory or archive `source`.
    pub(super) fn read(
        path: &Path,
        source: &str,
        damage: Option<String>,
        settings: &Settings,
    ) -> Self {
        let file_name = path.file_name().unwrap_or_default();
        let name = decode_name(file_name);
        let upload = Upload::with_name(path, name.clone());

        let mut fingerprint = Fingerprint::local(settings);
        fingerprint.add_value(&damage);
        fingerprint.add_tree(path, Selection::Staged);
        if is_archive(name.as_ref()) {
            fingerprint.add_all_toolchains();
        }

        let contents = upload.sum_contents().ok().filter(|sum| *sum != 0);
        let facts = SubmittedFile {
            name,
            is_latin1: file_name.to_str().is_none(),
            is_dir: lookup::is_dir(path),
            source: source.to_owned(),
            attempt: 0,
            hash: hash_contents(&[upload], settings),
            tools: fingerprint.tools().clone(),
            fingerprint: fingerprint.finish(),
            contents: contents.map(|sum| format!("{sum:x}")).unwrap_or_default(),
            damage,
            is_mentioned: false,
        };
        Self {
            facts,
            path: Some(path.to_owned()),
        }
    }

    /// Returns whether this file has a path, and contains `words`.
    pub(super) fn mentions(&self, words: &str) -> bool {
        let Some(path) = self.path.as_ref().filter(|_| !self.facts.is_dir) else {
            return false;
        };
        let mut bytes = Vec::new();
        let file = open_regular_file(path, u64::MAX);
        let read = file.and_then(|file| file.take(MAX_SEARCHED_BYTES).read_to_end(&mut bytes));
        lookup::ok(path, read).is_some() && memchr::memmem::find(&bytes, words.as_bytes()).is_some()
    }
}

/// A handle to the copies in the directory of a class's results.
#[derive(Clone, Copy)]
pub(super) struct Copies<'a>(pub(super) &'a Path);

impl Copies<'_> {
    /// Saves a copy of `file`, if it has a path. A file that is too large or a full disk is not an
    /// error, because a regrade that lacks the copy asks for the original.
    pub(super) fn save(self, file: &ClassFile) -> Result<(), RunDirError> {
        let copy = self.path(&file.facts)?;
        if let Some(path) = &file.path
            && !lookup::exists(&copy)
            && let Ok(archive) = upload_copy::pack(path)
            && std::fs::create_dir_all(copy.with_file_name("")).is_ok()
        {
            let _ = write_atomically(&copy, &archive);
        }
        Ok(())
    }

    /// Unpacks the copy of `file`, unless it already has a path. Returns whether it now has one.
    pub(super) fn restore(self, file: &mut ClassFile, settings: &Settings) -> bool {
        if file.path.is_some() {
            return true;
        }
        let facts = &file.facts;
        let Ok(copy) = self.path(facts) else {
            return false;
        };

        // Several students may share a copy.
        let name = blake3::hash(format!("{:?}", (&facts.name, &copy)).as_bytes());
        let dir = self.0.join(EXPORT_DIR).join(name.to_string());
        let is_complete = |path: &PathBuf| {
            let upload = Upload::with_name(path, facts.name.clone());
            hash_contents(&[upload], settings) == facts.hash
        };
        file.path = match facts.damage {
            // It is not graded, whatever it has.
            Some(_) => Some(dir),
            None => upload_copy::unpack(&copy, &dir).ok().filter(is_complete),
        };
        file.path.is_some()
    }

    /// Gives this class the copy of `file` that `other` has, if it has one.
    pub(super) fn take_from(self, other: Self, file: &SubmittedFile) -> Result<(), RunDirError> {
        let copy = self.path(file)?;
        if let Ok(bytes) = open_regular_file(&other.path(file)?, u64::MAX).and_then(read_bytes)
            && !lookup::exists(&copy)
            && std::fs::create_dir_all(copy.with_file_name("")).is_ok()
        {
            write_atomically(&copy, &bytes)?;
        }
        Ok(())
    }

    /// Deletes the copies of all but these `files`.
    pub(super) fn retain<'f>(
        self,
        files: impl Iterator<Item = &'f SubmittedFile>,
    ) -> Result<(), RunDirError> {
        let needed = BTreeSet::from_iter(files.map(copy_name));
        for entry in dir_entries(&resolve_subdir(self.0, UPLOADS_DIR)?) {
            let name = entry.file_name().to_string_lossy().into_owned();
            if name.ends_with(UPLOAD_SUFFIX) && !needed.contains(&name) {
                // A copy that cannot be deleted only wastes space.
                let _ = std::fs::remove_file(entry.path());
            }
        }
        Ok(())
    }

    fn path(self, file: &SubmittedFile) -> Result<PathBuf, RunDirError> {
        Ok(resolve_subdir(self.0, UPLOADS_DIR)?.join(copy_name(file)))
    }
}

/// Returns the name of the copy of `file`. A stored fingerprint is untrusted, so it is hashed.
fn copy_name(file: &SubmittedFile) -> String {
    let hash = blake3::hash(file.fingerprint.as_bytes()).to_hex();
    format!("{hash:.32}{UPLOAD_SUFFIX}")
}
