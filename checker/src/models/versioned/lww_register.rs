//! Checks reads of a last-writer-wins (LWW) register against the writes to it.
//!
//! Each write has a value and a timestamp. The timestamp is either supplied by the client in the
//! request, or assigned by the node. In the second case it is unknown until a response contains it.

use std::collections::{BTreeMap, BTreeSet};

/// The writes attempted on one key, with timestamps of type `T`. Values are strings. One may
/// be written repeatedly, as long as at most one of these writes has an unknown timestamp.
#[derive(Debug, Clone)]
pub struct LwwRegister<T> {
    by_value: BTreeMap<String, Vec<WriteAttempt<T>>>,
    /// For each known timestamp, the value that each operation wrote with it, by operation index.
    by_ts: BTreeMap<T, BTreeMap<u64, String>>,
    /// The indices of the writes whose timestamp is not known yet.
    unknown_ts_ops: BTreeSet<u64>,
    /// The greatest acknowledged timestamp, and the first operation acknowledged with it.
    latest_acknowledged: Option<(T, u64)>,
}

/// An attempt to write a value.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct WriteAttempt<T> {
    /// The index of the operation's invocation.
    pub op: u64,
    /// The timestamp, if it is known yet.
    pub ts: Option<T>,
    /// Whether the node acknowledged the write.
    pub is_acknowledged: bool,
}

/// The reason why a read matches no write.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum LwwReadError<T> {
    /// The value was never written to this key.
    NeverWritten,
    /// The value was written with a different timestamp.
    WrongTimestamp {
        /// The timestamp with which the value was written.
        expected: T,
        /// The operation that wrote the value.
        op: u64,
    },
}

impl<T> Default for LwwRegister<T> {
    fn default() -> Self {
        Self {
            by_value: BTreeMap::new(),
            by_ts: BTreeMap::new(),
            unknown_ts_ops: BTreeSet::new(),
            latest_acknowledged: None,
        }
    }
}

impl<T: Ord + Clone> LwwRegister<T> {
    /// Records the invocation of a write. `ts` is `None` if the node assigns the timestamp.
    pub fn on_write_invoke(&mut self, op: u64, value: &str, ts: Option<T>) {
        match &ts {
            Some(ts) => self.index_timestamp(ts, op, value),
            None => {
                self.unknown_ts_ops.insert(op);
            }
        }

        let write = WriteAttempt {
            op,
            ts,
            is_acknowledged: false,
        };
        self.by_value
            .entry(value.to_owned())
            .or_default()
            .push(write);
    }

    /// Records that a write was acknowledged with the timestamp `ts`.
    ///
    /// # Errors
    ///
    /// Fails if the request or an earlier read gave the write a different timestamp, and returns
    /// that timestamp.
    pub fn on_write_ok(&mut self, op: u64, value: &str, ts: &T) -> Result<(), T> {
        let Some(write) = find_write(&mut self.by_value, op, value) else {
            return Ok(());
        };
        let previous_ts = write.ts.replace(ts.clone());
        write.is_acknowledged = true;
        self.unknown_ts_ops.remove(&op);
        self.index_timestamp(ts, op, value);

        let is_latest = self
            .latest_acknowledged()
            .is_none_or(|(latest_ts, _)| latest_ts < ts);
        if is_latest {
            self.latest_acknowledged = Some((ts.clone(), op));
        }

        match previous_ts {
            Some(previous_ts) if previous_ts != *ts => Err(previous_ts),
            _ => Ok(()),
        }
    }

    /// Removes a write that definitely had no effect.
    pub fn on_write_fail(&mut self, op: u64, value: &str) {
        let Some(writes) = self.by_value.get_mut(value) else {
            return;
        };
        for write in writes.extract_if(.., |write| write.op == op) {
            self.unknown_ts_ops.remove(&op);
            if let Some(ts) = &write.ts
                && let Some(ops) = self.by_ts.get_mut(ts)
            {
                ops.remove(&op);
            }
        }
    }

    /// Checks that a read of `value` with timestamp `ts` matches a write. If the timestamp of the
    /// matching write was unknown, it is set to `ts`.
    ///
    /// # Errors
    ///
    /// Fails if the value was never written, or was only written with other timestamps.
    pub fn check_read(&mut self, value: &str, ts: &T) -> Result<(), LwwReadError<T>> {
        let writes = self.by_value.entry(value.to_owned()).or_default();
        if writes.iter().any(|write| write.ts.as_ref() == Some(ts)) {
            return Ok(());
        }

        if let Some(write) = writes.iter_mut().find(|write| write.ts.is_none()) {
            write.ts = Some(ts.clone());
            let op = write.op;
            self.unknown_ts_ops.remove(&op);
            self.index_timestamp(ts, op, value);
            return Ok(());
        }

        for write in writes {
            if let Some(expected) = &write.ts {
                return Err(LwwReadError::WrongTimestamp {
                    expected: expected.clone(),
                    op: write.op,
                });
            }
        }
        Err(LwwReadError::NeverWritten)
    }

