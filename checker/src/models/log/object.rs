//! Parses the operations of append-only logs from a history and explains their violations.

use rustc_hash::{FxHashMap, FxHashSet};

use crate::history::{EventKind, History, Op, TimedOp, Val, ValueTable};
use crate::linearizability::explainer::{Explainer, Explanation};
use crate::linearizability::fast_path::{FastPathResult, Witness};
use crate::linearizability::object::Object;
use crate::linearizability::subhistory::OpSink;
use crate::models::container::value_counts::summarize_values;
use crate::models::format_unwritten_value;
use crate::models::log::fast_path;
use crate::models::log::spec::{Log, LogOp};
use crate::report::{AnomalyKind, Step};

/// Logs with the functions `append`, `read` and `poll`. An append returns its offset or null. A
/// read returns all values in order. A poll returns the value at an offset, or null.
#[derive(Debug, Clone, Copy, Default)]
pub struct Logs {
    model: Log<Val>,
    /// Whether the response to an append is an offset even when it equals the appended value.
    has_offsets: bool,
}

type ModelOp = LogOp<Val>;

/// Maximum number of values listed in one message.
const MAX_LISTED_VALUES: usize = 8;
/// Maximum number of overlapping appends for which responses that all equal their values still
/// count as offsets. Clients cannot predict the offsets of concurrent appends, so with more
/// overlaps the responses must be echoes of the values.
const MAX_OVERLAPPING_APPENDS: usize = 10;

impl Logs {
    /// Creates logs for a history, detecting whether its appends return offsets.
    ///
    /// Many clients echo the appended value when there is no offset to return. Responses are
    /// treated as echoes if they all equal their values, and they are either impossible as offsets
    /// or an unlikely coincidence.
    pub(crate) fn from_history(history: &History) -> Self {
        let is_append = |op: &&Op| matches!(history.function_name(op), "append" | "send");
        let appends: Vec<&Op> = history.ops.iter().filter(is_append).collect();
        let mut counts: FxHashMap<Val, u32> = FxHashMap::default();
        for op in &appends {
            *counts.entry(op.key).or_default() += 1;
        }
        let has_response = |op: &&&Op| op.outcome == EventKind::Ok && op.response != Val::NULL;
        let mut responses = appends.iter().filter(has_response);
        let mut offsets = responses.clone();
        let overlapping = appends.windows(2).filter(|pair| pair[1].call < pair[0].ret);
        let has_offsets = responses.any(|op| op.response != op.argument)
            || (offsets.all(|op| to_offset(op.response).is_some_and(|at| at < counts[&op.key]))
                && overlapping.count() <= MAX_OVERLAPPING_APPENDS);
        Self {
            has_offsets,
            ..Self::default()
        }
    }

    /// Parses the offset in the response to an append, if there is one.
    fn parse_append_offset(&self, history: &History, recorded: &Op) -> Result<Option<u32>, String> {
        let response = recorded.response;
        let is_echo = response == recorded.argument;
        match to_offset(response) {
            _ if recorded.outcome != EventKind::Ok || response == Val::NULL => Ok(None),
            _ if is_echo && !self.has_offsets => Ok(None),
            None if !is_echo => Err(format!(
                "an append must return its offset or null, got {}",
                history.values.display(response)
            )),
            offset => Ok(offset),
        }
    }
}

fn to_offset(value: Val) -> Option<u32> {
    value.as_integer().and_then(|n| u32::try_from(n).ok())
}

impl Object for Logs {
    type Model = Log<Val>;

