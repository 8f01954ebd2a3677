//! What clients send, chosen so that it reveals mistakes.
//!
//! | values | reveal programs that |
//! |---|---|
//! | numbers in no order, far apart | keep the greatest instead of the last, use them as indexes |
//! | the same | rely on the order of a hash table, compare boxed integers by identity |
//! | 0 and `""` | test `if value` |
//! | digits only | turn text into numbers |
//! | `ä`, `😀`, quotes, blanks | write JSON by hand, count bytes as letters, trim |
//! | the keys `a` and `A`, `10` and `9` | fold case, sort numbers as text |
//!
//! Numbers stay below 2^31 for the first two thousand million, so that every language has a type
//! for them, and are short enough to be read.

use std::collections::BTreeSet;

use crate::random::Stream;

/// Numbers are mixed in blocks of 2^16.
const BITS: u32 = 16;
const MASK: u64 = (1 << BITS) - 1;

/// The n-th number: none comes twice, and the first is 0. Multiplying by odd numbers and folding
/// the upper half onto the lower one can both be undone, so a block is only put in another order.
/// (The factors and shifts are those of C. Wellons' hash prospector for 16 bits.)
fn mixed(n: u64) -> u64 {
    let mut low = n & MASK;
    low ^= low >> 8;
    low = (low * 0x88B5) & MASK;
    low ^= low >> 7;
    low = (low * 0xDB2D) & MASK;
    low ^= low >> 9;
    n & !MASK | low
}

/// Deals values to clients. None is dealt twice, and what a client gets does not depend on what
/// others do.
#[derive(Debug)]
pub(crate) struct Values {
    /// By client: how many it has got.
    dealt: Vec<u64>,
    /// The keys that had the empty text.
    emptied: BTreeSet<String>,
}

impl Values {
    /// For this number of clients.
    pub(crate) fn new(clients: usize) -> Self {
        Self {
            dealt: vec![0; clients],
            emptied: BTreeSet::new(),
        }
    }

    /// A new number for a client.
    pub(crate) fn number(&mut self, slot: usize) -> u64 {
        self.dealt[slot] += 1;
        self.nth(slot, self.dealt[slot] - 1)
    }

    /// A number that this client has got before, or a new one.
    pub(crate) fn old_number(&mut self, slot: usize, random: &mut Stream) -> u64 {
        match self.dealt[slot] {
            0 => self.number(slot),
            dealt => self.nth(slot, random.below(dealt)),
        }
    }

    /// A new text for a key. Each key has the empty one once, from a client of its own.
    pub(crate) fn text(&mut self, slot: usize, key: &str) -> String {
        let owner = key.bytes().map(usize::from).sum::<usize>() % self.dealt.len();
        if owner == slot && self.emptied.insert(key.to_owned()) {
            return String::new();
        }
        let kind = self.dealt[slot] + slot as u64;
        let number = self.number(slot);
        match kind % 8 {
            1 | 3 => format!("{number}"),
            2 => format!("ä{number}"),
            4 => format!("\"{number}\""),
            5 => format!(" {number} "),
            6 => format!("😀{number}"),
            _ => format!("v{number}"),
        }
    }

    fn nth(&self, slot: usize, n: u64) -> u64 {
        mixed(n * self.dealt.len() as u64 + slot as u64)
    }
}

/// Strings that careless handling of text changes: one of them now and then among the plain ones.
/// Only strings, because programs written for this exercise often declare the field as one.
const TRICKY: &[&str] = &[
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

/// A text that may come again.
pub(crate) fn phrase(random: &mut Stream) -> String {
    let plain = format!("Please echo {}", random.below(128));
    let tricky = random.pick(TRICKY).copied().unwrap_or_default();
    match random.chance(1, 8) {
        true => tricky.into(),
        false => plain,
    }
}

/// The i-th key.
pub(crate) fn key(i: usize) -> String {
    match i {
        4 => "ключ".to_owned(),
        _ => plain_key(i),
    }
}

/// The i-th key, of letters and digits only, which need no escapes anywhere.
pub(crate) fn plain_key(i: usize) -> String {
    let short = ["a", "A", "10", "9"].get(i);
    short.map_or_else(|| format!("k{i}"), |key| (*key).to_owned())
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn nothing_is_dealt_twice_and_nobody_disturbs_others() {
        let mut together = Values::new(3);
        let dealt: Vec<[u64; 3]> = (0..400_000)
            .map(|_| [0, 1, 2].map(|slot| together.number(slot)))
            .collect();
        let different: BTreeSet<u64> = dealt.iter().flatten().copied().collect();
        assert_eq!(different.len(), 1_200_000);
        assert!(different.first() == Some(&0) && different.last() < Some(&(1 << 31)));
        let mut alone = Values::new(3);
        assert!(dealt.iter().all(|numbers| numbers[1] == alone.number(1)));
    }

    /// A program that keeps the greatest value must not be right for long.
    #[test]
    fn numbers_do_not_rise_for_long() {
        for clients in 1..100 {
            let mut values = Values::new(clients);
            let dealt: Vec<u64> = (0..200).map(|_| values.number(clients - 1)).collect();
            let rising = dealt.chunk_by(|a, b| a < b).map(<[u64]>::len).max();
            assert!(rising < Some(10), "{clients} clients: {rising:?}");
        }
    }

    #[test]
    fn every_client_soon_gets_texts_of_all_kinds() {
        let mut values = Values::new(2);
        let texts: Vec<String> = (0..100).map(|_| values.text(0, "b")).collect();
        assert_eq!(texts[0], "");
        assert_ne!(values.text(1, "b"), "");
        assert_eq!(values.text(1, "a"), "");
        let has = |fits: fn(&str) -> bool| texts[1..9].iter().any(|text| fits(text));
        assert!(has(|text| text.parse::<u64>().is_ok()));
        assert!(has(|text| !text.is_ascii()) && has(|text| text.contains('"')));
        assert!(has(|text| text.trim() != text));
        assert_eq!(texts.iter().collect::<BTreeSet<_>>().len(), 100);
    }

    #[test]
    fn keys_are_different() {
        let keys: BTreeSet<String> = (0..20).map(key).collect();
        assert_eq!(keys.len(), 20);
        assert!(keys.contains("A") && keys.contains("ключ"));
    }
}
