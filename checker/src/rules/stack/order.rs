//! A linearization of a stack.

use super::clearing::Clearing;
use crate::rules::container_rule::Input;
use crate::rules::linearization_points::LinearizationPoints;

/// A value that was removed earlier lies below the others: of several pushes at one position it
/// comes first, of several pops last. In between the stack is empty.
pub(super) fn linearization<V>(
    input: &Input<'_, V>,
    clearing: &Clearing<'_>,
    empty_at: &[u32],
) -> Vec<u32> {
    let mut points = LinearizationPoints::default();
    let count = clearing.taken_out().len();
    for (place, taken_out) in clearing.taken_out().iter().enumerate() {
        let value = clearing.value(taken_out.value);
        points.place(taken_out.pushed, count + 3 + place, value.put);
        if let Some(take) = value.take {
            points.place(taken_out.popped, count + 1 - place, take);
        }
    }
    for (find, position) in input.nothing.iter().zip(empty_at) {
        points.place(*position, count + 2, *find);
    }
    // All other values are pushed and popped at one moment.
    for value in input.values.iter().filter(|value| !value.stays()) {
        let both = value.put_call.max(value.take_call);
        points.place(both, 0, value.put);
        if let Some(take) = value.take {
            points.place(both, 1, take);
        }
    }
    points.order()
}
