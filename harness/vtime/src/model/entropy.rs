//! Deterministic entropy: one seeded byte stream per process.
//!
//! The streams replace the kernel's sources of randomness (`getrandom`, `/dev/urandom`,
//! `AT_RANDOM`), from which programs derive values such as hash seeds and session IDs. The streams
//! are independent, so reading an extra byte in one process does not affect another.

use rand::{Rng, SeedableRng};
use rand_chacha::ChaCha8Rng;

/// The random byte stream of one process.
#[derive(Debug)]
pub(crate) struct Entropy(ChaCha8Rng);

impl Entropy {
    /// Creates the stream for a process. `start` is the number of times that the node has been
    /// started, and `process` distinguishes the processes within that start.
    pub(crate) fn new(seed: u64, node: usize, start: u32, process: u32) -> Self {
        let mut key = [0; 32];
        key[..8].copy_from_slice(&seed.to_le_bytes());
        key[8..16].copy_from_slice(&(node as u64).to_le_bytes());
        key[16..20].copy_from_slice(&start.to_le_bytes());
        key[20..24].copy_from_slice(&process.to_le_bytes());
        Self(ChaCha8Rng::from_seed(key))
    }

    /// Fills a buffer with the next bytes.
    pub(crate) fn fill(&mut self, bytes: &mut [u8]) {
        self.0.fill_bytes(bytes);
    }

    /// Returns a number below `bound`, or 0 if `bound` is 0. The modulo bias is negligible.
    pub(crate) fn below(&mut self, bound: u64) -> u64 {
        self.0.next_u64() % bound.max(1)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    fn first_bytes(seed: u64, node: usize, start: u32, process: u32) -> [u8; 16] {
        let mut bytes = [0; 16];
        Entropy::new(seed, node, start, process).fill(&mut bytes);
        bytes
    }

    /// Changing these bytes would break the replay of every recorded seed.
    #[test]
    fn stream_is_stable_across_releases() {
        let expected = [
            28, 92, 37, 127, 123, 83, 164, 176, 239, 231, 18, 199, 160, 44, 107, 236,
        ];
        assert_eq!(first_bytes(0, 0, 1, 0), expected);
        let expected = [
            246, 140, 55, 124, 233, 117, 203, 230, 175, 217, 56, 124, 21, 131, 209, 163,
        ];
        assert_eq!(first_bytes(42, 2, 3, 4), expected);
    }

    #[test]
    fn streams_differ_per_process() {
        let mut seen = BTreeSet::new();
        for seed in [0, 1, 42, u64::MAX] {
            for node in 0..5 {
                for (start, process) in [(1, 0), (1, 1), (2, 0), (2, 1)] {
                    assert!(seen.insert(first_bytes(seed, node, start, process)));
                }
            }
        }
    }

    #[test]
    fn consecutive_fills_continue_the_stream() {
        let mut entropy = Entropy::new(7, 0, 1, 0);
        let (mut one, mut other) = ([0; 8], [0; 8]);
        entropy.fill(&mut one);
        entropy.fill(&mut other);
        assert_eq!([one, other].concat(), first_bytes(7, 0, 1, 0));
    }
}
