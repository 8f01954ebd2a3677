//! Checks the histories of Jepsen's Kafka workload, whose operations are lists of
//! `[send key value]` and `[poll]`. They complete as `[send key [offset value]]` and
//! `[poll {key [[offset value] ...]}]`.

use std::collections::BTreeMap;

use serde_json::Value;

use super::{KeyLog, Witness};
use crate::eventual::{unknown_function, unsupported_op};
use crate::formatting::pluralize;
use crate::history::{EventKind, History, Op, Val, canonical_json};
use crate::interface::{Function, Interface};
use crate::report::{Anomaly, AnomalyCollector, Coverage, Observations, Report, UnsupportedOp};

const EXPECTED: &str = "expected a list of [:send key value] with unique values, and of [:poll]. \
    They complete as [:send key [offset value]] and [:poll {key [[offset value] ...]}]";

#[derive(Default)]
struct Logs {
    logs: BTreeMap<String, KeyLog>,
    consumers: BTreeMap<u32, Consumer>,
    anomalies: AnomalyCollector,
    polled_count: usize,
}

#[derive(Default)]
struct Consumer {
    /// Whether the broker may move the consumer between two polls, as in a rebalance.
    is_subscribed: bool,
    /// The next offset of each key, if it is known.
    cursors: BTreeMap<String, u64>,
}

/// Checks a history of `send`, `poll`, `txn`, `assign` and `subscribe`.
///
/// # Errors
///
/// Fails if an operation is malformed, or sends a value to a key for the second time.
pub(crate) fn check(history: &History) -> Result<Report, UnsupportedOp> {
    let mut logs = Logs::default();
    for (index, is_completion) in history.events() {
        let op = &history.ops[index as usize];
        let Some(function) = history.function(Interface::Kafka, op) else {
            return Err(unknown_function(Interface::Kafka, history, op));
        };
        let is_transfer = matches!(function, Function::Append | Function::Poll | Function::Txn);

        let consumer = logs.consumers.entry(op.process).or_default();
        match function {
            Function::Subscribe => consumer.is_subscribed = true,
            Function::Assign => consumer.is_subscribed = false,
            _ => {}
        }
        let keeps_cursors =
            function == Function::Append || (is_transfer && op.outcome == EventKind::Ok);
        if !keeps_cursors {
            consumer.cursors.clear();
        }

        if is_transfer {
            let witness = is_completion.then(|| new_witness(history, index));
            logs.push(history, op, witness.as_ref())
                .ok_or_else(|| unsupported_op(op, EXPECTED))?;
        }
    }

    for (index, op) in (0..).zip(&history.ops) {
        if op.is_indeterminate() {
            logs.push_partial_result(history, index, op);
        }
    }
    Ok(logs.into_report(history))
}

fn new_witness(history: &History, index: u32) -> Witness {
    Witness {
        op: index.into(),
        request: None,
        response: None,
        node: history.op_label(index),
    }
}

fn parse_steps(history: &History, value: Val) -> Option<Vec<Vec<Value>>> {
    serde_json::from_str(&history.values.to_json(value)).ok()
}

/// Returns a key as it appears in the result of a poll.
fn key_name(key: &Value) -> String {
    match key.as_str() {
        Some(name) => name.to_owned(),
        None => key.to_string(),
    }
}

/// Parses the `[offset value]` pairs that a poll returned for one key.
fn parse_messages(pairs: &Value) -> Option<Vec<(u64, String)>> {
    let mut messages = Vec::new();
    for pair in pairs.as_array()? {
        let offset = pair[0].as_u64()?;
        let message = canonical_json(pair.get(1)?);
        messages.push((offset, message));
    }
    Some(messages)
}

impl Logs {
    /// Records the invocation of `op`, or its completion if there is a `witness`. Returns `None` if
    /// it is malformed or repeats a value.
    fn push(&mut self, history: &History, op: &Op, witness: Option<&Witness>) -> Option<()> {
        let is_ok = witness.is_some() && op.outcome == EventKind::Ok;
        let payload = if is_ok { op.response } else { op.argument };
        for step in parse_steps(history, payload)? {
            let (keyword, arguments) = step.split_first()?;
            let name = keyword.as_str()?.trim_start_matches(':');
            match (Interface::Kafka.function(name)?, arguments) {
                (Function::Append, [key, value]) => self.push_send(op, key, value, witness)?,
                (Function::Poll, [result]) if is_ok && !result.is_null() => {
                    self.push_poll(op.process, result, witness?)?;
                }
                (Function::Poll, [] | [_]) => {}
                _ => return None,
            }
        }
        Some(())
    }

