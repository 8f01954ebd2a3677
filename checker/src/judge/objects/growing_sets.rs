//! Grow-only sets that are read whole.

use rustc_hash::FxHashSet;

use super::balance::named;
use super::{function, unwritten};
use crate::EventKind;
use crate::judge::explainer::Explainer;
use crate::judge::object::Object;
use crate::judge::parts::Intake;
use crate::model::{GrowingSet, GrowingSetOp};
use crate::recorded::{History, Recorded, Val, Values};
use crate::rules::{Kind, Ruling, Witness, grow_set};
use crate::timed::Timed;

/// Grow-only sets with the functions `add` and `read`.
#[derive(Debug, Clone, Copy, Default)]
pub struct GrowingSets(GrowingSet<Val>);

type Op = GrowingSetOp<Val>;

/// Maximum number of values named in a sentence.
const MAX_SHOWN: usize = 8;

impl Object for GrowingSets {
    type Model = GrowingSet<Val>;

    fn noun(&self) -> &'static str {
        "set"
    }

    fn model(&self) -> &GrowingSet<Val> {
        &self.0
    }

    fn parse(
        &self,
        history: &History,
        recorded: &Recorded,
        intake: &mut Intake<'_, Op>,
    ) -> Result<(), String> {
        match function(history, recorded) {
            "add" | "broadcast" => intake.did_unless_failed(Op::Add(recorded.argument)),
            "read" | "r" if recorded.end == EventKind::Ok => {
                intake.did(Op::Read(set_of(history, recorded.answer)?));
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

    fn rule(&self, ops: &[Timed<Op>], with_order: bool) -> Option<Ruling<Op>> {
        grow_set::judge(ops, with_order)
    }

    fn rule_name(&self) -> &'static str {
        "snapshots"
    }

    fn did(&self, op: &Op, values: &Values) -> String {
        match op {
            Op::Add(value) => format!("added {}", values.show(*value)),
            Op::Read(found) => format!("read {}", shown(found, values)),
        }
    }

    fn why(&self, explainer: &Explainer<'_, Op>, witness: &Witness<Op>) -> (String, Vec<String>) {
        let (summary, mut steps) = why_of_one(explainer, witness);
        let last = witness.ops.iter().max_by_key(|op| explainer.op(**op).call);
        steps.extend(last.into_iter().flat_map(|op| wrong_values(explainer, *op)));
        (summary, steps)
    }

    fn reads<'a>(&self, op: &'a Op) -> &'a [Val] {
        match op {
            Op::Read(found) => found,
            Op::Add(_) => &[],
        }
    }

    fn writes(&self, op: &Op) -> Option<Val> {
        match op {
            Op::Add(value) => Some(*value),
            Op::Read(_) => None,
        }
    }
}

/// Explains the witness of a rule, which concerns one value or two.
fn why_of_one(explainer: &Explainer<'_, Op>, witness: &Witness<Op>) -> (String, Vec<String>) {
    let values = explainer.values();
    let of_proof: Vec<Val> = witness
        .proof
        .iter()
        .flat_map(|timed| match &timed.op {
            Op::Add(value) => vec![*value],
            Op::Read(found) => found.to_vec(),
        })
        .collect();
    let has = |op: u32, value: &Val| match &explainer.op(op).op {
        Op::Read(found) => found.binary_search(value).is_ok(),
        Op::Add(added) => added == value,
    };
    let only = |one: u32, other: u32| {
        let only = |value: &&Val| has(one, value) && !has(other, value);
        of_proof.iter().find(only).map(|value| values.show(*value))
    };
    match (witness.kind, &witness.ops[..]) {
        (Kind::ThinAir, [read, ..]) => (
            format!(
                "{}, but {} was never added.",
                explainer.describe(*read),
                unwritten(&GrowingSets::default(), explainer, *read)
            ),
            Vec::new(),
        ),
        (Kind::LongFork, [one, other]) => (
            format!(
                "{}, but one result must be a subset of the other.",
                explainer.describe_all(&witness.ops)
            ),
            vec![format!(
                "Only {} contains {}, and only {} contains {}.",
                explainer.name(*one),
                only(*one, *other).unwrap_or_default(),
                explainer.name(*other),
                only(*other, *one).unwrap_or_default()
            )],
        ),
        (Kind::FutureRead, [read, add]) => (
            format!(
                "{} before {}.",
                explainer.describe(*read),
                explainer.describe(*add)
            ),
            vec![explainer.before(*read, *add)],
        ),
        (Kind::StaleRead, [between, later, earlier]) => (
            format!(
                "{}, which contains {} but not {}.",
                explainer.describe(*between),
                only(*earlier, *later).unwrap_or_default(),
                only(*later, *earlier).unwrap_or_default()
            ),
            explainer.sequence(&[*later, *earlier]),
        ),
        (Kind::StaleRead, [later, earlier]) => (
            format!(
                "{}, but the result should contain {}.",
                explainer.describe(*earlier),
                only(*later, *earlier).unwrap_or_default()
            ),
            vec![explainer.did_before(*later, *earlier)],
        ),
        (_, all) => (explainer.together(all), Vec::new()),
    }
}

/// Names all values that a read misses, and all that it has out of thin air.
fn wrong_values(explainer: &Explainer<'_, Op>, read: u32) -> Vec<String> {
    let timed = explainer.op(read);
    let Op::Read(found) = &timed.op else {
        return Vec::new();
    };
    let adds = explainer.ops().iter().filter_map(|add| match add.op {
        Op::Add(value) => Some((value, add.precedes(timed))),
        Op::Read(_) => None,
    });
    let adds: Vec<(Val, bool)> = adds.collect();
    let is_missed =
        |(value, is_before): &&(Val, bool)| *is_before && found.binary_search(value).is_err();
    let missed = adds.iter().filter(is_missed).map(|(value, _)| *value);
    let added: FxHashSet<Val> = adds.iter().map(|(value, _)| *value).collect();
    let thin_air = found.iter().copied().filter(|value| !added.contains(value));
    let sentences = [
        named(
            explainer.values(),
            missed.collect(),
            "are missing from the read",
        ),
        named(
            explainer.values(),
            thin_air.collect(),
            "were read but never added",
        ),
    ];
    sentences.into_iter().flatten().collect()
}

/// The value of a read: sorted, without duplicates.
pub(super) fn set_of(history: &History, answer: Val) -> Result<Box<[Val]>, String> {
    let Some(found) = history.values.items(answer) else {
        let shown = history.values.show(answer);
        return Err(format!("a set read must return a list, got {shown}"));
    };
    let mut found = found.to_vec();
    found.sort_unstable();
    if found.windows(2).any(|pair| pair[0] == pair[1]) {
        return Err("a set read must not contain duplicate values".to_owned());
    }
    Ok(found.into())
}

/// Formats a set for a sentence, truncated if it is long.
pub(super) fn shown(found: &[Val], values: &Values) -> String {
    let mut sentences: Vec<String> = found.iter().map(|value| values.show(*value)).collect();
    let more = sentences.len().saturating_sub(MAX_SHOWN);
    if more > 0 {
        sentences.truncate(MAX_SHOWN);
        sentences.push(format!("... ({more} more)"));
    }
    format!("[{}]", sentences.join(", "))
}
