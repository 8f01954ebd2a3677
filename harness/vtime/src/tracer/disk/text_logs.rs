//! Tells a program's log messages from its data. A fault that hits only the former tests nothing.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use super::TrackedDisk;
use crate::model::disk::Inode;

/// The number of bytes that are examined.
pub(crate) const SAMPLE_BYTES: usize = 1024;

/// The first byte of the codes that color a message.
const ESCAPE: u8 = 0x1b;

/// Limit on the remembered lookups.
const MAX_LOOKUPS: usize = 1000;

impl TrackedDisk {
    pub(crate) fn record_lookup(&mut self, path: PathBuf) {
        if self.looked_up.len() < MAX_LOOKUPS {
            self.looked_up.insert(path);
        }
    }

    /// Returns whether programs have only appended text to the file at `path`, and have neither
    /// synced it nor opened it for reading. `sample` is a part of its contents, and `read_paths`
    /// are the absolute paths that programs have tried to read.
    pub(crate) fn is_text_log(
        &self,
        path: &Path,
        inode: Inode,
        sample: &[u8],
        read_paths: &BTreeSet<PathBuf>,
    ) -> bool {
        // A new file has had no chance to be synced, and a program that looks for a file
        // would read it.
        let is_candidate = has_log_name(path) || (inode.len > 0 && !self.looked_up.contains(path));
        is_candidate
            && is_text(sample)
            && !self.data_files.contains(&inode.id)
            && !read_paths.contains(&self.root.join(path))
    }
}

fn has_log_name(path: &Path) -> bool {
    let name = path
        .file_name()
        .unwrap_or_default()
        .to_string_lossy()
        .to_lowercase();
    name.contains("log") || name.ends_with("out") || name.ends_with("err")
}

fn is_text(sample: &[u8]) -> bool {
    let is_binary =
        |byte: &u8| byte.is_ascii_control() && !byte.is_ascii_whitespace() && *byte != ESCAPE;
    !sample.is_empty() && !sample.iter().any(is_binary)
}
