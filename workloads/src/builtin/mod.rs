//! Generators and monitors of the built-in workloads that are too stateful for a workload file.

pub(crate) mod anti_entropy;
pub(crate) mod cas;
pub(crate) mod echo;
pub(crate) mod exercises;
mod final_state;
pub(crate) mod kafka;
pub(crate) mod lin_tso;
pub(crate) mod lww_kv;
pub(crate) mod raft;
pub(crate) mod txn;
pub(crate) mod vector_kv;
