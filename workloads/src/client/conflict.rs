//! Conflicts: a few requests that compete for one fresh object, with values that look alike.
//!
//! A decided slot or a long history hides the next mistake, and random requests seldom meet on an
//! object while it is new. Rounds therefore arrange such meetings.

use std::ops::RangeInclusive;

use super::values::nth_key;
use crate::random::{RandomStream, Seed};

/// The most requests that compete in one conflict.
pub const MAX_COMPETITORS: usize = 3;

/// The greatest integer that every JSON library reads exactly.
const MAX_SAFE_INTEGER: i64 = (1 << 53) - 1;

/// The integers that a request may contain, unless its workload has a smaller domain.
pub(crate) const SAFE_INTEGERS: RangeInclusive<i64> = -MAX_SAFE_INTEGER..=MAX_SAFE_INTEGER;

/// Integers that become equal in a common representation: Python's `hash`, 32 bits with and without
/// a sign, and 15 decimal digits.
pub(crate) const COLLIDING_INTEGERS: [[i64; 2]; 4] = [
    [-1, -2],
    [1 << 31, -(1 << 31)],
    [(1 << 32) + 7, (1 << 33) + 7],
    [MAX_SAFE_INTEGER, MAX_SAFE_INTEGER - 1],
];

/// Keys that mean something to a language or to a homemade encoding.
const TRICKY_KEYS: [&str; 6] = ["constructor", "a:b", "", "__proto__", "a b", "a,b"];

/// The part that one request has in a conflict.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Conflict {
    /// The number of conflicts that have begun before this one in the run.
    pub number: u64,
    /// The seed of the choices that all requests of the conflict share.
    pub seed: Seed,
    /// The position among the competing updates. `None` is a later request for the same object.
    pub competitor: Option<usize>,
}

impl Conflict {
    /// Returns a stream that is the same for all requests of the conflict.
    pub(crate) fn shared(&self, label: &str) -> RandomStream {
        self.seed.stream(label)
    }

    /// Returns this request's element of `twins`, which are dealt in a random order.
    pub(crate) fn deal<T>(&self, twins: [T; MAX_COMPETITORS]) -> T {
        let mut twins = Vec::from(twins);
        self.shared("order").shuffle(&mut twins);
        twins.swap_remove(self.competitor.unwrap_or(0))
    }

    /// Returns a key that only this conflict uses, for a workload that allows any string.
    pub(crate) fn string_key(&self) -> String {
        match TRICKY_KEYS.get(self.number as usize) {
            Some(&key) => key.to_owned(),
            None => format!(
                "fresh-{}",
                nth_key(self.number as usize - TRICKY_KEYS.len())
            ),
        }
    }

    /// Returns a string that resembles those of the other competitors. No other request has it.
    pub(crate) fn twin_string(&self) -> String {
        let n = self.number;
        self.deal(match self.shared("strings").below(4) {
            0 => [format!("twin{n}"), format!("Twin{n}"), format!("twin{n} ")],
            1 => [format!("0{n}"), format!("{n}.0"), format!("+{n}")],
            2 => [format!("é{n}"), format!("e\u{301}{n}"), format!("e{n}")],
            _ => [format!("Aa{n}"), format!("BB{n}"), format!("aA{n}")],
        })
    }

    /// Returns an integer in `domain` that resembles those of the other competitors. It may be
    /// equal to one of them.
    pub(crate) fn twin_integer(&self, domain: &RangeInclusive<i64>) -> i64 {
        let random = &mut self.shared("integers");
        let base = draw_integer(domain, random);
        let twins = match random.below(4) {
            0 => [base, base.saturating_add(1), base.saturating_sub(1)],
            1 => [base, base.saturating_neg(), base.saturating_add(1 << 32)],
            2 => {
                // As strings, these sort the other way round, or have the same prefix.
                let power = 10_i64.pow(base.unsigned_abs().max(1).ilog10()) * base.signum();
                [power, power - base.signum(), power.saturating_mul(10)]
            }
            _ => {
                let &[left, right] = random.choose(&COLLIDING_INTEGERS).expect("there are some");
                [left, right, base]
            }
        };
        Some(self.deal(twins))
            .filter(|twin| domain.contains(twin))
            .unwrap_or(base)
    }
}

/// Draws an integer of `domain`, with a number of digits that is about uniform.
fn draw_integer(domain: &RangeInclusive<i64>, random: &mut RandomStream) -> i64 {
    let low = *domain.start();
    let high = *domain.end();
    let origin = 0.clamp(low, high);
    let is_below = origin > low && (origin == high || random.random_ratio(1, 2));
    let span = origin.abs_diff(if is_below { low } else { high });
    let distance = (random.log_uniform(1.0, span as f64 + 2.0) as u64 - 1).min(span);
    if is_below {
        origin.saturating_sub_unsigned(distance)
    } else {
        origin.saturating_add_unsigned(distance)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::prelude::*;

    use super::*;

    fn competitors(number: u64) -> impl Iterator<Item = Conflict> {
        (0..MAX_COMPETITORS).map(move |position| Conflict {
            number,
            seed: Seed(number),
            competitor: Some(position),
        })
    }

    proptest! {
        #[test]
        fn integers_stay_in_their_domain(number: u64, left: i64, right: i64, shift in 0..64_u32) {
            let domain = left.min(right) >> shift..=left.max(right) >> shift;
            for conflict in competitors(number) {
                prop_assert!(domain.contains(&conflict.twin_integer(&domain)));
            }
        }
    }

    #[test]
    fn integers_have_both_signs_and_all_sizes() {
        let integers = (0..300).flat_map(competitors);
        let integers = integers.map(|conflict| conflict.twin_integer(&SAFE_INTEGERS));
        let sizes = integers.map(|n| (n < 0, n.unsigned_abs().max(1).ilog10() / 4));
        assert_eq!(BTreeSet::from_iter(sizes).len(), 8);
    }

    #[test]
    fn strings_and_keys_are_unique() {
        let all = || (0..300).flat_map(competitors);
        let strings = BTreeSet::from_iter(all().map(|conflict| conflict.twin_string()));
        let keys = BTreeSet::from_iter(all().map(|conflict| conflict.string_key()));
        assert_eq!((strings.len(), keys.len()), (900, 300));
    }
}
