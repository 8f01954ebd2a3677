//! Partitions the operations on a register into reads and writes.
//!
//! Branching on the type of each operation causes mispredictions that cost more than the actual
//! work. Operations are therefore classified once, without branching on read versus write, and
//! later passes iterate over one of the two lists.

use crate::history::TimedOp;
use crate::models::register::spec::RegisterOp;

/// The indices of a history's reads and writes, each in invocation order.
#[derive(Debug)]
pub(super) struct ReadsAndWrites {
    /// One buffer for both lists. Writes grow from the front and reads from the back.
    indices: Vec<u32>,
    write_count: usize,
    read_count: usize,
    /// Whether the history contains a compare-and-set.
    pub(super) has_cas: bool,
}

impl ReadsAndWrites {
    /// Classifies `ops`, skipping indeterminate reads. Returns `None` if a compare-and-set
    /// definitely failed.
    pub(super) fn from_ops<V: Copy + Eq>(ops: &[TimedOp<RegisterOp<V>>]) -> Option<Self> {
        let mut indices = vec![0; ops.len()];
        let mut write_count = 0;
        let mut read_count = 0;
        let mut has_cas = false;
        for (index, timed) in (0..).zip(ops) {
            let mut is_write = matches!(timed.op, RegisterOp::Write(_));
            let mut is_read = matches!(timed.op, RegisterOp::Read(_));
            if let RegisterOp::Cas { succeeded, .. } = timed.op {
                if succeeded == Some(false) && !timed.is_indeterminate() {
                    return None;
                }
                has_cas = true;
                is_write = written_value(&timed.op).is_some();
                is_read = read_value(&timed.op).is_some();
            }
            is_read &= !timed.is_indeterminate();

            // Store at both ends to avoid a branch. Both slots are free, because no operation is
            // both a read and a write. A slot whose counter does not advance is overwritten later.
            indices[write_count] = index;
            indices[ops.len() - 1 - read_count] = index;
            write_count += usize::from(is_write);
            read_count += usize::from(is_read);
        }
        Some(Self {
            indices,
            write_count,
            read_count,
            has_cas,
        })
    }

    /// Returns the indices of the operations that may have written a value.
    pub(super) fn writes(&self) -> &[u32] {
        &self.indices[..self.write_count]
    }

    /// Returns the indices of the operations that read a value and left it unchanged.
    pub(super) fn reads(&self) -> impl Iterator<Item = u32> {
        let from = self.indices.len() - self.read_count;
        self.indices[from..].iter().rev().copied()
    }
}

/// Returns the value that `op` may have written. A compare-and-set that leaves the value unchanged
/// is not a write.
pub(super) fn written_value<V: Copy + Eq>(op: &RegisterOp<V>) -> Option<V> {
    match *op {
        RegisterOp::Write(value) => Some(value),
        RegisterOp::Cas {
            from,
            to,
            succeeded,
        } if from != to && succeeded != Some(false) => Some(to),
        _ => None,
    }
}

/// Returns the value that `op` read and left unchanged.
pub(super) fn read_value<V: Copy + Eq>(op: &RegisterOp<V>) -> Option<V> {
    match *op {
        RegisterOp::Read(value) => Some(value),
        RegisterOp::Cas {
            from,
            to,
            succeeded: Some(true),
        } if from == to => Some(from),
        _ => None,
    }
}

/// Returns the expected value if `op` is a compare-and-set.
pub(super) fn expected_value<V: Copy + Eq>(op: &RegisterOp<V>) -> Option<V> {
    match *op {
        RegisterOp::Cas { from, .. } => Some(from),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::NEVER;

    #[test]
    fn classifies_reads_and_writes() {
        let cas = |from, to, succeeded| RegisterOp::Cas {
            from,
            to,
            succeeded,
        };

        let ops = [
            (RegisterOp::Write(1), 10),
            (RegisterOp::Read(1), 11),
            (RegisterOp::Read(2), NEVER),
            (RegisterOp::Write(2), NEVER),
            (cas(1, 1, Some(true)), 12),
            (cas(1, 2, Some(true)), 13),
            (cas(1, 1, None), NEVER),
            (cas(1, 2, None), NEVER),
            (cas(1, 2, Some(false)), NEVER),
            (RegisterOp::Read(2), 14),
        ];
        let ops: Vec<TimedOp<RegisterOp<u8>>> = (0..)
            .zip(ops)
            .map(|(call, (op, ret))| TimedOp { call, ret, op })
            .collect();

        let reads_and_writes = ReadsAndWrites::from_ops(&ops).expect("none failed");
        assert_eq!(reads_and_writes.writes(), [0, 3, 5, 7]);
        assert_eq!(reads_and_writes.reads().collect::<Vec<_>>(), [1, 4, 9]);
        assert!(reads_and_writes.has_cas);

        let reads_and_writes = ReadsAndWrites::from_ops(&ops[..4]).expect("none failed");
        assert!(!reads_and_writes.has_cas);

        let reads_and_writes = ReadsAndWrites::from_ops::<u8>(&[]).expect("none failed");
        assert!(reads_and_writes.writes().is_empty());
        assert!(reads_and_writes.reads().next().is_none());
    }

    #[test]
    fn rejects_history_with_failed_cas() {
        let failed = RegisterOp::Cas {
            from: 1_u8,
            to: 2,
            succeeded: Some(false),
        };
        let op = |ret| TimedOp {
            call: 0,
            ret,
            op: failed,
        };
        assert!(ReadsAndWrites::from_ops(&[op(1)]).is_none());
        assert!(ReadsAndWrites::from_ops(&[op(NEVER)]).is_some());
    }
}
