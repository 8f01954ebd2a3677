//! Subset sums of a multiset of integers.

use std::collections::BTreeMap;

/// Maximum number of disjoint ranges before the sums are approximated by a single range.
const MAX_RANGES: usize = 1 << 20;
/// Maximum total number of ranges computed before the sums are approximated by a single range.
const MAX_WORK: usize = 1 << 26;

/// The subset sums of a multiset, stored as ranges. Falls back to the minimum and maximum if there
/// are too many ranges.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct SubsetSums {
    /// Disjoint inclusive ranges in ascending order. Never empty.
    ranges: Vec<(i128, i128)>,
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
            ranges: vec![(0, 0)],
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
        for step in counts
            .into_iter()
            .flat_map(|(n, count)| binary_split(n, count))
        {
            if self.is_exact {
                self.ranges = union_with_shifted(&self.ranges, step);
            } else {
                let (least, greatest) = (self.min_sum(), self.max_sum());
                let [down, up] = [step.min(0), step.max(0)];
                self.ranges = vec![(least.saturating_add(down), greatest.saturating_add(up))];
            }
            self.work += self.ranges.len();
            if self.ranges.len() > MAX_RANGES || self.work > MAX_WORK {
                self.ranges = vec![(self.min_sum(), self.max_sum())];
                self.is_exact = false;
            }
        }
    }

    /// Discards the sums below `floor`, unless that would discard all of them.
    pub(super) fn retain_at_least(&mut self, floor: i128) {
        if floor > self.max_sum() {
            return;
        }
        self.ranges.retain(|(_, last)| *last >= floor);
        if let Some((first, _)) = self.ranges.first_mut() {
            *first = floor.max(*first);
        }
    }

    /// Returns whether some subset has this sum, or `None` if the approximation cannot decide.
    pub(super) fn contains(&self, sum: i128) -> Option<bool> {
        let next = self.ranges.partition_point(|(_, last)| *last < sum);
        match self.ranges.get(next) {
            Some((first, _)) if *first <= sum => self.is_exact.then_some(true),
            _ => Some(false),
        }
    }

    /// Returns the smallest sum.
    pub(super) fn min_sum(&self) -> i128 {
        self.ranges.first().map_or(0, |(first, _)| *first)
    }

    /// Returns the largest sum.
    pub(super) fn max_sum(&self) -> i128 {
        self.ranges.last().map_or(0, |(_, last)| *last)
    }
}

/// Replaces `count` copies of `n` with `O(log count)` numbers that have the same subset sums: `n`,
/// `2n`, `4n` and so on, plus the remainder.
fn binary_split(n: i128, count: u64) -> Vec<i128> {
    let mut steps = Vec::new();
    let (mut remaining, mut size) = (count, 1);
    while remaining > 0 {
        let taken = remaining.min(size);
        steps.push(n.saturating_mul(i128::from(taken)));
        remaining -= taken;
        size = size.saturating_mul(2);
    }
    steps
}

/// Returns the union of `ranges` and `ranges` shifted by `step`.
fn union_with_shifted(ranges: &[(i128, i128)], step: i128) -> Vec<(i128, i128)> {
    let shift =
        |(first, last): &(i128, i128)| (first.saturating_add(step), last.saturating_add(step));
    let mut all: Vec<(i128, i128)> = ranges.to_vec();
    all.extend(ranges.iter().map(shift));
    // The stable sort merges two sorted runs in linear time.
    all.sort();
    all.dedup_by(|next, range| {
        let touches = next.0 <= range.1.saturating_add(1);
        if touches {
            range.1 = range.1.max(next.1);
        }
        touches
    });
    all
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use std::collections::BTreeSet;

    fn brute_force_sums(numbers: &[i128]) -> Vec<i128> {
        let subsets = 0..1u32 << numbers.len();
        let sums: BTreeSet<i128> = subsets
            .map(|subset| {
                let chosen = |(i, n): (usize, &i128)| if subset >> i & 1 == 1 { *n } else { 0 };
                numbers.iter().enumerate().map(chosen).sum()
            })
            .collect();
        sums.into_iter().collect()
    }

    proptest! {
        #[test]
        fn matches_brute_force(numbers in prop::collection::vec(-6i128..7, 0..10)) {
            let expected = brute_force_sums(&numbers);
            let sums = SubsetSums::from_numbers(numbers);
            let (least, greatest) = (expected[0], expected[expected.len() - 1]);
            prop_assert_eq!((sums.min_sum(), sums.max_sum()), (least, greatest));
            for sum in least - 1..=greatest + 1 {
                prop_assert_eq!(sums.contains(sum), Some(expected.contains(&sum)), "{}", sum);
            }
        }
    }

    #[test]
    fn many_small_numbers_stay_exact() {
        let sums = SubsetSums::from_numbers((0..20_000).map(|n| 2 + 2 * (n % 2)));
        assert_eq!(sums.contains(59_998), Some(true));
        assert_eq!(sums.contains(59_999), Some(false));
        assert_eq!(sums.max_sum(), 60_000);
    }

    #[test]
    fn approximates_when_there_are_too_many_sums() {
        let mut sums = SubsetSums::from_numbers((0..30).map(|n| 2 * 3_i128.pow(n)));
        assert_eq!((sums.min_sum(), sums.max_sum()), (0, 3_i128.pow(30) - 1));
        assert_eq!(sums.contains(12), None);
        assert_eq!(sums.contains(-1), Some(false));
        sums.extend([-5, 3]);
        sums.retain_at_least(-4);
        assert_eq!((sums.min_sum(), sums.max_sum()), (-4, 3_i128.pow(30) + 2));
    }

    #[test]
    fn retain_at_least_discards_smaller_sums() {
        let mut sums = SubsetSums::from_numbers([2, 7]);
        sums.retain_at_least(3);
        assert_eq!((sums.min_sum(), sums.max_sum()), (7, 9));
        sums.retain_at_least(10);
        assert_eq!(sums.min_sum(), 7, "a floor above all sums is ignored");
        sums.extend([1]);
        let all: Vec<i128> = (0..12)
            .filter(|sum| sums.contains(*sum) == Some(true))
            .collect();
        assert_eq!(all, [7, 8, 9, 10]);
    }
}
