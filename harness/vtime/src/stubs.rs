//! Stub files with deterministic contents, which tracees open in place of host files such as
//! `/proc/cpuinfo`.

use std::collections::BTreeMap;
use std::io::Write;
use std::ops::Range;
use std::os::unix::ffi::OsStringExt;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::{fs, io};

/// The total size at which the existing stubs are deleted. A stub is opened by the very call that
/// asks for it, so its name is not needed afterward.
const MAX_BYTES: usize = 4 << 20;

/// The space that a file is assumed to take in addition to its content.
const OVERHEAD_BYTES: usize = 4096;

/// A temporary directory of stub files, created on first use and removed on drop.
#[derive(Debug, Default)]
pub(crate) struct StubDir {
    /// The directory in which it is created. The default is [`std::env::temp_dir`].
    pub(crate) parent: Option<PathBuf>,
    directory: Option<PathBuf>,
    /// The numbers of the stubs that exist.
    numbers: Range<u64>,
    total_bytes: usize,
    /// The paths that [`Self::shared_file`] has returned, by the hash of the content.
    shared_files: BTreeMap<[u8; 32], Vec<u8>>,
}

impl StubDir {
    /// Returns the directory's path, creating the directory if necessary. Returns `None` on
    /// failure.
    pub(crate) fn ensure_directory(&mut self) -> Option<PathBuf> {
        if self.directory.is_none() {
            let parent = self.parent.get_or_insert_with(std::env::temp_dir);
            self.directory = create_directory(parent);
        }
        self.directory.clone()
    }

    /// Returns whether `path` names a stub.
    pub(crate) fn contains(&self, path: &str) -> bool {
        self.directory
            .as_ref()
            .is_some_and(|directory| Path::new(path).starts_with(directory))
    }

    /// Creates a stub file with this content and returns its path, which is valid until the next
    /// stub is created.
    pub(crate) fn create_file(&mut self, content: &[u8]) -> io::Result<Vec<u8>> {
        let directory = self.ensure_directory().ok_or(io::ErrorKind::NotFound)?;
        if self.total_bytes >= MAX_BYTES {
            self.total_bytes = 0;
            self.shared_files.clear();
            for number in self.numbers.by_ref() {
                fs::remove_file(directory.join(number.to_string()))?;
            }
        }

        let path = directory.join(self.numbers.end.to_string());
        self.numbers.end += 1;
        self.total_bytes += content.len() + OVERHEAD_BYTES;
        fs::File::create_new(&path)?.write_all(content)?;
        Ok(path.into_os_string().into_vec())
    }

    /// Like [`Self::create_file`], but creates only one file for each content.
    pub(crate) fn shared_file(&mut self, content: &[u8]) -> io::Result<Vec<u8>> {
        let key: [u8; 32] = blake3::hash(content).into();
        if !self.shared_files.contains_key(&key) {
            let path = self.create_file(content)?;
            self.shared_files.insert(key, path);
        }
        Ok(self.shared_files[&key].clone())
    }
}

impl Drop for StubDir {
    fn drop(&mut self) {
        if let Some(directory) = &self.directory {
            // Best effort: anything left behind is cleaned up with the other temporary files.
            let _result = fs::remove_dir_all(directory);
        }
    }
}

/// Creates a new directory. Never reuses an existing one, in which another user could have planted
/// symbolic links.
fn create_directory(parent: &Path) -> Option<PathBuf> {
    static COUNT: AtomicU64 = AtomicU64::new(0);
    loop {
        let count = COUNT.fetch_add(1, Ordering::Relaxed);
        let name = format!("splitbrain-standins-{}-{count}", std::process::id());
        let path = parent.join(name);
        match fs::create_dir(&path) {
            Ok(()) => return Some(path),
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
            Err(_) => return None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn existing_directory_is_not_reused() {
        let mut first = StubDir::default();
        let path = first.ensure_directory().unwrap();
        let (prefix, count) = path.to_str().unwrap().rsplit_once('-').unwrap();
        let planted = PathBuf::from(format!("{prefix}-{}", count.parse::<u64>().unwrap() + 1));
        let is_planted = fs::create_dir(&planted).is_ok();
        let second = StubDir::default().ensure_directory().unwrap();
        // Under `cargo test`, another test may have taken that name first.
        if is_planted {
            assert_ne!(second, planted);
            fs::remove_dir(planted).unwrap();
        }
    }
}
