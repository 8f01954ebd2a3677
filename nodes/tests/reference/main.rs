//! Tests the reference nodes without the harness.

mod raft;
mod transcripts;
