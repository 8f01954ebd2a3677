//! Tests the built-in monitors on short scripts of events.
//!
//! The Raft and Kafka monitors are tested against models in `harness/tests/zoo`.

mod anti_entropy;
mod exercises;
mod registers;
mod script;
mod transactions;
