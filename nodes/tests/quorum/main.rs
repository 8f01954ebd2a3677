//! Tests quorum replicas, both in a simulated network and as real processes.

mod cluster;
mod go_interop;
mod history;
mod network;
mod processes;
mod properties;
mod scenarios;
#[path = "../../../harness/tests/support/skip.rs"]
mod skip;
mod stress;
