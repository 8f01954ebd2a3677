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
    let result = collect_holds(ops)?.and_then(|holds| schedule(holds, lock.permits));
    Some(match result {
        Err(contradiction) => FastPathResult::NotLinearizable(contradiction.to_witness(ops)),
        Ok(holds) if with_order => FastPathResult::Linearizable(linearize(&holds)),
        Ok(_) => FastPathResult::Linearizable(Vec::new()),
    })
}

/// Returns the holds with their starts in token order, if they never exceed the `permits`.
fn schedule(mut holds: Vec<Hold>, permits: u32) -> Result<Vec<Hold>, Contradiction> {
    check_permit_limit(&holds, permits)?;
    let has_tokens = order_by_token(&mut holds)?;
    if has_tokens {
        check_permit_limit(&holds, permits)?;
    }
    Ok(holds)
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
    /// Creates the contradiction for two holds whose tokens are equal or out of order.
    fn non_monotonic_token(first: Hold, second: Hold) -> Self {
        Self {
            kind: AnomalyKind::NonMonotonicToken,
            holds: vec![first, second],
            release: None,
        }
    }

    /// Creates the contradiction for more overlapping holds than there are permits.
    fn overlap(holds: Vec<Hold>) -> Self {
        let kind = if holds.iter().any(Hold::has_moved) {
            AnomalyKind::NonMonotonicToken
        } else {
            AnomalyKind::TooManyHolders
        };
        Self {
            kind,
            holds,
            release: None,
        }
    }

    fn to_witness<P: Copy>(&self, ops: &[TimedOp<LockOp<P>>]) -> Witness<LockOp<P>> {
        let mut involved = Vec::new();
        for hold in &self.holds {
            hold.ops().append_to(&mut involved);
            if let Some(bound) = hold.bounded_by {
                bound.append_to(&mut involved);
            }
        }
        if let Some(release) = self.release {
            involved.push(release);
        }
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
    let mut by_token: Vec<usize> = (0..holds.len())
        .filter(|&index| holds[index].token.is_some())
        .collect();
    by_token.sort_unstable_by_key(|&index| holds[index].token);
    for &[index, next] in by_token.array_windows() {
        if holds[index].token == holds[next].token {
            return Err(Contradiction::non_monotonic_token(
                holds[index],
                holds[next],
            ));
        }
    }

    // The hold with the earliest completed acquisition among those with an equal or greater token.
    let mut earliest: Option<Hold> = None;
    for (rank, &index) in by_token.iter().enumerate().rev() {
        let hold = &mut holds[index];
        hold.token_rank = rank + 1;
        let bound = match earliest {
            Some(other) if other.from <= hold.from => other,
            _ => *hold,
        };
        earliest = Some(bound);

        if bound.from < hold.call {
            return Err(Contradiction::non_monotonic_token(*hold, bound));
        }
        hold.from = bound.from;
        hold.bounded_by = Some(bound.ops());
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

    let mut held_count = 0;
    for (position, is_acquired) in changes {
        if !is_acquired {
            held_count -= 1;
            continue;
        }
        held_count += 1;
        if held_count > permits {
            let overlapping = holds
                .iter()
                .filter(|hold| (hold.from..hold.until).contains(&position))
                .take(held_count as usize)
                .copied()
                .collect();
            return Err(Contradiction::overlap(overlapping));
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