    /// Like [`Self::push`], for one send of `op`.
    fn push_send(
        &mut self,
        op: &Op,
        key: &Value,
        value: &Value,
        witness: Option<&Witness>,
    ) -> Option<()> {
        let log = self
            .logs
            .entry(key_name(key))
            .or_insert_with_key(|name| KeyLog::new(name));
        let Some(send) = witness else {
            let is_unique = log.on_send_invoke(&canonical_json(value));
            return is_unique.then_some(());
        };

        if op.outcome != EventKind::Ok {
            log.on_send_fail(&canonical_json(value), send);
        } else if let Some(offset) = value[0].as_u64() {
            let message = canonical_json(value.get(1)?);
            log.on_send_ok(
                op.process.into(),
                (offset, &message),
                send,
                &mut self.anomalies,
            );
        }
        Some(())
    }

    /// Returns whether `steps` include sends, of which none was polled.
    fn has_only_unpolled_sends(&self, steps: &[Vec<Value>]) -> bool {
        let mut has_send = false;
        for step in steps {
            let [_, key, value] = step.as_slice() else {
                continue;
            };
            if let Some(log) = self.logs.get(&key_name(key))
                && log.is_polled(&canonical_json(value))
            {
                return false;
            }
            has_send = true;
        }
        has_send
    }

    /// Records the result of an indeterminate operation, unless none of its sends was polled.
    fn push_partial_result(&mut self, history: &History, index: u32, op: &Op) -> Option<()> {
        let response = *history.partial_results.get(&(op.process, op.argument))?;
        let steps = parse_steps(history, op.argument)?;
        if self.has_only_unpolled_sends(&steps) {
            return None;
        }

        // A process of its own keeps it from being compared with later operations.
        let op = Op {
            response,
            outcome: EventKind::Ok,
            process: !index,
            ..*op
        };
        self.consumers.entry(op.process).or_default().is_subscribed = true;
        self.push(history, &op, Some(&new_witness(history, index)))
    }

    fn push_poll(&mut self, process: u32, result: &Value, poll: &Witness) -> Option<()> {
        let consumer = self.consumers.entry(process).or_default();
        for (key, pairs) in result.as_object()? {
            let messages = parse_messages(pairs)?;
            let Some(&(last, _)) = messages.last() else {
                continue;
            };

            let cursor = consumer.cursors.insert(key.clone(), last.saturating_add(1));
            let from = match cursor {
                Some(offset) if !consumer.is_subscribed => offset,
                _ => 0,
            };

            let log = self
                .logs
                .entry(key.clone())
                .or_insert_with(|| KeyLog::new(key));
            log.on_poll(from, &messages, poll, &mut self.anomalies);
            log.on_final_poll(Some(last), poll);
            self.polled_count += messages.len();
        }
        Some(())
    }

    fn into_report(mut self, history: &History) -> Report {
        for log in self.logs.values() {
            log.find_aborted_and_skipped(&mut self.anomalies);
            log.find_unpolled(&mut self.anomalies);
        }
        let violation_count = self.anomalies.count();
        let violations = self
            .anomalies
            .into_vec()
            .into_iter()
            .map(|anomaly| with_context(anomaly.map_ops(|op| op as u32), history))
            .collect();

        let unknown_reason = if self.polled_count == 0 {
            Some("Nothing was checked: no poll returned a message.")
        } else if !self.logs.values().all(KeyLog::is_fully_polled) {
            Some("Some acknowledged messages were never polled. End the test with polls.")
        } else {
            None
        };
        let mut notes = Vec::new();
        if history.has_function(Interface::Kafka, Function::Txn) {
            notes.push("Transaction isolation was not checked.".to_owned());
        }

        let has_send = !self.logs.is_empty();
        let observations = Observations::new(history, self.polled_count as u64, has_send);
        Report {
            noun: "log",
            coverage: Coverage::of_single_object(history),
            object_count: 1,
            checked_ops: history.ops.len(),
            observations: Some(observations),
            unknown_reason: unknown_reason.map(str::to_owned),
            valid_summary: Some(format!(
                "Polls returned {} in order, each at one offset.",
                pluralize(self.polled_count, "message")
            )),
            notes,
            violation_count,
            violations,
            ..Report::default()
        }
    }
}

/// Adds the previous poll of each process to the witness, because it shows where the next starts.
fn with_context(anomaly: Anomaly<u32>, history: &History) -> Anomaly<u32> {
    let is_send = |op: &Op| history.function(Interface::Kafka, op) == Some(Function::Append);
    let mut witness = anomaly.ops.clone();
    for &index in &anomaly.ops {
        let process = history.ops[index as usize].process;
        let previous = history.ops[..index as usize]
            .iter()
            .rposition(|op| op.process == process && !is_send(op));
        if let Some(previous) = previous {
            witness.push(previous as u32);
        }
    }
    witness.sort_unstable();
    witness.dedup();

    Anomaly {
        witness,
        nodes: Vec::new(),
        ..anomaly
    }
}
