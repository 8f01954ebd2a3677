//! A map of lists with append and read transactions.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::{MicroOp, StateMachine, parse_micro_ops};
use crate::bugs::{Bug, InjectedBug};
use crate::runtime::error_reply::ErrorReply;

/// The number of commits that a stale snapshot lacks.
const SNAPSHOT_LAG: u64 = 3;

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
    /// Each element, with the number of commits before the one that appended it.
    elements: Vec<(u64, Value)>,
    /// The length at the last read.
    read_len: usize,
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
        let stale = self.commits.saturating_sub(SNAPSHOT_LAG);
        let mut written = txn.iter().filter(|micro_op| !micro_op.is_read());
        let has_changed = |micro_op: &MicroOp<'_>| {
            let last = self
                .lists
                .get(&micro_op.key())
                .and_then(|list| list.elements.last());
            last.is_some_and(|(commit, _)| *commit >= stale)
        };
        let is_stale = match self.bugs.0 {
            Some(Bug::StaleSnapshots) => written.count() == 0,
            Some(Bug::MixesSnapshots) => written.count() == 0 && index == 0,
            Some(Bug::SnapshotIsolation) => !written.any(has_changed),
            _ => false,
        };
        if is_stale { stale } else { self.commits }
    }

    fn read(&mut self, key: &str, snapshot: u64) -> Value {
        let Some(list) = self.lists.get_mut(key) else {
            return Value::Null;
        };
        list.read_len = list.elements.len();
        let elements = list.elements.iter();
        let visible = elements.filter(|(commit, _)| *commit < snapshot || *commit == self.commits);
        visible.map(|(_, value)| value.clone()).collect()
    }

    /// Appends a value, and returns the new length.
    fn append(&mut self, key: String, value: Value) -> usize {
        let is_reordered =
            self.bugs.has(Bug::ReordersAppends) && key.ends_with(['1', '3', '5', '7', '9']);
        let List { elements, read_len } = self.lists.entry(key).or_default();
        let own = elements
            .iter()
            .rposition(|(commit, _)| *commit == self.commits);
        let at = match is_reordered {
            true => own.map_or(*read_len, |last| last + 1).max(*read_len),
            false => elements.len(),
        };
        elements.insert(at, (self.commits, value));
        elements.len()
    }
}

impl StateMachine for Lists {
    fn apply(&mut self, command: &Value) -> Result<Value, ErrorReply> {
        let mut txn = parse_micro_ops(command, "append")?;
        let mut order: Vec<_> = (0..txn.len())
            .map(|at| (at, self.snapshot(&txn, at)))
            .collect();
        match self.bugs.0 {
            Some(Bug::BuffersAppends) => order.sort_by_key(|(at, _)| !txn[*at].is_read()),
            Some(Bug::SharesLists) => order.sort_by_key(|(at, _)| txn[*at].is_read()),
            _ => {}
        }
        let mut is_full = false;
        for (at, snapshot) in order {
            let micro_op = &mut txn[at];
            if micro_op.is_read() {
                micro_op.2 = self.read(&micro_op.key(), snapshot);
            } else {
                is_full |= self.append(micro_op.key(), micro_op.2.clone()) == 8;
            }
        }
        self.commits += u64::from(!Self::is_read_only(command));
        if is_full && self.bugs.has(Bug::AbortsTooLate) {
            return Err(ErrorReply::abort("the page is full"));
        }
        Ok(json!({ "txn": txn }))
    }

    fn is_read_only(command: &Value) -> bool {
        let mut txn = command["txn"].as_array().into_iter().flatten();
        txn.all(|micro_op| micro_op[0] == "r")
    }
}
