//! Registers with read, write and compare-and-set.

use std::slice::from_ref;

use super::{function, stale};
use crate::EventKind;
use crate::judge::explainer::Explainer;
use crate::judge::object::{FinalState, Object};
use crate::judge::parts::Intake;
use crate::model::{Model, Register, RegisterOp, Role};
use crate::recorded::{CommonFunction, History, Recorded, Val, Values};
use crate::rules::{Kind, Ruling, Witness, register};
use crate::timed::Timed;

/// The meaning of a compare-and-set that completed with `fail`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum FailedCas {
    /// It had no effect, for any reason.
    #[default]
    DidNothing,
    /// It found another value than the expected one.
    FoundAnother,
}

/// Registers with the functions `read`, `write` and `cas`.
#[derive(Debug, Clone, Copy)]
pub struct Registers {
    model: Register<Val>,
    failed_cas: FailedCas,
    has_cas: bool,
}

type Op = RegisterOp<Val>;

impl Registers {
    /// Registers with this initial value.
    #[must_use]
    pub fn new(initial: Val, failed_cas: FailedCas) -> Self {
        Self {
            model: Register { initial },
            failed_cas,
            has_cas: true,
        }
    }

    /// Registers without compare-and-set.
    #[must_use]
    pub fn without_cas(self) -> Self {
        Self {
            has_cas: false,
            ..self
        }
    }

    // Separate from reads and writes, which are faster without it.
    #[inline(never)]
    fn parse_other(
        &self,
        history: &History,
        recorded: &Recorded,
        intake: &mut Intake<'_, Op>,
    ) -> Result<(), String> {
        if recorded.common != CommonFunction::Cas {
            return Err(unknown(function(history, recorded)));
        }
        if !self.has_cas {
            return Err(
                "the register model does not support cas. Use `--model cas-register`".to_owned(),
            );
        }
        let cas = self.cas(history, recorded)?;
        let is_failed = matches!(
            cas,
            Op::Cas {
                succeeded: Some(false),
                ..
            }
        );
        match self.failed_cas {
            FailedCas::DidNothing if is_failed => intake.failed(cas),
            _ => intake.did(cas),
        }
        Ok(())
    }

    fn cas(&self, history: &History, recorded: &Recorded) -> Result<Op, String> {
        let pair = history.values.items(recorded.argument);
        let Some([from, to]) = pair.and_then(|pair| <&[Val; 2]>::try_from(pair).ok()) else {
            let shown = history.values.show(recorded.argument);
            return Err(format!(
                "the value of a cas must be [from, to], got {shown}"
            ));
        };
        // Many clients complete with `ok` and the answer `false`.
        let is_fail = recorded.end == EventKind::Fail || recorded.answer == Val::FALSE;
        Ok(Op::Cas {
            from: *from,
            to: *to,
            succeeded: (!recorded.is_indeterminate()).then_some(!is_fail),
        })
    }
}

fn unknown(function: &str) -> String {
    format!("unknown register function `{function}` (expected read, write or cas)")
}

impl Object for Registers {
    type Model = Register<Val>;

