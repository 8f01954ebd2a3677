//! Checks the histories of Jepsen's Kafka workload, whose operations are lists of
//! `[send key value]` and `[poll]`. They complete as `[send key [offset value]]` and
//! `[poll {key [[offset value] ...]}]`.

use std::collections::BTreeMap;

use serde_json::Value;

use super::{KeyLog, Witness};
use crate::eventual::unsupported_op;
use crate::formatting::pluralize;
use crate::history::{EventKind, History, Op, Val, canonical_json};
use crate::report::{Anomaly, AnomalyCollector, Coverage, Report, UnsupportedOp};

/// The functions of Jepsen's clients that transfer no messages.
const CONTROL_FUNCTIONS: [&str; 4] = ["assign", "subscribe", "crash", "debug-topic-partitions"];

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
    let mut all = Logs::default();
    for (index, is_completion) in history.events() {
        let op = &history.ops[index as usize];
        let (function, consumer) = (
            history.function_name(op),
            all.consumers.entry(op.process).or_default(),
        );
        let is_transfer = ["send", "poll", "txn"].contains(&function);
        if !is_transfer && !CONTROL_FUNCTIONS.contains(&function) {
            let message = "unknown kafka function (expected send, poll, txn, assign or subscribe)";
            return Err(unsupported_op(op, message));
        }
        consumer.is_subscribed =
            function == "subscribe" || consumer.is_subscribed && function != "assign";
        if !is_transfer || op.outcome != EventKind::Ok && function != "send" {
            consumer.cursors.clear();
        }
        if is_transfer {
            let witness = is_completion.then(|| new_witness(history, index));
            all.push(history, op, witness.as_ref())
                .ok_or_else(|| unsupported_op(op, EXPECTED))?;
        }
    }
    for (index, op) in (0..).zip(&history.ops).filter(|it| it.1.is_indeterminate()) {
        all.push_partial_result(history, index, op);
    }
    Ok(all.into_report(history))
}

fn new_witness(history: &History, index: u32) -> Witness {
    Witness {
        op: index.into(),
        messages: [None; 2],
        node: history.op_label(index),
    }
}

fn parse_steps(history: &History, value: Val) -> Option<Vec<Vec<Value>>> {
    serde_json::from_str(&history.values.to_json(value)).ok()
}

/// Returns a key as it appears in the result of a poll.
fn key_name(key: &Value) -> String {
    key.as_str().map_or_else(|| key.to_string(), str::to_owned)
}

impl Logs {
    /// Records the invocation of `op`, or its completion if there is a `witness`.
    fn push(&mut self, history: &History, op: &Op, witness: Option<&Witness>) -> Option<()> {
        let is_ok = witness.is_some() && op.outcome == EventKind::Ok;
        for step in parse_steps(history, if is_ok { op.response } else { op.argument })? {
            match (
                step.first()?.as_str()?.trim_start_matches(':'),
                &step[1..],
                witness,
            ) {
                ("send", [key, value], _) => {
                    let log = self
                        .logs
                        .entry(key_name(key))
                        .or_insert_with_key(|it| KeyLog::new(it));
                    match (witness, value[0].as_u64()) {
                        (None, _) => log.on_send_invoke(&canonical_json(value)).then_some(())?,
                        (Some(send), _) if !is_ok => log.on_send_fail(&canonical_json(value), send),
                        (Some(send), Some(offset)) => log.on_send_ok(
                            op.process.into(),
                            (offset, &canonical_json(value.get(1)?)),
                            send,
                            &mut self.anomalies,
                        ),
                        (Some(_), None) => {}
                    }
                }
                ("poll", [result], Some(poll)) if is_ok && !result.is_null() => {
                    self.push_poll(op.process, result, poll)?;
                }
                ("poll", [] | [_], _) => {}
                _ => return None,
            }
        }
        Some(())
    }

    /// Records the result of an indeterminate operation, unless none of its sends was polled.
    fn push_partial_result(&mut self, history: &History, index: u32, op: &Op) -> Option<()> {
        let response = *history.partial_results.get(&(op.process, op.argument))?;
        let sends = parse_steps(history, op.argument)?
            .into_iter()
            .filter(|it| it.len() == 3);
        let is_seen = |it: Vec<Value>| {
            self.logs
                .get(&key_name(&it[1]))
                .is_some_and(|log| log.is_polled(&canonical_json(&it[2])))
        };
        sends.map(is_seen).max().unwrap_or(true).then_some(())?;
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
            let parse = |pair: &Value| Some((pair[0].as_u64()?, canonical_json(pair.get(1)?)));
            let messages: Vec<_> = pairs.as_array()?.iter().map(parse).collect::<Option<_>>()?;
            let Some(&(last, _)) = messages.last() else {
                continue;
            };
            let from = consumer
                .cursors
                .insert(key.clone(), last.saturating_add(1))
                .filter(|_| !consumer.is_subscribed);
            let log = self
                .logs
                .entry(key.clone())
                .or_insert_with(|| KeyLog::new(key));
            log.on_poll(from.unwrap_or(0), &messages, poll, &mut self.anomalies);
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
        let unknown_reason = match self.polled_count {
            0 => Some("Nothing was checked: no poll returned a message."),
            _ => self
                .logs
                .values()
                .any(|it| !it.is_fully_polled())
                .then_some(
                    "Some acknowledged messages were never polled. End the test with polls.",
                ),
        };
        let convert = |found: Anomaly| with_context(found.map_ops(|it| it as u32), history);
        let has_txns = history.functions.iter().any(|it| &**it == "txn");
        Report {
            noun: "log",
            coverage: Coverage::of_single_object(history),
            object_count: 1,
            checked_ops: history.ops.len(),
            unknown_reason: unknown_reason.map(str::to_owned),
            valid_summary: Some(format!(
                "Polls returned {} in order, each at one offset.",
                pluralize(self.polled_count, "message")
            )),
            notes: Vec::from_iter(
                has_txns.then(|| "Transaction isolation was not checked.".to_owned()),
            ),
            violation_count: self.anomalies.count(),
            violations: self.anomalies.into_vec().into_iter().map(convert).collect(),
            ..Report::default()
        }
    }
}

/// Adds the previous poll of each process to the witness, because it shows where the next starts.
fn with_context(found: Anomaly<u32>, history: &History) -> Anomaly<u32> {
    let previous = |id: &u32| {
        history.ops[..*id as usize].iter().rposition(|it| {
            it.process == history.ops[*id as usize].process && history.function_name(it) != "send"
        })
    };
    let mut witness = Vec::from_iter(
        found
            .ops
            .iter()
            .filter_map(previous)
            .map(|it| it as u32)
            .chain(found.ops.clone()),
    );
    witness.sort_unstable();
    witness.dedup();
    Anomaly {
        witness,
        nodes: Vec::new(),
        ..found
    }
}
