//! The `register` check: every read returns a written value, no node returns an older entry than it
//! already had, and later writes win.

use checker::history::{Invocation, Operation};
use checker::models::LwwReadError;
use checker::report::{Anomaly, AnomalyCollector, AnomalyKind, CheckResult, Evidence};
use protocol::error_code::KEY_DOES_NOT_EXIST;
use serde_json::Value;

use super::entry::{Entry, Timestamp};
use super::overwrites::OverwriteChecker;
use super::write_tracker::{LowerBound, WriteTracker, response_entry};
use crate::builtin::op_fields::{error_code, op_key};
use crate::builtin::restarts::Restarts;
use crate::event::Event;
use crate::monitor::Monitor;
use crate::timeline::FaultTimeline;

/// Error codes that say nothing about the key: timeout (0) and temporarily unavailable (11).
const UNAVAILABLE_CODES: &[i64] = &[0, 11];

/// The monitor for the `register` check.
#[derive(Debug, Default)]
pub(super) struct RegisterCheck {
    tracker: WriteTracker,
    restarts: Restarts,
    overwrites: OverwriteChecker,
    anomalies: AnomalyCollector,
    reads: u64,
}

impl Monitor for RegisterCheck {
    fn name(&self) -> &'static str {
        "register"
    }

    fn on_event(&mut self, event: &Event, faults: &FaultTimeline) {
        match event {
            Event::Invoke(op) => self.on_invoke(op),
            Event::Complete(op) => self.on_complete(op),
            _ => self.restarts.on_event(event),
        }

        if let Some(anomaly) = self.overwrites.on_event(event, faults) {
            self.anomalies.push(anomaly);
        }
    }

    fn on_invoke(&mut self, op: &Invocation) {
        self.tracker.on_invoke(op);
    }

    fn on_complete(&mut self, op: &Operation) {
        let (bounds, ack_result) = self.tracker.on_complete(op);
        if let Err(observed) = ack_result {
            self.anomalies.push(ack_timestamp_anomaly(op, &observed));
        }
        if op.invocation.f != "kv_read" {
            return;
        }

        let bound = bounds.get(op_key(&op.invocation));
        let anomaly = if op.is_ok() {
            self.reads += 1;
            self.check_ok_read(op, bound)
        } else {
            self.check_failed_read(op, bound)
        };
        if let Some(anomaly) = anomaly {
            self.anomalies.push(anomaly);
        }
    }

    fn is_violated(&self) -> bool {
        !self.anomalies.is_empty()
    }

    fn finish(&mut self) -> CheckResult {
        let pass_summary =
            "Every read returned a written value with its timestamp, and none was stale.";
        let anomalies = std::mem::take(&mut self.anomalies);
        let evidence = Evidence::new(self.reads, "read").ok_or("no kv_read returned a value");
        anomalies
            .into_result(self.name(), pass_summary, evidence)
            .with_stat("reads", self.reads)
    }
}

impl RegisterCheck {
    fn check_ok_read(&mut self, op: &Operation, bound: Option<&LowerBound>) -> Option<Anomaly> {
        let key = op_key(&op.invocation);
        let is_written = !self.tracker.register_mut(key).is_unwritten();
        let entry = match response_entry(op) {
            Some(entry) if is_written && !entry.value().is_null() => entry,
            _ => return Some(unexpected_value_anomaly(op)),
        };
        if let Err(misread) = self.tracker.check_read(key, &entry) {
            return Some(invalid_read_anomaly(op, &entry, &misread));
        }
        self.tracker.raise_lower_bound(op, key, &entry);

        let bound = bound?;
        if entry.ts >= bound.ts {
            return None;
        }

        let kind = if self.tracker.is_from_merge(&op.invocation.node, key, &entry) {
            AnomalyKind::BackwardsMerge
        } else {
            AnomalyKind::LostWrite
        };
        Some(self.lost_entry_anomaly(kind, op, Some(&entry), bound))
    }

