//! Append-only logs by key, with committed offsets.

use std::collections::BTreeMap;

use serde_json::{Map, Value, json};

use super::{StateMachine, command_type, parse_field, required_field};
use crate::bugs::{Bug, InjectedBug};
use crate::runtime::error_reply::ErrorReply;

/// The maximum number of messages per key in a poll response.
const MAX_POLL_MESSAGES: usize = 10;
/// The number of messages in a segment. `Bug::AbortsTooLate` reports an abort for the last one.
const SEGMENT_LEN: u64 = 8;

/// An offset for each key.
type Offsets<'a> = BTreeMap<&'a str, u64>;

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

        let fills_segment = offset % SEGMENT_LEN == SEGMENT_LEN - 1;
        if fills_segment && self.bugs.has(Bug::AbortsTooLate) {
            return Err(ErrorReply::abort("the segment is full"));
        }
        Ok(json!({ "offset": offset }))
    }

    /// Returns the fields of the reply to a `poll`. Keys without messages are left out.
    fn poll(&self, offsets: Offsets<'_>) -> Value {
        let mut messages_by_key = Map::new();
        for (key, offset) in offsets {
            let messages = self.messages_from(key, offset);
            if !messages.is_empty() {
                messages_by_key.insert(key.to_owned(), messages.into());
            }
        }
        object_with_field("msgs", messages_by_key)
    }

    /// Returns `[offset, message]` pairs starting at `offset`.
    fn messages_from(&self, key: &str, offset: u64) -> Vec<Value> {
        let Some(log) = self.logs.get(self.log_name(key)) else {
            return Vec::new();
        };

        let first_offset = match self.bugs.0 {
            Some(Bug::PollsBehind) => offset.saturating_add(1),
            Some(Bug::PollsEverything) => 0,
            _ => offset,
        };
        let mut messages = log.range(first_offset..);
        if self.bugs.has(Bug::HidesLast) {
            messages.next_back();
        }

        messages
            .take(MAX_POLL_MESSAGES)
            .map(|pair| json!(pair))
            .collect()
    }

    /// Advances the committed offsets.
    fn commit_offsets(&mut self, offsets: Offsets<'_>) {
        for (key, offset) in offsets {
            let committed = self.committed.entry(key.to_owned()).or_default();
            *committed = offset.max(*committed);
        }
    }

    /// Returns the fields of the reply to a `list_committed_offsets`.
    fn list_committed_offsets(&self, keys: &[&str]) -> Value {
        let mut offsets = Map::new();
        for &key in keys {
            if let Some(offset) = self.committed_offset(key) {
                offsets.insert(key.to_owned(), offset.into());
            }
        }
        object_with_field("offsets", offsets)
    }

    fn committed_offset(&self, key: &str) -> Option<u64> {
        match self.bugs.0 {
            Some(Bug::IgnoresCommits) => None,
            Some(Bug::ListsLogEnd) => self.logs.get(key)?.keys().next_back().copied(),
            _ => self.committed.get(key).copied(),
        }
    }
}

/// Builds the object `{name: value}`. Unlike `json!`, this does not copy the value.
fn object_with_field(name: &str, value: Map<String, Value>) -> Value {
    let mut object = Map::new();
    object.insert(name.to_owned(), value.into());
    object.into()
}

impl StateMachine for Logs {
    fn apply(&mut self, command: &Value) -> Result<Value, ErrorReply> {
        match command_type(command) {
            "send" => {
                let key = parse_field(command, "key")?;
                let message = required_field(command, "msg")?;
                self.send(key, message)
            }
            "poll" => {
                let offsets = parse_field(command, "offsets")?;
                Ok(self.poll(offsets))
            }
            "commit_offsets" => {
                let offsets = parse_field(command, "offsets")?;
                self.commit_offsets(offsets);
                Ok(json!({}))
            }
            "list_committed_offsets" => {
                let keys: Vec<&str> = parse_field(command, "keys")?;
                Ok(self.list_committed_offsets(&keys))
            }
            other => Err(ErrorReply::not_supported(other)),
        }
    }

    fn is_read_only(command: &Value) -> bool {
        matches!(command_type(command), "poll" | "list_committed_offsets")
    }
}
