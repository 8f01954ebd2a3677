//! Drivers: they carry out what the core decides.
//!
//! - `driver`: the part that is the same for all of them.
//! - [`simulated`]: nodes of this project in the same process, under a simulated clock. A minute
//!   takes milliseconds and a seed repeats exactly.
//! - [`real`]: real processes in real time.
//! - `virtual_time`: real processes under a virtual clock; `virtual_nodes` are its nodes,
//!   `work_place` is where they run.

mod driver;
mod node_clock;
pub mod real;
pub mod simulated;
mod stop;
mod virtual_nodes;
pub(crate) mod virtual_time;
mod work_place;

pub(crate) use stop::Stop;
pub(crate) use work_place::{WorkPlace, mount_point, work_root};
