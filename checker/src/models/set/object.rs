//! Sets with single-element operations. Each element is checked as an independent object.

use crate::history::{EventKind, History, Op, TimedOp, Val, ValueTable};
use crate::linearizability::Model;
use crate::linearizability::explainer::{Explainer, Explanation};
use crate::linearizability::fast_path::{FastPathResult, Witness};
use crate::linearizability::object::Object;
use crate::linearizability::subhistory::OpSink;
use crate::models::set::fast_path;
use crate::models::set::spec::{SetElement, SetOp};
use crate::report::AnomalyKind;

/// Sets with the functions `add`, `remove` and `contains`, checked one element at a time.
#[derive(Debug, Clone, Copy, Default)]
pub struct Sets(SetElement);

impl Object for Sets {
    type Model = SetElement;

    fn type_name(&self) -> &'static str {
        "element"
    }

    fn model(&self) -> &SetElement {
        &self.0
    }

    fn parse(
        &self,
        history: &History,
        recorded: &Op,
        sink: &mut OpSink<'_, SetOp>,
    ) -> Result<(), String> {
        let Some(op) = parse_element_op(history, recorded)? else {
            return Ok(());
        };
        let element = recorded.argument;
        match recorded.outcome {
            EventKind::Fail => sink.push_failed_for_element(element, op),
            _ => sink.push_for_element(element, op),
        }
        Ok(())
    }

    fn fast_path(&self, ops: &[TimedOp<SetOp>], with_order: bool) -> Option<FastPathResult<SetOp>> {
        fast_path::check(ops, with_order)
    }

    fn fast_path_name(&self) -> &'static str {
        "phases"
    }

    fn describe_op(&self, op: &SetOp, _: &ValueTable) -> String {
        match op {
            SetOp::Add {
                was_new: Some(false),
            } => "tried to add the element but found it present",
            SetOp::Add { .. } => "added the element",
            SetOp::Remove {
                was_present: Some(false),
            } => "tried to remove the element but found it absent",
            SetOp::Remove { .. } => "removed the element",
            SetOp::Contains(true) => "found the element",
            SetOp::Contains(false) => "did not find the element",
        }
        .to_owned()
    }

    fn explain(&self, explainer: &Explainer<'_, SetOp>, witness: &Witness<SetOp>) -> Explanation {
        match (witness.kind, &witness.ops[..]) {
            (AnomalyKind::ThinAirRead, [found, ..]) => (
                format!("{}, but it was never added.", explainer.describe(*found)),
                Vec::new(),
            ),
            (AnomalyKind::DuplicateTake, [one, other, rest @ ..]) => (
                format!(
                    "{}, but it was added only once.",
                    explainer.describe_all(&[*one, *other])
                ),
                explainer.describe_each(rest, &[*one, *other]),
            ),
            (AnomalyKind::FutureRead | AnomalyKind::TakeBeforePut, [early, add]) => (
                format!(
                    "{} before {} added it.",
                    explainer.describe(*early),
                    explainer.op_label(*add)
                ),
                vec![explainer.describe_order(*early, *add)],
            ),
            (AnomalyKind::SeenAfterRemoval, all) => {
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
                            explainer.op_label(removal)
                        ),
                        vec![
                            explainer.describe_order(removal, seen),
                            "No operation added the element again.".to_owned().into(),
                        ],
                    ),
                    None => (explainer.describe_conflict(all), Vec::new()),
                }
            }
            (AnomalyKind::MissedValue, [missed, first, rest @ ..]) => (
                format!("{}, but it was in the set.", explainer.describe(*missed)),
                [
                    vec![explainer.describe_with_order(*first, *missed)],
                    explainer.describe_each(rest, &[*first]),
                    vec![
                        "No operation could have removed it in between."
                            .to_owned()
                            .into(),
                    ],
                ]
                .concat(),
            ),
            (_, all) => (explainer.describe_conflict(all), Vec::new()),
        }
    }

    /// Reports the presence of the element as the value `true`, since nothing else can be read.
    fn read_values<'a>(&self, op: &'a SetOp) -> &'a [Val] {
        if requires_presence(op) {
            &[Val::TRUE]
        } else {
            &[]
        }
    }

    fn written_value(&self, op: &SetOp) -> Option<Val> {
        matches!(op, SetOp::Add { .. }).then_some(Val::TRUE)
    }

    fn describe_state(&self, is_present: &bool, _: &ValueTable) -> Option<String> {
        let presence = if *is_present { "present" } else { "absent" };
        Some(format!("was {presence}"))
    }
}

/// Parses an `add`, `remove` or `contains`. Returns `None` for a `contains` that did not succeed.
///
/// # Errors
///
/// Fails if the function is unknown, or if `contains` did not return a boolean.
pub(super) fn parse_element_op(history: &History, recorded: &Op) -> Result<Option<SetOp>, String> {
    let changed = parse_changed_flag(recorded);
    Ok(Some(match history.function_name(recorded) {
        "add" | "insert" => SetOp::Add { was_new: changed },
        "remove" | "delete" => SetOp::Remove {
            was_present: changed,
        },
        "contains" if recorded.outcome != EventKind::Ok => return Ok(None),
        "contains" => SetOp::Contains(as_bool(recorded.response).ok_or_else(|| {
            let formatted = history.values.display(recorded.response);
            format!("`contains` must return true or false, got {formatted}")
        })?),
        other => {
            return Err(format!(
                "unknown set function `{other}` (expected add, remove, contains or read)"
            ));
        }
    }))
}

/// Returns whether `op` is legal only while the element is in the set.
pub(super) fn requires_presence(op: &SetOp) -> bool {
    SetElement.step(&false, op).is_none()
}

/// Returns whether the operation changed the set, if its response reports that.
///
/// A response equal to the argument is ignored: some histories echo the element, which may itself
/// be a boolean.
pub(crate) fn parse_changed_flag(recorded: &Op) -> Option<bool> {
    as_bool(recorded.response).filter(|_| recorded.response != recorded.argument)
}

fn as_bool(value: Val) -> Option<bool> {
    match value {
        Val::TRUE => Some(true),
        Val::FALSE => Some(false),
        _ => None,
    }
}
