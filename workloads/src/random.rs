//! Independent random streams from one seed.
//!
//! Each consumer has its own stream, identified by a label such as `faults`, `process/3` or
//! `link/n0>n1`. Sampling an extra value in one place therefore affects no other stream.
//!
//! The generator is ChaCha8, which is portable and stable. The sampling algorithms are implemented
//! here because library implementations can change between versions, and a seed must always
//! reproduce the same run.

use std::fmt;
use std::str::FromStr;

use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// The seed from which all randomness in a run is derived.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Seed(pub u64);

impl Seed {
    /// Derives the random stream for `label`.
    #[must_use]
    pub fn stream(self, label: &str) -> RandomStream {
        let context = format!("splitbrain 1 {label}");
        let key = blake3::derive_key(&context, &self.0.to_le_bytes());
        RandomStream {
            rng: ChaCha8Rng::from_seed(key),
        }
    }

    /// Returns the seed of run `n` in a series whose run 0 has this seed.
    #[must_use]
    pub fn nth(self, n: u64) -> Self {
        Self(self.0.wrapping_add(n))
    }
}

impl fmt::Display for Seed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:#x}", self.0)
    }
}

/// The error for a string that is not a valid seed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "invalid seed `{0}`: expected a decimal number, a hexadecimal number starting with 0x, or a \
     full 40-digit git hash"
)]
pub struct ParseSeedError(String);

impl FromStr for Seed {
    type Err = ParseSeedError;

    /// Parses a decimal number, a hexadecimal number starting with `0x`, or a 40-digit git hash.
    /// Only the first 16 digits of a hash are used.
    fn from_str(text: &str) -> Result<Self, ParseSeedError> {
        let hex = |digits: &str| u64::from_str_radix(digits, 16).ok();
        let is_hash = text.len() == 40 && text.bytes().all(|byte| byte.is_ascii_hexdigit());
        let number = match text.strip_prefix("0x") {
            Some(digits) => hex(digits),
            None if is_hash => hex(&text[..16]),
            None => text.parse().ok(),
        };
        number
            .map(Self)
            .ok_or_else(|| ParseSeedError(text.to_owned()))
    }
}

impl Serialize for Seed {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Seed {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        text.parse().map_err(serde::de::Error::custom)
    }
}

/// A deterministic random number generator, derived from a seed and a label.
#[derive(Debug, Clone)]
pub struct RandomStream {
    rng: ChaCha8Rng,
}

impl RandomStream {
    /// Returns 64 random bits.
    pub fn next_u64(&mut self) -> u64 {
        self.rng.next_u64()
    }

    /// Returns a uniformly distributed integer in `0..n`, or 0 if `n` is 0.
    pub fn below(&mut self, n: u64) -> u64 {
        // Lemire's multiplication without the rejection step: the bias is below n / 2^64.
        ((u128::from(self.next_u64()) * u128::from(n)) >> 64) as u64
    }

    /// Returns a uniformly distributed integer in `low..=high`.
    pub fn between(&mut self, low: u64, high: u64) -> u64 {
        low + self.below(high.saturating_sub(low).saturating_add(1))
    }

    /// Returns `true` with probability `numerator / denominator`.
    pub fn random_ratio(&mut self, numerator: u64, denominator: u64) -> bool {
        self.below(denominator) < numerator
    }

    /// Returns `true` with probability `p`.
    pub fn random_bool(&mut self, p: f64) -> bool {
        self.next_f64() < p
    }

    /// Returns a uniformly distributed number in `[0, 1)` with 53 random bits.
    pub fn next_f64(&mut self) -> f64 {
        (self.next_u64() >> 11) as f64 / (1u64 << 53) as f64
    }

    /// Returns an exponentially distributed number with the given mean.
    pub fn exponential(&mut self, mean: f64) -> f64 {
        -mean * (1.0 - self.next_f64()).ln()
    }

    /// Returns a number from `low` to `high`, in which every order of magnitude is equally likely.
    pub fn log_uniform(&mut self, low: f64, high: f64) -> f64 {
        low * (high / low).powf(self.next_f64())
    }

    /// Returns a random element, or `None` if `items` is empty.
    pub fn choose<'a, T>(&mut self, items: &'a [T]) -> Option<&'a T> {
        items.get(self.below(items.len() as u64) as usize)
    }

    /// Shuffles `items` in place with the Fisher-Yates algorithm.
    pub fn shuffle<T>(&mut self, items: &mut [T]) {
        for i in (1..items.len()).rev() {
            let j = self.below(i as u64 + 1) as usize;
            items.swap(i, j);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A seed must produce the same values in all future versions.
    #[test]
    fn stream_matches_golden_values() {
        let mut stream = Seed(42).stream("golden");
        let values: Vec<u64> = (0..6).map(|_| stream.below(1000)).collect();
        assert_eq!(values, GOLDEN);
    }

    const GOLDEN: [u64; 6] = [57, 124, 584, 817, 61, 598];

    #[test]
    fn labels_and_seeds_separate_streams() {
        let first = |seed: u64, label: &str| Seed(seed).stream(label).next_u64();
        assert_ne!(first(1, "a"), first(1, "b"));
        assert_ne!(first(1, "a"), first(2, "a"));
        assert_eq!(first(1, "a"), first(1, "a"));
    }

    #[test]
    fn parses_decimal_hex_and_git_hash() {
        assert_eq!("42".parse(), Ok(Seed(42)));
        assert_eq!("0x2a".parse(), Ok(Seed(42)));
        let hash = "00000000000000ff00000000000000000000dead";
        assert_eq!(hash.parse(), Ok(Seed(255)));
        assert!("forty-two".parse::<Seed>().is_err());
        assert_eq!(Seed(42).to_string(), "0x2a");
    }

    #[test]
    fn between_is_uniform_over_range() {
        let mut stream = Seed(7).stream("range");
        let mut counts = [0u32; 5];
        for _ in 0..1000 {
            let value = stream.between(10, 14);
            counts[value as usize - 10] += 1;
        }

        assert!(
            counts.iter().all(|count| (150..250).contains(count)),
            "{counts:?}"
        );
        assert_eq!(stream.below(0), 0);
    }
}
