//! The partition of a history by key. Linearizability is local: each object can be judged by itself
//! (Herlihy and Wing, 1990, theorem 1).
//!
//! The whole history is read once, to find the operations of each key. These are parsed only when
//! the key is judged, because they fit into a cache and the parsed operations of all keys do not.

use std::borrow::Cow;
use std::hint::black_box;

use super::object::{Object, OpOf};
use super::outcome::UnsupportedOp;
use super::parts::Parts;
use crate::recorded::{History, Recorded, Sorted};

/// The numbers of operations, by key. Keys are in the order in which they appear, operations in the
/// order of their calls.
pub(super) struct ByKey<'a> {
    /// Number of operations.
    count: u32,
    /// The operations by key, if there are several keys.
    sorted: Option<Cow<'a, Sorted>>,
}

/// The operations of a key.
#[derive(Debug, Clone, Copy)]
pub(super) enum KeyOps<'a> {
    /// All operations, given their number.
    All(u32),
    /// Some operations, by number.
    These(&'a [u32]),
}

impl<'a> ByKey<'a> {
    /// Takes `O(n)` for a history that still grows. A finished history is already sorted.
    pub(super) fn of(history: &'a History) -> Self {
        Self {
            count: history.ops.len() as u32,
            sorted: history.keys.sorted(),
        }
    }

    /// The operations of each key.
    pub(super) fn groups(&self) -> Vec<KeyOps<'_>> {
        let Some(sorted) = &self.sorted else {
            return vec![KeyOps::All(self.count)];
        };
        let Sorted { numbers, ends } = &**sorted;
        let starts = [0].iter().chain(ends);
        let ranges = starts.zip(ends);
        let key_ops = |(start, end): (&u32, &u32)| &numbers[*start as usize..*end as usize];
        ranges.map(key_ops).map(KeyOps::These).collect()
    }
}

/// Number of operations fetched at once. The operations of one key are far apart in memory, and the
/// processor waits for many of them no longer than for one.
const BATCH: usize = 128;

/// The parts that these operations concern, in the order in which they appear.
pub(super) fn parts<O: Object>(
    object: &O,
    history: &History,
    key_ops: KeyOps<'_>,
) -> Result<Parts<OpOf<O>>, UnsupportedOp> {
    let numbers = match key_ops {
        KeyOps::These(numbers) => numbers,
        KeyOps::All(count) => {
            let mut parts = Parts::of(count as usize);
            for (number, recorded) in (0..).zip(&history.ops) {
                parse_into(object, history, number, recorded, &mut parts)?;
            }
            return Ok(parts);
        }
    };
    let mut parts = Parts::of(numbers.len());
    for numbers in numbers.chunks(BATCH) {
        // Reading one field of each loads all of them at once.
        let call = |number: &u32| history.ops[*number as usize].call;
        black_box(numbers.iter().map(call).fold(0, |all, call| all ^ call));
        for number in numbers {
            let recorded = &history.ops[*number as usize];
            parse_into(object, history, *number, recorded, &mut parts)?;
        }
    }
    Ok(parts)
}

/// Parses an operation and adds it to the parts concerned.
pub(super) fn parse_into<O: Object>(
    object: &O,
    history: &History,
    number: u32,
    recorded: &Recorded,
    parts: &mut Parts<OpOf<O>>,
) -> Result<(), UnsupportedOp> {
    let taken = object.parse(history, recorded, &mut parts.intake(number, recorded));
    taken.map_err(|what| UnsupportedOp {
        line: recorded.call_line,
        what: match &*history.functions[usize::from(recorded.function)] {
            "txn" => {
                "this model does not support transactions (`txn`). Use `--model list-append` or \
                 `--model rw-register`"
                    .to_owned()
            }
            _ => what,
        },
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::judge::{FailedCas, ModelKind, Registers, Settings};
    use crate::recorded::{Val, read_json_lines};
    use crate::search::Budget;

    /// A sequential history.
    fn history(ops: impl IntoIterator<Item = (i64, &'static str)>) -> History {
        let mut lines = String::new();
        for (key, f) in ops {
            for (kind, value) in [("invoke", "null"), ("ok", "null")] {
                lines += &format!(
                    r#"{{"process":0,"type":"{kind}","f":"{f}","key":{key},"value":{value}}}"#
                );
                lines.push('\n');
            }
        }
        read_json_lines(lines.as_bytes()).0
    }

    #[test]
    fn operations_are_grouped_by_key_in_the_order_of_calls() {
        let numbers = |key_ops: KeyOps<'_>| match key_ops {
            KeyOps::All(count) => (0..count).collect(),
            KeyOps::These(numbers) => numbers.to_vec(),
        };
        let groups = |keys: &[i64]| -> Vec<Vec<u32>> {
            let history = history(keys.iter().map(|key| (*key, "read")));
            let by_key = ByKey::of(&history);
            by_key.groups().into_iter().map(numbers).collect()
        };
        assert_eq!(groups(&[7, 7, 7]), [[0, 1, 2]]);
        assert_eq!(groups(&[7, 4]), [[0], [1]]);
        assert_eq!(
            groups(&[7, 7, 4, 7, 9, 4]),
            [vec![0, 1, 3], vec![2, 5], vec![4]]
        );
    }

    #[test]
    fn operations_of_several_batches_are_all_parsed() {
        let history = history((0..1_000).map(|n| (n % 3, "read")));
        let registers = Registers::new(Val::NULL, FailedCas::DidNothing);
        for key_ops in ByKey::of(&history).groups() {
            let KeyOps::These(numbers) = key_ops else {
                panic!("there are three keys");
            };
            let parts = parts(&registers, &history, key_ops).expect("reads");
            assert_eq!(parts.all.len(), 1);
            assert_eq!(parts.all[0].numbers, numbers);
            let calls = parts.all[0].ops.iter().map(|timed| timed.call / 2);
            assert_eq!(calls.collect::<Vec<_>>(), numbers);
        }
    }

    #[test]
    fn the_first_unsupported_operation_is_reported() {
        let history = history([(7, "read"), (4, "push"), (7, "push")]);
        let error = ModelKind::Kv.judge(&Settings::default(), &history, &Budget::AMPLE);
        assert_eq!(error.map_err(|error| error.line).err(), Some(3));
    }
}