    /// Returns the greatest acknowledged timestamp, and the first operation acknowledged with it.
    #[must_use]
    pub fn latest_acknowledged(&self) -> Option<(&T, u64)> {
        self.latest_acknowledged.as_ref().map(|(ts, op)| (ts, *op))
    }

    /// Returns whether the key has no writes other than failed ones.
    #[must_use]
    pub fn is_unwritten(&self) -> bool {
        self.by_value.values().all(Vec::is_empty)
    }

    /// Returns whether `ts` is known to be greater than the timestamp of every write except the
    /// operation with index `own`. If so, only that operation can have stored an equal or newer
    /// entry on any node.
    #[must_use]
    pub fn is_newest(&self, ts: &T, own: u64) -> bool {
        if !self.unknown_ts_ops.is_empty() {
            return false;
        }
        self.by_ts
            .range(ts..)
            .flat_map(|(_, ops)| ops.keys())
            .all(|op| *op == own)
    }

    /// Returns whether two different values may have been written with the timestamp `ts`. This is
    /// always the case while the timestamp of any write is unknown.
    #[must_use]
    pub fn may_have_tie(&self, ts: &T) -> bool {
        if !self.unknown_ts_ops.is_empty() {
            return true;
        }
        let Some(ops) = self.by_ts.get(ts) else {
            return false;
        };
        let mut values = ops.values();
        let first = values.next();
        values.any(|value| Some(value) != first)
    }

    fn index_timestamp(&mut self, ts: &T, op: u64, value: &str) {
        let ops = self.by_ts.entry(ts.clone()).or_default();
        ops.insert(op, value.to_owned());
    }
}

fn find_write<'a, T>(
    by_value: &'a mut BTreeMap<String, Vec<WriteAttempt<T>>>,
    op: u64,
    value: &str,
) -> Option<&'a mut WriteAttempt<T>> {
    by_value
        .get_mut(value)?
        .iter_mut()
        .find(|write| write.op == op)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn read_must_match_value_and_timestamp() {
        let mut register = LwwRegister::default();
        assert!(register.is_unwritten());
        register.on_write_invoke(1, "a", None);
        assert!(!register.is_unwritten());
        assert_eq!(
            register.check_read("b", &5),
            Err(LwwReadError::NeverWritten)
        );
        assert_eq!(register.on_write_ok(1, "a", &5), Ok(()));
        assert_eq!(register.check_read("a", &5), Ok(()));
        let wrong = LwwReadError::WrongTimestamp { expected: 5, op: 1 };
        assert_eq!(register.check_read("a", &6), Err(wrong));
    }

    #[test]
    fn ack_must_match_timestamp_of_earlier_read() {
        let mut register = LwwRegister::default();
        register.on_write_invoke(1, "a", None);
        assert_eq!(register.check_read("a", &7), Ok(()));
        assert!(register.check_read("a", &8).is_err());
        assert_eq!(register.on_write_ok(1, "a", &8), Err(7));
        register.on_write_invoke(2, "b", None);
        assert_eq!(register.check_read("b", &9), Ok(()));
        assert_eq!(register.on_write_ok(2, "b", &9), Ok(()));
    }

    #[test]
    fn latest_acknowledged_keeps_first_op_on_tie() {
        let mut register = LwwRegister::default();
        assert_eq!(register.latest_acknowledged(), None);
        for (op, ts) in [(1, 3), (2, 7), (3, 5), (4, 7)] {
            register.on_write_invoke(op, "a", None);
            assert_eq!(register.on_write_ok(op, "a", &ts), Ok(()));
        }
        register.on_write_invoke(5, "a", Some(9));
        assert_eq!(register.latest_acknowledged(), Some((&7, 2)));
    }

    #[test]
    fn read_of_failed_write_is_rejected() {
        let mut register = LwwRegister::default();
        register.on_write_invoke(1, "a", Some(3));
        register.on_write_fail(1, "a");
        assert_eq!(
            register.check_read("a", &3),
            Err(LwwReadError::NeverWritten)
        );
        assert!(register.is_unwritten());
    }

    #[test]
    fn is_newest_compares_with_all_other_writes() {
        let mut register = LwwRegister::default();
        register.on_write_invoke(1, "a", Some(3));
        register.on_write_invoke(2, "b", Some(5));
        assert!(register.is_newest(&5, 2));
        assert!(!register.is_newest(&5, 9));
        assert!(register.is_newest(&6, 9));
        register.on_write_invoke(3, "c", None);
        assert!(!register.is_newest(&6, 9), "the third may be newer");
    }

    #[test]
    fn tie_requires_two_distinct_values() {
        let mut register = LwwRegister::default();
        register.on_write_invoke(1, "a", Some(3));
        register.on_write_invoke(2, "a", Some(3));
        assert!(!register.may_have_tie(&3));
        register.on_write_invoke(3, "b", Some(3));
        assert!(register.may_have_tie(&3));
    }

    #[test]
    fn unknown_timestamp_may_tie_with_any_write() {
        let mut register = LwwRegister::default();
        register.on_write_invoke(1, "a", Some(3));
        register.on_write_invoke(2, "b", None);
        assert!(register.may_have_tie(&3));
        register.on_write_fail(2, "b");
        assert!(!register.may_have_tie(&3));
    }
}
