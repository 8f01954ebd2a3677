//! Fast path for mutexes and semaphores, with optional fencing tokens.
//!
//! A permit is definitely held from the completion of its acquisition to the invocation of its
//! release. At no time may more permits be held than exist. This condition is also sufficient,
//! because every acquisition can take effect just before its completion and every release just
//! after its invocation.
//!
//! Acquisitions with fencing tokens must take effect in token order. Each is linearized just before
//! the earliest completion of any acquisition with an equal or greater token.
//!
//! The intervals are the zones of Gibbons and Korach, *Testing shared memories* (SIAM Journal on
//! Computing, 1997), extended here to permits and tokens. The result is exact, even with
//! indeterminate operations. Takes `O(n log n)` time and `O(n)` memory for n operations.

mod holds;
#[cfg(test)]
mod tests;

use std::hash::Hash;

use crate::history::{NEVER, TimedOp};
use crate::linearizability::fast_path::linearization_points::LinearizationPoints;
use crate::linearizability::fast_path::{FastPathResult, Witness};
use crate::models::lock::spec::{Lock, LockOp};
use crate::report::AnomalyKind;
use holds::{Hold, collect_holds};

/// Checks whether `ops`, sorted by invocation, are linearizable. Builds the linearization only if
/// `with_order` is set.
///
/// Returns `None`, so that the caller falls back to the search, if a process had two pending
/// operations, a process continued after an indeterminate operation, or an indeterminate
/// acquisition has a token.
#[must_use]
pub(crate) fn check<P: Copy + Eq + Hash>(
    lock: &Lock<P>,
    ops: &[TimedOp<LockOp<P>>],
    with_order: bool,
) -> Option<FastPathResult<LockOp<P>>> {
    let result = collect_holds(ops)?.and_then(|mut holds| {
        check_permit_limit(&holds, lock.permits)?;
        if order_by_token(&mut holds)? {
            check_permit_limit(&holds, lock.permits)?;
        }
        Ok(holds)
    });
    Some(match result {
        Err(contradiction) => FastPathResult::NotLinearizable(contradiction.to_witness(ops)),
        Ok(holds) if with_order => FastPathResult::Linearizable(linearize(&holds)),
        Ok(_) => FastPathResult::Linearizable(Vec::new()),
    })
}

/// The reason why a lock history is not linearizable.
struct Contradiction {
    kind: AnomalyKind,
    /// The conflicting holds.
    holds: Vec<Hold>,
    /// The index of an operation that released a permit without holding it, if any.
    release: Option<u32>,
}

impl Contradiction {
    fn to_witness<P: Copy>(&self, ops: &[TimedOp<LockOp<P>>]) -> Witness<LockOp<P>> {
        let held = self.holds.iter();
        let mut involved: Vec<u32> = held.flat_map(Hold::ops).chain(self.release).collect();
        involved.sort_unstable();
        involved.dedup();
        Witness {
            kind: self.kind,
            subhistory: involved.iter().map(|op| ops[*op as usize]).collect(),
            ops: involved,
        }
    }
}

/// Moves the start of each hold earlier where token order requires it. Returns whether any hold has
/// a fencing token, or a contradiction if tokens repeat or decrease in real-time order.
fn order_by_token(holds: &mut [Hold]) -> Result<bool, Contradiction> {
    let has_token = |at: &usize| holds[*at].token.is_some();
    let mut by_token: Vec<usize> = (0..holds.len()).filter(has_token).collect();
    by_token.sort_unstable_by_key(|at| holds[*at].token);
    let token_violation = |one: &Hold, other: &Hold| Contradiction {
        kind: AnomalyKind::NonMonotonicToken,
        holds: vec![*one, *other],
        release: None,
    };
    for pair in by_token.windows(2) {
        let [one, other] = [pair[0], pair[1]].map(|at| &holds[at]);
        if one.token == other.token {
            return Err(token_violation(one, other));
        }
    }
    // The hold with the earliest completed acquisition among those with an equal or greater token.
    let mut first: Option<Hold> = None;
    for (rank, at) in by_token.iter().enumerate().rev() {
        let hold = &mut holds[*at];
        hold.token_rank = rank + 1;
        if first.is_none_or(|first| hold.from < first.from) {
            first = Some(*hold);
        }
        let Some(first) = first else { continue };
        if first.from < hold.call {
            return Err(token_violation(hold, &first));
        }
        (hold.from, hold.bounded_by) = (first.from, Some((first.acquire, first.release)));
    }
    Ok(!by_token.is_empty())
}

/// Checks that at most `permits` holds overlap at any time.
fn check_permit_limit(holds: &[Hold], permits: u32) -> Result<(), Contradiction> {
    let mut changes: Vec<(u32, bool)> = Vec::with_capacity(2 * holds.len());
    for hold in holds {
        changes.push((hold.from, true));
        changes.push((hold.until, false));
    }
    changes.sort_unstable();
    let mut held = 0;
    for (position, is_acquired) in changes {
        if !is_acquired {
            held -= 1;
            continue;
        }
        held += 1;
        if held > permits {
            let is_active = |hold: &&Hold| (hold.from..hold.until).contains(&position);
            let overlapping = holds.iter().filter(is_active).take(held as usize).copied();
            let holds: Vec<Hold> = overlapping.collect();
            let has_moved = |hold: &Hold| hold.bounded_by.is_some_and(|(by, _)| by != hold.acquire);
            let kind = if holds.iter().any(has_moved) {
                AnomalyKind::NonMonotonicToken
            } else {
                AnomalyKind::TooManyHolders
            };
            let release = None;
            return Err(Contradiction {
                kind,
                holds,
                release,
            });
        }
    }
    Ok(())
}

/// Returns a linearization in which acquisitions take effect as late as possible and releases as
/// early as possible.
fn linearize(holds: &[Hold]) -> Vec<u32> {
    let mut points = LinearizationPoints::default();
    for hold in holds {
        points.insert(hold.from - 1, hold.token_rank + 1, hold.acquire);
        if let Some(release) = hold.release {
            points.insert(hold.until, 0, release);
        }
    }
    points.into_order()
}
