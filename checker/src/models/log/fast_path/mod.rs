//! Fast path for logs of distinct values, with appends, reads of the whole log, and polls at an
//! offset.
//!
//! The offsets of values are inferred from the longest read, the results of appends, and polls.
//! Every other read must be a prefix of the longest one. An operation that observed a value follows
//! the appends of that value and of all earlier values. An operation that missed a value precedes
//! the appends of that value and of all later values. Together with an append's own invocation and
//! completion, these constraints bound its linearization point. The upper bound at an offset must
//! not precede the lower bound at any earlier offset.
//!
//! Unobserved offsets below the last known one must be filled by the other appends, including
//! indeterminate ones. The remaining completed appends go at the end of the log. The bounds
//! increase with the offset, so a greedy matching is optimal. Each offset gets the append that
//! completed first among those invoked in time (Glover, *Maximum matching in a convex bipartite
//! graph*, 1967).
//!
//! This is the list-append analysis of Kingsbury and Alvaro, *Elle* (VLDB 2020), for one key and
//! with real-time order. The result is exact. Takes `O(n log n)` time for n operations, plus time
//! linear in the total length of all reads.

mod bounds;
mod contradiction;
mod gaps;
mod offsets;
#[cfg(test)]
mod tests;
mod witness;

use std::hash::Hash;

use crate::history::TimedOp;
use crate::linearizability::fast_path::FastPathResult;
use crate::linearizability::fast_path::linearization_points::LinearizationPoints;
use crate::models::log::spec::LogOp;
use bounds::AppendBounds;
use contradiction::Contradiction;
use offsets::OffsetMap;

/// Checks whether `ops`, sorted by invocation, are linearizable. Builds the linearization only if
/// `with_order` is set.
///
/// Returns `None`, so that the caller falls back to the search, if a value was appended twice or an
/// indeterminate append has an offset.
#[must_use]
pub(crate) fn check<V: Copy + Eq + Hash>(
    ops: &[TimedOp<LogOp<V>>],
    with_order: bool,
) -> Option<FastPathResult<LogOp<V>>> {
    let result = OffsetMap::from_ops(ops)?.and_then(|offsets| assign_offsets(ops, offsets));
    Some(match result {
        Err(contradiction) => FastPathResult::NotLinearizable(contradiction.into_witness(ops)),
        Ok(offsets) if with_order => FastPathResult::Linearizable(linearize(ops, &offsets)),
        Ok(_) => FastPathResult::Linearizable(Vec::new()),
    })
}

/// Checks the observed `offsets` against real time, and assigns offsets to the other appends.
fn assign_offsets<V>(
    ops: &[TimedOp<LogOp<V>>],
    mut offsets: OffsetMap,
) -> Result<OffsetMap, Contradiction> {
    let bounds = AppendBounds::new(ops, &offsets);
    if let Some((late, early)) = bounds.find_inversion() {
        return Err(Contradiction::from_inversion(ops, &offsets, late, early));
    }
    gaps::fill(ops, &mut offsets, &bounds)?;
    Ok(offsets)
}

/// Returns the operations that completed, with their indices.
fn completed_ops<O>(ops: &[TimedOp<O>]) -> impl Iterator<Item = (u32, &TimedOp<O>)> {
    (0..)
        .zip(ops)
        .filter(|(_, timed)| !timed.is_indeterminate())
}

/// Returns the index and the values of the first longest read, unless no read returned a value.
pub(super) fn find_longest_read<V>(ops: &[TimedOp<LogOp<V>>]) -> Option<(u32, &[V])> {
    let mut longest_read = None;
    let mut longest_values: &[V] = &[];
    for (id, timed) in completed_ops(ops) {
        if let LogOp::Read(values) = &timed.op
            && values.len() > longest_values.len()
        {
            longest_read = Some(id);
            longest_values = values;
        }
    }
    Some((longest_read?, longest_values))
}

/// Returns a linearization in which every operation takes effect as early as possible.
fn linearize<V>(ops: &[TimedOp<LogOp<V>>], offsets: &OffsetMap) -> Vec<u32> {
    // Appends have odd ranks, and the reads and polls between them have even ranks.
    let earliest = AppendBounds::new(ops, offsets).earliest;
    let mut points = LinearizationPoints::default();
    for (offset, append) in offsets.appends.iter().enumerate() {
        points.insert(earliest[offset].position, 2 * offset + 1, *append);
    }

    for (id, timed) in completed_ops(ops) {
        let min_len = match &timed.op {
            LogOp::Append { .. } => continue,
            LogOp::Read(values) => values.len(),
            LogOp::Poll { value: None, .. } => 0,
            LogOp::Poll { offset, .. } => *offset as usize + 1,
        };
        let position = match earliest[..min_len].last() {
            Some(last_append) => timed.call.max(last_append.position),
            None => timed.call,
        };
        points.insert(position, 2 * min_len, id);
    }
    points.into_order()
}
