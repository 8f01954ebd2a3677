//! Deadlines for popping lost values, which were pushed but have no known pop. A lost value must be
//! popped before every value below it.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use crate::history::NEVER;
use crate::models::container::fast_path::interface::Deadline;
use crate::models::container::fast_path::pairs::{TakeCompletion, ValueOps};
use crate::models::container::fast_path::segments::Segments;
use crate::models::container::fast_path::suffix_min::SuffixMinTree;

/// Returns the deadlines that hold in every linearization. A lost value has one if another value
/// was definitely present throughout its push.
pub(super) fn definite_deadlines(values: &[ValueOps]) -> Vec<Deadline> {
    let mut below = SuffixMinTree::new(values.iter().map(|value| value.take_call));
    let mut present = matching_indices(values, ValueOps::has_presence_interval);
    present.sort_unstable_by_key(|&index| values[index as usize].put_ret);
    let mut unvisited = present.into_iter().peekable();

    // Values are sorted by the invocation of their push, which this sweep relies on.
    let mut deadlines = Vec::new();
    for lost in matching_indices(values, |value| value.take.is_none()) {
        let value = values[lost as usize];
        let is_pushed_earlier = |&index: &u32| values[index as usize].put_ret < value.put_call;
        while let Some(index) = unvisited.next_if(is_pushed_earlier) {
            let earlier = values[index as usize];
            below.insert(earlier.take_call, earlier.take_ret, index);
        }
        if let Some(pop) = below.suffix_min(value.put_ret) {
            deadlines.push(Deadline::new(lost, pop));
        }
    }
    deadlines
}

/// Returns the deadlines that apply if each lost value is pushed at the time that gives it the
/// latest deadline. A value that can be pushed while no popped value is definitely present has
/// none.
pub(super) fn latest_deadlines(values: &[ValueOps]) -> Vec<Deadline> {
    let mut present = matching_indices(values, |value| {
        value.has_presence_interval() && value.take.is_some()
    });
    present.sort_unstable_by_key(|&index| values[index as usize].put_ret);
    let segments =
        Segments::from_presence_intervals(present.iter().map(|&index| &values[index as usize]));
    let tree = FirstPopTree::new(values, &present, &segments);

    let mut deadlines = Vec::new();
    for lost in matching_indices(values, |value| value.take.is_none()) {
        let value = values[lost as usize];
        let first_segment = segments.locate(value.put_call);
        let last_segment = segments.locate(value.put_ret - 1);
        let pop = tree.latest(first_segment, last_segment);
        if pop.position != NEVER {
            deadlines.push(Deadline::new(lost, pop));
        }
    }
    deadlines
}

/// A segment tree of maxima. Each leaf holds the pop that completes first among the values that
/// are definitely present in that segment.
struct FirstPopTree {
    /// The number of leaves.
    size: usize,
    nodes: Vec<TakeCompletion>,
}

impl FirstPopTree {
    /// Builds the tree for the values at the `present` indices, which must be sorted by the
    /// completion of their pushes.
    fn new(values: &[ValueOps], present: &[u32], segments: &Segments) -> Self {
        let size = segments.count();
        let mut nodes = vec![TakeCompletion::NONE; 2 * size];
        let mut active = BinaryHeap::new();
        let mut unvisited = present.iter().copied().peekable();
        for segment in 0..size {
            let now = segments.first_position(segment);
            let is_pushed = |&index: &u32| values[index as usize].put_ret <= now;
            while let Some(value_index) = unvisited.next_if(is_pushed) {
                active.push(Reverse(TakeCompletion {
                    position: values[value_index as usize].take_ret,
                    value_index,
                }));
            }
            while let Some(Reverse(pop)) = active.peek()
                && values[pop.value_index as usize].take_call <= now
            {
                active.pop();
            }
            if let Some(Reverse(earliest)) = active.peek() {
                nodes[size + segment] = *earliest;
            }
        }

        for index in (1..size).rev() {
            nodes[index] = nodes[2 * index].max(nodes[2 * index + 1]);
        }
        Self { size, nodes }
    }

    /// Returns the latest of the leaves in `first_segment..=last_segment`.
    fn latest(&self, first_segment: usize, last_segment: usize) -> TakeCompletion {
        let mut left = self.size + first_segment;
        let mut right = self.size + last_segment + 1;
        let mut latest = TakeCompletion::default();
        while left < right {
            if left % 2 == 1 {
                latest = latest.max(self.nodes[left]);
                left += 1;
            }
            if right % 2 == 1 {
                right -= 1;
                latest = latest.max(self.nodes[right]);
            }
            left /= 2;
            right /= 2;
        }
        latest
    }
}

fn matching_indices(values: &[ValueOps], predicate: impl Fn(&ValueOps) -> bool) -> Vec<u32> {
    (0..)
        .zip(values)
        .filter(|(_, value)| predicate(value))
        .map(|(index, _)| index)
        .collect()
}
