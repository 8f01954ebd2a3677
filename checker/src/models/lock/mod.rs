//! Mutexes and semaphores, with optional fencing tokens.

pub(super) mod counting_semaphore;
mod fast_path;
pub(super) mod object;
pub(super) mod spec;