    fn noun(&self) -> &'static str {
        "register"
    }

    fn model(&self) -> &Register<Val> {
        &self.model
    }

    fn parse(
        &self,
        history: &History,
        recorded: &Recorded,
        intake: &mut Intake<'_, Op>,
    ) -> Result<(), String> {
        // Whether it reads or writes is unpredictable, so that is decided last, without a branch.
        let is_read = recorded.common == CommonFunction::Read;
        if !is_read && recorded.common != CommonFunction::Write {
            return self.parse_other(history, recorded, intake);
        }
        let op = if is_read {
            Op::Read(recorded.answer)
        } else {
            Op::Write(recorded.argument)
        };
        if recorded.end == EventKind::Ok {
            intake.did(op);
        } else if !is_read {
            intake.did_unless_failed(op);
        }
        Ok(())
    }

    fn rule(&self, ops: &[Timed<Op>], with_order: bool) -> Option<Ruling<Op>> {
        register::judge(&self.model, ops, with_order)
    }

    fn rule_name(&self) -> &'static str {
        "zones"
    }

    fn broken(&self, ops: &[Timed<Op>]) -> Option<(&'static str, Witness<Op>)> {
        Some(("overwrites", register::overwritten(&self.model, ops)?))
    }

    fn conditions(&self) -> &'static [&'static str] {
        &["No read returned a value that was never written or was known to have been overwritten."]
    }

    fn did(&self, op: &Op, values: &Values) -> String {
        let show = |value| values.show(value);
        match *op {
            Op::Read(value) => format!("read {}", show(value)),
            Op::Write(value) => format!("wrote {}", show(value)),
            Op::Cas {
                from,
                to,
                succeeded,
            } => {
                let (from, to) = (show(from), show(to));
                match succeeded {
                    Some(false) => {
                        format!("failed to change {from} to {to}")
                    }
                    _ => format!("changed {from} to {to}"),
                }
            }
        }
    }

    fn why(&self, explainer: &Explainer<'_, Op>, witness: &Witness<Op>) -> (String, Vec<String>) {
        let found = |op: u32| explainer.show(stale::value_needed(&explainer.op(op).op));
        match (witness.kind, &witness.ops[..]) {
            (Kind::ThinAir, [op, ..]) => (
                format!(
                    "{}, but no operation wrote {}.",
                    explainer.describe(*op),
                    found(*op)
                ),
                vec![format!(
                    "The initial value is {}.",
                    explainer.show(self.model.initial)
                )],
            ),
            (Kind::FutureRead, [read, write]) => (
                format!(
                    "{}, but {} had not been written yet.",
                    explainer.describe(*read),
                    found(*read)
                ),
                vec![format!(
                    "The first write of that value is {}, which started after {} completed.",
                    explainer.name(*write),
                    explainer.name(*read)
                )],
            ),
            (Kind::DoubleCas, [one, _]) => (
                format!(
                    "{}, but only one of them can succeed.",
                    explainer.describe_all(&witness.ops)
                ),
                vec![format!(
                    "The register held {} only once, because no value is written twice.",
                    found(*one)
                )],
            ),
            (Kind::CasCycle, cycle) => (
                format!(
                    "{}, but these operations form a cycle. Each depends on a value that was \
                     written only by one of the others.",
                    explainer.describe_all(cycle)
                ),
                Vec::new(),
            ),
            (Kind::StaleRead, [later, earlier]) => stale::after_cas(explainer, *later, *earlier),
            (Kind::Overwritten, [finder, other, writers @ ..]) => {
                stale::overwritten(explainer, *finder, *other, writers, self.model.initial)
            }
            (_, all) => stale::value_cycle(explainer, all, self.model.initial),
        }
    }

    fn final_states(&self, ops: &[Timed<Op>]) -> Option<Vec<FinalState<Val, Op>>> {
        let changes = |timed: &&Timed<Op>| self.model.role(&timed.op) != Role::Observes;
        let changes: Vec<&Timed<Op>> = ops.iter().filter(changes).collect();
        let last_call = changes.iter().map(|timed| timed.call).max();
        // An operation that returned before another one was called was not the last one.
        let may_be_last = changes.iter().filter(|timed| Some(timed.ret) > last_call);
        let mut values: Vec<Val> = may_be_last
            .map(|timed| stale::value_after(&timed.op))
            .collect();
        if changes.is_empty() {
            values.push(self.model.initial);
        }
        values.sort_unstable();
        values.dedup();
        let final_state = |value| FinalState {
            state: value,
            setup: match value == self.model.initial {
                true => Vec::new(),
                false => vec![Op::Write(value)],
            },
            probe: Op::Read(value),
        };
        Some(values.into_iter().map(final_state).collect())
    }

    fn state(&self, state: &Val, values: &Values) -> Option<String> {
        Some(format!("held {}", values.show(*state)))
    }

    fn reads<'a>(&self, op: &'a Op) -> &'a [Val] {
        match stale::value_found(op) {
            Some(seen) if *seen != self.model.initial => from_ref(seen),
            _ => &[],
        }
    }

    fn alone(&self, op: &Op) -> Option<Val> {
        match *op {
            Op::Read(value) | Op::Write(value) if !self.has_cas => Some(value),
            _ => None,
        }
    }

    fn writes(&self, op: &Op) -> Option<Val> {
        match *op {
            Op::Write(value) | Op::Cas { to: value, .. } => Some(value),
            Op::Read(_) => None,
        }
    }
}
