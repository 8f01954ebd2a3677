//! Work that consists of many runs.
//!
//! - [`grade`]: runs a suite against a program and scores it.
//! - [`mutation`]: mutation testing of suites.
//! - `pool`, `shard`: parallel execution of jobs, for campaigns and `grade --all`.
//!
//! Each job runs in a separate `splitbrain worker` process, for two reasons. A tracer has a single
//! virtual clock for all of its children, and a program that crashes its harness then affects only
//! one job.

pub mod grade;
pub mod mutation;
mod pool;
mod shard;

pub use pool::{WorkerPool, init_worker};
pub use shard::detect_shard;
