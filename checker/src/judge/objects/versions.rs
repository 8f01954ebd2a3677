//! Registers whose values have versions.

use serde_json::Value;

use super::function;
use crate::EventKind;
use crate::integer;
use crate::judge::explainer::Explainer;
use crate::judge::object::Object;
use crate::judge::parts::Intake;
use crate::model::{Clocked, LastWriter, MultiValue, Stamped, VersionedOp};
use crate::recorded::{History, Recorded, Val, Values};
use crate::rules::multi_value::is_covered;
use crate::rules::{Kind, Ruling, Witness, last_writer, multi_value};
use crate::run::mv_register::Clock;
use crate::timed::Timed;

/// Last-writer-wins registers: `write` and `read` have the value `[value, timestamp]`.
#[derive(Debug, Clone, Copy, Default)]
pub struct LastWriters(LastWriter<Entry>);

/// A value with its timestamp, as it was written.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Entry {
    value: Val,
    timestamp: Val,
}

type StampedOp = VersionedOp<Stamped<Entry>, Option<Stamped<Entry>>>;
type ClockedOp = VersionedOp<Clocked<Val>, Vec<Clocked<Val>>>;

/// Multi-value registers: `write` has the value `[value, clock]`, with a list of numbers as the
/// clock; `read` answers a list of these.
#[derive(Debug, Clone, Copy, Default)]
pub struct MultiValues(MultiValue<Val>);

impl Object for LastWriters {
    type Model = LastWriter<Entry>;

    fn noun(&self) -> &'static str {
        "register"
    }

    fn model(&self) -> &LastWriter<Entry> {
        &self.0
    }

    fn parse(
        &self,
        history: &History,
        recorded: &Recorded,
        intake: &mut Intake<'_, StampedOp>,
    ) -> Result<(), String> {
        match function(history, recorded) {
            "write" => {
                let version = stamped(history, recorded.argument)?;
                intake.did_unless_failed(VersionedOp::Write(version));
            }
            "read" if recorded.end != EventKind::Ok => {}
            "read" if recorded.answer == Val::NULL => intake.did(VersionedOp::Read(None)),
            "read" => {
                let version = stamped(history, recorded.answer)?;
                intake.did(VersionedOp::Read(Some(version)));
            }
            other => return Err(unknown_function(other)),
        }
        Ok(())
    }

    fn rule(&self, ops: &[Timed<StampedOp>], with_order: bool) -> Option<Ruling<StampedOp>> {
        last_writer::judge(ops, with_order)
    }

    fn rule_name(&self) -> &'static str {
        "timestamps"
    }

    fn why(
        &self,
        explainer: &Explainer<'_, StampedOp>,
        witness: &Witness<StampedOp>,
    ) -> (String, Vec<String>) {
        match (witness.kind, &witness.ops[..]) {
            (Kind::FutureRead, [read, write]) => before_written(explainer, *read, *write),
            (Kind::StaleRead, [read, newer, late @ ..]) => {
                stale_version(explainer, *read, *newer, late)
            }
            (_, all) => never_written(explainer, all),
        }
    }

    fn did(&self, op: &StampedOp, values: &Values) -> String {
        let show = |(_, entry): &Stamped<Entry>| {
            let [value, timestamp] = [entry.value, entry.timestamp].map(|val| values.show(val));
            format!("{value} with timestamp {timestamp}")
        };
        match op {
            VersionedOp::Write(version) => format!("wrote {}", show(version)),
            VersionedOp::Read(Some(version)) => format!("read {}", show(version)),
            VersionedOp::Read(None) => "read no value".to_owned(),
        }
    }
}

impl Object for MultiValues {
    type Model = MultiValue<Val>;

    fn noun(&self) -> &'static str {
        "register"
    }

    fn model(&self) -> &MultiValue<Val> {
        &self.0
    }

    fn parse(
        &self,
        history: &History,
        recorded: &Recorded,
        intake: &mut Intake<'_, ClockedOp>,
    ) -> Result<(), String> {
        match function(history, recorded) {
            "write" => {
                let version = clocked(history, recorded.argument)?;
                intake.did_unless_failed(VersionedOp::Write(version));
            }
            "read" if recorded.end != EventKind::Ok => {}
            "read" => {
                let answer = recorded.answer;
                let items = match history.values.items(answer) {
                    Some(items) => items,
                    None if answer == Val::NULL => &[],
                    None => {
                        let shown = history.values.show(answer);
                        return Err(format!(
                            "a read must return a list of versions, got {shown}"
                        ));
                    }
                };
                let found = items.iter().map(|item| clocked(history, *item));
                let mut found: Vec<Clocked<Val>> = found.collect::<Result<_, _>>()?;
                found.sort_unstable();
                intake.did(VersionedOp::Read(found));
            }
            other => return Err(unknown_function(other)),
        }
        Ok(())
    }

    fn broken(&self, ops: &[Timed<ClockedOp>]) -> Option<(&'static str, Witness<ClockedOp>)> {
        Some(("versions", multi_value::broken(ops)?))
    }

    fn why(
        &self,
        explainer: &Explainer<'_, ClockedOp>,
        witness: &Witness<ClockedOp>,
    ) -> (String, Vec<String>) {
        match (witness.kind, &witness.ops[..]) {
            (Kind::StaleRead, [read, before]) => missed(explainer, *read, *before),
            (_, all) => never_written(explainer, all),
        }
    }

    fn did(&self, op: &ClockedOp, values: &Values) -> String {
        let show = |version: &Clocked<Val>| at_clock(version, values);
        match op {
            VersionedOp::Write(version) => format!("wrote {}", show(version)),
            VersionedOp::Read(found) if found.is_empty() => "read no value".to_owned(),
            VersionedOp::Read(found) => {
                let found: Vec<String> = found.iter().map(show).collect();
                format!("read {}", crate::words::listed(&found))
            }
        }
    }
}

