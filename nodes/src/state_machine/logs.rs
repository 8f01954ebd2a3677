//! Append-only logs by key, with committed offsets.

use std::collections::BTreeMap;

use serde_json::{Map, Value, json};

use super::{StateMachine, command_type, parse_field, required_field};
use crate::bugs::{Bug, InjectedBug};
use crate::runtime::error_reply::ErrorReply;

/// The maximum number of messages per key in a poll response.
const MAX_POLL_MESSAGES: usize = 10;

/// Kafka-style logs, one per key. Offsets start at 0, and a committed offset never decreases.
#[derive(Debug, Default)]
pub(crate) struct Logs {
    bugs: InjectedBug,
    /// The messages, indexed by key and then by offset.
    logs: BTreeMap<String, BTreeMap<u64, Value>>,
    committed: BTreeMap<String, u64>,
}

impl Logs {
    pub(crate) fn new(bugs: InjectedBug) -> Self {
        Self {
            bugs,
            ..Self::default()
        }
    }

    fn log_name<'a>(&self, key: &'a str) -> &'a str {
        if self.bugs.has(Bug::OneLog) { "" } else { key }
    }

    fn send(&mut self, key: &str, message: &Value) -> Result<Value, ErrorReply> {
        let log = self.logs.entry(self.log_name(key).to_owned()).or_default();
        let offset = match message.as_u64() {
            Some(offset) if self.bugs.has(Bug::OffsetIsMessage) => offset,
            _ => log.len() as u64,
        };
        log.insert(offset, message.clone());
        if self.bugs.has(Bug::AbortsTooLate) && offset % 8 == 7 {
            return Err(ErrorReply::abort("the segment is full"));
        }
        Ok(json!({ "offset": offset }))
    }

    /// Returns `[offset, message]` pairs starting at offset `from`, or `None` if there are none.
    fn poll(&self, key: &str, from: u64) -> Option<Value> {
        let log = self.logs.get(self.log_name(key))?;
        let mut messages = log.range(match self.bugs.0 {
            Some(Bug::PollsBehind) => from.saturating_add(1)..,
            Some(Bug::PollsEverything) => 0..,
            _ => from..,
        });
        if self.bugs.has(Bug::HidesLast) {
            messages.next_back();
        }
        let pairs: Vec<Value> = messages
            .take(MAX_POLL_MESSAGES)
            .map(|pair| json!(pair))
            .collect();
        (!pairs.is_empty()).then(|| pairs.into())
    }

    fn committed_offset(&self, key: &str) -> Option<u64> {
        match self.bugs.0 {
            Some(Bug::IgnoresCommits) => None,
            Some(Bug::ListsLogEnd) => self.logs.get(key)?.keys().next_back().copied(),
            _ => self.committed.get(key).copied(),
        }
    }
}

impl StateMachine for Logs {
    fn apply(&mut self, command: &Value) -> Result<Value, ErrorReply> {
        let offsets = || parse_field::<BTreeMap<&str, u64>>(command, "offsets");
        let entry = |key: &str, value: Option<Value>| Some((key.to_owned(), value?));
        match command_type(command) {
            "send" => self.send(
                parse_field(command, "key")?,
                required_field(command, "msg")?,
            ),
            "poll" => {
                let poll_entry = |(key, from)| entry(key, self.poll(key, from));
                let msgs: Map<_, _> = offsets()?.into_iter().filter_map(poll_entry).collect();
                Ok(Value::from_iter([("msgs", msgs)]))
            }
            "commit_offsets" => {
                for (key, offset) in offsets()? {
                    let committed = self.committed.entry(key.to_owned()).or_default();
                    *committed = offset.max(*committed);
                }
                Ok(json!({}))
            }
            "list_committed_offsets" => {
                let keys: Vec<&str> = parse_field(command, "keys")?;
                let offset_entry = |key| entry(key, self.committed_offset(key).map(Value::from));
                let offsets: Map<_, _> = keys.into_iter().filter_map(offset_entry).collect();
                Ok(Value::from_iter([("offsets", offsets)]))
            }
            other => Err(ErrorReply::not_supported(other)),
        }
    }

    fn is_read_only(command: &Value) -> bool {
        matches!(command_type(command), "poll" | "list_committed_offsets")
    }
}
