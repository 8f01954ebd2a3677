//! Builds the linearization of a valid stack history.

use super::elimination::Elimination;
use crate::linearizability::fast_path::linearization_points::LinearizationPoints;
use crate::models::container::fast_path::interface::ContainerInput;

/// Returns a linearization derived from the elimination order.
///
/// A value that was eliminated earlier sits below those eliminated later. At the same position, it
/// is therefore pushed first and popped last. Empty pops go after the pops and before the pushes.
pub(super) fn linearize<V>(
    input: &ContainerInput<'_, V>,
    elimination: &Elimination<'_>,
    empty_at: &[u32],
) -> Vec<u32> {
    const OVERLAPPING_PUSH_RANK: usize = 0;
    const OVERLAPPING_POP_RANK: usize = 1;
    let empty_pop_rank = OVERLAPPING_POP_RANK + elimination.removals().len() + 1;

    let mut points = LinearizationPoints::default();
    for (height, removal) in (1..).zip(elimination.removals()) {
        let value = elimination.value(removal.value);
        points.insert(removal.pushed_at, empty_pop_rank + height, value.put);
        if let Some(take) = value.take {
            points.insert(removal.popped_at, empty_pop_rank - height, take);
        }
    }
    for (empty_take, position) in input.empty_takes.iter().zip(empty_at) {
        points.insert(*position, empty_pop_rank, *empty_take);
    }

    // For a value without a presence interval, the push and pop overlap, so both can take effect at
    // the same position.
    for value in input.values {
        if value.has_presence_interval() {
            continue;
        }
        let position = value.put_call.max(value.take_call);
        points.insert(position, OVERLAPPING_PUSH_RANK, value.put);
        if let Some(take) = value.take {
            points.insert(position, OVERLAPPING_POP_RANK, take);
        }
    }
    points.into_order()
}
