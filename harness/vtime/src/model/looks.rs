//! What looks cost that find nothing: a program that only looks must see time pass.
//!
//! Each takes a microsecond, and twice as long after every eight in a row, up to 128 µs. A program
//! that polls has few of them in a second then; one that works, and gives way or looks around
//! a thousand times in between, loses an eighth of a second. The clock page does the same sums: see
//! `page.S` in `arch`.

use std::collections::BTreeSet;

use super::clock::READ_NS;
use crate::command::TimeNs;

const MOST_DOUBLINGS: u32 = 7;

/// Paths that are remembered for each process; one more, and all earlier ones are forgotten.
const MOST_FILES: usize = 64;

/// The looks of a process since it found something.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Looks {
    in_vain: u32,
    /// Files that it has looked at since.
    files: BTreeSet<Vec<u8>>,
}

impl Looks {
    /// How many were in vain, one after the other.
    pub(crate) fn in_vain(&self) -> u32 {
        self.in_vain
    }

    /// The clock page has counted on; fewer than before mean that something was found.
    pub(crate) fn continue_from(&mut self, in_vain: u32) {
        if in_vain < self.in_vain {
            self.files.clear();
        }
        self.in_vain = in_vain;
    }

    /// One that found something.
    pub(crate) fn found(&mut self) {
        self.continue_from(0);
    }

    /// One in vain; how long it takes.
    pub(crate) fn price_ns(&mut self) -> TimeNs {
        let doublings = (self.in_vain / 8).min(MOST_DOUBLINGS);
        self.in_vain = self.in_vain.saturating_add(1);
        READ_NS << doublings
    }

    /// Whether a look at this file is one more of the same.
    pub(crate) fn repeats(&mut self, file: &[u8]) -> bool {
        if self.files.contains(file) {
            return true;
        }
        if self.files.len() >= MOST_FILES {
            self.files.clear();
        }
        self.files.insert(file.to_owned());
        false
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn total_ns(looks: u32) -> TimeNs {
        let mut all = Looks::default();
        (0..looks).map(|_| all.price_ns()).sum()
    }

    #[test]
    fn who_polls_has_few_looks_in_a_second_and_who_gives_way_loses_little() {
        assert_eq!(total_ns(8), 8_000);
        assert_eq!(total_ns(64), 8 * 255_000);
        assert_eq!(total_ns(64 + 7_797), 8 * 255_000 + 7_797 * 128_000);
        assert!(total_ns(1_000) < 125_000_000);
    }

    #[test]
    fn what_is_found_makes_looks_cheap_again() {
        let mut looks = Looks::default();
        (0..100).for_each(|_| _ = looks.price_ns());
        assert!(!looks.repeats(b"state"));
        assert!(looks.repeats(b"state"));
        looks.continue_from(looks.in_vain() + 3);
        assert!(looks.repeats(b"state"), "the page has counted on");
        looks.found();
        assert_eq!(looks.price_ns(), READ_NS);
        assert!(!looks.repeats(b"state"));
    }
}