    fn type_name(&self) -> &'static str {
        "log"
    }

    fn model(&self) -> &Log<Val> {
        &self.model
    }

    fn parse(
        &self,
        history: &History,
        recorded: &Op,
        sink: &mut OpSink<'_, ModelOp>,
    ) -> Result<(), String> {
        let is_ok = recorded.outcome == EventKind::Ok;
        let format_value = |value| history.values.display(value);
        match history.function_name(recorded) {
            "append" | "send" => {
                sink.push_by_outcome(ModelOp::Append {
                    value: recorded.argument,
                    offset: self.parse_append_offset(history, recorded)?,
                });
            }
            "read" | "poll" if !is_ok => {}
            "read" => {
                let found = history.values.collection_items(recorded.response);
                let found = found.ok_or_else(|| {
                    let found = format_value(recorded.response);
                    format!("a log read must return a list, got {found}")
                })?;
                sink.push(ModelOp::Read(found.into()));
            }
            "poll" => {
                let offset = to_offset(recorded.argument).ok_or_else(|| {
                    let argument = format_value(recorded.argument);
                    format!("the value of a poll must be an offset, got {argument}")
                })?;
                let found = (recorded.response != Val::NULL).then_some(recorded.response);
                sink.push(ModelOp::Poll {
                    offset,
                    value: found,
                });
            }
            other => {
                return Err(format!(
                    "unknown log function `{other}` (expected append, read or poll)"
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
        "places"
    }

    fn format_state(&self, state: &Vec<Val>, history: &History) -> Option<String> {
        Some(crate::models::format_values(state.iter(), history))
    }

    fn describe_op(&self, op: &ModelOp, values: &ValueTable) -> String {
        let show = |value: &Val| values.display(*value);
        match op {
            ModelOp::Append {
                value,
                offset: None,
            } => format!("appended {}", show(value)),
            ModelOp::Append {
                value,
                offset: Some(offset),
            } => format!("appended {} at offset {offset}", show(value)),
            ModelOp::Read(found) => {
                let mut items: Vec<String> =
                    found.iter().take(MAX_LISTED_VALUES).map(show).collect();
                let more = found.len() - items.len();
                items.extend((more > 0).then(|| format!("... ({more} more)")));
                format!("read [{}]", items.join(", "))
            }
            ModelOp::Poll {
                offset,
                value: Some(found),
            } => format!("found {} at offset {offset}", show(found)),
            ModelOp::Poll { offset, .. } => format!("found nothing at offset {offset}"),
        }
    }

    fn explain(
        &self,
        explainer: &Explainer<'_, ModelOp>,
        witness: &Witness<ModelOp>,
    ) -> Explanation {
        let all = explainer.sorted_by_call(&witness.ops);
        let (Some(first), Some(last)) = (witness.ops.get(..1), all.rchunks(1).next()) else {
            return (String::new(), Vec::new());
        };
        let never_appended;
        let (subject, problem) = match witness.kind {
            AnomalyKind::ThinAirRead => {
                let value = format_unwritten_value(self, explainer, first[0]);
                never_appended = format!("but {value} was never appended");
                (first, &*never_appended)
            }
            AnomalyKind::LongFork => (&all[..], "but one result must be a prefix of the other"),
            AnomalyKind::DuplicateOffset => (&all[..], "which puts two values at the same offset"),
            AnomalyKind::ValueAtTwoOffsets => (&all[..], "which puts one value at two offsets"),
            AnomalyKind::OffsetOutOfRange => (
                first,
                "but too few values were appended to reach that offset",
            ),
            AnomalyKind::FutureRead => (
                first,
                "which includes a value that had not been appended yet",
            ),
            AnomalyKind::OutOfOrder => (
                last,
                "which contradicts the real-time order of the operations",
            ),
            AnomalyKind::LostValue => (first, "but no offset is left for that value"),
            _ => (last, "but a value that was appended earlier is missing"),
        };
        let summary = format!("{}, {problem}.", explainer.describe_all(subject));
        let mut steps = explainer.describe_each(&all, subject);
        steps.extend(recording_hint(explainer.ops(), witness.kind).map(Step::from));
        let reads = witness.ops.iter().rev().map(|op| explainer.op(*op));
        steps.extend(
            reads
                .into_iter()
                .find_map(|read| describe_missing_values(explainer, read))
                .map(Step::from),
        );
        (summary, steps)
    }

    fn describe_state(&self, state: &Vec<Val>, _: &ValueTable) -> Option<String> {
        state.is_empty().then(|| "was empty".to_owned())
    }

    fn read_values<'a>(&self, op: &'a ModelOp) -> &'a [Val] {
        match op {
            ModelOp::Read(found) => found,
            ModelOp::Poll { value: found, .. } => found.as_slice(),
            ModelOp::Append { .. } => &[],
        }
    }

    fn written_value(&self, op: &ModelOp) -> Option<Val> {
        match op {
            ModelOp::Append { value, .. } => Some(*value),
            _ => None,
        }
    }
}

/// Returns a message that lists the values missing from a read, if there are at least two.
fn describe_missing_values(
    explainer: &Explainer<'_, ModelOp>,
    read: &TimedOp<ModelOp>,
) -> Option<String> {
    let ModelOp::Read(found) = &read.op else {
        return None;
    };
    let found: FxHashSet<Val> = found.iter().copied().collect();
    let missed = explainer.ops().iter().filter_map(|append| match append.op {
        ModelOp::Append { value, .. } if append.precedes(read) => Some(value),
        _ => None,
    });
    let missed = missed.filter(|value| !found.contains(value)).collect();
    summarize_values(explainer.values(), missed, "are missing from the read")
}

/// Returns a hint if the history was probably recorded with 1-based offsets, or with echoed values
/// in place of offsets.
fn recording_hint(ops: &[TimedOp<ModelOp>], kind: AnomalyKind) -> Option<String> {
    let is_offset_anomaly = matches!(
        kind,
        AnomalyKind::OffsetOutOfRange
            | AnomalyKind::DuplicateOffset
            | AnomalyKind::ValueAtTwoOffsets
    );
    let offsets = ops.iter().filter_map(|timed| match timed.op {
        ModelOp::Append { offset, .. } => offset,
        ModelOp::Poll {
            offset,
            value: found,
        } => found.map(|_| offset),
        ModelOp::Read(_) => None,
    });
    if is_offset_anomaly && offsets.min() == Some(1) {
        return Some(
            "Offsets start at 0, but the lowest offset in this history is 1. Check whether it was \
             recorded with 1-based offsets."
                .to_owned(),
        );
    }
    let mut appends = ops.iter().filter_map(|timed| match timed.op {
        ModelOp::Append { value, offset } => Some((value, offset?)),
        _ => None,
    });
    let first = appends.next();
    let is_echo = |(value, at): (Val, u32)| to_offset(value) == Some(at);
    (first.is_some_and(is_echo) && appends.all(is_echo)).then(|| {
        "Every append returned the appended value, which Splitbrain treated as an offset. If the \
         response only echoes the value, record `null` instead."
            .to_owned()
    })
}
