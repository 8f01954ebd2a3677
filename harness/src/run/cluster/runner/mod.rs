//! The event loop and the phases of a cluster run.
//!
//! - `state`: the `Cluster` type, which holds all state of the run.
//! - `faults`: applies scheduled faults to links and processes.
//! - `setup`: creates ports, links and members.
//! - `events`: the event loop.
//! - `phases`: build, startup, workload and checks.
//! - `teardown`: shuts down and collects the results.
//!
//! Each module depends only on those listed before it.

mod events;
mod faults;
mod phases;
mod setup;
mod state;
mod teardown;

pub(super) use state::Cluster;
