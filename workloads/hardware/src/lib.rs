//! The faults of clocks and disks.
//!
//! A plan requests them, the tracer injects them, and the journal records their effects. This crate
//! lets all three use the same types, although the tracer does not depend on the workloads.

mod clock;
mod disk;

pub use clock::ClockSkew;
pub use disk::{DiskFault, DiskHit, DiskMode, FileSystem, LostChange};
