//! Tests how the harness tolerates common mistakes in students' nodes. Each mistake must be
//! reported with the offending line and a hint, and the rest of the run must still be checked.

mod bodies;
mod crashes;
mod init;
mod lines;
mod maelstrom;
mod numbers;
mod responses;
mod volume;
