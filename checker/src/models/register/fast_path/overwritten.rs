//! A necessary condition for all registers, even with duplicate writes: no read returns a value
//! that was definitely overwritten.
//!
//! A read must return the initial value or the value of a write that was invoked before the read
//! completed. The read is stale if another value was definitely present after all such writes
//! completed and before the read was invoked. The general search would have to try every order to
//! detect this.
//!
//! ```text
//! writers |-- write 1 --|
//! other                    |-- write 2 --|
//! reader                                    |-- read 1 --|
//! ```
//!
//! The condition is not sufficient for linearizability. It is the part of *regularity* (Lamport,
//! *On interprocess communication*, 1986) that does not depend on the order of writes. Takes
//! `O(n log n)` time and `O(n)` memory for n operations.

use std::hash::Hash;

use rustc_hash::FxHashMap;

use crate::history::{NEVER, TimedOp};
use crate::linearizability::fast_path::Witness;
use crate::models::register::spec::{Register, RegisterOp};
use crate::report::AnomalyKind;

/// The maximum number of writes of the stale value in a witness. Those that completed last are
/// kept.
const MAX_WRITERS: usize = 3;

/// Finds a read of a value that was definitely overwritten or not yet written. `ops` must be sorted
/// by invocation.
///
/// The witness of a stale read lists the read, an operation that wrote or observed another value,
/// and the last writes of the stale value.
#[must_use]
pub(crate) fn find_violation<V: Copy + Eq + Hash>(
    model: &Register<V>,
    ops: &[TimedOp<RegisterOp<V>>],
) -> Option<Witness<RegisterOp<V>>> {
    let writers = Writers::new(model, ops);
    let mut returns: Vec<u32> = (0..ops.len() as u32)
        .filter(|op| value_after(&ops[*op as usize]).is_some())
        .collect();
    returns.sort_unstable_by_key(|op| ops[*op as usize].ret);
    let mut returns = returns.into_iter().peekable();
    let mut latest = RecentValues::default();
    for (index, reader) in (0..).zip(ops) {
        while let Some(op) = returns.next_if(|op| ops[*op as usize].precedes(reader)) {
            latest.record(ops, op);
        }
        let Some(value) = value_before(reader) else {
            continue;
        };
        if value != model.initial && writers.last_ret(value, reader) == 0 {
            return Some(future_read_witness(ops, index, value));
        }
        let Some(other) = latest.latest_op_with_other_value(value) else {
            continue;
        };
        if writers.last_ret(value, reader) < ops[other as usize].call + 1 {
            return Some(stale_read_witness(ops, index, other, value));
        }
    }
    None
}

/// The writes of each value, in invocation order. Times are positions plus one, so that the initial
/// value is written at time 0.
struct Writers<V> {
    /// For each write of a value, its invocation time and the latest completion time among the
    /// writes up to and including it.
    by_value: FxHashMap<V, Vec<(u32, u32)>>,
}

impl<V: Copy + Eq + Hash> Writers<V> {
    fn new(model: &Register<V>, ops: &[TimedOp<RegisterOp<V>>]) -> Self {
        let mut by_value: FxHashMap<V, Vec<(u32, u32)>> = FxHashMap::default();
        by_value.insert(model.initial, vec![(0, 0)]);
        for timed in ops {
            let Some(value) = written_value(&timed.op) else {
                continue;
            };
            let writes = by_value.entry(value).or_default();
            let before = writes.last().map_or(0, |(_, ret)| *ret);
            let ret = timed.ret.saturating_add(1).max(before);
            writes.push((timed.call + 1, ret));
        }
        Self { by_value }
    }

    /// Returns the latest completion time among the writes of `value` that were invoked before
    /// `reader` completed, or 0 if there are none.
    fn last_ret(&self, value: V, reader: &TimedOp<RegisterOp<V>>) -> u32 {
        let writes = self.by_value.get(&value).map_or(&[][..], Vec::as_slice);
        let count = writes.partition_point(|(call, _)| *call < reader.ret + 1);
        writes[..count].last().map_or(0, |(_, ret)| *ret)
    }
}

/// The completed operation that was invoked last (`first`), and the last-invoked one that left a
/// different value in the register (`second`). Each entry is `(resulting value, invocation
/// position, operation index)`.
struct RecentValues<V> {
    first: Option<(V, u32, u32)>,
    second: Option<(V, u32, u32)>,
}

impl<V> Default for RecentValues<V> {
    fn default() -> Self {
        Self {
            first: None,
            second: None,
        }
    }
}

