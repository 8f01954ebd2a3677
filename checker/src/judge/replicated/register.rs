//! Replicated registers: plain ones, last-writer-wins registers and multi-value registers.
//!
//! A read shows only versions that were written. It covers what its node showed before: it has each
//! of these versions, or one that supersedes it. A last read covers every acknowledged write.
//!
//! Takes `O(n log n)` for n operations, where few versions are concurrent.

use std::cmp::Ordering;
use std::collections::BTreeMap;

use super::copies::Copies;
use super::{function, unsupported, violation};
use crate::EventKind;
use crate::judge::ModelKind;
use crate::judge::objects::{clocked, pair, stamped};
use crate::judge::outcome::{Judgement, UnsupportedOp, Violation};
use crate::recorded::{History, Recorded, Val};
use crate::run::Findings;
use crate::run::mv_register::Clock;

/// A value, and what orders it among others.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Version {
    value: Val,
    stamp: Stamp,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Stamp {
    /// The register has none, or a node chose it and its answer did not arrive.
    Unknown,
    Time(i128),
    Clock(Clock),
}

impl Version {
    /// Whether this version may stand in the place of another one.
    fn covers(&self, other: &Self) -> bool {
        match (&self.stamp, &other.stamp) {
            (Stamp::Time(own), Stamp::Time(other)) => own >= other,
            (Stamp::Clock(own), Stamp::Clock(other)) => {
                own.compare(other).is_some_and(Ordering::is_ge)
            }
            _ => true,
        }
    }
}

struct Register<'a> {
    copies: Copies<'a>,
    /// By operation: what it wrote or read, sorted.
    versions: Vec<Vec<Version>>,
    /// The first write of each version.
    writes: BTreeMap<Version, u32>,
}

/// Judges the history of one register. One that is only read, such as a digest of a node's state,
/// may hold anything, as long as the nodes agree.
pub(in crate::judge) fn judge(
    history: &History,
    model: ModelKind,
    initial: Val,
) -> Result<Judgement, UnsupportedOp> {
    let copies = Copies::of(history);
    let mut versions = vec![Vec::new(); history.ops.len()];
    let mut writes = BTreeMap::new();
    for update in &copies.updates {
        let op = copies.op(*update);
        let version = written(history, model, op).map_err(|what| unsupported(op, &what))?;
        writes.entry(version.clone()).or_insert(*update);
        versions[*update as usize].push(version);
    }
    let is_reset = writes.keys().any(|version| version.value == initial);
    let mut functions = history.functions.iter();
    let is_digest = model.has_levels() && functions.all(|f| matches!(&**f, "read" | "r"));
    for read in &copies.reads {
        let op = copies.op(*read);
        if op.answer != initial {
            let found = shown(history, model, op.answer);
            versions[*read as usize] = found.map_err(|what| unsupported(op, &what))?;
        }
    }
    let register = Register {
        copies,
        versions,
        writes,
    };
    let (copies, mut findings) = (&register.copies, Findings::new());
    for read in copies.reads.iter().copied().filter(|_| !is_digest) {
        // The initial value, once it is written again, may replace any other.
        let may_be_reset = is_reset && model.has_levels();
        let missed = || register.missed(read).filter(|_| !may_be_reset);
        if let Some(found) = register.impossible(read).or_else(missed) {
            findings.add(|| found);
        }
    }
    Ok(copies.judgement("register", findings, |read| register.of(read)))
}

fn version(history: &History, model: ModelKind, whole: Val) -> Result<Version, String> {
    let stamp = match model {
        ModelKind::LwwRegister => Stamp::Time(stamped(history, whole)?.0),
        ModelKind::MvRegister => Stamp::Clock(clocked(history, whole)?.0),
        _ => return Ok(unstamped(whole)),
    };
    let value = pair(history, whole).map_or(whole, |[value, _]| value);
    Ok(Version { value, stamp })
}

fn unstamped(value: Val) -> Version {
    let stamp = Stamp::Unknown;
    Version { value, stamp }
}

/// The version of a write. If it is invoked as `[value, null]`, the node chooses the stamp.
fn written(history: &History, model: ModelKind, op: &Recorded) -> Result<Version, String> {
    match (function(history, op), pair(history, op.argument)) {
        ("cas", Some([_, to])) if model.has_levels() => Ok(unstamped(to)),
        ("write", Some([value, Val::NULL])) if !model.has_levels() => match op.end {
            EventKind::Ok => version(history, model, op.answer),
            _ => Ok(unstamped(value)),
        },
        ("write" | "w", _) => version(history, model, op.argument),
        (other, _) => Err(format!(
            "unknown register function `{other}` (expected write or read)"
        )),
    }
}

fn shown(history: &History, model: ModelKind, answer: Val) -> Result<Vec<Version>, String> {
    if model != ModelKind::MvRegister {
        return Ok(vec![version(history, model, answer)?]);
    }
    let items = history.values.items(answer);
    let items = items.ok_or("a read must return a list of versions")?.iter();
    let found = items.map(|item| version(history, model, *item));
    let mut found = found.collect::<Result<Vec<_>, _>>()?;
    found.sort_unstable();
    Ok(found)
}

impl Register<'_> {
    fn of(&self, op: u32) -> &[Version] {
        &self.versions[op as usize]
    }

    /// A violation whose sentence begins with what a read showed.
    fn wrong(&self, kind: &'static str, read: u32, but: &str, other: Option<u32>) -> Violation {
        let history = self.copies.history;
        let answer = history.values.show(self.copies.op(read).answer);
        let text = format!(
            "{}, {but}.",
            history.describe(read, &format!("read {answer}"))
        );
        violation(kind, text, other.into_iter().chain([read]))
    }

    /// A version that had not been written, or that one of its siblings supersedes.
    fn impossible(&self, read: u32) -> Option<Violation> {
        let was_written = |version: &Version| {
            let write = self.writes.get(version);
            write.is_some_and(|write| !self.copies.precedes(read, *write))
        };
        self.of(read).iter().find_map(|version| {
            let mut covering = self.of(read).iter().filter(|other| other.covers(version));
            let (kind, what) = if !was_written(version) && !was_written(&unstamped(version.value)) {
                (
                    "thin-air-read",
                    "does not match any version written by then",
                )
            } else if covering.nth(1).is_some() {
                ("dominated-sibling", "is superseded by one of its siblings")
            } else {
                return None;
            };
            let value = self.copies.history.values.show(version.value);
            Some(self.wrong(kind, read, &format!("but {value} {what}"), None))
        })
    }

    /// An earlier read of the node, or in the end an acknowledged write, that is not covered.
    fn missed(&self, read: u32) -> Option<Violation> {
        let copies = &self.copies;
        let shown = copies
            .read_before(read)
            .map(|op| (op, "stale-read", "returned by"));
        let writes = match copies.finals.contains(&read) {
            true => &copies.updates[..],
            false => &[],
        };
        let writes = writes.iter().filter(|write| copies.precedes(**write, read));
        let writes = writes.map(|op| (*op, "lost-write", "written by"));
        shown.into_iter().chain(writes).find_map(|(op, kind, how)| {
            let is_missed = |old: &&Version| !self.of(read).iter().any(|new| new.covers(old));
            let missed = self.of(op).iter().find(is_missed)?;
            let (value, place) = (
                copies.history.values.show(missed.value),
                copies.history.place(op),
            );
            let but = format!("expected {value} ({how} {place}) or a newer version");
            Some(self.wrong(kind, read, &but, Some(op)))
        })
    }
}
