//! Models of mutexes and semaphores that track which processes hold them.

use std::hash::Hash;
use std::marker::PhantomData;

use crate::linearizability::{Model, Role};

/// The model of a mutex or semaphore that is initially free. `P` identifies a process.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Lock<P> {
    /// Number of permits. A process can hold several.
    pub permits: u32,
    /// Whether a holder can acquire the lock again. The lock is free once every acquisition is
    /// released.
    pub is_reentrant: bool,
    /// Marker for the process type.
    pub marker: PhantomData<P>,
}

impl<P> Lock<P> {
    /// Creates a non-reentrant lock with one permit.
    #[must_use]
    pub fn mutex() -> Self {
        Self::semaphore(1)
    }

    /// Creates a semaphore with the given number of permits.
    #[must_use]
    pub fn semaphore(permits: u32) -> Self {
        Self {
            permits,
            is_reentrant: false,
            marker: PhantomData,
        }
    }

    /// Creates a mutex that its holder can acquire again.
    #[must_use]
    pub fn reentrant() -> Self {
        Self {
            is_reentrant: true,
            ..Self::mutex()
        }
    }
}

/// An operation of a process `P` on a lock.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum LockOp<P> {
    /// Acquires a permit.
    Acquire {
        /// The acquiring process.
        process: P,
        /// The returned fencing token, if any. It must exceed all earlier tokens, except that a
        /// reentrant acquisition may repeat the latest one.
        token: Option<u64>,
    },
    /// Releases a permit. The process must hold one.
    Release {
        /// The releasing process.
        process: P,
    },
}

impl<P> LockOp<P> {
    /// Returns the process that acquires or releases.
    pub(super) fn process(self) -> P {
        match self {
            Self::Acquire { process, .. } | Self::Release { process } => process,
        }
    }
}

/// The state of a lock.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct LockState<P> {
    /// The holders in sorted order, with one entry per acquisition.
    pub holders: Vec<P>,
    /// The latest fencing token.
    pub token: Option<u64>,
}

impl<P: Copy + Ord + Hash> Model for Lock<P> {
    type Op = LockOp<P>;
    type State = LockState<P>;
    type Next = Option<LockState<P>>;

    fn initial(&self) -> LockState<P> {
        LockState {
            holders: Vec::new(),
            token: None,
        }
    }

    fn step(&self, state: &LockState<P>, op: &LockOp<P>) -> Option<LockState<P>> {
        let mut next = state.clone();
        match *op {
            LockOp::Acquire { process, token } => {
                let index = state.holders.partition_point(|holder| *holder < process);
                let is_reentry = self.is_reentrant && state.holders.get(index) == Some(&process);
                let is_available = is_reentry || state.holders.len() < self.permits as usize;
                // A reentrant acquisition may return the current token again.
                let is_token_valid =
                    token.is_none() || token > state.token || (is_reentry && token == state.token);
                if !is_available || !is_token_valid {
                    return None;
                }

                next.holders.insert(index, process);
                next.token = token.or(state.token);
            }
            LockOp::Release { process } => {
                let index = state.holders.binary_search(&process).ok()?;
                next.holders.remove(index);
            }
        }
        Some(next)
    }

    fn role(&self, _op: &LockOp<P>) -> Role {
        Role::Update
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_legal(lock: Lock<u8>, ops: &[LockOp<u8>]) -> bool {
        ops.iter()
            .try_fold(lock.initial(), |state, op| lock.step(&state, op))
            .is_some()
    }

    #[test]
    fn permits_belong_to_processes() {
        let acquire = |process| LockOp::Acquire {
            process,
            token: None,
        };
        let release = |process| LockOp::Release { process };

        let mutex = Lock::mutex();
        assert!(is_legal(mutex, &[acquire(1), release(1), acquire(2)]));
        assert!(!is_legal(mutex, &[acquire(1), acquire(2)]));
        assert!(!is_legal(mutex, &[acquire(1), acquire(1)]));
        assert!(!is_legal(mutex, &[acquire(1), release(2)]));

        let reentrant = Lock::reentrant();
        assert!(is_legal(
            reentrant,
            &[acquire(1), acquire(1), release(1), release(1), acquire(2)]
        ));
        assert!(!is_legal(
            reentrant,
            &[acquire(1), acquire(1), release(1), acquire(2)]
        ));

        let semaphore = Lock::semaphore(2);
        assert!(is_legal(
            semaphore,
            &[acquire(2), acquire(2), release(2), acquire(1)]
        ));
        assert!(!is_legal(semaphore, &[acquire(2), acquire(1), acquire(2)]));
    }

    #[test]
    fn fencing_tokens_must_increase() {
        let acquire = |token| LockOp::Acquire { process: 1, token };
        let semaphore = Lock::semaphore(3);
        let accepts = |tokens: [Option<u64>; 3]| is_legal(semaphore, &tokens.map(acquire));
        assert!(accepts([Some(1), None, Some(2)]));
        assert!(!accepts([Some(2), None, Some(2)]));
    }
}
