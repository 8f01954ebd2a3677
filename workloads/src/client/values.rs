//! Generates the keys and values that clients send, chosen to expose common bugs.
//!
//! | values | expose programs that |
//! |---|---|
//! | unordered, sparse numbers | keep the maximum instead of the last value, or index by value |
//! | the same numbers | rely on hash table order, or compare boxed integers by identity |
//! | some numbers above 2^24 | round to a few digits, or use 16-bit or single-precision numbers |
//! | some strings of over 1 KiB | truncate values, or use a small fixed buffer |
//! | 0 and `""` | test for truthiness with `if value` |
//! | strings of digits | convert strings to numbers |
//! | `ä`, `😀`, quotes, spaces | write JSON by hand, count bytes as characters, or trim strings |
//! | the keys `a` and `A`, `10` and `9` | ignore case, or sort numbers as strings |
//!
//! The first two billion numbers are below 2^31, so they fit an integer type in every language and
//! are short enough to read.

use std::collections::BTreeSet;
use std::ops::Range;

use crate::random::RandomStream;

/// The range of the generated numbers.
pub(crate) const USUAL_NUMBERS: Range<i64> = 0..1 << 31;

/// Generated numbers are permuted within blocks of `2^BLOCK_BITS` consecutive values.
const BLOCK_BITS: u32 = 16;
const BLOCK_MASK: u64 = (1 << BLOCK_BITS) - 1;

/// Every `LARGE_PERIOD`th number has `LARGE_BIT` flipped. The period is prime, so that all clients
/// get some.
const LARGE_PERIOD: u64 = 13;
const LARGE_BIT: u64 = 1 << 27;

/// Every `LONG_PERIOD`th string of a client is padded to `LONG_CHARS`.
const LONG_PERIOD: u64 = 16;
const LONG_CHARS: usize = 1100;

/// Permutes the low 16 bits of `n`, and maps 0 to 0. Multiplication by an odd number and xorshift
/// are both invertible, so the function is a bijection. The constants are those of Chris Wellons'
/// 16-bit hash from hash-prospector.
fn permute(n: u64) -> u64 {
    let mut low = n & BLOCK_MASK;
    low ^= low >> 8;
    low = (low * 0x88B5) & BLOCK_MASK;
    low ^= low >> 7;
    low = (low * 0xDB2D) & BLOCK_MASK;
    low ^= low >> 9;
    (n & !BLOCK_MASK) | low
}

/// Generates unique values for clients. The sequence that a client gets does not depend on other
/// clients.
#[derive(Debug)]
pub(crate) struct ValueGenerator {
    /// The number of values generated for each client.
    counts: Vec<u64>,
    /// The keys for which the empty string has been generated.
    keys_given_empty: BTreeSet<String>,
}

impl ValueGenerator {
    /// Creates a generator for this number of clients.
    pub(crate) fn new(clients: usize) -> Self {
        Self {
            counts: vec![0; clients],
            keys_given_empty: BTreeSet::new(),
        }
    }

    /// Returns a new unique number for the client in `slot`.
    pub(crate) fn next_number(&mut self, slot: usize) -> u64 {
        self.counts[slot] += 1;
        self.nth(slot, self.counts[slot] - 1)
    }

    /// Returns a random number among those already generated for this client, or a new one if there
    /// are none.
    pub(crate) fn sample_used_number(&mut self, slot: usize, random: &mut RandomStream) -> u64 {
        match self.counts[slot] {
            0 => self.next_number(slot),
            count => self.nth(slot, random.below(count)),
        }
    }

    /// Returns a new string to write to `key`. Each key gets the empty string once, from a client
    /// that is determined by the key.
    pub(crate) fn next_string(&mut self, slot: usize, key: &str) -> String {
        let owner = key.bytes().map(usize::from).sum::<usize>() % self.counts.len();
        if owner == slot && !self.keys_given_empty.contains(key) {
            self.keys_given_empty.insert(key.to_owned());
            return String::new();
        }

        let kind = self.counts[slot] + slot as u64;
        let number = self.next_number(slot);
        match kind % 8 {
            _ if kind % LONG_PERIOD == LONG_PERIOD - 1 => format!("v{number:.<LONG_CHARS$}"),
            1 | 3 => format!("{number}"),
            2 => format!("ä{number}"),
            4 => format!("\"{number}\""),
            5 => format!(" {number} "),
            6 => format!("😀{number}"),
            _ => format!("v{number}"),
        }
    }

