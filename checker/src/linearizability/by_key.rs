//! Partitions a history by key. Linearizability is a local property, so each object can be checked
//! independently (Herlihy and Wing, 1990, theorem 1).
//!
//! One pass over the history finds the operations of each key. They are parsed only when that key
//! is checked, because the parsed operations of one key fit in the CPU cache and those of all keys
//! do not.

use std::borrow::Cow;
use std::hint::black_box;

use crate::history::{History, KeyGroups, Op};
use crate::interface::Interface;
use crate::linearizability::object::{Object, ObjectOp, ParseOpError};
use crate::linearizability::subhistory::Subhistories;
use crate::report::UnsupportedOp;

/// The indices of a history's operations, grouped by key. Keys are in order of first appearance,
/// and operations are in invocation order.
pub(crate) struct OpsByKey<'a> {
    /// Number of operations.
    count: u32,
    /// The operation indices sorted by key, or `None` if there is at most one key.
    sorted: Option<Cow<'a, KeyGroups>>,
}

/// The operations on one key.
#[derive(Debug, Clone, Copy)]
pub(crate) enum KeyOps<'a> {
    /// Every operation in the history. Holds the operation count.
    All(u32),
    /// The operations with these indices.
    Indices(&'a [u32]),
}

impl<'a> OpsByKey<'a> {
    /// Indexes a history by key. Takes `O(n)` time for a growing history. A finished history
    /// already has a sorted index, which is borrowed.
    pub(crate) fn new(history: &'a History) -> Self {
        Self {
            count: history.ops.len() as u32,
            sorted: history.keys.groups(),
        }
    }

    /// Returns the operations of each key.
    pub(crate) fn groups(&self) -> Vec<KeyOps<'_>> {
        let Some(sorted) = &self.sorted else {
            return vec![KeyOps::All(self.count)];
        };

        let mut groups = Vec::with_capacity(sorted.ends.len());
        let mut start = 0;
        for &end in &sorted.ends {
            let indices = &sorted.op_indices[start as usize..end as usize];
            groups.push(KeyOps::Indices(indices));
            start = end;
        }
        groups
    }
}

/// Number of operations to prefetch at once. The operations of one key are far apart in memory, and
/// batching lets the CPU overlap their cache misses.
const PREFETCH_BATCH_SIZE: usize = 128;

/// Parses the operations of one key into parts, in order of first appearance. A part is a
/// subhistory that can be checked independently, such as the operations on one element of a set.
///
/// # Errors
///
/// Fails on the first operation that the object does not support.
pub(crate) fn parse_parts<O: Object>(
    object: &O,
    history: &History,
    key_ops: KeyOps<'_>,
) -> Result<Subhistories<ObjectOp<O>>, UnsupportedOp> {
    match key_ops {
        KeyOps::All(count) => {
            let mut parts = Subhistories::with_capacity(count as usize);
            for (index, recorded) in (0..).zip(&history.ops) {
                parse_into(object, history, index, recorded, &mut parts)?;
            }
            Ok(parts)
        }
        KeyOps::Indices(indices) => {
            let mut parts = Subhistories::with_capacity(indices.len());
            for batch in indices.chunks(PREFETCH_BATCH_SIZE) {
                prefetch(history, batch);
                for &index in batch {
                    let recorded = &history.ops[index as usize];
                    parse_into(object, history, index, recorded, &mut parts)?;
                }
            }
            Ok(parts)
        }
    }
}

/// Loads operations into the CPU cache by reading one field of each.
fn prefetch(history: &History, indices: &[u32]) {
    let mut checksum = 0;
    for &index in indices {
        checksum ^= history.ops[index as usize].call;
    }
    black_box(checksum);
}

/// Parses one operation and adds it to the parts that it affects.
///
/// # Errors
///
/// Fails if the object does not support the operation.
pub(crate) fn parse_into<O: Object>(
    object: &O,
    history: &History,
    op_index: u32,
    recorded: &Op,
    parts: &mut Subhistories<ObjectOp<O>>,
) -> Result<(), UnsupportedOp> {
    object
        .parse(history, recorded, &mut parts.sink(op_index, recorded))
        .map_err(|error| unsupported_op(history, recorded, &error))
}

/// Builds the error for an operation that an object could not parse.
#[cold]
fn unsupported_op(history: &History, recorded: &Op, error: &ParseOpError) -> UnsupportedOp {
    const NO_TRANSACTIONS: &str = "this model does not support transactions (`txn`). Use the \
                                   list-append or rw-register model";
    let message = match history.function(Interface::Transactions, recorded) {
        Some(_) => NO_TRANSACTIONS.to_owned(),
        None => error.to_string(),
    };
    UnsupportedOp {
        line: recorded.call_line,
        message,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::budget::Budget;
    use crate::history::{Val, read_json_lines};
    use crate::models::{FailedCas, ModelKind, Registers, Settings};

    /// Builds a sequential history from `(key, function)` pairs.
    fn sequential_history(ops: impl IntoIterator<Item = (i64, &'static str)>) -> History {
        let mut lines = String::new();
        for (key, f) in ops {
            for kind in ["invoke", "ok"] {
                lines += &format!(
                    r#"{{"process":0,"type":"{kind}","f":"{f}","key":{key},"value":null}}"#
                );
                lines.push('\n');
            }
        }
        let (history, _) = read_json_lines(lines.as_bytes());
        history
    }

    #[test]
    fn groups_ops_by_key_in_invocation_order() {
        let to_vec = |key_ops: KeyOps<'_>| match key_ops {
            KeyOps::All(count) => (0..count).collect(),
            KeyOps::Indices(indices) => indices.to_vec(),
        };
        let groups = |keys: &[i64]| -> Vec<Vec<u32>> {
            let history = sequential_history(keys.iter().map(|key| (*key, "read")));
            let by_key = OpsByKey::new(&history);
            by_key.groups().into_iter().map(to_vec).collect()
        };
        assert_eq!(groups(&[7, 7, 7]), [[0, 1, 2]]);
        assert_eq!(groups(&[7, 4]), [[0], [1]]);
        assert_eq!(
            groups(&[7, 7, 4, 7, 9, 4]),
            [vec![0, 1, 3], vec![2, 5], vec![4]]
        );
    }

    #[test]
    fn parses_ops_across_batches() {
        let history = sequential_history((0..1_000).map(|n| (n % 3, "read")));
        let registers = Registers::new(Val::NULL, FailedCas::NoEffect);
        for key_ops in OpsByKey::new(&history).groups() {
            let KeyOps::Indices(indices) = key_ops else {
                panic!("there are three keys");
            };
            let parts =
                parse_parts(&registers, &history, key_ops).expect("registers support reads");
            assert_eq!(parts.all.len(), 1);
            assert_eq!(parts.all[0].op_indices, indices);
            let calls = parts.all[0].ops.iter().map(|timed| timed.call / 2);
            assert_eq!(calls.collect::<Vec<_>>(), indices);
        }
    }

    #[test]
    fn reports_first_unsupported_op() {
        let history = sequential_history([(7, "read"), (4, "push"), (7, "push")]);
        let result = ModelKind::Kv.check(&Settings::default(), &history, &Budget::DEFAULT);
        let error = result.expect_err("registers do not support `push`");
        assert_eq!(error.line, 3);
    }
}
