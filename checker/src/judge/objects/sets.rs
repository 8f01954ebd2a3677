//! Sets with operations on single elements: each element is judged by itself.

use super::function;
use crate::EventKind;
use crate::judge::explainer::Explainer;
use crate::judge::object::Object;
use crate::judge::parts::Intake;
use crate::model::{Model, SetElement, SetOp};
use crate::recorded::{History, Recorded, Val, Values};
use crate::rules::{Kind, Ruling, Witness, set};
use crate::timed::Timed;

/// Sets with the functions `add`, `remove` and `contains`.
#[derive(Debug, Clone, Copy, Default)]
pub struct Sets(SetElement);

impl Object for Sets {
    type Model = SetElement;

    fn noun(&self) -> &'static str {
        "element"
    }

    fn model(&self) -> &SetElement {
        &self.0
    }

    fn parse(
        &self,
        history: &History,
        recorded: &Recorded,
        intake: &mut Intake<'_, SetOp>,
    ) -> Result<(), String> {
        let Some(op) = parse_element_op(history, recorded)? else {
            return Ok(());
        };
        let element = recorded.argument;
        match recorded.end {
            EventKind::Fail => intake.failed_to(element, op),
            _ => intake.did_to(element, op),
        }
        Ok(())
    }

    fn rule(&self, ops: &[Timed<SetOp>], with_order: bool) -> Option<Ruling<SetOp>> {
        set::judge(ops, with_order)
    }

    fn rule_name(&self) -> &'static str {
        "phases"
    }

    fn did(&self, op: &SetOp, _: &Values) -> String {
        match op {
            SetOp::Add {
                was_new: Some(false),
            } => "tried to add the element but found it present",
            SetOp::Add { .. } => "added the element",
            SetOp::Remove {
                was_there: Some(false),
            } => "tried to remove the element but found it absent",
            SetOp::Remove { .. } => "removed the element",
            SetOp::Contains(true) => "found the element",
            SetOp::Contains(false) => "did not find the element",
        }
        .to_owned()
    }

    fn why(
        &self,
        explainer: &Explainer<'_, SetOp>,
        witness: &Witness<SetOp>,
    ) -> (String, Vec<String>) {
        match (witness.kind, &witness.ops[..]) {
            (Kind::ThinAir, [found, ..]) => (
                format!("{}, but it was never added.", explainer.describe(*found)),
                Vec::new(),
            ),
            (Kind::TakenTwice, [one, other, rest @ ..]) => (
                format!(
                    "{}, but it was added only once.",
                    explainer.describe_all(&[*one, *other])
                ),
                explainer.sentences(rest, &[*one, *other]),
            ),
            (Kind::FutureRead | Kind::TakenEarly, [early, add]) => (
                format!(
                    "{} before {} added it.",
                    explainer.describe(*early),
                    explainer.name(*add)
                ),
                vec![explainer.before(*early, *add)],
            ),
            (Kind::SeenAfterRemoval, all) => {
                let is_removal = |op: &u32| matches!(explainer.op(*op).op, SetOp::Remove { .. });
                let removals = all.iter().copied().filter(is_removal);
                let mut pairs =
                    removals.flat_map(|removal| all.iter().map(move |op| (removal, *op)));
                let follows = |(removal, seen): &(u32, u32)| {
                    explainer.op(*removal).precedes(explainer.op(*seen)) && !is_removal(seen)
                };
                match pairs.find(follows) {
                    Some((removal, seen)) => (
                        format!(
                            "{} after {} had removed it.",
                            explainer.describe(seen),
                            explainer.name(removal)
                        ),
                        vec![
                            explainer.before(removal, seen),
                            "No operation added the element again.".to_owned(),
                        ],
                    ),
                    None => (explainer.together(all), Vec::new()),
                }
            }
            (Kind::MissedValue, [missed, first, rest @ ..]) => (
                format!("{}, but it was in the set.", explainer.describe(*missed)),
                [
                    vec![explainer.did_before(*first, *missed)],
                    explainer.sentences(rest, &[*first]),
                    vec!["No operation could have removed it in between.".to_owned()],
                ]
                .concat(),
            ),
            (_, all) => (explainer.together(all), Vec::new()),
        }
    }

    /// The presence of the element is all that can be read.
    fn reads<'a>(&self, op: &'a SetOp) -> &'a [Val] {
        if needs_element(op) { &[Val::TRUE] } else { &[] }
    }

    fn writes(&self, op: &SetOp) -> Option<Val> {
        matches!(op, SetOp::Add { .. }).then_some(Val::TRUE)
    }

    fn state(&self, is_there: &bool, _: &Values) -> Option<String> {
        let word = if *is_there { "present" } else { "absent" };
        Some(format!("was {word}"))
    }
}

/// Parses an operation on the element in its argument. Returns nothing if it gives no information.
pub(super) fn parse_element_op(
    history: &History,
    recorded: &Recorded,
) -> Result<Option<SetOp>, String> {
    let was = reported_change(recorded);
    Ok(Some(match function(history, recorded) {
        "add" | "insert" => SetOp::Add { was_new: was },
        "remove" | "delete" => SetOp::Remove { was_there: was },
        "contains" if recorded.end != EventKind::Ok => return Ok(None),
        "contains" => SetOp::Contains(as_bool(recorded.answer).ok_or_else(|| {
            let shown = history.values.show(recorded.answer);
            format!("`contains` must return true or false, got {shown}")
        })?),
        other => {
            return Err(format!(
                "unknown set function `{other}` (expected add, remove, contains or read)"
            ));
        }
    }))
}

/// Whether it is possible only if the element is present.
pub(super) fn needs_element(op: &SetOp) -> bool {
    SetElement.step(&false, op).is_none()
}

/// Whether the operation changed the set, if that was answered. Histories without such answers
/// repeat the value, which may be true itself.
pub(in crate::judge) fn reported_change(recorded: &Recorded) -> Option<bool> {
    as_bool(recorded.answer).filter(|_| recorded.answer != recorded.argument)
}

fn as_bool(value: Val) -> Option<bool> {
    match value {
        Val::TRUE => Some(true),
        Val::FALSE => Some(false),
        _ => None,
    }
}
