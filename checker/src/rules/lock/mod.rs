//! Locks: mutexes and semaphores, with fencing tokens.
//!
//! A permit is certainly held from the completion of its acquisition to the invocation of its
//! release. No more permits are held at any moment than exist. This is sufficient: every
//! acquisition can take effect just before its completion, every release just after its invocation.
//! Acquisitions with fencing tokens take effect in the order of their tokens: just before the first
//! completion of those with the same token or a greater one.
//!
//! Zones are those of Gibbons and Korach, *Testing shared memories* (SIAM Journal on Computing,
//! 1997); permits and tokens are ours. Exact, with indeterminate operations too; takes `O(n log n)`
//! time and `O(n)` memory for n operations.

mod holds;
#[cfg(test)]
mod tests;

use std::hash::Hash;

use super::linearization_points::LinearizationPoints;
use super::{Kind, Ruling, Witness};
use crate::model::{Lock, LockOp};
use crate::timed::{NEVER, Timed};
use holds::{Hold, holds};

/// Judges operations sorted by invocation. Returns `None`, which leaves them to the search, when a
/// process had two pending operations or continued after an indeterminate one, or when an
/// indeterminate acquisition has a token.
#[must_use]
pub(crate) fn judge<P: Copy + Eq + Hash>(
    lock: &Lock<P>,
    ops: &[Timed<LockOp<P>>],
    with_order: bool,
) -> Option<Ruling<LockOp<P>>> {
    let decided = holds(ops)?.and_then(|mut holds| {
        at_once(&holds, lock.permits)?;
        if in_order_of_tokens(&mut holds)? {
            at_once(&holds, lock.permits)?;
        }
        Ok(holds)
    });
    Some(match decided {
        Err(contradiction) => Ruling::Impossible(contradiction.witness(ops)),
        Ok(holds) if with_order => Ruling::Linearizable(linearization(&holds)),
        Ok(_) => Ruling::Linearizable(Vec::new()),
    })
}

/// Why there is no linearization.
struct Contradiction {
    kind: Kind,
    /// The conflicting holds.
    holds: Vec<Hold>,
    /// A release of a permit that was not held.
    release: Option<u32>,
}

impl Contradiction {
    fn witness<P: Copy>(&self, ops: &[Timed<LockOp<P>>]) -> Witness<LockOp<P>> {
        let held = self.holds.iter();
        let mut concerned: Vec<u32> = held.flat_map(Hold::ops).chain(self.release).collect();
        concerned.sort_unstable();
        concerned.dedup();
        Witness {
            kind: self.kind,
            proof: concerned.iter().map(|op| ops[*op as usize]).collect(),
            ops: concerned,
        }
    }
}

/// Orders acquisitions by their fencing tokens. Returns whether there are any.
fn in_order_of_tokens(holds: &mut [Hold]) -> Result<bool, Contradiction> {
    let has_token = |at: &usize| holds[*at].token.is_some();
    let mut by_token: Vec<usize> = (0..holds.len()).filter(has_token).collect();
    by_token.sort_unstable_by_key(|at| holds[*at].token);
    let backwards = |one: &Hold, other: &Hold| Contradiction {
        kind: Kind::TokenBackwards,
        holds: vec![*one, *other],
        release: None,
    };
    for pair in by_token.windows(2) {
        let [one, other] = [pair[0], pair[1]].map(|at| &holds[at]);
        if one.token == other.token {
            return Err(backwards(one, other));
        }
    }
    // The hold that was acquired first, of those with this token or a greater one.
    let mut first: Option<Hold> = None;
    for (place, at) in by_token.iter().enumerate().rev() {
        let hold = &mut holds[*at];
        hold.place = place + 1;
        if first.is_none_or(|first| hold.from < first.from) {
            first = Some(*hold);
        }
        let Some(first) = first else { continue };
        if first.from < hold.call {
            return Err(backwards(hold, &first));
        }
        (hold.from, hold.before) = (first.from, Some((first.acquire, first.release)));
    }
    Ok(!by_token.is_empty())
}

/// Checks that no more permits are held at any moment than exist.
fn at_once(holds: &[Hold], permits: u32) -> Result<(), Contradiction> {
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
            let now = |hold: &&Hold| (hold.from..hold.until).contains(&position);
            let together = holds.iter().filter(now).take(held as usize).copied();
            let holds: Vec<Hold> = together.collect();
            let has_moved = |hold: &Hold| hold.before.is_some_and(|(by, _)| by != hold.acquire);
            let kind = if holds.iter().any(has_moved) {
                Kind::TokenBackwards
            } else {
                Kind::TooManyHolders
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

/// Acquisitions take effect as late, and releases as early, as possible.
fn linearization(holds: &[Hold]) -> Vec<u32> {
    let mut points = LinearizationPoints::default();
    for hold in holds {
        points.place(hold.from - 1, hold.place + 1, hold.acquire);
        if let Some(release) = hold.release {
            points.place(hold.until, 0, release);
        }
    }
    points.order()
}
