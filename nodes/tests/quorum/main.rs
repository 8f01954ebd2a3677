//! Tests quorum replicas, both in a simulated network and as real processes.

mod cluster;
mod history;
mod in_go;
mod network;
mod processes;
mod properties;
mod situations;
mod storm;
