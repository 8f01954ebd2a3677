//! The changes that a simulated disk cannot undo, although a real power loss could lose them.

use std::fmt;
use std::path::PathBuf;

use crate::model::disk::MAX_UNDO_BYTES;

/// Stores to a shared mapping cannot be trapped, so the whole file is saved at each of its syncs.
/// Stores to a file that is larger than this are durable immediately.
pub(super) const MAX_MAPPED_BYTES: u64 = 4 << 20;

/// Limit on the mapped files of a disk whose stores can be undone. Each holds a file descriptor.
pub(super) const MAX_MAPPED_FILES: usize = 32;

/// A kind of change that is durable without a sync. Paths are relative to the disk.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum BlindSpot {
    LargeMapping(PathBuf),
    TooManyMappings,
    /// `msync` was called on a part of the file, but covers all of it.
    PartialMsync(PathBuf),
    /// The file is written both with and without `O_SYNC`.
    MixedWrites(PathBuf),
    AsyncIo,
    UndoLogFull,
}

impl fmt::Display for BlindSpot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let changes = match self {
            Self::LargeMapping(path) => {
                let mib = MAX_MAPPED_BYTES >> 20;
                format!("stores to the mapped file {path:?}, which is larger than {mib} MiB")
            }
            Self::TooManyMappings => format!("stores to more than {MAX_MAPPED_FILES} mapped files"),
            Self::PartialMsync(path) => format!("stores to {path:?} outside the range of an msync"),
            Self::MixedWrites(path) => format!("writes to {path:?}, because others used O_SYNC"),
            Self::AsyncIo => "writes through Linux AIO (io_submit)".to_owned(),
            Self::UndoLogFull => format!("more than {} MiB of overwrites", MAX_UNDO_BYTES >> 20),
        };
        write!(f, "a power loss cannot undo {changes}")
    }
}
