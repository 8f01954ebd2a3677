//! The sessions of a history of registers, for the consistency levels.

use super::by_key::{ByKey, parts};
use super::object::Object;
use super::objects::{FailedCas, Registers};
use super::outcome::UnsupportedOp;
use crate::levels::{Access, SessionOp};
use crate::model::RegisterOp;
use crate::recorded::{History, Val};
use crate::timed::Timed;

/// The operations of all registers, by their calls, and their numbers in the history.
pub(super) struct Accesses {
    pub(super) ops: Vec<SessionOp<Val>>,
    pub(super) numbers: Vec<u32>,
    /// Whether a compare-and-set certainly failed.
    pub(super) have_failed_cas: bool,
}

/// Parses the operations as accesses of registers.
pub(super) fn accesses(history: &History) -> Result<Accesses, UnsupportedOp> {
    let registers = Registers::new(Val::NULL, FailedCas::DidNothing);
    let mut all: Vec<(u32, SessionOp<Val>)> = Vec::with_capacity(history.ops.len());
    let mut have_failed_cas = false;
    let by_key = ByKey::of(history);
    for (key, key_ops) in (0..).zip(by_key.groups()) {
        let Some(part) = parts(&registers, history, key_ops)?.all.pop() else {
            continue;
        };
        let is_cas = |(_, op): &(u32, RegisterOp<Val>)| matches!(op, RegisterOp::Cas { .. });
        have_failed_cas |= part.failed.iter().any(is_cas);
        let did = part.numbers.iter().zip(&part.ops);
        let did = did.map(|(number, timed)| (*number, timed.ret, access(&timed.op)));
        let failed = part.failed.iter();
        let failed = failed.map(|(number, op)| {
            let ret = history.ops[*number as usize].ret;
            (*number, ret, aborted(op))
        });
        for (number, ret, access) in did.chain(failed) {
            let recorded = &history.ops[number as usize];
            let timed = Timed {
                call: recorded.call,
                ret,
                op: access,
            };
            let session = recorded.process;
            all.push((
                number,
                SessionOp {
                    session,
                    key,
                    timed,
                },
            ));
        }
    }
    all.sort_unstable_by_key(|(number, _)| *number);
    let (numbers, ops) = all.into_iter().unzip();
    Ok(Accesses {
        ops,
        numbers,
        have_failed_cas,
    })
}

fn access(op: &RegisterOp<Val>) -> Access<Val> {
    match *op {
        RegisterOp::Read(value) => Access::Read(value),
        RegisterOp::Write(value) => Access::Write(value),
        RegisterOp::Cas { from, to, .. } => Access::Update {
            found: from,
            written: to,
        },
    }
}

fn aborted(op: &RegisterOp<Val>) -> Access<Val> {
    match *op {
        RegisterOp::Read(value) | RegisterOp::Write(value) => Access::Aborted(value),
        RegisterOp::Cas { to, .. } => Access::Aborted(to),
    }
}

/// `op 7 read 5 on n1`, or with its key: `op 7 read 5 (key "x") on n1`.
pub(super) fn describe(
    history: &History,
    number: u32,
    timed: &Timed<Access<Val>>,
    with_key: bool,
) -> String {
    let recorded = &history.ops[number as usize];
    let show = |value| history.values.show(value);
    let registers = Registers::new(Val::NULL, FailedCas::DidNothing);
    let did = match timed.op {
        Access::Read(value) => registers.did(&RegisterOp::Read(value), &history.values),
        Access::Write(value) | Access::Aborted(value) => {
            registers.did(&RegisterOp::Write(value), &history.values)
        }
        Access::Update { found, written } => {
            format!("changed {} to {}", show(found), show(written))
        }
    };
    match recorded.key {
        key if with_key && key != Val::NULL => {
            history.describe(number, &format!("{did} (key {})", show(key)))
        }
        _ => history.describe(number, &did),
    }
}
