//! Many runs at once, for campaigns and classes.
//!
//! Each job is a process of its own (`splitbrain worker`): a tracer has one clock for all of its
//! children, and whatever a program does to its harness then costs one job.

mod pool;
mod shard;
mod submission;

pub use pool::{Pool, join_pool};
pub use shard::shard_of_environment;
pub use submission::{Recipe, Unusable};
