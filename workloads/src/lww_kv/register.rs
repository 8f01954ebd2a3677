//! The check `register`: every read can be explained, no key moves backwards on a node, and later
//! writes win.

use checker::run::lww_register::Misread;
use checker::run::{Anomaly, CheckResult, Findings, Invocation, Operation};
use serde_json::Value;

use super::entry::{Entry, Timestamp};
use super::ledger::{Floor, Ledger, answered, key_of};
use super::overwrites::Overwrites;
use crate::Event;
use crate::monitor::Monitor;
use crate::words::counted;

/// Codes that say nothing about the key: the node does not serve the request at all.
const REFUSALS: &[i64] = &[0, 11];
const KEY_DOES_NOT_EXIST: i64 = 20;

/// See the module.
#[derive(Debug, Default)]
pub(super) struct RegisterCheck {
    ledger: Ledger,
    /// `None` if clocks are skewed: a later write may then lose.
    overwrites: Option<Overwrites>,
    findings: Findings,
    reads: u64,
}

impl Monitor for RegisterCheck {
    fn name(&self) -> &'static str {
        "register"
    }

    fn on_event(&mut self, event: &Event) {
        match event {
            Event::Invoke(op) => self.on_invoke(op),
            Event::Complete(op) => self.on_complete(op),
            _ => {}
        }
        let overwrites = self.overwrites.as_mut();
        self.findings
            .extend(overwrites.and_then(|rule| rule.on_event(event)));
    }

    fn on_invoke(&mut self, op: &Invocation) {
        self.ledger.on_invoke(op);
    }

    fn on_complete(&mut self, op: &Operation) {
        let (floors, acknowledged) = self.ledger.on_complete(op);
        if let Err(shown) = acknowledged {
            self.findings.note(contradicted(op, &shown));
        }
        if op.invocation.f != "kv_read" {
            return;
        }
        let floor = floors.get(key_of(&op.invocation));
        let found = if op.is_ok() {
            self.reads += 1;
            self.judge_answer(op, floor)
        } else {
            self.judge_error(op, floor)
        };
        self.findings.extend(found);
    }

    fn is_violated(&self) -> bool {
        !self.findings.is_empty()
    }

    fn finish(&mut self) -> CheckResult {
        let otherwise = format!(
            "Every read returned a written value with its timestamp, and none was stale ({} \
             checked).",
            counted(self.reads, "read")
        );
        let findings = std::mem::take(&mut self.findings);
        findings
            .into_result(self.name(), &otherwise)
            .if_tested(self.reads, "no kv_read returned a value")
            .with_figure("reads", self.reads)
    }
}

impl RegisterCheck {
    pub(super) fn new(has_skew: bool) -> Self {
        Self {
            overwrites: (!has_skew).then(Overwrites::default),
            ..Self::default()
        }
    }

    fn judge_answer(&mut self, op: &Operation, floor: Option<&Floor>) -> Option<Anomaly> {
        let key = key_of(&op.invocation);
        let answer = answered(op);
        let written = !self.ledger.register(key).is_untouched();
        let Some(entry) = answer.filter(|entry| written && !entry.value().is_null()) else {
            return Some(not_missing(op));
        };
        if let Err(misread) = self.ledger.explain(key, &entry) {
            return Some(unexplained(op, &entry, &misread));
        }
        self.ledger.raise(op, key, &entry);
        let floor = floor.filter(|floor| entry.ts < floor.ts)?;
        let merged = self.ledger.came_by_merge(&op.invocation.node, key, &entry);
        Some(backwards(op, &entry, floor, merged))
    }

    fn judge_error(&mut self, op: &Operation, floor: Option<&Floor>) -> Option<Anomaly> {
        let key = key_of(&op.invocation);
        let code = op.completion.error.as_ref()?.code?;
        if code == KEY_DOES_NOT_EXIST {
            return floor.map(|floor| vanished(op, floor));
        }
        let wrong = !REFUSALS.contains(&code) && self.ledger.register(key).is_untouched();
        wrong.then(|| {
            let what = format!(
                "Wrong error on key {key:?}: {} returned error {code} for kv_read, expected error \
                 20 (key does not exist). The key was never written.",
                op.invocation.node
            );
            Anomaly::new("missing-key", what).with_op(op)
        })
    }
}

