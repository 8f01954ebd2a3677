//! A map of lists with append and read transactions.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::{MicroOp, StateMachine, parse_micro_ops};
use crate::bugs::{Bug, InjectedBug};
use crate::runtime::error_reply::ErrorReply;

/// The number of commits that a stale snapshot lacks.
const SNAPSHOT_LAG: u64 = 3;
/// The length of a list at which `Bug::AbortsTooLate` reports an abort.
const PAGE_LEN: usize = 8;

/// The list-append state machine, which executes transactions serially.
#[derive(Debug, Default)]
pub(crate) struct Lists {
    bugs: InjectedBug,
    /// The lists, indexed by the JSON encoding of their key.
    lists: BTreeMap<String, List>,
    /// The number of transactions that have appended something.
    commits: u64,
}

#[derive(Debug, Default)]
struct List {
    elements: Vec<ListElement>,
    /// The length at the last read.
    read_len: usize,
}

/// A value in a list.
#[derive(Debug)]
struct ListElement {
    /// The number of commits before the one that appended the value.
    commit: u64,
    value: Value,
}

/// A micro-operation that is scheduled for execution.
struct Step {
    /// The position of the micro-operation in its transaction.
    index: usize,
    /// The number of commits that it sees.
    snapshot: u64,
}

impl List {
    /// Returns the position at which `Bug::ReordersAppends` inserts an element of `commit`. It is
    /// the first one after the elements that have been read and those of the same transaction.
    fn earliest_position(&self, commit: u64) -> usize {
        let last_own = self
            .elements
            .iter()
            .rposition(|element| element.commit == commit);
        match last_own {
            Some(position) => self.read_len.max(position + 1),
            None => self.read_len,
        }
    }
}

impl Lists {
    pub(crate) fn new(bugs: InjectedBug) -> Self {
        Self {
            bugs,
            ..Self::default()
        }
    }

    /// Returns the number of commits that the step at `index` of `txn` sees. Only bugs miss any.
    fn snapshot(&self, txn: &[MicroOp<'_>], index: usize) -> u64 {
        let stale_snapshot = self.commits.saturating_sub(SNAPSHOT_LAG);
        let is_stale = match self.bugs.0 {
            Some(Bug::StaleSnapshots) => txn.iter().all(MicroOp::is_read),
            Some(Bug::MixesSnapshots) => index == 0 && txn.iter().all(MicroOp::is_read),
            Some(Bug::SnapshotIsolation) => !self.has_write_conflict(txn, stale_snapshot),
            _ => false,
        };
        if is_stale {
            stale_snapshot
        } else {
            self.commits
        }
    }

    /// Returns whether `txn` appends to a list that has changed since `snapshot`.
    fn has_write_conflict(&self, txn: &[MicroOp<'_>], snapshot: u64) -> bool {
        txn.iter()
            .filter(|micro_op| !micro_op.is_read())
            .filter_map(|append| self.lists.get(&append.key()))
            .filter_map(|list| list.elements.last())
            .any(|element| element.commit >= snapshot)
    }

    /// Returns the steps of `txn` in the order of execution, which only bugs change.
    fn schedule(&self, txn: &[MicroOp<'_>]) -> Vec<Step> {
        let mut steps = Vec::with_capacity(txn.len());
        for index in 0..txn.len() {
            let snapshot = self.snapshot(txn, index);
            steps.push(Step { index, snapshot });
        }

        let runs_last: fn(&MicroOp<'_>) -> bool = match self.bugs.0 {
            Some(Bug::BuffersAppends) => |micro_op| !micro_op.is_read(),
            Some(Bug::SharesLists) => |micro_op| micro_op.is_read(),
            _ => return steps,
        };
        steps.sort_by_key(|step| runs_last(&txn[step.index]));
        steps
    }

    fn read(&mut self, key: &str, snapshot: u64) -> Value {
        let Some(list) = self.lists.get_mut(key) else {
            return Value::Null;
        };
        list.read_len = list.elements.len();

        // A transaction sees its snapshot and its own appends.
        list.elements
            .iter()
            .filter(|element| element.commit < snapshot || element.commit == self.commits)
            .map(|element| element.value.clone())
            .collect()
    }

    /// Appends a value, and returns the new length.
    fn append(&mut self, key: String, value: Value) -> usize {
        let is_odd_key = key.ends_with(['1', '3', '5', '7', '9']);
        let list = self.lists.entry(key).or_default();
        let element = ListElement {
            commit: self.commits,
            value,
        };

        if is_odd_key && self.bugs.has(Bug::ReordersAppends) {
            let position = list.earliest_position(element.commit);
            list.elements.insert(position, element);
        } else {
            list.elements.push(element);
        }
        list.elements.len()
    }
}

impl StateMachine for Lists {
    fn apply(&mut self, command: &Value) -> Result<Value, ErrorReply> {
        let mut txn = parse_micro_ops(command, "append")?;

        let mut fills_page = false;
        for step in self.schedule(&txn) {
            let micro_op = &mut txn[step.index];
            if micro_op.is_read() {
                let list = self.read(&micro_op.key(), step.snapshot);
                micro_op.set_value(list);
            } else {
                let new_len = self.append(micro_op.key(), micro_op.value().clone());
                if new_len == PAGE_LEN {
                    fills_page = true;
                }
            }
        }
        if !Self::is_read_only(command) {
            self.commits += 1;
        }

        if fills_page && self.bugs.has(Bug::AbortsTooLate) {
            return Err(ErrorReply::abort("the page is full"));
        }
        Ok(json!({ "txn": txn }))
    }

    fn is_read_only(command: &Value) -> bool {
        match command["txn"].as_array() {
            Some(txn) => txn.iter().all(|micro_op| micro_op[0] == "r"),
            None => true,
        }
    }
}
