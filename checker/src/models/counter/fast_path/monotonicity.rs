//! Checks pairs of non-overlapping reads of a grow-only counter. The second read must return at
//! least the result of the first plus all adds in between.

use super::{Event, Op};
use crate::linearizability::fast_path::Witness;
use crate::models::counter::spec::CounterOp;
use crate::report::AnomalyKind;

/// Returns a witness for the first read that returns less than an earlier read plus the adds in
/// between.
///
/// Takes `O(n log n)` time for n operations.
pub(super) fn find_violation(ops: &[Op], events: &[Event]) -> Option<Witness<CounterOp>> {
    let mut bounds = LowerBoundTree::new(ops, events);
    for event in events {
        let timed = &ops[event.op as usize];
        if event.is_return {
            bounds.set(event.op, TreeNode::leaf(event.op, timed.op));
        } else if let CounterOp::Read(value) = timed.op
            && !timed.is_indeterminate()
            && let Some(bound) = bounds.greatest()
            && i128::from(value) < bound.total
        {
            return Some(build_witness(ops, bound.read, event.op));
        }
    }
    None
}

fn build_witness(ops: &[Op], first: u32, second: u32) -> Witness<CounterOp> {
    let first_read = ops[first as usize];
    let second_read = ops[second as usize];
    let is_add = |timed: &Op| matches!(timed.op, CounterOp::Add(_));
    let has_decreased = match (first_read.op, second_read.op) {
        (CounterOp::Read(earlier), CounterOp::Read(later)) => later < earlier,
        _ => false,
    };

    let mut involved = vec![first, second];
    if !has_decreased {
        for (index, timed) in (0..).zip(ops) {
            if is_add(timed) && first_read.precedes(timed) && timed.precedes(&second_read) {
                involved.push(index);
            }
        }
    }

    // The subhistory needs every add that the second read may have observed.
    let mut subhistory: Vec<Op> = ops
        .iter()
        .filter(|timed| is_add(timed) && timed.call < second_read.ret)
        .copied()
        .collect();
    subhistory.extend([first_read, second_read]);
    subhistory.sort_unstable_by_key(|timed| timed.call);
    Witness {
        kind: if has_decreased {
            AnomalyKind::StaleRead
        } else {
            AnomalyKind::MissedAdd
        },
        ops: involved,
        subhistory,
    }
}

/// A segment tree that tracks the greatest lower bound of the counter: the result of a completed
/// read plus all adds since. The leaves are the completions of reads and the invocations of adds,
/// in history order.
struct LowerBoundTree {
    /// The leaf index of each operation.
    leaves: Vec<u32>,
    nodes: Vec<TreeNode>,
}

/// A node of the segment tree, which covers a range of events.
#[derive(Debug, Clone, Copy, Default)]
struct TreeNode {
    /// The sum of the completed adds that were invoked in the range.
    added: i128,
    /// The greatest lower bound at the end of the range.
    lower_bound: Option<LowerBound>,
}

/// A lower bound on the counter.
#[derive(Debug, Clone, Copy)]
struct LowerBound {
    total: i128,
    /// The index of the read that implies the bound.
    read: u32,
}

impl TreeNode {
    /// Creates the leaf of the completed operation with this index.
    fn leaf(index: u32, op: CounterOp) -> Self {
        match op {
            CounterOp::Add(number) => Self {
                added: number.into(),
                lower_bound: None,
            },
            CounterOp::Read(value) => Self {
                added: 0,
                lower_bound: Some(LowerBound {
                    total: value.into(),
                    read: index,
                }),
            },
        }
    }

    /// Combines two adjacent ranges. Of equal bounds, keeps that of the earlier read.
    fn combine(earlier: Self, later: Self) -> Self {
        let mut lower_bound = later.lower_bound;
        if let Some(mut carried) = earlier.lower_bound {
            carried.total += later.added;
            if lower_bound.is_none_or(|bound| bound.total <= carried.total) {
                lower_bound = Some(carried);
            }
        }
        Self {
            added: earlier.added + later.added,
            lower_bound,
        }
    }
}

impl LowerBoundTree {
    fn new(ops: &[Op], events: &[Event]) -> Self {
        let is_leaf = |event: &&Event| match ops[event.op as usize].op {
            CounterOp::Read(_) => event.is_return,
            CounterOp::Add(_) => !event.is_return,
        };
        let mut leaves = vec![0; ops.len()];
        for (leaf, event) in (0..).zip(events.iter().filter(is_leaf)) {
            leaves[event.op as usize] = leaf;
        }

        let size = ops.len().next_power_of_two();
        Self {
            leaves,
            nodes: vec![TreeNode::default(); 2 * size],
        }
    }

    fn set(&mut self, op: u32, node: TreeNode) {
        let mut index = self.nodes.len() / 2 + self.leaves[op as usize] as usize;
        self.nodes[index] = node;
        while index > 1 {
            index /= 2;
            self.nodes[index] = TreeNode::combine(self.nodes[2 * index], self.nodes[2 * index + 1]);
        }
    }

    /// Returns the greatest lower bound so far, which the root holds.
    fn greatest(&self) -> Option<LowerBound> {
        self.nodes[1].lower_bound
    }
}
