//! Checks linearizability one key at a time, which suffices because linearizability is a local
//! property (Herlihy and Wing, 1990, theorem 1).

use std::hash::Hash;

use super::input::{Access, SessionOp};
use super::witness::{Witness, WitnessStep};
use crate::history::TimedOp;
use crate::linearizability::fast_path;
use crate::linearizability::fast_path::FastPathResult;
use crate::models::{Register, RegisterOp, register};

/// The result of the linearizability check.
pub(super) enum LinearizabilityResult<V> {
    /// Every register is linearizable.
    Holds,
    /// At least one register is not linearizable.
    Violated(Witness<V>),
    /// The register fast path does not apply.
    Unknown,
}

/// Checks each key with the register fast path, stopping at the first key that fails or cannot be
/// decided.
pub(super) fn check<V: Copy + Eq + Hash>(
    initial: V,
    ops: &[SessionOp<V>],
) -> LinearizabilityResult<V> {
    let mut order: Vec<u32> = (0..ops.len() as u32).collect();
    order.retain(|op| {
        let timed = &ops[*op as usize].timed;
        !matches!(timed.op, Access::Aborted(_))
    });
    order.sort_unstable_by_key(|op| (ops[*op as usize].key, ops[*op as usize].timed.call));
    let same_key = |a: &u32, b: &u32| ops[*a as usize].key == ops[*b as usize].key;
    for numbers in order.chunk_by(same_key) {
        let part: Vec<_> = numbers
            .iter()
            .filter_map(|op| to_register_op(&ops[*op as usize].timed))
            .collect();
        match register::fast_path::check(&Register { initial }, &part, false) {
            Some(FastPathResult::Linearizable(_)) => {}
            Some(FastPathResult::NotLinearizable(witness)) => {
                return LinearizabilityResult::Violated(convert_witness(ops, numbers, &witness));
            }
            None => return LinearizabilityResult::Unknown,
        }
    }
    LinearizabilityResult::Holds
}

fn to_register_op<V: Copy + Eq>(timed: &TimedOp<Access<V>>) -> Option<TimedOp<RegisterOp<V>>> {
    let op = match timed.op {
        Access::Read(value) => RegisterOp::Read(value),
        Access::Write(value) => RegisterOp::Write(value),
        Access::Update { read, written } => RegisterOp::Cas {
            from: read,
            to: written,
            succeeded: (!timed.is_indeterminate()).then_some(true),
        },
        Access::Aborted(_) => return None,
    };
    let (call, ret) = (timed.call, timed.ret);
    Some(TimedOp { call, ret, op })
}

/// Converts a witness from the register fast path. `op_indices` maps its operation indices to
/// indices in `ops`.
fn convert_witness<V: Copy + Eq>(
    ops: &[SessionOp<V>],
    op_indices: &[u32],
    witness: &fast_path::Witness<RegisterOp<V>>,
) -> Witness<V> {
    let mut indices: Vec<u32> = Vec::new();
    let mut witness_ops = Vec::new();
    for timed in &witness.subhistory {
        let is_match = |op: &&u32| {
            let known = &ops[**op as usize].timed;
            known.call == timed.call && known.ret == timed.ret
        };
        let Some(&number) = op_indices.iter().find(is_match) else {
            continue;
        };
        indices.push(number);
        let mut op = ops[number as usize];
        if let (RegisterOp::Write(value), Access::Update { .. }) = (timed.op, op.timed.op) {
            op.timed.op = Access::Write(value);
        }
        witness_ops.push(op);
    }
    Witness {
        anomaly: witness.kind,
        steps: build_steps(&indices, &witness_ops),
        ops: witness
            .ops
            .iter()
            .map(|op| op_indices[*op as usize])
            .collect(),
        subhistory: witness_ops,
    }
}

/// Returns the reads-from and real-time steps of a witness, omitting real-time steps that follow by
/// transitivity.
fn build_steps<V: Copy + Eq>(op_indices: &[u32], ops: &[SessionOp<V>]) -> Vec<WitnessStep> {
    let mut steps = Vec::new();
    for (read, op) in op_indices.iter().zip(ops) {
        let Some(value) = op.timed.op.read_value() else {
            continue;
        };
        let wrote = |op: &SessionOp<V>| op.timed.op.written_value() == Some(value);
        steps.push(match ops.iter().position(wrote) {
            Some(at) => WitnessStep::ReadsFrom {
                write: op_indices[at],
                read: *read,
            },
            None => WitnessStep::InitialRead { read: *read },
        });
    }
    for (a, first) in op_indices.iter().zip(ops) {
        for (b, then) in op_indices.iter().zip(ops) {
            let is_between =
                |c: &SessionOp<V>| first.timed.precedes(&c.timed) && c.timed.precedes(&then.timed);
            if first.timed.precedes(&then.timed) && !ops.iter().any(is_between) {
                let (first, then) = (*a, *b);
                steps.push(WitnessStep::RealTimeOrder { first, then });
            }
        }
    }
    let count = ops.len() as u32;
    steps.push(WitnessStep::NoOrder { count });
    steps
}
