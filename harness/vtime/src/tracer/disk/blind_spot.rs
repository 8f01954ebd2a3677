//! The changes that a simulated disk cannot undo, although a real power loss could lose them.

use std::fmt;

use crate::model::disk::MAX_UNDO_BYTES;

/// Limit on the mapped files of a disk whose stores can be undone. Each holds a file descriptor.
pub(super) const MAX_MAPPED_FILES: usize = 128;

/// A kind of change that is durable without a sync.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum BlindSpot {
    TooManyMappings,

    UndoLogFull,
    Unreadable,
}

impl fmt::Display for BlindSpot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let changes = match self {
            Self::TooManyMappings => format!("stores to more than {MAX_MAPPED_FILES} mapped files"),

            Self::Unreadable => "changes to files without read permission".to_owned(),

            Self::UndoLogFull => format!("more than {} MiB of overwrites", MAX_UNDO_BYTES >> 20),
        };
        write!(f, "a power loss cannot undo {changes}")
    }
}
