//! Parses the operations of last-writer-wins and multi-value registers from a history and explains
//! their violations.

use serde_json::Value;

use crate::history::{EventKind, History, Op, TimedOp, Val, ValueTable, json_integer};
use crate::linearizability::explainer::{Explainer, Explanation};
use crate::linearizability::fast_path::{FastPathResult, Witness};
use crate::linearizability::object::Object;
use crate::linearizability::subhistory::OpSink;
use crate::models::versioned::mv_precheck::is_covered;
use crate::models::versioned::mv_register::VectorClock;
use crate::models::versioned::spec::{
    LwwEntry, LwwModel, MultiValueEntry, MultiValueModel, VersionedOp,
};
use crate::models::versioned::{lww_fast_path, mv_precheck};
use crate::report::AnomalyKind;

/// Last-writer-wins registers: `write` and `read` have the value `[value, timestamp]`.
#[derive(Debug, Clone, Copy, Default)]
pub struct LwwRegisters(LwwModel<TimestampedValue>);

/// A value and its timestamp, in the form in which the history recorded them.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TimestampedValue {
    value: Val,
    timestamp: Val,
}

type StampedOp = VersionedOp<LwwEntry<TimestampedValue>, Option<LwwEntry<TimestampedValue>>>;
type ClockedOp = VersionedOp<MultiValueEntry<Val>, Vec<MultiValueEntry<Val>>>;

/// Multi-value registers: `write` takes `[value, clock]`, where the vector clock is a list of
/// integers, and `read` returns a list of such pairs.
#[derive(Debug, Clone, Copy, Default)]
pub struct MvRegisters(MultiValueModel<Val>);

impl Object for LwwRegisters {
    type Model = LwwModel<TimestampedValue>;

    fn type_name(&self) -> &'static str {
        "register"
    }

    fn model(&self) -> &LwwModel<TimestampedValue> {
        &self.0
    }

    fn parse(
        &self,
        history: &History,
        recorded: &Op,
        sink: &mut OpSink<'_, StampedOp>,
    ) -> Result<(), String> {
        match history.function_name(recorded) {
            "write" => {
                let version = parse_timestamped(history, recorded.argument)?;
                sink.push_by_outcome(VersionedOp::Write(version));
            }
            "read" if recorded.outcome != EventKind::Ok => {}
            "read" if recorded.response == Val::NULL => sink.push(VersionedOp::Read(None)),
            "read" => {
                let version = parse_timestamped(history, recorded.response)?;
                sink.push(VersionedOp::Read(Some(version)));
            }
            other => return Err(unknown_function_error(other)),
        }
        Ok(())
    }

    fn fast_path(
        &self,
        ops: &[TimedOp<StampedOp>],
        with_order: bool,
    ) -> Option<FastPathResult<StampedOp>> {
        lww_fast_path::check(ops, with_order)
    }

    fn fast_path_name(&self) -> &'static str {
        "timestamps"
    }

    fn explain(
        &self,
        explainer: &Explainer<'_, StampedOp>,
        witness: &Witness<StampedOp>,
    ) -> Explanation {
        match (witness.kind, &witness.ops[..]) {
            (AnomalyKind::FutureRead, [read, write]) => {
                explain_future_read(explainer, *read, *write)
            }
            (AnomalyKind::StaleRead, [read, newer, late @ ..]) => {
                explain_stale_version(explainer, *read, *newer, late)
            }
            (_, all) => explain_unwritten_version(explainer, all),
        }
    }

    fn format_state(
        &self,
        state: &Option<LwwEntry<TimestampedValue>>,
        history: &History,
    ) -> Option<String> {
        Some(match state {
            Some((_, entry)) => {
                let [value, time] =
                    [entry.value, entry.timestamp].map(|it| history.values.display(it));
                format!("{value} at {time}")
            }
            None => "empty".to_owned(),
        })
    }

    fn describe_op(&self, op: &StampedOp, values: &ValueTable) -> String {
        let show = |(_, entry): &LwwEntry<TimestampedValue>| {
            let [value, timestamp] = [entry.value, entry.timestamp].map(|val| values.display(val));
            format!("{value} with timestamp {timestamp}")
        };
        match op {
            VersionedOp::Write(version) => format!("wrote {}", show(version)),
            VersionedOp::Read(Some(version)) => format!("read {}", show(version)),
            VersionedOp::Read(None) => "read no value".to_owned(),
        }
    }
}

