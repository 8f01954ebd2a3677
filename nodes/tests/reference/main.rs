//! Tests the reference nodes and the starters without the harness.

mod raft;
mod starters;
mod transcripts;
