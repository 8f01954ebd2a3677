//! Detects common mistakes in nodes, such as message storms and infinite loops.

pub(crate) mod infinite_loop;
pub(crate) mod storm;