impl Object for MvRegisters {
    type Model = MultiValueModel<Val>;

    fn type_name(&self) -> &'static str {
        "register"
    }

    fn model(&self) -> &MultiValueModel<Val> {
        &self.0
    }

    fn parse(
        &self,
        history: &History,
        recorded: &Op,
        sink: &mut OpSink<'_, ClockedOp>,
    ) -> Result<(), String> {
        match history.function_name(recorded) {
            "write" => {
                let version = parse_clocked(history, recorded.argument)?;
                sink.push_by_outcome(VersionedOp::Write(version));
            }
            "read" if recorded.outcome != EventKind::Ok => {}
            "read" => {
                let response = recorded.response;
                let items = match history.values.list_items(response) {
                    Some(items) => items,
                    None if response == Val::NULL => &[],
                    None => {
                        let formatted = history.values.display(response);
                        return Err(format!(
                            "a read must return a list of versions, got {formatted}"
                        ));
                    }
                };
                let found = items.iter().map(|item| parse_clocked(history, *item));
                let mut found: Vec<MultiValueEntry<Val>> = found.collect::<Result<_, _>>()?;
                found.sort_unstable();
                sink.push(VersionedOp::Read(found));
            }
            other => return Err(unknown_function_error(other)),
        }
        Ok(())
    }

    fn precheck(&self, ops: &[TimedOp<ClockedOp>]) -> Option<(&'static str, Witness<ClockedOp>)> {
        Some(("versions", mv_precheck::find_violation(ops)?))
    }

    fn explain(
        &self,
        explainer: &Explainer<'_, ClockedOp>,
        witness: &Witness<ClockedOp>,
    ) -> Explanation {
        match (witness.kind, &witness.ops[..]) {
            (AnomalyKind::StaleRead, [read, before]) => {
                explain_missed_version(explainer, *read, *before)
            }
            (_, all) => explain_unwritten_version(explainer, all),
        }
    }

    fn format_state(&self, state: &Vec<MultiValueEntry<Val>>, history: &History) -> Option<String> {
        Some(crate::models::format_values(
            state.iter().map(|(_, value)| value),
            history,
        ))
    }

    fn describe_op(&self, op: &ClockedOp, values: &ValueTable) -> String {
        let show = |version: &MultiValueEntry<Val>| format_version(version, values);
        match op {
            VersionedOp::Write(version) => format!("wrote {}", show(version)),
            VersionedOp::Read(found) if found.is_empty() => "read no value".to_owned(),
            VersionedOp::Read(found) => {
                let found: Vec<String> = found.iter().map(show).collect();
                format!("read {}", crate::formatting::format_list(&found))
            }
        }
    }
}

fn format_version((clock, value): &MultiValueEntry<Val>, values: &ValueTable) -> String {
    format!("{} with clock {:?}", values.display(*value), clock.0)
}

fn explain_unwritten_version<V, R>(
    explainer: &Explainer<'_, VersionedOp<V, R>>,
    all: &[u32],
) -> Explanation {
    let reads = explainer.describe_all(all);
    (
        format!("{reads}, which includes a version that was never written."),
        Vec::new(),
    )
}

fn explain_future_read(explainer: &Explainer<'_, StampedOp>, read: u32, write: u32) -> Explanation {
    (
        format!(
            "{} before {} wrote it.",
            explainer.describe(read),
            explainer.op_label(write)
        ),
        vec![explainer.describe_order(read, write)],
    )
}