    fn nth(&self, slot: usize, n: u64) -> u64 {
        let position = n * self.counts.len() as u64 + slot as u64;
        // The choice depends only on the low bits, so the numbers stay unique.
        let is_large = (position & BLOCK_MASK) % LARGE_PERIOD == LARGE_PERIOD - 1;
        if is_large {
            permute(position) ^ LARGE_BIT
        } else {
            permute(position)
        }
    }
}

/// Strings that careless text handling corrupts. All payloads are strings, because programs for the
/// echo workload often declare the field as one.
const TRICKY_STRINGS: &[&str] = &[
    "",
    " spaces before and after ",
    "quotes \" and ' and a backslash \\",
    "two\nlines\tand a tab",
    "Grüße, здравствуйте, 世界, 𝄞",
    "{\"looks\":[\"like\",\"JSON\"]}",
    "9007199254740993",
    "<b>&amp;</b>",
    "null",
];

/// Returns a random echo payload, which is one of `TRICKY_STRINGS` one time in eight. Payloads may
/// repeat.
pub(crate) fn random_phrase(random: &mut RandomStream) -> String {
    let plain = format!("Please echo {}", random.below(128));
    let tricky = random.choose(TRICKY_STRINGS).copied().unwrap_or_default();
    let is_tricky = random.random_ratio(1, 8);
    if is_tricky { tricky.into() } else { plain }
}

/// Returns the key with index `i`. One of the keys is not ASCII.
pub(crate) fn nth_key(i: usize) -> String {
    let tricky_keys = ["a", "A", "10", "9", "ключ"];
    match tricky_keys.get(i) {
        Some(&key) => key.to_owned(),
        None => format!("k{i}"),
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn numbers_are_unique_and_independent_per_client() {
        let mut together = ValueGenerator::new(3);
        let generated: Vec<[u64; 3]> = (0..400_000)
            .map(|_| [0, 1, 2].map(|slot| together.next_number(slot)))
            .collect();
        let distinct: BTreeSet<u64> = generated.iter().flatten().copied().collect();
        assert_eq!(distinct.len(), 1_200_000);
        assert_eq!(distinct.first(), Some(&0));
        assert!(distinct.last() < Some(&(1 << 31)));

        let mut alone = ValueGenerator::new(3);
        for numbers in generated {
            assert_eq!(numbers[1], alone.next_number(1));
        }
    }

    /// A program that keeps the greatest value must fail quickly.
    #[test]
    fn increasing_runs_are_short() {
        for clients in 1..100 {
            let mut values = ValueGenerator::new(clients);
            let generated: Vec<u64> = (0..200).map(|_| values.next_number(clients - 1)).collect();
            for run in generated.chunk_by(|previous, next| previous < next) {
                assert!(run.len() < 10, "{clients} clients: {run:?}");
            }
        }
    }

    #[test]
    fn first_strings_cover_all_kinds() {
        let mut values = ValueGenerator::new(2);
        let texts: Vec<String> = (0..100).map(|_| values.next_string(0, "b")).collect();
        assert_eq!(texts[0], "");
        assert_ne!(values.next_string(1, "b"), "");
        assert_eq!(values.next_string(1, "a"), "");

        let has = |predicate: fn(&str) -> bool| texts[1..9].iter().any(|text| predicate(text));
        assert!(has(|text| text.parse::<u64>().is_ok()));
        assert!(has(|text| !text.is_ascii()));
        assert!(has(|text| text.contains('"')));
        assert!(has(|text| text.trim() != text));
        assert_eq!(texts.iter().collect::<BTreeSet<_>>().len(), 100);
    }

    #[test]
    fn keys_are_distinct() {
        let keys: BTreeSet<String> = (0..20).map(nth_key).collect();
        assert_eq!(keys.len(), 20);
        assert!(keys.contains("A"));
        assert!(keys.contains("ключ"));
    }
}
