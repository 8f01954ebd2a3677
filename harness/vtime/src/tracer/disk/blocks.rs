//! Reads files in blocks.

use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::unix::fs::{FileExt, MetadataExt};

use nix::unistd::{Whence, lseek};

use crate::model::disk::{BLOCK_BYTES, ZERO_BLOCK};

/// The number of bytes in one read.
const CHUNK_BYTES: u64 = 16 * BLOCK_BYTES;

/// The unit of `st_blocks`.
const SECTOR_BYTES: usize = 512;

/// Calls `visit` with the offset and the contents of each block in `range` that is not all zeros.
/// The range must start at a block. Holes are skipped without being read.
pub(super) fn for_each_block(
    file: &File,
    mut range: Range<u64>,
    mut visit: impl FnMut(u64, &[u8]),
) {
    while let Ok(data) = lseek(file, range.start as i64, Whence::SeekData) {
        let start = data as u64 / BLOCK_BYTES * BLOCK_BYTES;
        if start >= range.end {
            return;
        }

        let length = (range.end - start).min(CHUNK_BYTES);
        let mut chunk = vec![0; length.next_multiple_of(BLOCK_BYTES) as usize];
        if read_block(file, start, &mut chunk).is_err() {
            return;
        }
        range.start = start;
        for block in chunk.chunks(BLOCK_BYTES as usize) {
            if block != ZERO_BLOCK {
                visit(range.start, block);
            }
            range.start += BLOCK_BYTES;
        }
    }
}

/// Reads from `offset` until `block` is full or the file ends.
pub(super) fn read_block(file: &File, offset: u64, block: &mut [u8]) -> io::Result<()> {
    let mut filled = 0;
    while filled < block.len() {
        match file.read_at(&mut block[filled..], offset + filled as u64) {
            Ok(0) => break,
            Ok(count) => filled += count,
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
    }
    Ok(())
}

/// Returns the size on disk of a file that has no name left, or 0 for any other file. The tracer's
/// descriptor keeps that space in use, where the disk limit of a node does not see it.
pub(super) fn deleted_bytes(file: &File) -> usize {
    match file.metadata() {
        Ok(metadata) if metadata.nlink() == 0 => metadata.blocks() as usize * SECTOR_BYTES,
        _ => 0,
    }
}
