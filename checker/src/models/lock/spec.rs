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
        let LockState {
            holders: mut by,
            token,
        } = state.clone();
        match *op {
            LockOp::Acquire {
                process,
                token: new_token,
            } => {
                let at = by.partition_point(|holder| *holder < process);
                let is_reentry = self.is_reentrant && by.get(at) == Some(&process);
                // A reentrant acquisition may return the current token again.
                let is_token_valid =
                    new_token.is_none() || new_token > token || is_reentry && new_token == token;
                if by.len() >= self.permits as usize && !is_reentry || !is_token_valid {
                    return None;
                }
                by.insert(at, process);
                let token = new_token.or(token);
                Some(LockState { holders: by, token })
            }
            LockOp::Release { process } => {
                let at = by.binary_search(&process).ok()?;
                by.remove(at);
                Some(LockState { holders: by, token })
            }
        }
    }

    fn role(&self, _op: &LockOp<P>) -> Role {
        Role::Update
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_legal(lock: Lock<u8>, ops: &[LockOp<u8>]) -> bool {
        let state = ops
            .iter()
            .try_fold(lock.initial(), |held, op| lock.step(&held, op));
        state.is_some()
    }

    #[test]
    fn permits_belong_to_processes() {
        let acquire = |by| LockOp::Acquire {
            process: by,
            token: None,
        };
        let release = |by| LockOp::Release { process: by };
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
        let two = Lock::semaphore(2);
        assert!(is_legal(
            two,
            &[acquire(2), acquire(2), release(2), acquire(1)]
        ));
        assert!(!is_legal(two, &[acquire(2), acquire(1), acquire(2)]));
    }

    #[test]
    fn fencing_tokens_must_increase() {
        let acquire = |token| LockOp::Acquire { process: 1, token };
        let three = Lock::semaphore(3);
        let tokens = |tokens: [Option<u64>; 3]| is_legal(three, &tokens.map(acquire));
        assert!(tokens([Some(1), None, Some(2)]));
        assert!(!tokens([Some(2), None, Some(2)]));
    }
}
