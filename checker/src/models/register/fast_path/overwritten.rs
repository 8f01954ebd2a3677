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

use super::reads_and_writes::written_value;
use crate::history::TimedOp;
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
    let mut by_completion: Vec<u32> = (0..ops.len() as u32)
        .filter(|op| value_after(&ops[*op as usize]).is_some())
        .collect();
    by_completion.sort_unstable_by_key(|op| ops[*op as usize].ret);
    let mut by_completion = by_completion.into_iter().peekable();

    let mut recent = RecentValues::default();
    for (index, reader) in (0..).zip(ops) {
        while let Some(op) = by_completion.next_if(|op| ops[*op as usize].precedes(reader)) {
            recent.record(ops, op);
        }

        let Some(value) = value_before(reader) else {
            continue;
        };
        if value != model.initial && writers.last_ret(value, reader) == 0 {
            return Some(future_read_witness(ops, index, value));
        }
        let Some(other) = recent.latest_op_with_other_value(value) else {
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
    by_value: FxHashMap<V, Vec<WriteTimes>>,
}

/// The times of one write of a value.
struct WriteTimes {
    call: u32,
    /// The latest completion time among the writes up to and including this one.
    last_ret: u32,
}

impl<V: Copy + Eq + Hash> Writers<V> {
    fn new(model: &Register<V>, ops: &[TimedOp<RegisterOp<V>>]) -> Self {
        let mut by_value = FxHashMap::default();
        let initial_write = WriteTimes {
            call: 0,
            last_ret: 0,
        };
        by_value.insert(model.initial, vec![initial_write]);

        for timed in ops {
            let Some(value) = written_value(&timed.op) else {
                continue;
            };
            let writes = by_value.entry(value).or_default();
            let previous_ret = writes.last().map_or(0, |write| write.last_ret);
            writes.push(WriteTimes {
                call: timed.call + 1,
                last_ret: timed.ret.saturating_add(1).max(previous_ret),
            });
        }
        Self { by_value }
    }

    /// Returns the latest completion time among the writes of `value` that were invoked before
    /// `reader` completed, or 0 if there are none.
    fn last_ret(&self, value: V, reader: &TimedOp<RegisterOp<V>>) -> u32 {
        let Some(writes) = self.by_value.get(&value) else {
            return 0;
        };
        let count = writes.partition_point(|write| write.call < reader.ret + 1);
        writes[..count].last().map_or(0, |write| write.last_ret)
    }
}

/// The completed operation that was invoked last (`first`), and the last-invoked one that left a
/// different value in the register (`second`).
struct RecentValues<V> {
    first: Option<RecentValue<V>>,
    second: Option<RecentValue<V>>,
}

/// The value that an operation left in the register.
#[derive(Clone, Copy)]
struct RecentValue<V> {
    value: V,
    /// The position at which the operation was invoked.
    call: u32,
    /// The index of the operation.
    op: u32,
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
        let call = timed.call;
        let entry = RecentValue { value, call, op };

        if let Some(first) = self.first
            && first.value == value
        {
            if first.call <= call {
                self.first = Some(entry);
            }
        } else if self.first.is_none_or(|first| first.call < call) {
            self.second = self.first;
            self.first = Some(entry);
        } else if self.second.is_none_or(|second| second.call < call) {
            self.second = Some(entry);
        }
    }

    fn latest_op_with_other_value(&self, value: V) -> Option<u32> {
        match (self.first, self.second) {
            (Some(first), _) if first.value != value => Some(first.op),
            (_, Some(second)) if second.value != value => Some(second.op),
            _ => None,
        }
    }
}

/// Returns the value that the register definitely held just before the operation took effect.
fn value_before<V: Copy>(timed: &TimedOp<RegisterOp<V>>) -> Option<V> {
    if timed.is_indeterminate() {
        return None;
    }
    match timed.op {
        RegisterOp::Read(value) => Some(value),
        RegisterOp::Cas {
            from,
            succeeded: Some(true),
            ..
        } => Some(from),
        _ => None,
    }
}

