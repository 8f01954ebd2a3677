//! Deadlines for popping lost values, which were pushed but have no known pop. A lost value must be
//! popped before every value below it.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use crate::history::NEVER;
use crate::models::container::fast_path::interface::Deadline;
use crate::models::container::fast_path::pairs::ValueOps;
use crate::models::container::fast_path::segments::Segments;
use crate::models::container::fast_path::suffix_min::SuffixMinTree;

/// Returns the deadlines that hold in every linearization. A lost value has one if another value
/// was definitely present throughout its push.
pub(super) fn definite_deadlines(values: &[ValueOps]) -> Vec<Deadline> {
    let mut below = SuffixMinTree::new(values.iter().map(|value| value.take_call));
    let mut present: Vec<u32> = matching_indices(values, ValueOps::has_presence_interval);
    present.sort_unstable_by_key(|at| values[*at as usize].put_ret);
    let mut present = present.into_iter().peekable();
    // Values are sorted by the invocation of their push, which the sweep below relies on.
    let lost = matching_indices(values, |value| value.take.is_none()).into_iter();
    let deadlines = lost.filter_map(|lost| {
        let value = values[lost as usize];
        while let Some(at) = present.next_if(|at| values[*at as usize].put_ret < value.put_call) {
            let other = values[at as usize];
            below.insert(other.take_call, other.take_ret, at);
        }
        let (before, other) = below.suffix_min(value.put_ret)?;
        Some(Deadline {
            lost,
            before,
            other,
        })
    });
    deadlines.collect()
}

/// Returns the deadlines that apply if each lost value is pushed at the time that gives it the
/// latest deadline. A value that can be pushed while no popped value is definitely present has
/// none.
pub(super) fn latest_deadlines(values: &[ValueOps]) -> Vec<Deadline> {
    let mut present = matching_indices(values, |value| {
        value.has_presence_interval() && value.take.is_some()
    });
    present.sort_unstable_by_key(|at| values[*at as usize].put_ret);
    let ends = present.iter().map(|at| values[*at as usize]);
    let ends = ends.flat_map(|value| [value.put_ret, value.take_call]);
    let segments = Segments::from_boundaries(ends.collect());
    // A segment tree of maxima. Each leaf holds `(pop completion, value index)` for the value whose
    // pop completes first among those that are definitely present in that segment.
    let size = segments.count();
    let mut tree = vec![(NEVER, NEVER); 2 * size];
    let mut active = BinaryHeap::new();
    let mut present = present.into_iter().peekable();
    for segment in 0..size {
        let now = segments.first_position(segment);
        while let Some(at) = present.next_if(|at| values[*at as usize].put_ret <= now) {
            active.push(Reverse((values[at as usize].take_ret, at)));
        }
        let has_ended = |at: u32| values[at as usize].take_call <= now;
        while active.peek().is_some_and(|Reverse((_, at))| has_ended(*at)) {
            active.pop();
        }
        if let Some(Reverse(earliest)) = active.peek() {
            tree[size + segment] = *earliest;
        }
    }
    for at in (1..size).rev() {
        tree[at] = tree[2 * at].max(tree[2 * at + 1]);
    }
    let lost = matching_indices(values, |value| value.take.is_none()).into_iter();
    let deadlines = lost.filter_map(|lost| {
        let value = values[lost as usize];
        let mut from = size + segments.locate(value.put_call);
        let mut until = size + segments.locate(value.put_ret - 1) + 1;
        let mut last = (0, 0);
        while from < until {
            if from % 2 == 1 {
                last = last.max(tree[from]);
                from += 1;
            }
            if until % 2 == 1 {
                until -= 1;
                last = last.max(tree[until]);
            }
            (from, until) = (from / 2, until / 2);
        }
        let (before, other) = last;
        (before != NEVER).then_some(Deadline {
            lost,
            before,
            other,
        })
    });
    deadlines.collect()
}

fn matching_indices(values: &[ValueOps], predicate: impl Fn(&ValueOps) -> bool) -> Vec<u32> {
    let all = (0..).zip(values).filter(|(_, value)| predicate(value));
    all.map(|(at, _)| at).collect()
}
