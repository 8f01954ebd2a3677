//! Converts a register history into the per-session accesses that the consistency level checks use.

use crate::consistency::{Access, SessionOp};
use crate::history::{History, TimedOp, Val};
use crate::linearizability::by_key::{OpsByKey, parse_parts};
use crate::linearizability::object::Object;
use crate::models::{FailedCas, RegisterOp, Registers, Settings};
use crate::report::UnsupportedOp;

/// The operations on all registers in invocation order, with their indices in the history.
pub(super) struct RegisterAccesses {
    pub(super) ops: Vec<SessionOp<Val>>,
    pub(super) op_indices: Vec<u32>,
    /// Whether a compare-and-set observed a mismatch, which no access can express.
    pub(super) has_failed_cas: bool,
}

/// Parses all operations of a history as register accesses.
///
/// # Errors
///
/// Fails if an operation is not a valid read, write or compare-and-set.
pub(super) fn parse_accesses(
    history: &History,
    settings: &Settings,
) -> Result<RegisterAccesses, UnsupportedOp> {
    let registers = Registers::new(settings.initial, settings.failed_cas);
    let mut indexed_ops: Vec<(u32, SessionOp<Val>)> = Vec::with_capacity(history.ops.len());
    let mut has_failed_cas = false;

    let by_key = OpsByKey::new(history);
    for (key, key_ops) in (0..).zip(by_key.groups()) {
        let Some(part) = parse_parts(&registers, history, key_ops)?.all.pop() else {
            continue;
        };
        let session_op = |index: u32, ret, access| {
            let op = &history.ops[index as usize];
            SessionOp {
                session: op.process,
                key,
                timed: TimedOp {
                    call: op.call,
                    ret,
                    op: access,
                },
            }
        };

        for (&index, timed) in part.op_indices.iter().zip(&part.ops) {
            has_failed_cas |= matches!(
                timed.op,
                RegisterOp::Cas {
                    succeeded: Some(false),
                    ..
                }
            );
            indexed_ops.push((index, session_op(index, timed.ret, to_access(&timed.op))));
        }
        for &(index, op) in &part.failed {
            let ret = history.ops[index as usize].ret;
            indexed_ops.push((index, session_op(index, ret, to_aborted_access(&op))));
        }
    }

    indexed_ops.sort_unstable_by_key(|(index, _)| *index);
    let (op_indices, ops) = indexed_ops.into_iter().unzip();
    Ok(RegisterAccesses {
        ops,
        op_indices,
        has_failed_cas,
    })
}

fn to_access(op: &RegisterOp<Val>) -> Access<Val> {
    match *op {
        RegisterOp::Read(value) => Access::Read(value),
        RegisterOp::Write(value) => Access::Write(value),
        RegisterOp::Cas {
            to,
            succeeded: Some(false),
            ..
        } => Access::Aborted(to),
        RegisterOp::Cas { from, to, .. } => Access::Update {
            read: from,
            written: to,
        },
    }
}

fn to_aborted_access(op: &RegisterOp<Val>) -> Access<Val> {
    match *op {
        RegisterOp::Read(value) | RegisterOp::Write(value) => Access::Aborted(value),
        RegisterOp::Cas { to, .. } => Access::Aborted(to),
    }
}

/// Describes an access, as in `op 7 read 5 on n1`. With `with_key`, the result is
/// `op 7 read 5 (key "x") on n1`. `op_index` is the index of the operation in `history`.
pub(super) fn describe_access(
    history: &History,
    op_index: u32,
    timed: &TimedOp<Access<Val>>,
    with_key: bool,
) -> String {
    let show = |value| history.values.display(value);
    let registers = Registers::new(Val::NULL, FailedCas::NoEffect);
    let action = match timed.op {
        Access::Read(value) => registers.describe_op(&RegisterOp::Read(value), &history.values),
        Access::Write(value) | Access::Aborted(value) => {
            registers.describe_op(&RegisterOp::Write(value), &history.values)
        }
        Access::Update { read, written } => format!("changed {} to {}", show(read), show(written)),
    };

    let key = history.ops[op_index as usize].key;
    if with_key && key != Val::NULL {
        history.describe(op_index, &format!("{action} (key {})", show(key)))
    } else {
        history.describe(op_index, &action)
    }
}
