//! Stub files that tracees open in place of the real ones.

use std::fs;
use std::os::unix::ffi::OsStringExt;
use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, Ordering};

/// A temporary directory of stub files, created on first use and removed on drop.
#[derive(Debug, Default)]
pub(crate) struct StandIns {
    directory: Option<PathBuf>,
    made: u32,
}

impl StandIns {
    pub(crate) fn directory(&mut self) -> Option<PathBuf> {
        self.directory = self.directory.take().or_else(new_directory);
        self.directory.clone()
    }

    /// Creates a stub file with this content and returns its path, or `None` on failure.
    pub(crate) fn file(&mut self, content: &[u8]) -> Option<Vec<u8>> {
        let path = self.directory()?.join(self.made.to_string());
        self.made += 1;
        fs::write(&path, content).ok()?;
        Some(path.into_os_string().into_vec())
    }
}

impl Drop for StandIns {
    fn drop(&mut self) {
        if let Some(directory) = &self.directory {
            // Best effort: anything left behind is cleaned up with the other temporary files.
            let _left = fs::remove_dir_all(directory);
        }
    }
}

fn new_directory() -> Option<PathBuf> {
    static COUNT: AtomicU64 = AtomicU64::new(0);
    let count = COUNT.fetch_add(1, Ordering::Relaxed);
    let name = format!("splitbrain-standins-{}-{count}", std::process::id());
    let path = std::env::temp_dir().join(name);
    fs::create_dir_all(&path).ok()?;
    Some(path)
}
