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
        match (timed.op, event.is_return) {
            (CounterOp::Add(number), true) => {
                bounds.set(
                    event.op,
                    TreeNode {
                        added: number.into(),
                        lower_bound: None,
                    },
                );
            }
            (CounterOp::Read(found), true) => {
                bounds.set(
                    event.op,
                    TreeNode {
                        added: 0,
                        lower_bound: Some((found.into(), event.op)),
                    },
                );
            }
            (CounterOp::Read(found), false) if !timed.is_indeterminate() => {
                let bound = bounds.nodes[1]
                    .lower_bound
                    .filter(|(most, _)| *most > found.into());
                if let Some((_, first)) = bound {
                    return Some(build_witness(ops, first, event.op));
                }
            }
            _ => {}
        }
    }
    None
}

fn build_witness(ops: &[Op], first: u32, second: u32) -> Witness<CounterOp> {
    let [one, other] = [first, second].map(|read| ops[read as usize]);
    let is_add = |op: &Op| matches!(op.op, CounterOp::Add(_));
    let is_between = |op: &Op| is_add(op) && one.precedes(op) && op.precedes(&other);
    let has_decreased = match (one.op, other.op) {
        (CounterOp::Read(one), CounterOp::Read(other)) => other < one,
        _ => false,
    };
    let mut involved = vec![first, second];
    if !has_decreased {
        let between = (0..).zip(ops).filter(|(_, op)| is_between(op));
        involved.extend(between.map(|(id, _)| id));
    }
    // The subhistory needs every add that the second read may have observed.
    let is_before = |op: &&Op| is_add(op) && op.call < other.ret;
    let mut subhistory: Vec<Op> = ops.iter().filter(is_before).copied().collect();
    subhistory.extend([one, other]);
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
    /// The greatest lower bound at the end of the range, and the index of the read that implies it.
    lower_bound: Option<(i128, u32)>,
}

impl LowerBoundTree {
    fn new(ops: &[Op], events: &[Event]) -> Self {
        let is_leaf = |event: &&Event| {
            matches!(ops[event.op as usize].op, CounterOp::Read(_)) == event.is_return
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
        let mut at = self.nodes.len() / 2 + self.leaves[op as usize] as usize;
        self.nodes[at] = node;
        while at > 1 {
            at /= 2;
            let [before, after] = [self.nodes[2 * at], self.nodes[2 * at + 1]];
            let carried = before
                .lower_bound
                .map(|(most, read)| (most + after.added, read));
            let is_greatest =
                |(most, _): &(i128, u32)| after.lower_bound.is_none_or(|after| after.0 <= *most);
            self.nodes[at] = TreeNode {
                added: before.added + after.added,
                lower_bound: carried.filter(is_greatest).or(after.lower_bound),
            };
        }
    }
}
