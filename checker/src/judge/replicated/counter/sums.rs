//! Which sums some of a multiset of numbers can have.

use std::collections::BTreeMap;

/// How many ranges of sums are kept apart.
const RANGES_MAX: usize = 1 << 20;
/// How many ranges are written in all, at most.
const WORK_MAX: usize = 1 << 26;

/// The sums of all subsets of a multiset, or of those that are large enough.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Sums {
    /// From the first sum to the last one without a gap, ascending; there is one at least.
    ranges: Vec<(i128, i128)>,
    /// Whether all that is between the ends of a range is a sum.
    are_exact: bool,
    work: usize,
}

impl Default for Sums {
    /// That of nothing.
    fn default() -> Self {
        Self {
            ranges: vec![(0, 0)],
            are_exact: true,
            work: 0,
        }
    }
}

impl Sums {
    /// The sums of all subsets, the empty one included.
    #[cfg(test)]
    pub(super) fn of(numbers: impl IntoIterator<Item = i128>) -> Self {
        let mut sums = Self::default();
        sums.extend(numbers);
        sums
    }

    /// Adds more numbers to choose from.
    pub(super) fn extend(&mut self, numbers: impl IntoIterator<Item = i128>) {
        let mut counts: BTreeMap<i128, u64> = BTreeMap::new();
        for number in numbers {
            *counts.entry(number).or_default() += 1;
        }
        counts.remove(&0);
        for step in counts.into_iter().flat_map(|(n, count)| steps(n, count)) {
            if self.are_exact {
                self.ranges = with_and_without(&self.ranges, step);
            } else {
                let (least, greatest) = (self.least(), self.greatest());
                let [down, up] = [step.min(0), step.max(0)];
                self.ranges = vec![(least.saturating_add(down), greatest.saturating_add(up))];
            }
            self.work += self.ranges.len();
            if self.ranges.len() > RANGES_MAX || self.work > WORK_MAX {
                self.ranges = vec![(self.least(), self.greatest())];
                self.are_exact = false;
            }
        }
    }

    /// Leaves those that are not less than this, if there are any.
    pub(super) fn keep_from(&mut self, floor: i128) {
        if floor > self.greatest() {
            return;
        }
        self.ranges.retain(|(_, last)| *last >= floor);
        if let Some((first, _)) = self.ranges.first_mut() {
            *first = floor.max(*first);
        }
    }

    /// Whether some subset has this sum; `None` if that is not known.
    pub(super) fn contains(&self, sum: i128) -> Option<bool> {
        let next = self.ranges.partition_point(|(_, last)| *last < sum);
        match self.ranges.get(next) {
            Some((first, _)) if *first <= sum => self.are_exact.then_some(true),
            _ => Some(false),
        }
    }

    /// The least sum.
    pub(super) fn least(&self) -> i128 {
        self.ranges.first().map_or(0, |(first, _)| *first)
    }

    /// The greatest sum.
    pub(super) fn greatest(&self) -> i128 {
        self.ranges.last().map_or(0, |(_, last)| *last)
    }
}

/// Few numbers of which some make every multiple of `n` up to `count` times: `n` doubled again and
/// again, and the rest.
fn steps(n: i128, count: u64) -> Vec<i128> {
    let mut steps = Vec::new();
    let (mut left, mut size) = (count, 1);
    while left > 0 {
        let taken = left.min(size);
        steps.push(n.saturating_mul(i128::from(taken)));
        left -= taken;
        size = size.saturating_mul(2);
    }
    steps
}

/// The ranges together with the same ones moved by a step.
fn with_and_without(ranges: &[(i128, i128)], step: i128) -> Vec<(i128, i128)> {
    let moved =
        |(first, last): &(i128, i128)| (first.saturating_add(step), last.saturating_add(step));
    let mut all: Vec<(i128, i128)> = ranges.to_vec();
    all.extend(ranges.iter().map(moved));
    // Two sorted halves take linear time.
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

    fn by_enumeration(numbers: &[i128]) -> Vec<i128> {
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
        fn the_sums_are_those_of_all_subsets(numbers in prop::collection::vec(-6i128..7, 0..10)) {
            let expected = by_enumeration(&numbers);
            let sums = Sums::of(numbers);
            let (least, greatest) = (expected[0], expected[expected.len() - 1]);
            prop_assert_eq!((sums.least(), sums.greatest()), (least, greatest));
            for sum in least - 1..=greatest + 1 {
                prop_assert_eq!(sums.contains(sum), Some(expected.contains(&sum)), "{}", sum);
            }
        }
    }

    #[test]
    fn thousands_of_small_numbers_are_exact() {
        let sums = Sums::of((0..20_000).map(|n| 2 + 2 * (n % 2)));
        assert_eq!(sums.contains(59_998), Some(true));
        assert_eq!(sums.contains(59_999), Some(false));
        assert_eq!(sums.greatest(), 60_000);
    }

    #[test]
    fn too_many_sums_are_not_decided() {
        let mut sums = Sums::of((0..30).map(|n| 2 * 3_i128.pow(n)));
        assert_eq!((sums.least(), sums.greatest()), (0, 3_i128.pow(30) - 1));
        assert_eq!(sums.contains(12), None);
        assert_eq!(sums.contains(-1), Some(false));
        sums.extend([-5, 3]);
        sums.keep_from(-4);
        assert_eq!((sums.least(), sums.greatest()), (-4, 3_i128.pow(30) + 2));
    }

    #[test]
    fn what_is_too_small_is_left_out() {
        let mut sums = Sums::of([2, 7]);
        sums.keep_from(3);
        assert_eq!((sums.least(), sums.greatest()), (7, 9));
        sums.keep_from(10);
        assert_eq!(sums.least(), 7, "nothing would be left");
        sums.extend([1]);
        let all: Vec<i128> = (0..12)
            .filter(|sum| sums.contains(*sum) == Some(true))
            .collect();
        assert_eq!(all, [7, 8, 9, 10]);
    }
}
