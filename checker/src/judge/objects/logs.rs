//! Logs with append, and reads of the whole log or at an offset.

use rustc_hash::{FxHashMap, FxHashSet};

use super::balance::named;
use super::{function, unwritten};
use crate::EventKind;
use crate::judge::explainer::Explainer;
use crate::judge::object::Object;
use crate::judge::parts::Intake;
use crate::model::{Log, LogOp};
use crate::recorded::{History, Recorded, Val, Values};
use crate::rules::{Kind, Ruling, Witness, log};
use crate::timed::Timed;

/// Logs with the functions `append`, `read` and `poll`. An append is answered with its offset or
/// null, a read with all values in order, and a poll of an offset with the value there, or null.
#[derive(Debug, Clone, Copy, Default)]
pub struct Logs {
    model: Log<Val>,
    /// Whether an answer is an offset even if it equals the appended value.
    has_offsets: bool,
}

type Op = LogOp<Val>;

/// Maximum number of values named in a sentence.
const MAX_SHOWN: usize = 8;
/// Maximum number of overlapping appends whose offsets can equal their values by chance: clients
/// cannot foresee offsets.
const MAX_OVERLAPPING: usize = 10;

impl Logs {
    /// Detects whether the answers to appends are offsets.
    ///
    /// Many clients repeat the value if there is no answer. Answers are taken for repeated values
    /// if all equal their values, and if they cannot be offsets, or only by an unlikely chance.
    pub(in crate::judge) fn of(history: &History) -> Self {
        let is_append = |op: &&Recorded| matches!(function(history, op), "append" | "send");
        let appends: Vec<&Recorded> = history.ops.iter().filter(is_append).collect();
        let mut counts: FxHashMap<Val, u32> = FxHashMap::default();
        for op in &appends {
            *counts.entry(op.key).or_default() += 1;
        }
        let is_answered = |op: &&&Recorded| op.end == EventKind::Ok && op.answer != Val::NULL;
        let mut answered = appends.iter().filter(is_answered);
        let mut offsets = answered.clone();
        let overlapping = appends.windows(2).filter(|pair| pair[1].call < pair[0].ret);
        let has_offsets = answered.any(|op| op.answer != op.argument)
            || (offsets.all(|op| offset(op.answer).is_some_and(|at| at < counts[&op.key]))
                && overlapping.count() <= MAX_OVERLAPPING);
        Self {
            has_offsets,
            ..Self::default()
        }
    }

    /// The offset in the answer to an append.
    fn answered(&self, history: &History, recorded: &Recorded) -> Result<Option<u32>, String> {
        let answer = recorded.answer;
        let is_repeated = answer == recorded.argument;
        match offset(answer) {
            _ if recorded.end != EventKind::Ok || answer == Val::NULL => Ok(None),
            _ if is_repeated && !self.has_offsets => Ok(None),
            None if !is_repeated => Err(format!(
                "an append must return its offset or null, got {}",
                history.values.show(answer)
            )),
            offset => Ok(offset),
        }
    }
}

fn offset(value: Val) -> Option<u32> {
    value.as_integer().and_then(|n| u32::try_from(n).ok())
}

impl Object for Logs {
    type Model = Log<Val>;

