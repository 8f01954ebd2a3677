//! Queues, stacks, priority queues, bags and deques.

pub(super) mod deque;
mod excess_removals;
mod fast_path;
pub(super) mod object;
pub(super) mod spec;
pub(crate) mod value_counts;
