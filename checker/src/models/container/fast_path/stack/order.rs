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
    let mut points = LinearizationPoints::default();
    let count = elimination.removals().len();
    for (rank, removal) in elimination.removals().iter().enumerate() {
        let value = elimination.value(removal.value);
        points.insert(removal.pushed_at, count + 3 + rank, value.put);
        if let Some(take) = value.take {
            points.insert(removal.popped_at, count + 1 - rank, take);
        }
    }
    for (empty_take, position) in input.empty_takes.iter().zip(empty_at) {
        points.insert(*position, count + 2, *empty_take);
    }
    // For a value without a presence interval, the push and pop overlap, so both can take effect at
    // the same position.
    for value in input
        .values
        .iter()
        .filter(|value| !value.has_presence_interval())
    {
        let position = value.put_call.max(value.take_call);
        points.insert(position, 0, value.put);
        if let Some(take) = value.take {
            points.insert(position, 1, take);
        }
    }
    points.into_order()
}
