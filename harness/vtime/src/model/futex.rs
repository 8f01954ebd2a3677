//! Futex wait queues, as in futex(2) but without priorities.
//!
//! Each waiter gets an increasing ticket number. This keeps the queues FIFO, and lets a waiter that
//! times out be removed without a linear search, even after a requeue.

use std::collections::BTreeMap;

/// The identity of a futex.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum FutexKey {
    /// A futex in the private memory of one process.
    Private {
        /// The process that owns the memory.
        process: u32,
        /// The address of the futex word.
        address: u64,
    },
    /// A futex in a mapped file or in shared memory.
    Shared {
        /// The device that holds the file.
        device: u64,
        /// The file's inode number.
        inode: u64,
        /// The byte offset of the futex word in the file.
        offset: u64,
    },
}

/// A waiting thread and its wake-up bitset.
#[derive(Debug, Clone, Copy)]
struct Waiter<T> {
    thread: T,
    bits: u32,
}

/// The wait queues of all futexes.
#[derive(Debug)]
pub(crate) struct FutexTable<T> {
    /// The waiters on each futex, ordered by ticket. Empty queues are removed.
    queues: BTreeMap<FutexKey, BTreeMap<u64, Waiter<T>>>,
    /// The futex and ticket of each waiter.
    positions: BTreeMap<T, (FutexKey, u64)>,
    next_ticket: u64,
}

impl<T> Default for FutexTable<T> {
    fn default() -> Self {
        Self {
            queues: BTreeMap::new(),
            positions: BTreeMap::new(),
            next_ticket: 0,
        }
    }
}

/// The result of `FUTEX_REQUEUE`.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct RequeueResult<T> {
    /// The threads that were woken, in order.
    pub(crate) woken: Vec<T>,
    /// The number of waiters that were requeued.
    pub(crate) moved: u32,
}

impl<T: Copy + Ord> FutexTable<T> {
    /// Appends `thread` to the queue of `key`, to wait for a wake-up that matches any of `bits`.
    pub(crate) fn wait(&mut self, key: FutexKey, thread: T, bits: u32) {
        self.cancel(thread);
        let ticket = self.next_ticket;
        self.next_ticket += 1;
        self.positions.insert(thread, (key, ticket));
        let queue = self.queues.entry(key).or_default();
        queue.insert(ticket, Waiter { thread, bits });
    }

    /// Wakes up to `count` waiters whose bitset intersects `bits`, in FIFO order.
    pub(crate) fn wake(&mut self, key: FutexKey, count: u32, bits: u32) -> Vec<T> {
        let Some(queue) = self.queues.get(&key) else {
            return Vec::new();
        };

        let woken: Vec<T> = queue
            .values()
            .filter(|waiter| waiter.bits & bits != 0)
            .map(|waiter| waiter.thread)
            .take(count as usize)
            .collect();
        for thread in &woken {
            self.cancel(*thread);
        }
        woken
    }

    /// Wakes up to `max_wake` waiters on `from`, then moves up to `max_requeue` more to the back of
    /// the queue of `to`. Bitsets are ignored here, but requeued waiters keep theirs.
    pub(crate) fn requeue(
        &mut self,
        from: FutexKey,
        to: FutexKey,
        max_wake: u32,
        max_requeue: u32,
    ) -> RequeueResult<T> {
        let woken = self.wake(from, max_wake, u32::MAX);
        let Some(queue) = self.queues.get(&from) else {
            return RequeueResult { woken, moved: 0 };
        };

        let to_move: Vec<Waiter<T>> = queue.values().take(max_requeue as usize).copied().collect();
        let moved = u32::try_from(to_move.len()).unwrap_or(u32::MAX);
        // As in the kernel, requeueing to the same futex does not change the order.
        if from != to {
            for waiter in to_move {
                self.wait(to, waiter.thread, waiter.bits);
            }
        }
        RequeueResult { woken, moved }
    }

    /// Removes `thread` from its queue. Returns `false` if it was not waiting.
    pub(crate) fn cancel(&mut self, thread: T) -> bool {
        let Some((key, ticket)) = self.positions.remove(&thread) else {
            return false;
        };
        if let Some(queue) = self.queues.get_mut(&key) {
            queue.remove(&ticket);
            if queue.is_empty() {
                self.queues.remove(&key);
            }
        }
        true
    }

    /// Removes all waiters on the private futexes of a process whose address space is gone.
    pub(crate) fn remove_process(&mut self, process: u32) {
        let key = |address| FutexKey::Private { process, address };
        let waiters: Vec<T> = self
            .queues
            .range(key(0)..=key(u64::MAX))
            .flat_map(|(_, queue)| queue.values())
            .map(|waiter| waiter.thread)
            .collect();
        for thread in waiters {
            self.cancel(thread);
        }
    }
}

/// The decoded last argument of `FUTEX_WAKE_OP`: an operation on the second futex, and a comparison
/// with its old value.
#[derive(Debug, Clone, Copy)]
pub(crate) struct WakeOp {
    operation: u32,
    argument: u32,
    comparison: u32,
    comparand: i32,
}

/// The flag that selects `1 << oparg` as the operand instead of `oparg`.
const OPARG_SHIFT: u32 = libc::FUTEX_OP_OPARG_SHIFT.cast_unsigned();

impl WakeOp {
    /// Decodes the argument. Returns `None` if the operation or the comparison is unknown.
    pub(crate) fn decode(encoded: u32) -> Option<Self> {
        let field = |shift: u32, bits: u32| (encoded >> shift) & ((1 << bits) - 1);
        let operation_and_flag = field(28, 4);
        let comparison = field(24, 4);
        let raw_argument = field(12, 12);
        let comparand = sign_extend(field(0, 12));

        let operation = operation_and_flag & !OPARG_SHIFT;
        if operation > libc::FUTEX_OP_XOR.cast_unsigned()
            || comparison > libc::FUTEX_OP_CMP_GE.cast_unsigned()
        {
            return None;
        }

        let argument = if operation_and_flag & OPARG_SHIFT != 0 {
            1 << (raw_argument & 31)
        } else {
            sign_extend(raw_argument).cast_unsigned()
        };
        Some(Self {
            operation,
            argument,
            comparison,
            comparand,
        })
    }

    /// Returns the new value of the second futex.
    pub(crate) fn apply(&self, old: u32) -> u32 {
        match self.operation.cast_signed() {
            libc::FUTEX_OP_SET => self.argument,
            libc::FUTEX_OP_ADD => old.wrapping_add(self.argument),
            libc::FUTEX_OP_OR => old | self.argument,
            libc::FUTEX_OP_ANDN => old & !self.argument,
            _ => old ^ self.argument,
        }
    }

    /// Returns whether waiters on the second futex are also woken, given its old value.
    pub(crate) fn should_wake_second(&self, old: u32) -> bool {
        let old = old.cast_signed();
        match self.comparison.cast_signed() {
            libc::FUTEX_OP_CMP_EQ => old == self.comparand,
            libc::FUTEX_OP_CMP_NE => old != self.comparand,
            libc::FUTEX_OP_CMP_LT => old < self.comparand,
            libc::FUTEX_OP_CMP_LE => old <= self.comparand,
            libc::FUTEX_OP_CMP_GT => old > self.comparand,
            _ => old >= self.comparand,
        }
    }
}

/// Sign-extends a 12-bit field.
fn sign_extend(field: u32) -> i32 {
    (field << 20).cast_signed() >> 20
}

#[cfg(test)]
mod tests;