impl<V: Copy + Eq> RecentValues<V> {
    fn record(&mut self, ops: &[TimedOp<RegisterOp<V>>], op: u32) {
        let timed = &ops[op as usize];
        let Some(value) = value_after(timed) else {
            return;
        };
        let new = (value, timed.call, op);
        let is_later = |than: Option<(V, u32, u32)>| than.is_none_or(|than| than.1 < timed.call);
        match self.first {
            Some(first) if first.0 == value => {
                self.first = Some(std::cmp::max_by_key(first, new, |latest| latest.1));
            }
            first if is_later(first) => {
                self.second = first;
                self.first = Some(new);
            }
            _ if is_later(self.second) => self.second = Some(new),
            _ => {}
        }
    }

    fn latest_op_with_other_value(&self, value: V) -> Option<u32> {
        let is_other = |latest: &&(V, u32, u32)| latest.0 != value;
        let latest = self.first.iter().chain(&self.second).find(is_other);
        latest.map(|(_, _, op)| *op)
    }
}

/// Returns the value that the register definitely held just before the operation took effect.
fn value_before<V: Copy>(timed: &TimedOp<RegisterOp<V>>) -> Option<V> {
    match timed.op {
        _ if timed.ret == NEVER => None,
        RegisterOp::Read(value)
        | RegisterOp::Cas {
            from: value,
            succeeded: Some(true),
            ..
        } => Some(value),
        _ => None,
    }
}

/// Returns the value that the register definitely held just after the operation took effect.
fn value_after<V: Copy>(timed: &TimedOp<RegisterOp<V>>) -> Option<V> {
    match timed.op {
        _ if timed.ret == NEVER => None,
        RegisterOp::Read(value)
        | RegisterOp::Write(value)
        | RegisterOp::Cas {
            to: value,
            succeeded: Some(true),
            ..
        } => Some(value),
        RegisterOp::Cas { .. } => None,
    }
}

