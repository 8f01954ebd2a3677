//! Registers with read, write and compare-and-set.

pub(crate) mod eventual;
pub(crate) mod fast_path;
pub(super) mod object;
pub(super) mod spec;
mod stale_reads;
