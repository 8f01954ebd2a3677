//! The part of the check that the fast paths for bags, queues, stacks and priority queues share.

pub(crate) mod bag;
mod empty_takes;
pub(crate) mod excess_takes;
mod indeterminate_takes;
mod interface;
mod interval_cover;
mod pairs;
pub(crate) mod priority_queue;
pub(crate) mod queue;
mod segments;
pub(crate) mod stack;
mod suffix_min;

use std::hash::Hash;

use crate::history::TimedOp;
use crate::linearizability::fast_path::{FastPathResult, Witness};
use crate::models::container::spec::ContainerOp;
use interface::{ContainerFastPath, ContainerInput};
use pairs::{ClassifiedOps, ValueOps, subhistory};

/// Checks a container history, which must be sorted by invocation. Returns `None` if a value was
/// put twice, if an operation peeked, or if only a search can decide which values the indeterminate
/// takes removed.
fn check<V: Copy + Eq + Hash, R: ContainerFastPath<V>>(
    ops: &[TimedOp<ContainerOp<V>>],
    with_order: bool,
) -> Option<FastPathResult<ContainerOp<V>>> {
    let classified = ClassifiedOps::from_ops(ops)?;
    let result = match classified.match_pairs(ops) {
        Ok(values) => {
            let input = ContainerInput {
                ops,
                values: &values,
                empty_takes: &classified.empty_takes,
                with_order,
                is_verdict_only: false,
            };
            let is_lost = |value: &ValueOps| value.take.is_none();
            if !classified.indeterminate_takes.is_empty() && values.iter().any(is_lost) {
                indeterminate_takes::check::<V, R>(&input, &classified.indeterminate_takes)?
            } else {
                R::decide(&input)
            }
        }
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
