//! Subset sums of a multiset of integers.

use std::collections::BTreeMap;

/// Maximum number of disjoint ranges before the sums are approximated by a single range.
const MAX_RANGES: usize = 1 << 20;
/// Maximum total number of ranges computed before the sums are approximated by a single range.
const MAX_WORK: usize = 1 << 26;

/// An inclusive range of sums. Ranges are ordered by their start.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct SumRange {
    first: i128,
    last: i128,
}

/// The subset sums of a multiset, stored as ranges. Falls back to the minimum and maximum if there
/// are too many ranges.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct SubsetSums {
    /// Disjoint inclusive ranges in ascending order. Never empty.
    ranges: Vec<SumRange>,
    /// Whether every integer in `ranges` is a subset sum. If not, `ranges` is an
    /// over-approximation.
    is_exact: bool,
    /// The total number of ranges computed so far, which `MAX_WORK` limits.
    work: usize,
}

impl Default for SubsetSums {
    /// Returns the sums of the empty multiset, which are just zero.
    fn default() -> Self {
        Self {
            ranges: vec![SumRange { first: 0, last: 0 }],
            is_exact: true,
            work: 0,
        }
    }
}

impl SubsetSums {
    /// Computes the sums of all subsets, including the empty one.
    #[cfg(test)]
    pub(super) fn from_numbers(numbers: impl IntoIterator<Item = i128>) -> Self {
        let mut sums = Self::default();
        sums.extend(numbers);
        sums
    }

    /// Adds numbers to the multiset.
    pub(super) fn extend(&mut self, numbers: impl IntoIterator<Item = i128>) {
        let mut counts: BTreeMap<i128, u64> = BTreeMap::new();
        for number in numbers {
            *counts.entry(number).or_default() += 1;
        }
        counts.remove(&0);

        for (number, count) in counts {
            for step in binary_split(number, count) {
                self.insert(step);
            }
        }
    }

    /// Adds one number to the multiset.
    fn insert(&mut self, number: i128) {
        if self.is_exact {
            self.ranges = union_with_shifted(&self.ranges, number);
        } else {
            self.ranges = vec![SumRange {
                first: self.min_sum().saturating_add(number.min(0)),
                last: self.max_sum().saturating_add(number.max(0)),
            }];
        }

        self.work += self.ranges.len();
        if self.ranges.len() > MAX_RANGES || self.work > MAX_WORK {
            self.ranges = vec![SumRange {
                first: self.min_sum(),
                last: self.max_sum(),
            }];
            self.is_exact = false;
        }
    }

    /// Discards the sums below `floor`, unless that would discard all of them.
    pub(super) fn retain_at_least(&mut self, floor: i128) {
        if floor > self.max_sum() {
            return;
        }
        self.ranges.retain(|range| range.last >= floor);
        if let Some(lowest) = self.ranges.first_mut() {
            lowest.first = floor.max(lowest.first);
        }
    }

    /// Returns whether some subset has this sum, or `None` if the approximation cannot decide.
    pub(super) fn contains(&self, sum: i128) -> Option<bool> {
        let next = self.ranges.partition_point(|range| range.last < sum);
        match self.ranges.get(next) {
            Some(range) if range.first <= sum => self.is_exact.then_some(true),
            _ => Some(false),
        }
    }

    /// Returns the smallest sum.
    pub(super) fn min_sum(&self) -> i128 {
        self.ranges.first().map_or(0, |range| range.first)
    }

    /// Returns the largest sum.
    pub(super) fn max_sum(&self) -> i128 {
        self.ranges.last().map_or(0, |range| range.last)
    }
}

/// Replaces `count` copies of `n` with `O(log count)` numbers that have the same subset sums: `n`,
/// `2n`, `4n` and so on, plus the remainder.
fn binary_split(n: i128, count: u64) -> Vec<i128> {
    let mut steps = Vec::new();
    let mut remaining = count;
    let mut size = 1;
    while remaining > 0 {
        let copies = remaining.min(size);
        steps.push(n.saturating_mul(i128::from(copies)));
        remaining -= copies;
        size = size.saturating_mul(2);
    }
    steps
}

/// Returns the union of `ranges` and `ranges` shifted by `step`.
fn union_with_shifted(ranges: &[SumRange], step: i128) -> Vec<SumRange> {
    let mut union = ranges.to_vec();
    union.extend(ranges.iter().map(|range| SumRange {
        first: range.first.saturating_add(step),
        last: range.last.saturating_add(step),
    }));
    // The stable sort merges two sorted runs in linear time.
    union.sort();

    // Merge each range into the previous one if they overlap or are adjacent.
    union.dedup_by(|range, previous| {
        let touches = range.first <= previous.last.saturating_add(1);
        if touches {
            previous.last = previous.last.max(range.last);
        }
        touches
    });
    union
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use std::collections::BTreeSet;

    fn brute_force_sums(numbers: &[i128]) -> Vec<i128> {
        let mut sums = BTreeSet::new();
        for subset in 0..(1u32 << numbers.len()) {
            let sum: i128 = (0..numbers.len())
                .filter(|index| subset & (1 << index) != 0)
                .map(|index| numbers[index])
                .sum();
            sums.insert(sum);
        }
        sums.into_iter().collect()
    }

    proptest! {
        #[test]
        fn matches_brute_force(numbers in prop::collection::vec(-6i128..7, 0..10)) {
            let expected = brute_force_sums(&numbers);
            let sums = SubsetSums::from_numbers(numbers);
            let least = expected[0];
            let greatest = expected[expected.len() - 1];

            prop_assert_eq!(sums.min_sum(), least);
            prop_assert_eq!(sums.max_sum(), greatest);
            for sum in least - 1..=greatest + 1 {
                prop_assert_eq!(sums.contains(sum), Some(expected.contains(&sum)), "{}", sum);
            }
        }
    }

    #[test]
    fn many_small_numbers_stay_exact() {
        let sums = SubsetSums::from_numbers((0..20_000).map(|index| 2 + 2 * (index % 2)));
        assert_eq!(sums.contains(59_998), Some(true));
        assert_eq!(sums.contains(59_999), Some(false));
        assert_eq!(sums.max_sum(), 60_000);
    }

    #[test]
    fn approximates_when_there_are_too_many_sums() {
        let mut sums = SubsetSums::from_numbers((0..30).map(|exponent| 2 * 3_i128.pow(exponent)));
        assert_eq!(sums.min_sum(), 0);
        assert_eq!(sums.max_sum(), 3_i128.pow(30) - 1);
        assert_eq!(sums.contains(12), None);
        assert_eq!(sums.contains(-1), Some(false));

        sums.extend([-5, 3]);
        sums.retain_at_least(-4);
        assert_eq!(sums.min_sum(), -4);
        assert_eq!(sums.max_sum(), 3_i128.pow(30) + 2);
    }

    #[test]
    fn retain_at_least_discards_smaller_sums() {
        let mut sums = SubsetSums::from_numbers([2, 7]);
        sums.retain_at_least(3);
        assert_eq!(sums.min_sum(), 7);
        assert_eq!(sums.max_sum(), 9);

        sums.retain_at_least(10);
        assert_eq!(sums.min_sum(), 7, "a floor above all sums is ignored");

        sums.extend([1]);
        let all: Vec<i128> = (0..12)
            .filter(|sum| sums.contains(*sum) == Some(true))
            .collect();
        assert_eq!(all, [7, 8, 9, 10]);
    }
}
