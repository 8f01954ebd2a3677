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

    let same_key = |op: &u32, next: &u32| ops[*op as usize].key == ops[*next as usize].key;
    for op_indices in order.chunk_by(same_key) {
        let part: Vec<_> = op_indices
            .iter()
            .filter_map(|op| to_register_op(&ops[*op as usize].timed))
            .collect();
        match register::fast_path::check(&Register { initial }, &part, false) {
            Some(FastPathResult::Linearizable(_)) => {}
            Some(FastPathResult::NotLinearizable(witness)) => {
                return LinearizabilityResult::Violated(convert_witness(ops, op_indices, &witness));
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
    Some(TimedOp {
        call: timed.call,
        ret: timed.ret,
        op,
    })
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
        let is_match = |index: &u32| {
            let candidate = &ops[*index as usize].timed;
            candidate.call == timed.call && candidate.ret == timed.ret
        };
        let Some(index) = op_indices.iter().copied().find(is_match) else {
            continue;
        };

        let mut op = ops[index as usize];
        if let RegisterOp::Write(value) = timed.op
            && matches!(op.timed.op, Access::Update { .. })
        {
            op.timed.op = Access::Write(value);
        }
        indices.push(index);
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
    for (&read, op) in op_indices.iter().zip(ops) {
        let Some(value) = op.timed.op.read_value() else {
            continue;
        };
        let source = ops
            .iter()
            .position(|writer| writer.timed.op.written_value() == Some(value));
        let step = match source {
            Some(index) => WitnessStep::ReadsFrom {
                write: op_indices[index],
                read,
            },
            None => WitnessStep::InitialRead { read },
        };
        steps.push(step);
    }

    for (&first, earlier) in op_indices.iter().zip(ops) {
        for (&then, later) in op_indices.iter().zip(ops) {
            let is_between = |op: &SessionOp<V>| {
                earlier.timed.precedes(&op.timed) && op.timed.precedes(&later.timed)
            };
            if earlier.timed.precedes(&later.timed) && !ops.iter().any(is_between) {
                steps.push(WitnessStep::RealTimeOrder { first, then });
            }
        }
    }

    let count = ops.len() as u32;
    steps.push(WitnessStep::NoOrder { count });
    steps
}
