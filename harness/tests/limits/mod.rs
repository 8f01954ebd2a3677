//! Tests the limits on time, memory, descriptors and disk space.

mod resources;
mod termination;
