//! Extracts the intervals during which processes hold the permits of a lock.

use std::collections::VecDeque;
use std::hash::Hash;

use rustc_hash::FxHashMap;

use super::{Contradiction, NEVER};
use crate::history::TimedOp;
use crate::models::lock::spec::LockOp;
use crate::report::AnomalyKind;

/// The interval during which a process holds one permit, with the indices of the acquisition and
/// the release.
#[derive(Debug, Clone, Copy)]
pub(super) struct Hold {
    pub(super) acquire: u32,
    pub(super) release: Option<u32>,
    pub(super) token: Option<u64>,
    /// The position at which the acquisition was invoked.
    pub(super) call: u32,
    /// The start of the interval during which the permit is definitely held.
    pub(super) from: u32,
    /// The end of the interval, or `NEVER` if the permit is not released.
    pub(super) until: u32,
    /// The 1-based rank in token order, or 0 if the hold has no token.
    pub(super) token_rank: usize,
    /// The hold whose acquisition determines `from` by its completion. Set only for holds with a
    /// token.
    pub(super) bounded_by: Option<HoldOps>,
}

/// The operation indices of a hold.
#[derive(Debug, Clone, Copy)]
pub(super) struct HoldOps {
    pub(super) acquire: u32,
    pub(super) release: Option<u32>,
}

impl HoldOps {
    /// Appends the acquisition to `involved`, followed by the release if there is one.
    pub(super) fn append_to(self, involved: &mut Vec<u32>) {
        involved.push(self.acquire);
        if let Some(release) = self.release {
            involved.push(release);
        }
    }
}

impl Hold {
    /// Returns the acquisition and release of this hold.
    pub(super) fn ops(&self) -> HoldOps {
        HoldOps {
            acquire: self.acquire,
            release: self.release,
        }
    }

    /// Returns whether the token of another hold has moved the start of this one.
    pub(super) fn has_moved(&self) -> bool {
        self.bounded_by
            .is_some_and(|bound| bound.acquire != self.acquire)
    }
}

/// The state of one process during the scan of the history.
#[derive(Default)]
struct ProcessState {
    /// The completion position of the process's latest operation.
    last_ret: Option<u32>,
    /// The indices of the process's unreleased holds, oldest first.
    held: VecDeque<usize>,
    /// The index of the most recently released hold.
    last_released: Option<usize>,
}

/// Pairs acquisitions with releases and returns every permit that was definitely held.
///
/// Indeterminate acquisitions are skipped, because they may not have taken effect and their process
/// does nothing afterwards. Returns `None` if the fast path does not apply, and an error if a
/// process released a permit that it did not hold.
pub(super) fn collect_holds<P: Copy + Eq + Hash>(
    ops: &[TimedOp<LockOp<P>>],
) -> Option<Result<Vec<Hold>, Contradiction>> {
    let mut processes: FxHashMap<P, ProcessState> = FxHashMap::default();
    let mut holds: Vec<Hold> = Vec::with_capacity(ops.len() / 2);
    let mut unmatched_release = None;
    for (id, timed) in (0..).zip(ops) {
        let state = processes.entry(timed.op.process()).or_default();
        let overlaps_previous = state.last_ret.is_some_and(|ret| ret >= timed.call);
        if overlaps_previous {
            return None;
        }
        state.last_ret = Some(timed.ret);

        match timed.op {
            LockOp::Acquire { token: Some(_), .. } if timed.is_indeterminate() => return None,
            LockOp::Acquire { token: None, .. } if timed.is_indeterminate() => {}
            LockOp::Acquire { token, .. } => {
                state.held.push_back(holds.len());
                holds.push(Hold {
                    acquire: id,
                    release: None,
                    token,
                    call: timed.call,
                    from: timed.ret,
                    until: NEVER,
                    token_rank: 0,
                    bounded_by: None,
                });
            }
            LockOp::Release { .. } => match state.held.pop_front() {
                Some(index) => {
                    holds[index].release = Some(id);
                    holds[index].until = timed.call;
                    state.last_released = Some(index);
                }
                None if timed.is_indeterminate() || unmatched_release.is_some() => {}
                None => unmatched_release = Some((id, state.last_released)),
            },
        }
    }

    let Some((release, last_released)) = unmatched_release else {
        return Some(Ok(holds));
    };
    Some(Err(Contradiction {
        kind: AnomalyKind::ReleaseWithoutAcquire,
        holds: match last_released {
            Some(index) => vec![holds[index]],
            None => Vec::new(),
        },
        release: Some(release),
    }))
}
