//! Compares two runs: their journals first, and then the logs of their nodes.

pub(super) mod journal;
pub(super) mod logs;
pub(crate) mod summary;