/// Explains a stale read: a newer version existed before the read started, or before the write that
/// it observed. In the second case, `late` holds that write.
fn explain_stale_version(
    explainer: &Explainer<'_, StampedOp>,
    read: u32,
    newer: u32,
    late: &[u32],
) -> Explanation {
    let version = |op: u32| match explainer.op(op).op {
        VersionedOp::Write(version) => Some(version),
        VersionedOp::Read(found) => found,
    };
    let Some((_, entry)) = version(newer) else {
        return (String::new(), Vec::new());
    };
    let (found, timestamp) = (
        explainer.describe(read),
        explainer.format_value(entry.timestamp),
    );
    let summary = match late {
        [] => format!("{found}, expected timestamp {timestamp} or newer."),
        _ => format!("{found}, a version that was already outdated when it was written."),
    };
    let mut steps =
        vec![explainer.describe_with_order(newer, late.first().copied().unwrap_or(read))];
    steps.extend(late.first().map(|write| {
        format!(
            "{}, so that write should have been ignored.",
            explainer.describe_capitalized(*write)
        )
        .into()
    }));
    (summary, steps)
}

/// Explains a read that returned neither an earlier version nor one that supersedes it.
fn explain_missed_version(
    explainer: &Explainer<'_, ClockedOp>,
    read: u32,
    before: u32,
) -> Explanation {
    let versions = |op: u32| match &explainer.op(op).op {
        VersionedOp::Write(version) => std::slice::from_ref(version),
        VersionedOp::Read(found) => &found[..],
    };
    let is_missed = |version: &&MultiValueEntry<Val>| !is_covered(version, versions(read));
    let missed = versions(before).iter().find(is_missed);
    let missed = missed.map_or_else(String::new, |version| {
        format_version(version, explainer.values())
    });
    (
        format!(
            "{}, expected {missed} or a version that supersedes it.",
            explainer.describe(read)
        ),
        vec![explainer.describe_with_order(before, read)],
    )
}

fn unknown_function_error(function: &str) -> String {
    format!("unknown versioned register function `{function}` (expected write or read)")
}

/// Returns the items of `value` if it is a list of exactly two.
pub(crate) fn as_pair(history: &History, value: Val) -> Option<[Val; 2]> {
    history.values.list_items(value)?.try_into().ok()
}

/// Parses a `[value, timestamp]` pair, or returns an error message. The entry's sort key is the
/// timestamp multiplied by 10^9.
pub(crate) fn parse_timestamped(
    history: &History,
    value: Val,
) -> Result<LwwEntry<TimestampedValue>, String> {
    let parsed = as_pair(history, value).and_then(|[value, timestamp]| {
        let fixed_point = to_fixed_point(history, timestamp)?;
        Some((fixed_point, TimestampedValue { value, timestamp }))
    });
    parsed.ok_or_else(|| {
        let formatted = history.values.display(value);
        format!("a version must be [value, timestamp], got {formatted}")
    })
}

/// Converts a timestamp to fixed point with nine decimal places, since it may be in fractional
/// seconds. Timestamps that round to the same number are tied, and either version may win.
fn to_fixed_point(history: &History, number: Val) -> Option<i128> {
    const BILLION: i128 = 1_000_000_000;
    if let Some(integer) = number.as_integer() {
        return Some(i128::from(integer) * BILLION);
    }
    let number = Value::Number(serde_json::from_str(&history.values.to_json(number)).ok()?);
    match json_integer(&number) {
        Some(integer) => integer.checked_mul(BILLION),
        None => Some((number.as_f64()? * BILLION as f64).round() as i128),
    }
}

/// Parses a `[value, vector clock]` pair, or returns an error message.
pub(crate) fn parse_clocked(history: &History, value: Val) -> Result<MultiValueEntry<Val>, String> {
    let parsed = as_pair(history, value).and_then(|[value, clock]| {
        let entries = history.values.list_items(clock)?.iter();
        let entries = entries.map(|entry| u64::try_from(entry.as_integer()?).ok());
        Some((VectorClock(entries.collect::<Option<_>>()?), value))
    });
    parsed.ok_or_else(|| {
        let formatted = history.values.display(value);
        format!("a version must be [value, [number, ...]], got {formatted}")
    })
}
