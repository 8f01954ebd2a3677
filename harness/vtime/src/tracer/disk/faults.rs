//! Selects and corrupts the files of a disk fault.

use std::fs::File;
use std::io;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::PathBuf;

use hardware::{DiskFault, DiskMode};

use super::blocks::for_each_block;
use super::entries::{open_for_edit, open_root};
use super::{TrackedDisk, WHOLE_FILE};
use crate::model::entropy::Entropy;

impl TrackedDisk {
    /// Damages a random file that `node` has written, and returns its path and the offset. Fails
    /// with `NotFound` if no such file has data.
    pub(super) fn corrupt(&mut self, node: usize, fault: &DiskFault) -> io::Result<(PathBuf, u64)> {
        let random = &mut Entropy::new(fault.seed.into(), node, 0, 0);
        let root = open_root(&self.root)?;
        let is_file = |path| {
            root.symlink_metadata(path)
                .is_ok_and(|entry| entry.is_file())
        };
        let own = self
            .written
            .iter()
            .filter(|(path, writer)| *writer == node && fault.selects(path) && is_file(path));
        let mut paths = Vec::from_iter(own.map(|it| it.0.clone()));
        while !paths.is_empty() {
            let path = paths.swap_remove(random.below(paths.len() as u64) as usize);
            let file = open_for_edit(&root, &path)?;
            if let Some((offset, byte)) = choose_byte(&file, random) {
                // A power loss must not repair the damage.
                self.forget_file(file.metadata()?.ino());
                match fault.mode {
                    DiskMode::Truncate => file.set_len(offset)?,
                    DiskMode::Flip => file.write_all_at(&[byte ^ 1 << random.below(8)], offset)?,
                    DiskMode::Write | DiskMode::Sync | DiskMode::Full | DiskMode::Slow(_) => {
                        unreachable!("the mode is a corruption")
                    }
                }
                return Ok((path, offset));
            }
        }
        Err(io::ErrorKind::NotFound.into())
    }
}

/// Returns the offset and the value of a random byte that is not 0, because many files consist
/// mostly of preallocated space. Uses reservoir sampling.
fn choose_byte(file: &File, random: &mut Entropy) -> Option<(u64, u8)> {
    let (mut total, mut chosen) = (0, None);
    for_each_block(file, WHOLE_FILE, |at, block| {
        let mut bytes = (at..).zip(block.iter().copied()).filter(|it| it.1 != 0);
        total += bytes.clone().count() as u64;
        chosen = bytes.nth(random.below(total) as usize).or(chosen);
    });
    chosen
}
