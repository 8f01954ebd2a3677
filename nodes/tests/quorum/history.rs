//! Client histories, and a linearizability check for them.

use std::collections::BTreeSet;

use nodes::quorum::{Reply, Version};

/// The kind of a client operation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum OpKind {
    /// A write. Every PUT in a history has a unique value.
    Put(String),
    Get,
}

#[derive(Debug, Clone)]
pub(crate) struct Operation {
    pub(crate) client: usize,
    pub(crate) key: String,
    pub(crate) kind: OpKind,
    pub(crate) invoked_at: u64,
    /// The completion time and the reply, or `None` if no reply arrived.
    pub(crate) returned: Option<(u64, Reply)>,
}

impl Operation {
    /// Returns the completion time, or `u64::MAX` if the outcome is indeterminate.
    fn completed_at(&self) -> u64 {
        match &self.returned {
            None | Some((_, Reply::NoQuorum { .. })) => u64::MAX,
            Some((at, _)) => *at,
        }
    }

    /// Returns the version that the operation wrote or read. `None` means that the outcome is
    /// indeterminate, and `Some(None)` that the key was absent.
    fn version(&self) -> Option<Option<&Version>> {
        match &self.returned.as_ref()?.1 {
            Reply::Stored(version) => Some(Some(version)),
            Reply::Found(entry) => Some(Some(&entry.version)),
            Reply::NotFound => Some(None),
            Reply::NoQuorum { .. } => None,
        }
    }
}

/// The name of the violation that clients can observe from values alone, without looking at
/// versions.
pub(crate) const NOT_LINEARIZABLE: &str = "not linearizable";

/// Returns the names of all violations in a history.
pub(crate) fn find_violations(history: &[Operation]) -> BTreeSet<&'static str> {
    let mut seen = BTreeSet::new();
    for a in history {
        for b in history.iter().filter(|b| b.key == a.key) {
            let (Some(first), Some(second)) = (a.version(), b.version()) else {
                continue;
            };
            let both_put = [a, b].iter().all(|o| matches!(o.kind, OpKind::Put(_)));
            if both_put && first == second && !std::ptr::eq(a, b) {
                seen.insert("version taken twice");
            }
            if a.completed_at() < b.invoked_at && second < first {
                seen.insert("older than before");
            }
        }
    }
    let keys: BTreeSet<&str> = history.iter().map(|o| o.key.as_str()).collect();
    let is_atomic = |key: &&str| {
        let key_ops: Vec<&Operation> = history.iter().filter(|o| o.key == *key).collect();
        is_linearizable(&key_ops)
    };
    if !keys.iter().all(is_atomic) {
        seen.insert(NOT_LINEARIZABLE);
    }
    seen
}

/// Returns whether these operations on one key are linearizable, by exhaustive search. Ignores
/// versions.
pub(crate) fn is_linearizable(operations: &[&Operation]) -> bool {
    // An indeterminate operation matters only if it is a PUT whose value was read.
    let was_read = |value: &str| {
        let returned_value = |o: &&Operation| match &o.returned {
            Some((_, Reply::Found(entry))) => entry.value == value,
            _ => false,
        };
        operations.iter().any(returned_value)
    };
    let is_relevant = |o: &&&Operation| match &o.kind {
        OpKind::Put(value) => o.completed_at() < u64::MAX || was_read(value),
        OpKind::Get => o.completed_at() < u64::MAX,
    };
    let operations: Vec<&Operation> = operations.iter().filter(is_relevant).copied().collect();
    assert!(
        operations.len() <= 128,
        "the operations must fit in a u128 bit set"
    );
    let mut seen = BTreeSet::new();
    let mut todo: Vec<(u128, Option<&str>)> = vec![(0, None)];
    while let Some((done, value)) = todo.pop() {
        let is_pending = |i: &usize| done & (1 << i) == 0;
        let pending = || (0..operations.len()).filter(is_pending);
        let deadline = pending().map(|i| operations[i].completed_at()).min();
        if deadline.is_none_or(|end| end == u64::MAX) {
            return true;
        }
        let may_be_next = |i: &usize| Some(operations[*i].invoked_at) <= deadline;
        // A matching GET does not change the state, so it is safe to linearize it greedily.
        let next = match pending()
            .filter(may_be_next)
            .find(|i| is_matching_read(operations[*i], value))
        {
            Some(get) => vec![(get, value)],
            None => pending()
                .filter(may_be_next)
                .filter_map(|i| match &operations[i].kind {
                    OpKind::Put(put) => Some((i, Some(put.as_str()))),
                    OpKind::Get => None,
                })
                .collect(),
        };
        for (i, value) in next {
            if seen.insert((done | 1 << i, value)) {
                todo.push((done | 1 << i, value));
            }
        }
    }
    false
}

/// Returns whether `operation` is a GET whose result matches the register's `value`.
fn is_matching_read(operation: &Operation, value: Option<&str>) -> bool {
    match &operation.returned {
        Some((_, Reply::Found(entry))) => value == Some(&*entry.value),
        Some((_, Reply::NotFound)) => value.is_none(),
        _ => false,
    }
}
