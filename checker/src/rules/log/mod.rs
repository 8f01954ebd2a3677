//! Logs with distinct values: append, read of the whole log, poll at an offset.
//!
//! Offsets of values are known from the longest list that was read, from results of appends, and
//! from polls. All other lists are prefixes of the longest. An operation that observed a value
//! follows the appends of it and of all values before it; one that missed it precedes the appends
//! of it and of all values after it. With its own invocation and completion this bounds each
//! append, and no completion at a later offset precedes an invocation at an earlier one.
//!
//! Offsets that no operation observed, up to the last known one, hold values of other appends,
//! perhaps indeterminate ones. The remaining completed appends follow. The intervals for the
//! appends are ordered like their offsets. So each offset gets, of the appends invoked by then, the
//! one that completed first (Glover, *Maximum matching in a convex bipartite graph*, 1967).
//!
//! These are the rules of list-append for one key (Kingsbury and Alvaro, *Elle*, VLDB 2020) with
//! real-time order. Exact; takes time in proportion to all that was read, and `O(n log n)` for n
//! operations.

mod contradiction;
mod gaps;
mod limits;
mod places;
mod proof;
#[cfg(test)]
mod tests;

use std::hash::Hash;

use super::Ruling;
use super::linearization_points::LinearizationPoints;
use crate::model::LogOp;
use crate::timed::{NEVER, Timed};
use contradiction::Contradiction;
use limits::Limits;
use places::Places;

/// Judges operations sorted by invocation. Returns `None`, which leaves them to the search, when a
/// value was appended twice, or an indeterminate append has an offset.
#[must_use]
pub(crate) fn judge<V: Copy + Eq + Hash>(
    ops: &[Timed<LogOp<V>>],
    with_order: bool,
) -> Option<Ruling<LogOp<V>>> {
    let decided = Places::collect(ops)?.and_then(|mut places| {
        let limits = Limits::new(ops, &places);
        if let Some((late, early)) = limits.backwards() {
            return Err(Contradiction::backwards(ops, &places, late, early));
        }
        gaps::fill(ops, &mut places, &limits)?;
        Ok(places)
    });
    Some(match decided {
        Err(contradiction) => Ruling::Impossible(contradiction.witness(ops)),
        Ok(places) if with_order => Ruling::Linearizable(linearization(ops, &places)),
        Ok(_) => Ruling::Linearizable(Vec::new()),
    })
}

/// All operations take effect as early as possible.
fn linearization<V>(ops: &[Timed<LogOp<V>>], places: &Places) -> Vec<u32> {
    let earliest = Limits::new(ops, places).earliest;
    let mut points = LinearizationPoints::default();
    for (place, append) in places.appends.iter().enumerate() {
        points.place(earliest[place].0, 2 * place + 1, *append);
    }
    for (id, timed) in (0..).zip(ops).filter(|(_, timed)| timed.ret != NEVER) {
        let seen = match &timed.op {
            LogOp::Append { .. } => continue,
            LogOp::Read(found) => found.len(),
            LogOp::Poll { offset, found } => found.as_ref().map_or(0, |_| *offset as usize + 1),
        };
        let after = seen.checked_sub(1).map_or(0, |last| earliest[last].0);
        points.place(timed.call.max(after), 2 * seen, id);
    }
    points.order()
}
