//! Counters with add and read.

pub(crate) mod bounds;
pub(crate) mod eventual;
mod fast_path;
pub(super) mod object;
pub(super) mod spec;
