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
    let present = (0..)
        .zip(values)
        .filter(|(_, value)| value.has_presence_interval());
    let intervals = present.map(|(value_index, value)| PresenceInterval {
        start: value.put_ret,
        end: value.take_call,
        value_index,
    });
    IntervalCover::new(intervals.collect())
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
    let find_point = |take: &u32| {
        let timed = &ops[*take as usize];
        intervals
            .first_uncovered(timed.call, timed.ret)
            .map_err(|chain| {
                let mut involved = vec![*take];
                involved.extend(chain.iter().flat_map(|at| values[*at as usize].ops()));
                (AnomalyKind::MissedValue, involved)
            })
    };
    empty_takes.iter().map(find_point).collect()
}
