//! A model of a string that keeps only the states that the reads of one history can distinguish.
//!
//! Concurrent appends produce a different string in each of their orders. But if no read starts
//! with a string, then no read is legal until the next put, whatever is appended. All such strings
//! are therefore one state. A step takes `O(k log r)` time for a text of length k and r reads.

use std::ops::Range;

use super::{StringModel, StringOp};
use crate::history::TimedOp;
use crate::linearizability::{Model, Role};

/// Allows the same sequences of a history's operations as [`StringModel`].
pub(super) struct PrefixModel<'a> {
    /// The results of all reads, sorted and distinct.
    results: Vec<&'a [u8]>,
}

/// A string with which at least one result starts.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) struct Prefix {
    /// The indices of those results.
    matches: Range<usize>,
    /// The length in bytes.
    len: usize,
}

impl<'a> PrefixModel<'a> {
    pub(super) fn new(ops: &'a [TimedOp<StringOp>]) -> Self {
        let reads = ops.iter().filter(|timed| timed.op.is_read());
        let mut results: Vec<_> = reads.map(|timed| timed.op.text().as_bytes()).collect();
        results.sort_unstable();
        results.dedup();
        Self { results }
    }

    fn put(&self, text: &str) -> Option<Prefix> {
        let empty = Prefix {
            matches: 0..self.results.len(),
            len: 0,
        };
        self.append(&empty, text)
    }

    fn append(&self, prefix: &Prefix, text: &str) -> Option<Prefix> {
        let suffix = text.as_bytes();
        let candidates = &self.results[prefix.matches.clone()];
        let skipped = candidates.partition_point(|result| &result[prefix.len..] < suffix);
        let count = candidates[skipped..]
            .partition_point(|result| result[prefix.len..].starts_with(suffix));
        if count == 0 {
            return None;
        }

        let start = prefix.matches.start + skipped;
        Some(Prefix {
            matches: start..start + count,
            len: prefix.len + suffix.len(),
        })
    }

    fn bytes(&self, prefix: &Prefix) -> &[u8] {
        &self.results[prefix.matches.start][..prefix.len]
    }
}

impl Model for PrefixModel<'_> {
    type Op = StringOp;
    /// `None` stands for every string with which no result starts.
    type State = Option<Prefix>;
    type Next = Option<Self::State>;

    fn initial(&self) -> Self::State {
        self.put("")
    }

    fn step(&self, state: &Self::State, op: &StringOp) -> Self::Next {
        match op {
            StringOp::Put(text) => Some(self.put(text)),
            StringOp::Append(text) => {
                Some(state.as_ref().and_then(|prefix| self.append(prefix, text)))
            }
            StringOp::Get(text) => {
                let is_current = self.bytes(state.as_ref()?) == text.as_bytes();
                is_current.then(|| state.clone())
            }
        }
    }

    fn role(&self, op: &StringOp) -> Role {
        StringModel.role(op)
    }
}

#[cfg(test)]
mod tests {
    use rand::RngExt;

    use super::*;
    use crate::budget::Budget;
    use crate::linearizability::fast_path::differential::compare_search_with_oracle;
    use crate::linearizability::search::search;
    use crate::testing::oracle::{HistoryShape, SeededRng, one_in};

    /// Some texts are prefixes or concatenations of others, and two share their first byte.
    const TEXTS: [&str; 6] = ["", "a", "b", "ab", "è", "é"];

    /// Generates a history in which some reads return an arbitrary text.
    fn generate_history(random: &mut SeededRng) -> Vec<TimedOp<StringOp>> {
        let mut state = StringModel.initial();
        HistoryShape::generate(random).build_history(random, |random, _, has_effect| {
            let text = TEXTS[random.random_range(0..TEXTS.len())].into();
            let update = match random.random_range(0..6) {
                0 => StringOp::Put(text),
                1..=3 => StringOp::Append(text),
                _ if one_in(random, 4) => return StringOp::Get(text),
                _ => return StringOp::Get(state.clone()),
            };
            if has_effect {
                state = StringModel
                    .step(&state, &update)
                    .expect("updates are always legal");
            }
            update
        })
    }

    #[test]
    fn agrees_with_oracle_and_blames_the_same_read_as_the_full_model() {
        compare_search_with_oracle(&StringModel, generate_history, |ops| {
            search(&PrefixModel::new(ops), ops, &Budget::DEFAULT, true)
        });
    }
}
