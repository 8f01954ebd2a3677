//! Tells the files that a run was given from those that it has changed.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use results::run_dir::open_regular_file;
use results::untrusted::UntrustedDir;

const CHUNK_BYTES: u64 = 64 << 10;

/// The origins of the files in the working directories of a run.
///
/// Contents decide whether a file has changed, because the tracer rewrites the times of files.
#[derive(Default)]
pub(crate) struct StagedFiles {
    /// Each directory that has copies, with that of their originals.
    copies: Vec<(PathBuf, UntrustedDir)>,
    /// The contents of the scenario's own files.
    texts: BTreeMap<PathBuf, String>,
    /// The files that a copy lacks, because the programs must create them.
    results: BTreeSet<PathBuf>,
}

impl StagedFiles {
    pub(super) fn add_copy(&mut self, copy: &Path, original: &Path) -> io::Result<()> {
        self.copies
            .push((copy.to_owned(), UntrustedDir::open(original)?));
        Ok(())
    }

    pub(super) fn add_texts(&mut self, dir: &Path, texts: BTreeMap<String, String>) {
        for (name, text) in texts {
            self.texts.insert(dir.join(name), text);
        }
    }

    pub(super) fn add_result(&mut self, path: PathBuf) {
        self.results.insert(path);
    }

    /// Returns whether `path` is a file with the contents that it was given.
    pub(crate) fn is_unchanged(&self, path: &Path) -> bool {
        if self.results.contains(path) {
            return false;
        }
        if let Some(text) = self.texts.get(path) {
            let file = open_regular_file(path, text.len() as u64);
            return file
                .and_then(io::read_to_string)
                .is_ok_and(|found| found == *text);
        }

        self.copies.iter().any(|(dir, originals)| {
            path.strip_prefix(dir)
                .is_ok_and(|name| is_copy(path, originals, name).unwrap_or(false))
        })
    }
}

fn is_copy(path: &Path, originals: &UntrustedDir, name: &Path) -> io::Result<bool> {
    let original = originals.open_file(name, u64::MAX)?;
    let copy = open_regular_file(path, u64::MAX)?;
    if original.metadata()?.len() != copy.metadata()?.len() {
        return Ok(false);
    }

    loop {
        let chunk = read_chunk(&original)?;
        if chunk != read_chunk(&copy)? {
            return Ok(false);
        }
        if chunk.is_empty() {
            return Ok(true);
        }
    }
}

fn read_chunk(file: &File) -> io::Result<Vec<u8>> {
    let mut chunk = Vec::with_capacity(CHUNK_BYTES as usize);
    file.take(CHUNK_BYTES).read_to_end(&mut chunk)?;
    Ok(chunk)
}
