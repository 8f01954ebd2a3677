//! Drivers, which feed inputs to the engine and execute its outputs.
//!
//! - `spec`: the inputs and results of the drivers that run processes.
//! - `executor`: the logic that all drivers share.
//! - [`real_time`]: runs real processes in real time, and proxies the TCP links between them.
//! - `virtual_time`: runs real processes under a virtual clock.
//! - `stop_handle`: stops a run early, on request or at a resource limit.
//! - `work_dirs`: the working directories of the nodes.

mod executor;
pub mod real_time;
mod spec;
mod stop_handle;
pub(crate) mod virtual_time;
mod work_dirs;

pub use executor::{Driver, NodeBackend};
pub use spec::RunFiles;
pub(crate) use spec::{NodeReport, RunSpec};
pub(crate) use stop_handle::StopHandle;
pub(crate) use work_dirs::WorkDirs;
