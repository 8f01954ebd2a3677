//! Deterministic entropy: one seeded byte stream per process.
//!
//! The streams replace the kernel's sources of randomness (`getrandom`, `/dev/urandom`,
//! `AT_RANDOM`), from which programs derive values such as hash seeds and session IDs. The streams
//! are independent, so reading an extra byte in one process does not affect another.

use std::collections::BTreeMap;

use rand::{Rng, SeedableRng};
use rand_chacha::ChaCha8Rng;

/// The random byte stream of one process.
#[derive(Debug)]
pub(crate) struct Entropy {
    generator: ChaCha8Rng,
    /// The position in the stream for each length of a request.
    positions: BTreeMap<usize, u128>,
}

/// Hashes numbers and bytes, with the same result on every machine and with every compiler.
pub(crate) fn stable_hash(numbers: &[u64], bytes: &[u8]) -> u64 {
    let mut hasher = blake3::Hasher::new();
    for number in numbers {
        hasher.update(&number.to_le_bytes());
    }
    hasher.update(bytes);

    let hash = hasher.finalize();
    let (words, _) = hash.as_bytes().as_chunks();
    u64::from_le_bytes(words[0])
}

impl Entropy {
    /// Creates the stream for a process. `start` is the number of times that the node has been
    /// started, and `process` distinguishes the processes within that start.
    pub(crate) fn new(seed: u64, node: usize, start: u32, process: u32) -> Self {
        let mut key = [0; 32];
        key[..8].copy_from_slice(&seed.to_le_bytes());
        key[8..16].copy_from_slice(&(node as u64).to_le_bytes());
        key[16..20].copy_from_slice(&start.to_le_bytes());
        key[20..24].copy_from_slice(&process.to_le_bytes());
        Self {
            generator: ChaCha8Rng::from_seed(key),
            positions: BTreeMap::new(),
        }
    }

    /// Fills a buffer with the next bytes of the stream for its length. Libraries ask for different
    /// lengths, so one more library does not change the seed of the program's own generator.
    pub(crate) fn fill(&mut self, bytes: &mut [u8]) {
        let position = self.positions.entry(bytes.len()).or_default();
        self.generator.set_stream(bytes.len() as u64);
        self.generator.set_word_pos(*position);
        self.generator.fill_bytes(bytes);
        *position = self.generator.get_word_pos();
    }

    /// Returns a number below `bound`, or 0 if `bound` is 0. The modulo bias is negligible.
    pub(crate) fn below(&mut self, bound: u64) -> u64 {
        self.generator.next_u64() % bound.max(1)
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
            154, 252, 237, 147, 231, 94, 231, 13, 85, 18, 16, 115, 247, 114, 70, 4,
        ];
        assert_eq!(first_bytes(0, 0, 1, 0), expected);
        let expected = [
            148, 164, 215, 176, 26, 34, 114, 225, 134, 177, 116, 83, 221, 142, 131, 84,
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
    fn only_requests_of_the_same_length_advance_a_stream() {
        let mut entropy = Entropy::new(7, 0, 1, 0);
        let mut bytes = [0; 16];
        entropy.fill(&mut bytes[..8]);

        entropy.fill(&mut bytes);
        assert_eq!(bytes, first_bytes(7, 0, 1, 0));

        entropy.fill(&mut bytes);
        assert_ne!(bytes, first_bytes(7, 0, 1, 0));
    }
}