fn at_clock((clock, value): &Clocked<Val>, values: &Values) -> String {
    format!("{} with clock {:?}", values.show(*value), clock.0)
}

fn never_written<V, R>(
    explainer: &Explainer<'_, VersionedOp<V, R>>,
    all: &[u32],
) -> (String, Vec<String>) {
    let reads = explainer.describe_all(all);
    (
        format!("{reads}, which includes a version that was never written."),
        Vec::new(),
    )
}

fn before_written(
    explainer: &Explainer<'_, StampedOp>,
    read: u32,
    write: u32,
) -> (String, Vec<String>) {
    (
        format!(
            "{} before {} wrote it.",
            explainer.describe(read),
            explainer.name(write)
        ),
        vec![explainer.before(read, write)],
    )
}

/// Explains a stale read: there was a newer version before the read, or before the write that it
/// read from.
fn stale_version(
    explainer: &Explainer<'_, StampedOp>,
    read: u32,
    newer: u32,
    late: &[u32],
) -> (String, Vec<String>) {
    let version = |op: u32| match explainer.op(op).op {
        VersionedOp::Write(version) => Some(version),
        VersionedOp::Read(found) => found,
    };
    let Some((_, entry)) = version(newer) else {
        return (String::new(), Vec::new());
    };
    let (found, timestamp) = (explainer.describe(read), explainer.show(entry.timestamp));
    let summary = match late {
        [] => format!("{found}, expected timestamp {timestamp} or newer."),
        _ => format!("{found}, a version that was already outdated when it was written."),
    };
    let mut steps = vec![explainer.did_before(newer, late.first().copied().unwrap_or(read))];
    steps.extend(late.first().map(|write| {
        format!(
            "{}, so that write should have been ignored.",
            explainer.sentence(*write)
        )
    }));
    (summary, steps)
}

/// Explains a read that misses an earlier version and has none that supersedes it.
fn missed(explainer: &Explainer<'_, ClockedOp>, read: u32, before: u32) -> (String, Vec<String>) {
    let versions = |op: u32| match &explainer.op(op).op {
        VersionedOp::Write(version) => std::slice::from_ref(version),
        VersionedOp::Read(found) => &found[..],
    };
    let is_missed = |version: &&Clocked<Val>| !is_covered(version, versions(read));
    let missed = versions(before).iter().find(is_missed);
    let missed = missed.map_or_else(String::new, |version| at_clock(version, explainer.values()));
    (
        format!(
            "{}, expected {missed} or a version that supersedes it.",
            explainer.describe(read)
        ),
        vec![explainer.did_before(before, read)],
    )
}

fn unknown_function(function: &str) -> String {
    format!("unknown versioned register function `{function}` (expected write or read)")
}

pub(in crate::judge) fn pair(history: &History, value: Val) -> Option<[Val; 2]> {
    history.values.items(value)?.try_into().ok()
}

pub(in crate::judge) fn stamped(history: &History, value: Val) -> Result<Stamped<Entry>, String> {
    let found = pair(history, value).and_then(|[value, timestamp]| {
        let billionths = billionths(history, timestamp)?;
        Some((billionths, Entry { value, timestamp }))
    });
    found.ok_or_else(|| {
        let shown = history.values.show(value);
        format!("a version must be [value, timestamp], got {shown}")
    })
}

/// A timestamp in billionths, because some are seconds with decimals. Versions that differ by less
/// are a tie, which either may win.
fn billionths(history: &History, number: Val) -> Option<i128> {
    const BILLION: i128 = 1_000_000_000;
    if let Some(integer) = number.as_integer() {
        return Some(i128::from(integer) * BILLION);
    }
    let number = Value::Number(serde_json::from_str(&history.values.whole(number)).ok()?);
    match integer(&number) {
        Some(integer) => integer.checked_mul(BILLION),
        None => Some((number.as_f64()? * BILLION as f64).round() as i128),
    }
}

pub(in crate::judge) fn clocked(history: &History, value: Val) -> Result<Clocked<Val>, String> {
    let found = pair(history, value).and_then(|[value, clock]| {
        let entries = history.values.items(clock)?.iter();
        let entries = entries.map(|entry| u64::try_from(entry.as_integer()?).ok());
        Some((Clock(entries.collect::<Option<_>>()?), value))
    });
    found.ok_or_else(|| {
        let shown = history.values.show(value);
        format!("a version must be [value, [number, ...]], got {shown}")
    })
}
