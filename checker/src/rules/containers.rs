//! The driver shared by all container fast paths.

use std::hash::Hash;

use super::container_rule::{ContainerFastPath, ContainerInput};
use super::pairs::{ClassifiedOps, ValueOps, subhistory};
use super::{FastPathResult, Witness, unseen};
use crate::model::ContainerOp;
use crate::timed::TimedOp;

/// Checks a container history, which must be sorted by invocation. Returns `None` if a value was
/// put twice, an operation peeked, or the result depends on which values indeterminate takes
/// removed in a way that needs a search.
pub(super) fn check<V: Copy + Eq + Hash, R: ContainerFastPath<V>>(
    ops: &[TimedOp<ContainerOp<V>>],
    with_order: bool,
) -> Option<FastPathResult<ContainerOp<V>>> {
    let parts = ClassifiedOps::from_ops(ops)?;
    let result = parts.match_pairs(ops).map(|values| {
        let input = ContainerInput {
            ops,
            values: &values,
            empty_takes: &parts.empty_takes,
            with_order,
            is_verdict_only: false,
        };
        let is_lost = |value: &ValueOps| value.take.is_none();
        if parts.indeterminate_takes.is_empty() || !values.iter().any(is_lost) {
            return Some(R::decide(&input));
        }
        unseen::check::<V, R>(&input, &parts.indeterminate_takes)
    });
    let result = match result {
        Ok(result) => result?,
        Err(contradiction) => Err(contradiction),
    };
    Some(match result {
        Ok(order) => FastPathResult::Linearizable(order),
        Err((kind, involved)) => FastPathResult::NotLinearizable(Witness {
            kind,
            subhistory: subhistory(ops, &involved),
            ops: involved,
        }),
    })
}
