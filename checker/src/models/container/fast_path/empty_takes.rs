//! Finds linearization points for takes that found a container empty.

use super::interval_cover::{IntervalCover, PresenceInterval};
use super::pairs::{Contradiction, ValueOps};
use crate::history::TimedOp;
use crate::models::container::spec::ContainerOp;
use crate::report::AnomalyKind;

/// Returns the intervals in which the values are definitely present: from the completion of the put
/// to the invocation of the take. Each interval is labeled with the index of its value.
pub(super) fn presence_intervals<'a>(
    values: impl IntoIterator<Item = &'a ValueOps>,
) -> IntervalCover {
    let intervals = (0..)
        .zip(values)
        .filter(|(_, value)| value.has_presence_interval())
        .map(|(value_index, value)| PresenceInterval {
            start: value.put_ret,
            end: value.take_call,
            value_index,
        })
        .collect();
    IntervalCover::new(intervals)
}

/// Returns the earliest linearization point of each empty take: the first position in its interval
/// just after which no value is definitely present.
///
/// # Errors
///
/// Returns a contradiction if some value is present at every moment of an empty take.
pub(super) fn linearization_points<V>(
    values: &[ValueOps],
    empty_takes: &[u32],
    ops: &[TimedOp<ContainerOp<V>>],
) -> Result<Vec<u32>, Contradiction> {
    if empty_takes.is_empty() {
        return Ok(Vec::new());
    }

    let intervals = presence_intervals(values);
    let mut points = Vec::new();
    for &take in empty_takes {
        let timed = &ops[take as usize];
        match intervals.first_uncovered(timed.call, timed.ret) {
            Ok(position) => points.push(position),
            Err(chain) => {
                let mut involved = vec![take];
                for value_index in chain {
                    involved.extend(values[value_index as usize].ops());
                }
                return Err((AnomalyKind::MissedValue, involved));
            }
        }
    }
    Ok(points)
}
