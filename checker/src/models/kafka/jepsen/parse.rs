//! Parses the operations of a history into their sends and polls.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use crate::eventual::{unknown_function, unsupported_op};
use crate::history::{EventKind, History, Op, Origin, Val, canonical_json};
use crate::interface::{Function, Interface};
use crate::report::UnsupportedOp;

pub(super) const EXPECTED: &str = "expected a list of [:send key value] with unique values, and \
    of [:poll]. They complete as [:send key [offset value]] and [:poll {key [[offset value] ...]}]";

/// A parsed operation. Those that only change the consumer have no sends and no polls.
pub(super) struct Txn {
    /// The index into [`History::ops`].
    pub(super) index: u32,
    pub(super) op: Op,
    pub(super) origin: Origin,
    pub(super) function: Function,
    label: String,
    pub(super) sends: Vec<SendStep>,
    /// The results of the polls that have one, whatever the outcome of the operation.
    pub(super) polls: Vec<PollResult>,
    /// Whether the operation may have consumed messages that the history does not list.
    pub(super) has_unrecorded_poll: bool,
    /// The argument of an `assign` or a `subscribe`.
    pub(super) keys: BTreeSet<String>,
    /// The keys that the broker assigned or revoked during the operation.
    pub(super) rebalanced_keys: BTreeSet<String>,
}

/// One send of an operation.
pub(super) struct SendStep {
    pub(super) key: String,
    /// The value, as canonical JSON.
    pub(super) message: String,
    /// The offset that the send returned.
    pub(super) offset: Option<u64>,
}

/// A message that a poll returned.
pub(super) struct Record {
    pub(super) offset: u64,
    /// The value, as canonical JSON.
    pub(super) message: String,
}

/// The records that one poll returned, by key.
pub(super) type PollResult = BTreeMap<String, Vec<Record>>;

/// The value of an invocation or a completion.
#[derive(Default)]
struct Steps {
    /// The key and the value of each send.
    sends: Vec<(String, Value)>,
    /// The result of each poll, if it has one.
    polls: Vec<Option<PollResult>>,
}

impl Txn {
    pub(super) fn is_ok(&self) -> bool {
        self.op.outcome == EventKind::Ok
    }

    pub(super) fn is_failed(&self) -> bool {
        self.op.outcome == EventKind::Fail
    }

    /// Returns the polled records with their keys, in the order of the polls.
    pub(super) fn records(&self) -> impl Iterator<Item = (&str, &Record)> {
        let batches = self.polls.iter().flatten();
        batches.flat_map(|(key, records)| records.iter().map(|record| (key.as_str(), record)))
    }

    /// Fills in the sends and polls. Returns `None` if they are malformed.
    fn read_steps(&mut self, history: &History) -> Option<()> {
        let request = parse_steps(history, self.op.argument)?;
        let response = match parse_steps(history, completion_value(history, &self.op)) {
            Some(steps) => steps,
            None if self.is_ok() => return None,
            None => Steps::default(),
        };

        let mut results = response.sends.into_iter();
        for (key, value) in request.sends {
            let send = SendStep {
                key,
                message: canonical_json(&value),
                offset: None,
            };
            self.sends.push(match results.next() {
                Some((key, result)) => send.with_result(key, &result)?,
                None => send,
            });
        }
        if results.next().is_some() {
            return None;
        }

        self.polls = response.polls.into_iter().flatten().collect();
        self.has_unrecorded_poll =
            self.op.is_indeterminate() && self.polls.len() < request.polls.len();
        Some(())
    }
}

/// Writes the label of the operation, such as `op 7`.
impl std::fmt::Display for Txn {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.label)
    }
}

impl SendStep {
    /// Applies a `result`, which is the message or `[offset message]`. As in Jepsen, the key and
    /// the message in a completion take precedence over those in the invocation.
    fn with_result(self, key: String, result: &Value) -> Option<Self> {
        if canonical_json(result) == self.message {
            return Some(Self { key, ..self });
        }

        let (offset, message) = match result.as_array().map(Vec::as_slice) {
            Some([Value::Null, message]) => (None, message),
            Some([offset, message]) => (Some(offset.as_u64()?), message),
            _ => (None, result),
        };
        Some(Self {
            key,
            message: canonical_json(message),
            offset,
        })
    }
}

/// Parses all operations, in invocation order.
pub(super) fn parse_history(history: &History) -> Result<Vec<Txn>, UnsupportedOp> {
    let mut txns = Vec::new();
    for (index, op) in (0..).zip(&history.ops) {
        let Some(function) = history.function(Interface::Kafka, op) else {
            return Err(unknown_function(Interface::Kafka, history, op));
        };

        let origin = history.origin(index);
        let mut txn = Txn {
            index,
            op: *op,
            origin,
            function,
            label: history.op_label(index),
            sends: Vec::new(),
            polls: Vec::new(),
            has_unrecorded_poll: false,
            keys: BTreeSet::new(),
            rebalanced_keys: BTreeSet::new(),
        };
        for rebalance in items(&to_value(history, origin.rebalance_log)) {
            // An EDN keyword keeps its colon.
            let keys = rebalance.get(":keys").unwrap_or(&rebalance["keys"]);
            txn.rebalanced_keys.extend(key_names(keys));
        }
        match function {
            Function::Assign | Function::Subscribe => {
                txn.keys = key_names(&to_value(history, op.argument));
            }
            Function::Reset => {}
            _ => txn
                .read_steps(history)
                .ok_or_else(|| unsupported_op(op, EXPECTED))?,
        }
        txns.push(txn);
    }
    Ok(txns)
}

/// Returns the value of a completion of any type, or null if `op` is pending.
fn completion_value(history: &History, op: &Op) -> Val {
    match history.partial_results.get(&op.call_line) {
        Some(&value) if op.ret_line != 0 => value,
        _ => op.response,
    }
}

fn parse_steps(history: &History, value: Val) -> Option<Steps> {
    let mut steps = Steps::default();
    for step in to_value(history, value).as_array()? {
        let (keyword, arguments) = step.as_array()?.split_first()?;
        let name = keyword.as_str()?.trim_start_matches(':');
        match (Interface::Kafka.function(name)?, arguments) {
            (Function::Append, [key, value]) => steps.sends.push((key_name(key), value.clone())),
            (Function::Poll, [] | [Value::Null]) => steps.polls.push(None),
            (Function::Poll, [result]) => steps.polls.push(Some(parse_poll(result)?)),
            _ => return None,
        }
    }
    Some(steps)
}

fn parse_poll(result: &Value) -> Option<PollResult> {
    let mut poll = PollResult::new();
    for (key, pairs) in result.as_object()? {
        let records = poll.entry(key.clone()).or_default();
        for pair in pairs.as_array()? {
            records.push(Record {
                offset: pair[0].as_u64()?,
                message: canonical_json(pair.get(1)?),
            });
        }
    }
    Some(poll)
}

fn to_value(history: &History, value: Val) -> Value {
    serde_json::from_str(&history.values.to_json(value)).unwrap_or_default()
}

fn items(list: &Value) -> &[Value] {
    list.as_array().map_or(&[], Vec::as_slice)
}

fn key_names(keys: &Value) -> BTreeSet<String> {
    items(keys).iter().map(key_name).collect()
}

/// Returns a key as it appears in the result of a poll.
fn key_name(key: &Value) -> String {
    match key.as_str() {
        Some(name) => name.to_owned(),
        None => key.to_string(),
    }
}
