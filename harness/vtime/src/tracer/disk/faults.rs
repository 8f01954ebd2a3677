//! Selects and corrupts the files of a disk fault.

use std::collections::BTreeSet;
use std::fs::File;
use std::io;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::PathBuf;

use hardware::{DiskFault, DiskHit, DiskMode};

use super::TrackedDisk;
use super::blocks::{for_each_block, read_block};
use super::entries::{open_for_edit, open_root};
use super::text_logs::SAMPLE_BYTES;
use crate::model::disk::{Inode, WHOLE_FILE};
use crate::model::entropy::Entropy;

impl TrackedDisk {
    /// Damages a random file that `node` has written, as the fault `id`. Fails with `NotFound` if
    /// no such file has data. For `read_paths`, see [`Self::is_text_log`].
    pub(crate) fn corrupt(
        &mut self,
        node: usize,
        id: usize,
        fault: &DiskFault,
        read_paths: &BTreeSet<PathBuf>,
    ) -> io::Result<DiskHit> {
        let random = &mut Entropy::new(fault.seed.into(), node, 0, 0);
        let root = open_root(&self.root)?;
        let is_file = |path| {
            root.symlink_metadata(path)
                .is_ok_and(|entry| entry.is_file())
        };

        let mut paths = Vec::new();
        for (path, writer) in &self.written {
            if *writer == node && fault.selects(path) && is_file(path) {
                paths.push(path.clone());
            }
        }

        while !paths.is_empty() {
            let index = random.below(paths.len() as u64) as usize;
            let path = paths.swap_remove(index);
            let file = open_for_edit(&root, &path)?;
            let Some((offset, byte)) = choose_byte(&file, random) else {
                continue;
            };

            let metadata = file.metadata()?;
            let inode = Inode {
                id: metadata.ino(),
                len: metadata.len(),
            };
            let mut sample = vec![0; SAMPLE_BYTES.min(inode.len as usize)];
            read_block(&file, 0, &mut sample)?;
            let is_text_log = self.is_text_log(&path, inode, &sample, read_paths);

            // A power loss must not repair the damage.
            self.forget_file(inode.id);
            match fault.mode {
                DiskMode::Truncate => file.set_len(offset)?,
                DiskMode::Flip => {
                    let bit: u8 = 1 << random.below(8);
                    file.write_all_at(&[byte ^ bit], offset)?;
                }
                DiskMode::Write | DiskMode::Sync | DiskMode::Full | DiskMode::Slow(_) => {
                    unreachable!("the mode is a corruption")
                }
            }
            return Ok(DiskHit {
                offset,
                ..fault.hit(id, &path, is_text_log)
            });
        }
        Err(io::ErrorKind::NotFound.into())
    }
}

/// Returns the offset and the value of a random byte that is not 0, because many files consist
/// mostly of preallocated space. Uses reservoir sampling.
fn choose_byte(file: &File, random: &mut Entropy) -> Option<(u64, u8)> {
    let mut total = 0;
    let mut chosen = None;
    for_each_block(file, WHOLE_FILE, |offset, block| {
        let mut candidates = (offset..)
            .zip(block.iter().copied())
            .filter(|&(_, byte)| byte != 0);
        total += candidates.clone().count() as u64;

        // An index beyond this block's candidates keeps the earlier choice.
        let index = random.below(total) as usize;
        if let Some(candidate) = candidates.nth(index) {
            chosen = Some(candidate);
        }
    });
    chosen
}