/// Returns the value that the register definitely held just after the operation took effect.
fn value_after<V: Copy>(timed: &TimedOp<RegisterOp<V>>) -> Option<V> {
    if timed.is_indeterminate() {
        return None;
    }
    match timed.op {
        RegisterOp::Read(value) | RegisterOp::Write(value) => Some(value),
        RegisterOp::Cas {
            to,
            succeeded: Some(true),
            ..
        } => Some(to),
        RegisterOp::Cas { .. } => None,
    }
}

/// Builds the witness for a read that completed before any write of its value was invoked. The
/// anomaly is a future read if such a write exists, and a thin-air read otherwise.
fn future_read_witness<V: Copy + Eq>(
    ops: &[TimedOp<RegisterOp<V>>],
    reader: u32,
    value: V,
) -> Witness<RegisterOp<V>> {
    let read = TimedOp {
        op: RegisterOp::Read(value),
        ..ops[reader as usize]
    };
    let writer = ops
        .iter()
        .position(|timed| written_value(&timed.op) == Some(value));
    let Some(writer) = writer else {
        return Witness {
            kind: AnomalyKind::ThinAirRead,
            ops: vec![reader],
            subhistory: vec![read],
        };
    };

    let write = TimedOp {
        op: RegisterOp::Write(value),
        ..ops[writer]
    };
    Witness {
        kind: AnomalyKind::FutureRead,
        ops: vec![reader, writer as u32],
        subhistory: vec![read, write],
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
    let read_ret = ops[reader as usize].ret;
    let mut writers = Vec::new();
    for (index, timed) in (0..).zip(ops) {
        if timed.call < read_ret && index != reader && written_value(&timed.op) == Some(value) {
            writers.push(index);
        }
    }
    writers.sort_unstable_by_key(|&writer| std::cmp::Reverse(ops[writer as usize].ret));
    writers.truncate(MAX_WRITERS);

    let with_op = |index: u32, op: RegisterOp<V>| TimedOp {
        op,
        ..ops[index as usize]
    };
    let mut subhistory = vec![with_op(reader, RegisterOp::Read(value))];
    // Represent `other` as a plain write, because only the value that it left matters.
    if let Some(other_value) = value_after(&ops[other as usize]) {
        subhistory.push(with_op(other, RegisterOp::Write(other_value)));
    }
    for &writer in &writers {
        subhistory.push(with_op(writer, RegisterOp::Write(value)));
    }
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
    use crate::history::NEVER;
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
                let new_value = random.random_range(0..4);
                let op = match random.random_range(0..4) {
                    0 | 1 => return RegisterOp::Read(value),
                    2 => RegisterOp::Write(new_value),
                    _ => RegisterOp::Cas {
                        from: value,
                        to: new_value,
                        succeeded: is_known.then_some(true),
                    },
                };
                if has_effect {
                    value = REGISTER.step(&value, &op).unwrap_or(value);
                }
                op
            });

        if one_in(random, 2) {
            let index = random.random_range(0..ops.len());
            match &mut ops[index].op {
                RegisterOp::Read(result) | RegisterOp::Cas { from: result, .. } => {
                    *result = random.random_range(0..4);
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
        for reader in ops {
            let Some(value) = value_before(reader) else {
                continue;
            };
            let writers: Vec<_> = ops
                .iter()
                .filter(|writer| written_value(&writer.op) == Some(value))
                .filter(|writer| writer.call < reader.ret)
                .collect();
            if value != REGISTER.initial && writers.is_empty() {
                return true;
            }

            for other in ops {
                let leaves_other_value = value_after(other).is_some_and(|after| after != value);
                let follows_all_writers = writers.iter().all(|writer| writer.precedes(other));
                if leaves_other_value && follows_all_writers && other.precedes(reader) {
                    return true;
                }
            }
        }
        false
    }

    #[test]
    fn agrees_with_naive_implementation() {
        let count = std::cell::Cell::new(0);
        for_each_case(|seed, random| {
            let mut ops = generate_history(random);
            ops.sort_unstable_by_key(|timed| timed.call);
            let is_found = find_violation(&REGISTER, &ops).is_some();
            assert_eq!(is_found, has_violation_naive(&ops), "seed {seed}: {ops:?}");
            if is_found {
                count.set(count.get() + 1);
            }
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
