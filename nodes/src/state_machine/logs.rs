//! Append-only logs by key, with committed offsets.

use std::collections::BTreeMap;

use serde_json::{Map, Value, json};

use super::{StateMachine, field, kind, typed};
use crate::Failure;
use crate::zoo::{Flaw, Flaws};

/// Maximum number of messages of a key in the answer to a poll.
const MAX_POLLED: usize = 10;

/// Logs by key. Offsets count from 0, and of the commits of a key the greatest counts.
#[derive(Debug, Default)]
pub(crate) struct Logs {
    flaws: Flaws,
    /// By key and offset.
    logs: BTreeMap<String, BTreeMap<u64, Value>>,
    committed: BTreeMap<String, u64>,
}

impl Logs {
    pub(crate) fn new(flaws: Flaws) -> Self {
        Self {
            flaws,
            ..Self::default()
        }
    }

    fn log_name<'a>(&self, key: &'a str) -> &'a str {
        if self.flaws.has(Flaw::OneLog) {
            ""
        } else {
            key
        }
    }

    fn send(&mut self, key: &str, message: &Value) -> Result<Value, Failure> {
        let log = self.logs.entry(self.log_name(key).to_owned()).or_default();
        let offset = match message.as_u64() {
            Some(offset) if self.flaws.has(Flaw::OffsetIsMessage) => offset,
            _ => log.len() as u64,
        };
        log.insert(offset, message.clone());
        if self.flaws.has(Flaw::AbortsTooLate) && offset % 8 == 7 {
            return Err(Failure::abort("the segment is full"));
        }
        Ok(json!({ "offset": offset }))
    }

    /// Pairs of offset and message; nothing if there are none.
    fn poll(&self, key: &str, from: u64) -> Option<Value> {
        let log = self.logs.get(self.log_name(key))?;
        let mut messages = log.range(match self.flaws.0 {
            Some(Flaw::PollsBehind) => from.saturating_add(1)..,
            Some(Flaw::PollsEverything) => 0..,
            _ => from..,
        });
        if self.flaws.has(Flaw::HidesLast) {
            messages.next_back();
        }
        let pairs: Vec<Value> = messages.take(MAX_POLLED).map(|pair| json!(pair)).collect();
        (!pairs.is_empty()).then(|| pairs.into())
    }

    fn committed(&self, key: &str) -> Option<u64> {
        match self.flaws.0 {
            Some(Flaw::IgnoresCommits) => None,
            Some(Flaw::ListsLogEnd) => self.logs.get(key)?.keys().next_back().copied(),
            _ => self.committed.get(key).copied(),
        }
    }
}

impl StateMachine for Logs {
    fn apply(&mut self, command: &Value) -> Result<Value, Failure> {
        let offsets = || typed::<BTreeMap<&str, u64>>(command, "offsets");
        let of_key = |key: &str, value: Option<Value>| Some((key.to_owned(), value?));
        match kind(command) {
            "send" => self.send(typed(command, "key")?, field(command, "msg")?),
            "poll" => {
                let polled = |(key, from)| of_key(key, self.poll(key, from));
                let msgs: Map<_, _> = offsets()?.into_iter().filter_map(polled).collect();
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
                let keys: Vec<&str> = typed(command, "keys")?;
                let listed = |key| of_key(key, self.committed(key).map(Value::from));
                let offsets: Map<_, _> = keys.into_iter().filter_map(listed).collect();
                Ok(Value::from_iter([("offsets", offsets)]))
            }
            other => Err(Failure::not_supported(other)),
        }
    }

    fn is_read_only(command: &Value) -> bool {
        matches!(kind(command), "poll" | "list_committed_offsets")
    }
}
