//! The interface of the simulated hardware: sockets, and the faults of clocks and disks.
//!
//! The engine decides what happens, the tracer carries it out, and the journal records it. This
//! crate lets all three use the same types, although neither of the first two depends on the other.

mod clock;
mod disk;
pub mod socket;

pub use clock::ClockSkew;
pub use disk::{DiskFault, DiskHit, DiskMode, FileSystem, LostChange};
