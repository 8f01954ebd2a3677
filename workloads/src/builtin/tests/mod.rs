//! Tests the built-in monitors on short scripts of events.
//!
//! The Raft and Kafka monitors are also tested against models in `harness/tests/zoo`.

mod anti_entropy;
mod bandwidth;
mod convergence;
mod exercises;
mod kafka;
mod lww_kv;
mod oracles;
mod registers;
mod script;
mod transactions;
mod vector_kv;