    /// Reports a read that `returned` an older entry than its node had acknowledged, or none.
    fn lost_entry_anomaly(
        &self,
        kind: AnomalyKind,
        op: &Operation,
        returned: Option<&Entry>,
        bound: &LowerBound,
    ) -> Anomaly {
        let node = &op.invocation.node;
        let is_merged = bound.f == "kv_merge";
        let label = if returned.is_some() {
            "Stale read"
        } else {
            "Lost write"
        };

        let evidence = if is_merged {
            "gave the node"
        } else {
            "showed that the node already had"
        };

        let rule = match returned {
            None => "Error 20 is only for a key that was never stored.",
            Some(_) => "A node must keep the entry with the higher timestamp.",
        };
        let hint = self.restarts.hint(node).unwrap_or(rule);

        let summary = format!(
            "{label} on key {:?}: kv_read on {node} returned {}, but op {} ({}) {evidence} {} \
             (ts {}). {hint}",
            op_key(&op.invocation),
            returned.map_or("error 20".to_owned(), Entry::to_string),
            bound.op + 1,
            bound.f,
            bound.value,
            bound.ts
        );
        let mut anomaly = Anomaly::new(kind, summary).with_op(op);
        anomaly.ops.push(bound.op);
        anomaly
    }

    fn check_failed_read(&mut self, op: &Operation, bound: Option<&LowerBound>) -> Option<Anomaly> {
        let key = op_key(&op.invocation);
        let code = error_code(op)?;
        if code == KEY_DOES_NOT_EXIST {
            let bound = bound?;
            return Some(self.lost_entry_anomaly(AnomalyKind::LostWrite, op, None, bound));
        }
        if UNAVAILABLE_CODES.contains(&code) || !self.tracker.register_mut(key).is_unwritten() {
            return None;
        }

        let summary = format!(
            "Wrong error on key {key:?}: {} returned error {code} for kv_read, expected error 20 \
             (key does not exist). The key was never written.",
            op.invocation.node
        );
        Some(Anomaly::new(AnomalyKind::MissingKey, summary).with_op(op))
    }
}

fn ack_timestamp_anomaly(op: &Operation, observed: &Timestamp) -> Anomaly {
    let ts = response_entry(op).map(|entry| entry.ts.to_string());
    let summary = format!(
        "Wrong timestamp: {} acknowledged the write of {} to key {:?} with ts {}, but a read had \
         already returned that value with ts {observed}.",
        op.invocation.node,
        op.invocation.value,
        op_key(&op.invocation),
        ts.unwrap_or_default(),
    );
    Anomaly::new(AnomalyKind::WrongTimestamp, summary).with_op(op)
}

fn unexpected_value_anomaly(op: &Operation) -> Anomaly {
    let value = op.completion.value.get("value").unwrap_or(&Value::Null);
    let summary = format!(
        "Unexpected value: {} returned {value} for kv_read of key {:?}, expected error 20 (key \
         does not exist).",
        op.invocation.node,
        op_key(&op.invocation),
    );
    Anomaly::new(AnomalyKind::MissingKey, summary).with_op(op)
}

fn invalid_read_anomaly(
    op: &Operation,
    entry: &Entry,
    misread: &LwwReadError<Timestamp>,
) -> Anomaly {
    let node = &op.invocation.node;
    let key = op_key(&op.invocation);
    match misread {
        LwwReadError::NeverWritten => {
            let summary = format!(
                "Unexpected value on key {key:?}: kv_read on {node} returned {entry}, which was \
                 never written to that key."
            );
            Anomaly::new(AnomalyKind::PhantomValue, summary).with_op(op)
        }
        LwwReadError::WrongTimestamp {
            expected,
            op: write,
        } => {
            let line = write + 1;
            let summary = format!(
                "Wrong timestamp on key {key:?}: kv_read on {node} returned {entry}, but op \
                 {line} wrote that value with ts {expected}. A value must keep its original \
                 timestamp, even when it is merged."
            );
            let mut anomaly = Anomaly::new(AnomalyKind::WrongTimestamp, summary).with_op(op);
            anomaly.ops.push(*write);
            anomaly
        }
    }
}