fn contradicted(op: &Operation, shown: &Timestamp) -> Anomaly {
    let ts = answered(op).map(|entry| entry.ts.to_string());
    let what = format!(
        "Wrong timestamp: {} acknowledged the write of {} to key {:?} with ts {}, but a read had \
         already returned that value with ts {shown}. Read the clock once, then store and return \
         that same timestamp.",
        op.invocation.node,
        op.invocation.value,
        key_of(&op.invocation),
        ts.unwrap_or_default(),
    );
    Anomaly::new("wrong-timestamp", what).with_op(op)
}

fn not_missing(op: &Operation) -> Anomaly {
    let value = op.completion.value.get("value").unwrap_or(&Value::Null);
    let what = format!(
        "Unexpected value: {} returned {value} for kv_read of key {:?}, expected error 20 (key \
         does not exist). Check that the key is in the store before responding.",
        op.invocation.node,
        key_of(&op.invocation),
    );
    Anomaly::new("missing-key", what).with_op(op)
}

fn unexplained(op: &Operation, entry: &Entry, misread: &Misread<Timestamp>) -> Anomaly {
    let node = &op.invocation.node;
    let key = key_of(&op.invocation);
    match misread {
        Misread::Phantom => {
            let what = format!(
                "Unexpected value on key {key:?}: kv_read on {node} returned {entry}, which was \
                 never written to that key."
            );
            Anomaly::new("phantom-value", what).with_op(op)
        }
        Misread::WrongTimestamp {
            expected,
            op: write,
        } => {
            let line = write + 1;
            let what = format!(
                "Wrong timestamp on key {key:?}: kv_read on {node} returned {entry}, but op \
                 {line} wrote that value with ts {expected}. A value must keep its original \
                 timestamp, even when it is merged."
            );
            let mut anomaly = Anomaly::new("wrong-timestamp", what).with_op(op);
            anomaly.ops.push(*write);
            anomaly
        }
    }
}

/// A node answers an entry that is older than one it had.
fn backwards(op: &Operation, entry: &Entry, floor: &Floor, merged: bool) -> Anomaly {
    let told = format!(
        "Stale read on key {:?}: kv_read on {} returned {entry}, but op {} ({}) showed that the \
         node already had {} (ts {}).",
        key_of(&op.invocation),
        op.invocation.node,
        floor.op + 1,
        floor.f,
        floor.value,
        floor.ts,
    );
    let (kind, why) = if merged {
        let why = "A merge must keep the entry with the higher timestamp.";
        ("backwards-merge", why)
    } else {
        let why = "Never replace an entry with an older one. A write needs a higher timestamp \
                   than the entry it replaces, even if the clock jumps back. To survive a crash, a \
                   node must save its data in its working directory.";
        ("lost-write", why)
    };
    let what = format!("{told} {why}");
    with_floor(Anomaly::new(kind, what).with_op(op), floor)
}

/// A node says that a key does not exist although it had it.
fn vanished(op: &Operation, floor: &Floor) -> Anomaly {
    let what = format!(
        "Lost write on key {:?}: kv_read on {} returned error 20, but op {} ({}) showed that the \
         node already had {} (ts {}). To survive a crash, a node must save its data in its working \
         directory.",
        key_of(&op.invocation),
        op.invocation.node,
        floor.op + 1,
        floor.f,
        floor.value,
        floor.ts,
    );
    with_floor(Anomaly::new("lost-write", what).with_op(op), floor)
}

fn with_floor(mut anomaly: Anomaly, floor: &Floor) -> Anomaly {
    anomaly.ops.push(floor.op);
    anomaly
}
