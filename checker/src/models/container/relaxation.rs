//! Finds violations in containers and deques that no fast path supports, in `O(n log n)` time.
//!
//! A history stays linearizable without its sizes, its capacity, and all operations on some values.

use std::hash::Hash;

use rustc_hash::FxHashSet;

use super::deque::{DequeEnd, DequeOp};
use super::fast_path::check_discipline;
use super::spec::{ContainerOp, Discipline};
use crate::history::{TimedOp, Val};
use crate::linearizability::fast_path::relaxation::{find_relaxed_violation, repeated_values};
use crate::linearizability::fast_path::{FastPathResult, Witness};
use crate::report::AnomalyKind;

/// Finds a violation among the values that were put at most once.
pub(super) fn find_violation<V: Copy + Ord + Hash>(
    discipline: Discipline,
    ops: &[TimedOp<ContainerOp<V>>],
) -> Option<Witness<ContainerOp<V>>> {
    let puts = ops
        .iter()
        .filter(|timed| matches!(timed.op, ContainerOp::Put(_)));
    let repeated = repeated_values(puts.filter_map(|timed| timed.op.value()));
    let relax = |timed: &TimedOp<ContainerOp<V>>| {
        let is_repeated = timed
            .op
            .value()
            .is_some_and(|value| repeated.contains(&value));
        (!is_repeated && !timed.op.observes_size()).then_some(timed.op)
    };
    find_relaxed_violation(
        ops,
        relax,
        |_, op| *op,
        |relaxed| check_discipline(discipline, relaxed, false),
    )
}

/// Finds a violation of a deque as a bag, or among the values that enter and leave at given ends.
/// Those form a stack or a queue.
pub(super) fn find_deque_violation(ops: &[TimedOp<DequeOp>]) -> Option<Witness<DequeOp>> {
    use DequeEnd::{Back, Front};

    let as_bag = find_in_projection(ops, Discipline::Unordered, &|_| true);
    as_bag.or_else(|| {
        [(Back, Front), (Front, Back), (Back, Back), (Front, Front)]
            .into_iter()
            .find_map(|(entry, exit)| find_on_route(ops, entry, exit))
    })
}

fn find_on_route(
    ops: &[TimedOp<DequeOp>],
    entry: DequeEnd,
    exit: DequeEnd,
) -> Option<Witness<DequeOp>> {
    // A value without a known pop is on every route, unless it may have left at the other end.
    let may_escape = ops
        .iter()
        .any(|timed| matches!(timed.op, DequeOp::PopUnknown(end) if end != exit));
    let mut strays = FxHashSet::default();
    let mut popped = FxHashSet::default();
    for timed in ops {
        match timed.op {
            DequeOp::Push(end, value) if end != entry => strays.insert(value),
            DequeOp::Pop(end, Some(value)) if end != exit => strays.insert(value),
            DequeOp::Pop(_, Some(value)) => popped.insert(value),
            _ => continue,
        };
    }

    let is_on_route =
        |value: Val| !strays.contains(&value) && (!may_escape || popped.contains(&value));
    let discipline = if entry == exit {
        Discipline::Lifo
    } else {
        Discipline::Fifo
    };
    let mut witness = find_in_projection(ops, discipline, &|op| match op {
        DequeOp::Peek(end, _) if end != exit => false,
        _ => op.action().value().is_none_or(is_on_route),
    })?;

    // A value that was passed over and never popped may still be in the deque.
    if witness.kind == AnomalyKind::LostValue {
        witness.kind = AnomalyKind::OutOfOrder;
    }
    Some(witness)
}

fn find_in_projection(
    ops: &[TimedOp<DequeOp>],
    discipline: Discipline,
    is_kept: &dyn Fn(DequeOp) -> bool,
) -> Option<Witness<DequeOp>> {
    find_relaxed_violation(
        ops,
        |timed| is_kept(timed.op).then(|| timed.op.action()),
        |original, _| *original,
        |actions| find_violation(discipline, actions).map(FastPathResult::NotLinearizable),
    )
}
