//! Drivers, which feed inputs to the engine and execute its outputs.
//!
//! - `driver`: the logic that all drivers share.
//! - [`simulated`]: runs reference nodes in this process under a simulated clock. A one-minute run
//!   takes milliseconds and is deterministic.
//! - [`real`]: runs real processes in real time.
//! - `virtual_time`: runs real processes under a virtual clock. `virtual_nodes` manages the
//!   processes, and `work_dirs` their working directories.

mod driver;
mod node_clock;
pub mod real;
pub mod simulated;
mod stop;
mod virtual_nodes;
pub(crate) mod virtual_time;
mod work_place;

pub(crate) use stop::StopHandle;
pub(crate) use work_place::{WorkDirs, mount_point, work_root};
