//! Seeded start times and clock offsets, so that no two nodes read the same time when they start.

use super::clock::RESOLUTION_NS;
use super::entropy::Entropy;
use crate::command::TimeNs;

/// Minimum time between two node starts, so that start times differ even when rounded to
/// milliseconds.
pub(crate) const START_GAP_NS: TimeNs = 1_000_000;
const MAX_JITTER_NS: TimeNs = 250_000;

/// The step between the clock offsets of consecutive nodes. It is coprime to
/// [`RESOLUTION_NS`], the modulus of the offsets, so up to 1,000 nodes get distinct offsets.
const OFFSET_STRIDE_NS: u64 = 383;

/// Returns the seeded delay before a node starts, in nanoseconds. `start` is the number of times
/// that the node has been started.
pub(crate) fn start_jitter_ns(seed: u64, node: usize, start: u32) -> TimeNs {
    sample(seed, node, start) % MAX_JITTER_NS
}

/// Returns the offset of a node's clocks, which survives restarts.
///
/// It is less than the time that delivery takes. A read that causally follows a read on another
/// node therefore never returns an earlier time, which last-writer-wins stores rely on.
pub(crate) fn clock_offset_ns(seed: u64, node: usize) -> u64 {
    let first_offset_ns = sample(seed, 0, 0) % RESOLUTION_NS;
    (first_offset_ns + node as u64 * OFFSET_STRIDE_NS) % RESOLUTION_NS
}

/// Returns the fraction of a second at which all wall clocks start under exploration. It is a
/// multiple of [`RESOLUTION_NS`], like the start of the world.
pub(crate) fn wall_clock_fraction_ns(seed: u64) -> u64 {
    sample(seed, 0, 0) % (1_000_000_000 / RESOLUTION_NS) * RESOLUTION_NS
}

/// Samples from an entropy stream that no process uses.
fn sample(seed: u64, node: usize, start: u32) -> u64 {
    let mut bytes = [0; 8];
    Entropy::new(seed, node, start, u32::MAX).fill(&mut bytes);
    u64::from_le_bytes(bytes)
}