/// Returns the value that `op` may have written. A compare-and-set that leaves the value unchanged
/// is not a write.
fn written_value<V: Copy + Eq>(op: &RegisterOp<V>) -> Option<V> {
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

/// Builds the witness for a read that completed before any write of its value was invoked. The
/// anomaly is a future read if such a write exists, and a thin-air read otherwise.
fn future_read_witness<V: Copy + Eq>(
    ops: &[TimedOp<RegisterOp<V>>],
    reader: u32,
    value: V,
) -> Witness<RegisterOp<V>> {
    let with_op = |index: u32, op: RegisterOp<V>| TimedOp {
        op,
        ..ops[index as usize]
    };
    let writer =
        (0..ops.len() as u32).find(|op| written_value(&ops[*op as usize].op) == Some(value));
    let write = writer.map(|writer| with_op(writer, RegisterOp::Write(value)));
    Witness {
        kind: match writer {
            Some(_) => AnomalyKind::FutureRead,
            None => AnomalyKind::ThinAirRead,
        },
        ops: [reader].into_iter().chain(writer).collect(),
        subhistory: [with_op(reader, RegisterOp::Read(value))]
            .into_iter()
            .chain(write)
            .collect(),
    }
}

/// Builds the witness for a stale read from the read, the operation `other` that left a different
/// value, and the last writes of `value`.
fn stale_read_witness<V: Copy + Eq>(
    ops: &[TimedOp<RegisterOp<V>>],
    reader: u32,
    other: u32,
    value: V,
) -> Witness<RegisterOp<V>> {
    let op = |index: u32| &ops[index as usize];
    let is_writer = |index: &u32| {
        op(*index).call < op(reader).ret
            && *index != reader
            && written_value(&op(*index).op) == Some(value)
    };
    let mut writers: Vec<u32> = (0..ops.len() as u32).filter(is_writer).collect();
    writers.sort_unstable_by_key(|index| std::cmp::Reverse(op(*index).ret));
    writers.truncate(MAX_WRITERS);
    let with_op = |index: u32, op: RegisterOp<V>| TimedOp {
        op,
        ..ops[index as usize]
    };
    let mut subhistory = vec![with_op(reader, RegisterOp::Read(value))];
    // Represent `other` as a plain write, because only the value that it left matters.
    let overwrite = value_after(op(other)).map(|left| with_op(other, RegisterOp::Write(left)));
    subhistory.extend(overwrite);
    subhistory.extend(
        writers
            .iter()
            .map(|writer| with_op(*writer, RegisterOp::Write(value))),
    );
    subhistory.sort_unstable_by_key(|timed| timed.call);
    Witness {
        kind: AnomalyKind::StaleRead,
        ops: [reader, other].into_iter().chain(writers).collect(),
        subhistory,
    }
}

#[cfg(test)]
mod tests {
    use rand::RngExt;

    use super::*;
    use crate::linearizability::Model;
    use crate::linearizability::fast_path::FastPathResult;
    use crate::linearizability::fast_path::differential::{assert_outcomes, compare_with_oracle};
    use crate::testing::oracle::{HistoryShape, SeededRng, for_each_case, one_in};

    const REGISTER: Register<u8> = Register { initial: 0 };

    /// Generates a history in which values are written repeatedly. One result may be corrupted.
    fn generate_history(random: &mut SeededRng) -> Vec<TimedOp<RegisterOp<u8>>> {
        let mut value = 0;
        let mut ops =
            HistoryShape::generate(random).build_history(random, |random, is_known, has_effect| {
                let any = random.random_range(0..4);
                let op = match random.random_range(0..4) {
                    0 | 1 => return RegisterOp::Read(value),
                    2 => RegisterOp::Write(any),
                    _ => RegisterOp::Cas {
                        from: value,
                        to: any,
                        succeeded: is_known.then_some(true),
                    },
                };
                if has_effect {
                    value = REGISTER.step(&value, &op).unwrap_or(value);
                }
                op
            });
        if one_in(random, 2) {
            let at = random.random_range(0..ops.len());
            match &mut ops[at].op {
                RegisterOp::Read(found) | RegisterOp::Cas { from: found, .. } => {
                    *found = random.random_range(0..4);
                }
                RegisterOp::Write(_) => {}
            }
        }
        ops
    }

    #[test]
    fn violations_are_not_linearizable() {
        let counts = compare_with_oracle(&REGISTER, generate_history, |ops, _| {
            find_violation(&REGISTER, ops).map(FastPathResult::NotLinearizable)
        });
        assert_outcomes(
            &counts,
            &[
                "future-read",
                "left to the search",
                "stale-read",
                "thin-air-read",
            ],
        );
    }

    /// Evaluates the condition by brute force, as a reference for the optimized implementation.
    fn has_violation_naive(ops: &[TimedOp<RegisterOp<u8>>]) -> bool {
        ops.iter().any(|reader| {
            let is_stale = |value: u8| {
                let may_survive = |other: &TimedOp<RegisterOp<u8>>| {
                    ops.iter().any(|writer| {
                        written_value(&writer.op) == Some(value)
                            && writer.call < reader.ret
                            && !writer.precedes(other)
                    })
                };
                let others = ops.iter().filter(|other| other.precedes(reader));
                let mut others =
                    others.filter(|other| value_after(other).is_some_and(|o| o != value));
                others.any(|other| !may_survive(other))
            };
            let is_early = |value: u8| {
                let may_write = |writer: &TimedOp<_>| {
                    written_value(&writer.op) == Some(value) && writer.call < reader.ret
                };
                value != REGISTER.initial && !ops.iter().any(may_write)
            };
            value_before(reader).is_some_and(|value| is_early(value) || is_stale(value))
        })
    }

    #[test]
    fn agrees_with_naive_implementation() {
        let count = std::cell::Cell::new(0);
        for_each_case(|seed, random| {
            let mut ops = generate_history(random);
            ops.sort_unstable_by_key(|timed| timed.call);
            let is_found = find_violation(&REGISTER, &ops).is_some();
            assert_eq!(is_found, has_violation_naive(&ops), "seed {seed}: {ops:?}");
            count.set(count.get() + u32::from(is_found));
        });
        assert!(count.get() > 0);
    }

    fn timed(call: u32, ret: u32, op: RegisterOp<u8>) -> TimedOp<RegisterOp<u8>> {
        TimedOp { call, ret, op }
    }

    #[test]
    fn overwrite_after_all_writes_makes_read_stale() {
        use RegisterOp::{Read, Write};
        let mut ops = vec![
            timed(0, 3, Write(1)),
            timed(1, 2, Write(1)),
            timed(4, 5, Write(2)),
            timed(6, 7, Read(1)),
        ];
        let witness = find_violation(&REGISTER, &ops).expect("1 was overwritten");
        assert_eq!(witness.ops, [3, 2, 0, 1]);
        // An indeterminate write may take effect later.
        ops[1].ret = NEVER;
        assert_eq!(find_violation(&REGISTER, &ops), None);
        ops[1].ret = 2;
        ops.insert(3, timed(5, 9, Write(1)));
        ops[2].ret = 4;
        assert_eq!(find_violation(&REGISTER, &ops), None);
    }

    #[test]
    fn initial_value_precedes_all_writes() {
        use RegisterOp::{Read, Write};
        let ops = [timed(0, 1, Write(1)), timed(2, 3, Read(0))];
        let witness = find_violation(&REGISTER, &ops).expect("0 was overwritten");
        assert_eq!(witness.ops, [1, 0]);
        assert_eq!(
            find_violation(&REGISTER, &[timed(0, 2, Write(1)), timed(1, 3, Read(0))]),
            None
        );
    }
}
