//! Grow-only sets, whose reads return every element.

pub(crate) mod eventual;
mod fast_path;
pub(super) mod object;
pub(super) mod spec;
