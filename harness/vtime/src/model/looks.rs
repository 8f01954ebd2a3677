//! Charges virtual time for empty polls, so that busy-waiting advances the clock.
//!
//! An empty poll costs 1 µs. The cost doubles after every eight consecutive empty polls, up to 128
//! µs. This limits the number of polls that a busy-waiting program makes per virtual second, while
//! a program that yields or polls 1,000 times during real work loses only about 1/8 s. The clock
//! page implements the same calculation: see `page.S` in `arch`.

use std::collections::BTreeSet;

use super::clock::READ_NS;
use crate::command::TimeNs;

const MOST_DOUBLINGS: u32 = 7;

/// The maximum number of paths tracked per process. Adding one more clears the set.
const MOST_FILES: usize = 64;

/// The polling state of a process since its last successful poll.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Looks {
    in_vain: u32,
    /// The paths checked since the last successful poll.
    files: BTreeSet<Vec<u8>>,
}

impl Looks {
    /// Returns the number of consecutive empty polls.
    pub(crate) fn in_vain(&self) -> u32 {
        self.in_vain
    }

    /// Adopts the count from the clock page. A lower count means that a poll has succeeded.
    pub(crate) fn continue_from(&mut self, in_vain: u32) {
        if in_vain < self.in_vain {
            self.files.clear();
        }
        self.in_vain = in_vain;
    }

    /// Records a successful poll, which resets the cost.
    pub(crate) fn found(&mut self) {
        self.continue_from(0);
    }

    /// Records an empty poll and returns its cost in nanoseconds.
    pub(crate) fn price_ns(&mut self) -> TimeNs {
        let doublings = (self.in_vain / 8).min(MOST_DOUBLINGS);
        self.in_vain = self.in_vain.saturating_add(1);
        READ_NS << doublings
    }

    /// Records a check of `file`, and returns whether it repeats a recent check.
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
