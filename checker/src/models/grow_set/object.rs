//! Parses grow-only set (G-Set) operations from a history and explains their violations.

use rustc_hash::FxHashSet;

use crate::history::{EventKind, History, Op, TimedOp, Val, ValueTable};
use crate::linearizability::explainer::{Explainer, Explanation};
use crate::linearizability::fast_path::{FastPathResult, Witness};
use crate::linearizability::object::Object;
use crate::linearizability::subhistory::OpSink;
use crate::models::container::value_counts::summarize_values;
use crate::models::format_unwritten_value;
use crate::models::grow_set::fast_path;
use crate::models::grow_set::spec::{GrowOnlySet, GrowOnlySetOp};
use crate::report::{AnomalyKind, Step};

/// Grow-only sets with the functions `add` and `read`.
#[derive(Debug, Clone, Copy, Default)]
pub struct GrowOnlySets(GrowOnlySet<Val>);

type ModelOp = GrowOnlySetOp<Val>;

/// Maximum number of values listed in one message.
const MAX_LISTED_VALUES: usize = 8;

impl Object for GrowOnlySets {
    type Model = GrowOnlySet<Val>;

    fn type_name(&self) -> &'static str {
        "set"
    }

    fn model(&self) -> &GrowOnlySet<Val> {
        &self.0
    }

    fn parse(
        &self,
        history: &History,
        recorded: &Op,
        sink: &mut OpSink<'_, ModelOp>,
    ) -> Result<(), String> {
        match history.function_name(recorded) {
            "add" | "broadcast" => sink.push_by_outcome(ModelOp::Add(recorded.argument)),
            "read" | "r" if recorded.outcome == EventKind::Ok => {
                sink.push(ModelOp::Read(parse_set(history, recorded.response)?));
            }
            "read" | "r" => {}
            other => {
                return Err(format!(
                    "unknown grow-only set function `{other}` (expected add or read)"
                ));
            }
        }
        Ok(())
    }

    fn fast_path(
        &self,
        ops: &[TimedOp<ModelOp>],
        with_order: bool,
    ) -> Option<FastPathResult<ModelOp>> {
        fast_path::check(ops, with_order)
    }

    fn fast_path_name(&self) -> &'static str {
        "snapshots"
    }

    fn format_state(&self, state: &Vec<Val>, history: &History) -> Option<String> {
        Some(crate::models::format_values(state.iter(), history))
    }

    fn describe_op(&self, op: &ModelOp, values: &ValueTable) -> String {
        match op {
            ModelOp::Add(value) => format!("added {}", values.display(*value)),
            ModelOp::Read(found) => format!("read {}", format_set(found, values)),
        }
    }

    fn explain(
        &self,
        explainer: &Explainer<'_, ModelOp>,
        witness: &Witness<ModelOp>,
    ) -> Explanation {
        let (summary, mut steps) = explain_witness(explainer, witness);
        let last = witness.ops.iter().max_by_key(|op| explainer.op(**op).call);
        steps.extend(
            last.into_iter()
                .flat_map(|op| describe_wrong_values(explainer, *op))
                .map(Step::from),
        );
        (summary, steps)
    }

    fn read_values<'a>(&self, op: &'a ModelOp) -> &'a [Val] {
        match op {
            ModelOp::Read(found) => found,
            ModelOp::Add(_) => &[],
        }
    }

    fn written_value(&self, op: &ModelOp) -> Option<Val> {
        match op {
            ModelOp::Add(value) => Some(*value),
            ModelOp::Read(_) => None,
        }
    }
}

