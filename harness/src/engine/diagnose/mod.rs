//! Detects common mistakes in nodes, such as message storms and infinite loops, and suggests fixes.

pub(crate) mod field_encoding;
pub(crate) mod hints;
pub(crate) mod infinite_loop;
pub(super) mod language;
pub(super) mod output;
pub(crate) mod storm;
