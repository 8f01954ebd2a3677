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
    /// The operation indices of the acquisition whose completion determines `from`, and of its
    /// release. Set only for holds with a token.
    pub(super) bounded_by: Option<(u32, Option<u32>)>,
}

impl Hold {
    /// Returns the acquisition and release of this hold, followed by those of the hold that bounds
    /// its start.
    pub(super) fn ops(&self) -> impl Iterator<Item = u32> {
        let (bounding_acquire, bounding_release) = self.bounded_by.unzip();
        let own = [Some(self.acquire), self.release];
        own.into_iter()
            .chain([bounding_acquire, bounding_release.flatten()])
            .flatten()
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
        let (LockOp::Acquire { process: by, .. } | LockOp::Release { process: by }) = timed.op;
        let process = processes.entry(by).or_default();
        if process
            .last_ret
            .replace(timed.ret)
            .is_some_and(|ret| ret >= timed.call)
        {
            return None;
        }
        match timed.op {
            LockOp::Acquire { token, .. } if timed.is_indeterminate() => {
                if token.is_some() {
                    return None;
                }
            }
            LockOp::Acquire { token, .. } => {
                process.held.push_back(holds.len());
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
            LockOp::Release { .. } => match process.held.pop_front() {
                Some(at) => {
                    (holds[at].release, holds[at].until) = (Some(id), timed.call);
                    process.last_released = Some(at);
                }
                None if timed.is_indeterminate() => {}
                None => unmatched_release = unmatched_release.or(Some((id, process.last_released))),
            },
        }
    }
    Some(match unmatched_release {
        Some((release, before)) => Err(Contradiction {
            kind: AnomalyKind::ReleaseWithoutAcquire,
            holds: before.into_iter().map(|at| holds[at]).collect(),
            release: Some(release),
        }),
        None => Ok(holds),
    })
}
