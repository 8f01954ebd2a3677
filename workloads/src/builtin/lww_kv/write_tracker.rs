//! Tracks the attempted writes of each key, and the newest entry that each node is known to have.

use std::collections::{BTreeMap, BTreeSet};

use checker::history::{Invocation, Operation};
use checker::models::{LwwReadError, LwwRegister};
use serde_json::Value;

use super::entry::{Entry, Timestamp};
use crate::builtin::op_fields::op_key;

/// A value that a client sent to a node, in a write or a merge.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct WriteId {
    node: String,
    key: String,
    value: String,
}

impl WriteId {
    pub(super) fn new(node: &str, key: &str, value: String) -> Self {
        Self {
            node: node.to_owned(),
            key: key.to_owned(),
            value,
        }
    }
}

/// An entry that a node is known to have had. Later reads of the key on that node must not return
/// an older entry.
#[derive(Debug, Clone)]
pub(super) struct LowerBound {
    pub(super) ts: Timestamp,
    pub(super) value: Value,
    /// The invocation index of the operation that established this bound.
    pub(super) op: u64,
    /// The function of the operation that established this bound, such as `write`.
    pub(super) f: String,
}

/// Lower bounds by key.
pub(super) type LowerBounds = BTreeMap<String, LowerBound>;

/// The attempted writes and lower bounds of all keys, updated as operations start and complete.
#[derive(Debug, Default)]
pub(super) struct WriteTracker {
    keys: BTreeMap<String, LwwRegister<Timestamp>>,
    /// The current lower bounds, by node.
    lower_bounds: BTreeMap<String, LowerBounds>,
    /// The lower bounds at the time that each pending operation was invoked, by process.
    pending: BTreeMap<u64, LowerBounds>,
    /// Node, key and value of every write.
    written: BTreeSet<WriteId>,
    /// Node, key and value of every merged entry.
    merged: BTreeSet<WriteId>,
}

/// Returns the keys and entries of a `kv_merge` request.
pub(super) fn merge_entries(op: &Invocation) -> impl Iterator<Item = (&str, Entry)> {
    let entries = op.value.as_object().into_iter().flatten();
    entries.filter_map(|(key, json)| {
        let entry = Entry::from_json(json)?;
        Some((key.as_str(), entry))
    })
}

/// Returns the entry in the response to a write or read. A write's response has no value.
pub(super) fn response_entry(op: &Operation) -> Option<Entry> {
    Entry::from_json(&op.completion.value)
}

fn value_to_string(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        // Clients only write strings. The trailing space keeps other types from matching one.
        other => format!("{other} "),
    }
}

impl WriteTracker {
    /// Records the attempted writes of `op` and takes a snapshot of the lower bounds of its keys.
    pub(super) fn on_invoke(&mut self, op: &Invocation) {
        self.snapshot_lower_bounds(op);

        match op.f.as_str() {
            "write" => {
                let key = op_key(op);
                let value = value_to_string(&op.value);
                self.register_mut(key)
                    .on_write_invoke(op.index, &value, None);
                self.written.insert(WriteId::new(&op.node, key, value));
            }
            "kv_merge" => {
                for (key, entry) in merge_entries(op) {
                    let value = value_to_string(entry.value());
                    self.register_mut(key)
                        .on_write_invoke(op.index, &value, Some(entry.ts));
                    self.merged.insert(WriteId::new(&op.node, key, value));
                }
            }
            _ => {}
        }
    }

    fn snapshot_lower_bounds(&mut self, op: &Invocation) {
        let Some(bounds) = self.lower_bounds.get(&op.node) else {
            return;
        };

        let keys: Vec<&str> = match op.f.as_str() {
            "kv_merge" => merge_entries(op).map(|(key, _)| key).collect(),
            _ => vec![op_key(op)],
        };

        let mut snapshot = LowerBounds::new();
        for key in keys {
            if let Some(bound) = bounds.get(key) {
                snapshot.insert(key.to_owned(), bound.clone());
            }
        }
        self.pending.insert(op.process, snapshot);
    }

    /// Records the completion of `op` and returns the lower bounds that held when it was invoked.
    ///
    /// The second element is an error if a write was acknowledged with a different timestamp than a
    /// read has already returned for it. The error holds the timestamp from the read.
    pub(super) fn on_complete(&mut self, op: &Operation) -> (LowerBounds, Result<(), Timestamp>) {
        let bounds = self
            .pending
            .remove(&op.invocation.process)
            .unwrap_or_default();
        let ack_result = match op.invocation.f.as_str() {
            "write" => self.on_write(op),
            "kv_merge" => {
                self.on_merge(op);
                Ok(())
            }
            _ => Ok(()),
        };
        (bounds, ack_result)
    }

    fn on_write(&mut self, op: &Operation) -> Result<(), Timestamp> {
        let key = op_key(&op.invocation);
        let value = value_to_string(&op.invocation.value);
        let index = op.invocation.index;
        if op.is_fail() {
            self.register_mut(key).on_write_fail(index, &value);
        }

        match response_entry(op) {
            Some(entry) if op.is_ok() => {
                self.raise_lower_bound(op, key, &entry);
                self.register_mut(key).on_write_ok(index, &value, &entry.ts)
            }
            _ => Ok(()),
        }
    }

    fn on_merge(&mut self, op: &Operation) {
        for (key, entry) in merge_entries(&op.invocation) {
            let value = value_to_string(entry.value());
            let index = op.invocation.index;
            if op.is_fail() {
                self.register_mut(key).on_write_fail(index, &value);
            } else if op.is_ok() {
                self.raise_lower_bound(op, key, &entry);
                // The client chose this timestamp, so the acknowledgment cannot contradict it.
                _ = self.register_mut(key).on_write_ok(index, &value, &entry.ts);
            }
        }
    }

    /// Raises the lower bound of `key` on the node of `op` to `entry`, unless it is already as
    /// high.
    pub(super) fn raise_lower_bound(&mut self, op: &Operation, key: &str, entry: &Entry) {
        let bounds = self
            .lower_bounds
            .entry(op.invocation.node.clone())
            .or_default();
        if bounds.get(key).is_some_and(|bound| bound.ts >= entry.ts) {
            return;
        }

        let bound = LowerBound {
            ts: entry.ts.clone(),
            value: entry.value().clone(),
            op: op.invocation.index,
            f: op.invocation.f.clone(),
        };
        bounds.insert(key.to_owned(), bound);
    }

    /// Returns whether `entry` may have reached `node` through a merge rather than a local write.
    pub(super) fn is_from_merge(&self, node: &str, key: &str, entry: &Entry) -> bool {
        let write_id = WriteId::new(node, key, value_to_string(entry.value()));
        self.merged.contains(&write_id) || !self.written.contains(&write_id)
    }

    /// Returns the register that tracks the writes of `key`, creating it if necessary.
    pub(super) fn register_mut(&mut self, key: &str) -> &mut LwwRegister<Timestamp> {
        self.keys.entry(key.to_owned()).or_default()
    }

    /// Checks that an entry returned by a read matches an attempted write and its timestamp.
    pub(super) fn check_read(
        &mut self,
        key: &str,
        entry: &Entry,
    ) -> Result<(), LwwReadError<Timestamp>> {
        self.register_mut(key)
            .check_read(&value_to_string(entry.value()), &entry.ts)
    }
}