    fn noun(&self) -> &'static str {
        "log"
    }

    fn model(&self) -> &Log<Val> {
        &self.model
    }

    fn parse(
        &self,
        history: &History,
        recorded: &Recorded,
        intake: &mut Intake<'_, Op>,
    ) -> Result<(), String> {
        let is_ok = recorded.end == EventKind::Ok;
        let shown = |value| history.values.show(value);
        match function(history, recorded) {
            "append" | "send" => {
                intake.did_unless_failed(Op::Append {
                    value: recorded.argument,
                    offset: self.answered(history, recorded)?,
                });
            }
            "read" | "poll" if !is_ok => {}
            "read" => {
                let found = history.values.items(recorded.answer);
                let found = found.ok_or_else(|| {
                    let found = shown(recorded.answer);
                    format!("a log read must return a list, got {found}")
                })?;
                intake.did(Op::Read(found.into()));
            }
            "poll" => {
                let offset = offset(recorded.argument).ok_or_else(|| {
                    let asked = shown(recorded.argument);
                    format!("the value of a poll must be an offset, got {asked}")
                })?;
                let found = (recorded.answer != Val::NULL).then_some(recorded.answer);
                intake.did(Op::Poll { offset, found });
            }
            other => {
                return Err(format!(
                    "unknown log function `{other}` (expected append, read or poll)"
                ));
            }
        }
        Ok(())
    }

    fn rule(&self, ops: &[Timed<Op>], with_order: bool) -> Option<Ruling<Op>> {
        log::judge(ops, with_order)
    }

    fn rule_name(&self) -> &'static str {
        "places"
    }

    fn did(&self, op: &Op, values: &Values) -> String {
        let show = |value: &Val| values.show(*value);
        match op {
            Op::Append {
                value,
                offset: None,
            } => format!("appended {}", show(value)),
            Op::Append {
                value,
                offset: Some(offset),
            } => format!("appended {} at offset {offset}", show(value)),
            Op::Read(found) => {
                let mut sentences: Vec<String> = found.iter().take(MAX_SHOWN).map(show).collect();
                let more = found.len() - sentences.len();
                sentences.extend((more > 0).then(|| format!("... ({more} more)")));
                format!("read [{}]", sentences.join(", "))
            }
            Op::Poll {
                offset,
                found: Some(found),
            } => format!("found {} at offset {offset}", show(found)),
            Op::Poll { offset, .. } => format!("found nothing at offset {offset}"),
        }
    }

    fn why(&self, explainer: &Explainer<'_, Op>, witness: &Witness<Op>) -> (String, Vec<String>) {
        let all = explainer.by_call(&witness.ops);
        let (Some(first), Some(last)) = (witness.ops.get(..1), all.rchunks(1).next()) else {
            return (String::new(), Vec::new());
        };
        let never_appended;
        let (subject, problem) = match witness.kind {
            Kind::ThinAir => {
                let value = unwritten(self, explainer, first[0]);
                never_appended = format!("but {value} was never appended");
                (first, &*never_appended)
            }
            Kind::LongFork => (&all[..], "but one result must be a prefix of the other"),
            Kind::SamePlace => (&all[..], "which puts two values at the same offset"),
            Kind::TwoPlaces => (&all[..], "which puts one value at two offsets"),
            Kind::TooFar => (
                first,
                "but too few values were appended to reach that offset",
            ),
            Kind::FutureRead => (
                first,
                "which includes a value that had not been appended yet",
            ),
            Kind::OutOfOrder => (
                last,
                "which contradicts the real-time order of the operations",
            ),
            Kind::LostValue => (first, "but no offset is left for that value"),
            _ => (last, "but a value that was appended earlier is missing"),
        };
        let summary = format!("{}, {problem}.", explainer.describe_all(subject));
        let mut steps = explainer.sentences(&all, subject);
        steps.extend(misread(explainer.ops(), witness.kind));
        let reads = witness.ops.iter().rev().map(|op| explainer.op(*op));
        steps.extend(reads.into_iter().find_map(|read| missing(explainer, read)));
        (summary, steps)
    }

    fn state(&self, state: &Vec<Val>, _: &Values) -> Option<String> {
        state.is_empty().then(|| "was empty".to_owned())
    }

    fn reads<'a>(&self, op: &'a Op) -> &'a [Val] {
        match op {
            Op::Read(found) => found,
            Op::Poll { found, .. } => found.as_slice(),
            Op::Append { .. } => &[],
        }
    }

    fn writes(&self, op: &Op) -> Option<Val> {
        match op {
            Op::Append { value, .. } => Some(*value),
            _ => None,
        }
    }
}

/// Names all values that a read misses.
fn missing(explainer: &Explainer<'_, Op>, read: &Timed<Op>) -> Option<String> {
    let Op::Read(found) = &read.op else {
        return None;
    };
    let found: FxHashSet<Val> = found.iter().copied().collect();
    let missed = explainer.ops().iter().filter_map(|append| match append.op {
        Op::Append { value, .. } if append.precedes(read) => Some(value),
        _ => None,
    });
    let missed = missed.filter(|value| !found.contains(value)).collect();
    named(explainer.values(), missed, "are missing from the read")
}

/// A hint if the history was probably recorded wrongly.
fn misread(ops: &[Timed<Op>], kind: Kind) -> Option<String> {
    let is_about_places = matches!(kind, Kind::TooFar | Kind::SamePlace | Kind::TwoPlaces);
    let offsets = ops.iter().filter_map(|timed| match timed.op {
        Op::Append { offset, .. } => offset,
        Op::Poll { offset, found } => found.map(|_| offset),
        Op::Read(_) => None,
    });
    if is_about_places && offsets.min() == Some(1) {
        return Some(
            "Offsets start at 0, but the lowest offset in this history is 1. Check whether it was \
             recorded with 1-based offsets."
                .to_owned(),
        );
    }
    let mut answered = ops.iter().filter_map(|timed| match timed.op {
        Op::Append { value, offset } => Some((value, offset?)),
        _ => None,
    });
    let is_first = answered.next();
    let is_repeated = |(value, at): (Val, u32)| offset(value) == Some(at);
    (is_first.is_some_and(is_repeated) && answered.all(is_repeated)).then(|| {
        "Every append returned the appended value, which Splitbrain treated as an offset. If the \
         response only echoes the value, record `null` instead."
            .to_owned()
    })
}
