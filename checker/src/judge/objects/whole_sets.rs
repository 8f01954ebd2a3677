//! Sets with add and remove that are read whole.

use std::slice::from_ref;

use super::growing_sets::{set_of, shown};
use super::sets::{needs_element, parse_element_op};
use super::{function, unwritten};
use crate::EventKind;
use crate::judge::explainer::Explainer;
use crate::judge::object::Object;
use crate::judge::parts::Intake;
use crate::model::{SetOp, WholeSet, WholeSetOp};
use crate::recorded::{History, Recorded, Val, Values};
use crate::rules::{Kind, Witness, set};
use crate::timed::Timed;

/// Sets with the functions `add`, `remove`, `contains` and `read`, judged by search.
#[derive(Debug, Clone, Copy, Default)]
pub struct WholeSets(WholeSet<Val>);

type Op = WholeSetOp<Val>;

impl Object for WholeSets {
    type Model = WholeSet<Val>;

    fn noun(&self) -> &'static str {
        "set"
    }

    fn model(&self) -> &WholeSet<Val> {
        &self.0
    }

    fn parse(
        &self,
        history: &History,
        recorded: &Recorded,
        intake: &mut Intake<'_, Op>,
    ) -> Result<(), String> {
        match function(history, recorded) {
            "read" if recorded.end == EventKind::Ok => {
                intake.did(Op::Read(set_of(history, recorded.answer)?));
            }
            "read" => {}
            _ => {
                let op = parse_element_op(history, recorded)?;
                let op = op.map(|op| Op::To(recorded.argument, op));
                op.into_iter().for_each(|op| intake.did_unless_failed(op));
            }
        }
        Ok(())
    }

    fn broken(&self, ops: &[Timed<Op>]) -> Option<(&'static str, Witness<Op>)> {
        Some(("phases", set::broken(ops)?))
    }

    fn did(&self, op: &Op, values: &Values) -> String {
        let (value, op) = match op {
            Op::Read(found) => return format!("read {}", shown(found, values)),
            Op::To(value, op) => (values.show(*value), op),
        };
        match op {
            SetOp::Add {
                was_new: Some(false),
            } => format!("tried to add {value} but found it present"),
            SetOp::Add { .. } => format!("added {value}"),
            SetOp::Remove {
                was_there: Some(false),
            } => format!("tried to remove {value} but found it absent"),
            SetOp::Remove { .. } => format!("removed {value}"),
            SetOp::Contains(true) => format!("found {value}"),
            SetOp::Contains(false) => format!("did not find {value}"),
        }
    }

    fn why(&self, explainer: &Explainer<'_, Op>, witness: &Witness<Op>) -> (String, Vec<String>) {
        let first = witness.ops.first().map(|op| explainer.describe(*op));
        let first = first.unwrap_or_default();
        if let (Kind::ThinAir, [read, ..]) = (witness.kind, &witness.ops[..]) {
            let value = unwritten(self, explainer, *read);
            return (format!("{first}, but {value} was never added."), Vec::new());
        }
        let about = witness.proof.iter().find_map(|timed| match timed.op {
            Op::To(value, _) => Some(value),
            Op::Read(_) => None,
        });
        let value = about.map(|value| explainer.show(value)).unwrap_or_default();
        let has_found = |op: &&u32| match &explainer.op(**op).op {
            Op::Read(found) => about.is_some_and(|value| found.contains(&value)),
            Op::To(_, op) => needs_element(op),
        };
        let last = witness
            .ops
            .iter()
            .filter(has_found)
            .max_by_key(|op| explainer.op(**op).call);
        let last = last.map(|op| explainer.describe(*op)).unwrap_or_default();
        let summary = match witness.kind {
            Kind::SeenAfterRemoval => format!("{last}, but {value} had already been removed."),
            Kind::MissedValue => format!("{first}, but {value} was in the set."),
            Kind::FutureRead | Kind::TakenEarly => format!("{first} before {value} was added."),
            _ => format!("{value} was removed more times than it was added."),
        };
        let mut steps = explainer.sequence(&witness.ops);
        steps.push(match witness.kind {
            Kind::MissedValue => format!("No operation could have removed {value} in between."),
            _ => format!("Only one operation added {value}."),
        });
        (summary, steps)
    }

    fn reads<'a>(&self, op: &'a Op) -> &'a [Val] {
        match op {
            Op::Read(found) => found,
            Op::To(value, op) if needs_element(op) => from_ref(value),
            Op::To(..) => &[],
        }
    }

    fn writes(&self, op: &Op) -> Option<Val> {
        match op {
            Op::To(value, SetOp::Add { .. }) => Some(*value),
            _ => None,
        }
    }

    fn state(&self, state: &Vec<Val>, values: &Values) -> Option<String> {
        Some(format!("held {}", shown(state, values)))
    }
}