/// Explains the witness itself, which involves one or two values.
fn explain_witness(explainer: &Explainer<'_, ModelOp>, witness: &Witness<ModelOp>) -> Explanation {
    let values = explainer.values();
    let witness_values: Vec<Val> = witness
        .subhistory
        .iter()
        .flat_map(|timed| match &timed.op {
            ModelOp::Add(value) => vec![*value],
            ModelOp::Read(found) => found.to_vec(),
        })
        .collect();
    let has = |op: u32, value: &Val| match &explainer.op(op).op {
        ModelOp::Read(found) => found.binary_search(value).is_ok(),
        ModelOp::Add(added) => added == value,
    };
    let first_difference = |one: u32, other: u32| {
        let is_only_in_one = |value: &&Val| has(one, value) && !has(other, value);
        witness_values
            .iter()
            .find(is_only_in_one)
            .map(|value| values.display(*value))
    };
    match (witness.kind, &witness.ops[..]) {
        (AnomalyKind::ThinAirRead, [read, ..]) => {
            let value = format_unwritten_value(&GrowOnlySets::default(), explainer, *read);
            let read = explainer.describe(*read);
            (format!("{read}, but {value} was never added."), Vec::new())
        }
        (AnomalyKind::LongFork, [one, other]) => (
            format!(
                "{}, but one result must be a subset of the other.",
                explainer.describe_all(&witness.ops)
            ),
            vec![
                format!(
                    "Only {} contains {}, and only {} contains {}.",
                    explainer.op_label(*one),
                    first_difference(*one, *other).unwrap_or_default(),
                    explainer.op_label(*other),
                    first_difference(*other, *one).unwrap_or_default()
                )
                .into(),
            ],
        ),
        (AnomalyKind::FutureRead, [read, add]) => (
            format!(
                "{} before {}.",
                explainer.describe(*read),
                explainer.describe(*add)
            ),
            vec![explainer.describe_order(*read, *add)],
        ),
        (AnomalyKind::StaleRead, [between, later, earlier]) => (
            format!(
                "{}, which contains {} but not {}.",
                explainer.describe(*between),
                first_difference(*earlier, *later).unwrap_or_default(),
                first_difference(*later, *earlier).unwrap_or_default()
            ),
            explainer.describe_sequence(&[*later, *earlier]),
        ),
        (AnomalyKind::StaleRead, [later, earlier]) => (
            format!(
                "{}, but the result should contain {}.",
                explainer.describe(*earlier),
                first_difference(*later, *earlier).unwrap_or_default()
            ),
            vec![explainer.describe_with_order(*later, *earlier)],
        ),
        (_, all) => (explainer.describe_conflict(all), Vec::new()),
    }
}

/// Returns messages that list the values missing from a read, and the values in it that were never
/// added.
fn describe_wrong_values(explainer: &Explainer<'_, ModelOp>, read: u32) -> Vec<String> {
    let timed = explainer.op(read);
    let ModelOp::Read(found) = &timed.op else {
        return Vec::new();
    };
    let adds = explainer.ops().iter().filter_map(|add| match add.op {
        ModelOp::Add(value) => Some((value, add.precedes(timed))),
        ModelOp::Read(_) => None,
    });
    let adds: Vec<(Val, bool)> = adds.collect();
    let is_missed =
        |(value, is_before): &&(Val, bool)| *is_before && found.binary_search(value).is_err();
    let missed = adds.iter().filter(is_missed).map(|(value, _)| *value);
    let added: FxHashSet<Val> = adds.iter().map(|(value, _)| *value).collect();
    let thin_air = found.iter().copied().filter(|value| !added.contains(value));
    let messages = [
        summarize_values(
            explainer.values(),
            missed.collect(),
            "are missing from the read",
        ),
        summarize_values(
            explainer.values(),
            thin_air.collect(),
            "were read but never added",
        ),
    ];
    messages.into_iter().flatten().collect()
}

/// Parses the response to a set read into a sorted list.
///
/// # Errors
///
/// Fails if the response is not a list or contains duplicates.
pub(crate) fn parse_set(history: &History, response: Val) -> Result<Box<[Val]>, String> {
    let Some(found) = history.values.collection_items(response) else {
        let shown = history.values.display(response);
        return Err(format!("a set read must return a list, got {shown}"));
    };
    let mut found = found.to_vec();
    found.sort_unstable();
    if found.windows(2).any(|pair| pair[0] == pair[1]) {
        return Err("a set read must not contain duplicate values".to_owned());
    }
    Ok(found.into())
}

/// Formats a set for a message, truncating it after `MAX_LISTED_VALUES` values.
pub(crate) fn format_set(found: &[Val], values: &ValueTable) -> String {
    let mut items: Vec<String> = found.iter().map(|value| values.display(*value)).collect();
    let more = items.len().saturating_sub(MAX_LISTED_VALUES);
    if more > 0 {
        items.truncate(MAX_LISTED_VALUES);
        items.push(format!("... ({more} more)"));
    }
    format!("[{}]", items.join(", "))
}
