//! Eventual consistency of a replicated grow-only set (G-Set).
//!
//! - The last final read of every node must contain every acknowledged element (`lost-element`),
//!   and these reads must be equal (`diverged`).
//! - A read must contain every element that an earlier read on the same node returned
//!   (`lost-element`).
//! - A read must not contain an element that had not been added or whose add failed
//!   (`phantom-element`). It must not contain an element twice (`duplicate-element`).
//!
//! A read may miss elements that other nodes have acknowledged. The `stable_latency_ms` statistic
//! measures this delay, from the time when an element is known (acknowledged or first read) to the
//! last read that misses it.
//!
//! Runs in `O(rn)` for `r` reads and `n` elements.

mod convergence;
mod latency;
mod stability;

use rustc_hash::FxHashMap;

use crate::eventual::{canonical_function, new_violation, unsupported_op};
use crate::formatting::pluralize;
use crate::history::{EventKind, History, Op, Replicas, Val};
use crate::report::{
    Anomaly, AnomalyCollector, AnomalyKind, Report, UnsupportedOp, not_tested_summary,
};

/// Maximum number of distinct never-added elements to track, which bounds memory use.
const MAX_PHANTOMS: usize = 10_000;

/// Checks a history of `add` (or `broadcast`) and `read` for eventual consistency. Reads return
/// lists.
///
/// # Errors
///
/// Fails if the history contains any other function.
pub(crate) fn check(history: &History) -> Result<Report, UnsupportedOp> {
    Ok(GrowSetChecker::from_history(history)?.into_report())
}

/// Like [`check`], for a complete history in which no read is marked as final.
pub(crate) fn check_stability(history: &History) -> Result<Report, UnsupportedOp> {
    Ok(GrowSetChecker::from_history(history)?.into_stability_report())
}

/// Returns whether there is at least one final read, and the last final reads of all nodes are
/// equal and lack no acknowledged element. An element that vanished from a node after that node
/// returned it is not counted as lacking.
pub(crate) fn has_converged(history: &History) -> bool {
    GrowSetChecker::from_history(history).is_ok_and(|set| {
        let has_final_read = !set.final_reads().is_empty();
        has_final_read && set.find_lost_elements().is_empty() && set.find_divergence().is_empty()
    })
}

/// The state accumulated by processing the events of a grow-only set history in order.
struct GrowSetChecker<'a> {
    history: &'a History,
    replicas: Replicas,
    elements: Vec<ElementState>,
    index_by_value: FxHashMap<Val, usize>,
    phantom_count: usize,
    /// Indexed by replica.
    nodes: Vec<ReplicaState>,
    reads: u64,
    non_list_reads: u64,
    phantoms: AnomalyCollector<Anomaly<u32>>,
    duplicates: AnomalyCollector<Anomaly<u32>>,
    /// Violations in which a read lacks an element that an earlier read on the same node returned.
    vanished: AnomalyCollector<Anomaly<u32>>,
}

/// An element that was added or read.
#[derive(Debug, Default)]
struct ElementState {
    value: Val,
    /// The first add of the element that was acknowledged, or else the first that was invoked.
    first_add: Option<u32>,
    is_acknowledged: bool,
    /// Number of adds that did not fail.
    attempts: u32,
    /// The first operation that acknowledged or returned the element.
    known_by: Option<u32>,
    /// The index of the last-invoked read that contains the element.
    last_present: Option<u32>,
    /// The index of the last-invoked read that lacks the element.
    last_absent: Option<u32>,
    /// The sequence number, in completion order, of the latest read that contained the element.
    last_read_seq: u64,
}

/// The reads observed on one replica.
#[derive(Debug, Default)]
struct ReplicaState {
    /// The first read on this replica that returned each element, indexed like
    /// `GrowSetChecker::elements`.
    observations: Vec<Option<Observation>>,
    final_read: Option<FinalRead>,
}

/// The first read on a node that returned an element.
#[derive(Debug, Clone, Copy)]
struct Observation {
    /// The index of the read.
    read: u32,
    /// The position of the read's completion.
    ret: u32,
    /// Whether a later read on the same node lacked the element.
    has_vanished: bool,
}

/// The last final read of a node.
#[derive(Debug)]
struct FinalRead {
    op: u32,
    /// Whether the read returned each element, indexed like `GrowSetChecker::elements`.
    contains: Vec<bool>,
}

impl<'a> GrowSetChecker<'a> {
    fn from_history(history: &'a History) -> Result<Self, UnsupportedOp> {
        let replicas =
            Replicas::from_history(history, |op| canonical_function(history, op) == "read");
        let mut set = Self {
            history,
            elements: Vec::new(),
            index_by_value: FxHashMap::default(),
            phantom_count: 0,
            nodes: replicas
                .names
                .iter()
                .map(|_| ReplicaState::default())
                .collect(),
            replicas,
            reads: 0,
            non_list_reads: 0,
            phantoms: AnomalyCollector::new(),
            duplicates: AnomalyCollector::new(),
            vanished: AnomalyCollector::new(),
        };
        for (number, is_completion) in history.events() {
            let op = &history.ops[number as usize];
            match (canonical_function(history, op), is_completion) {
                ("add", false) => set.on_add_invoke(number, op),
                ("add", true) => set.on_add_complete(number, op),
                ("read", false) => {}
                ("read", true) => set.on_read_complete(number, op),
                _ => {
                    let message = "unknown grow-only set function (expected add or read)";
                    return Err(unsupported_op(op, message));
                }
            }
        }
        Ok(set)
    }

    fn intern_element(&mut self, value: Val) -> usize {
        let next_index = self.elements.len();
        let number = *self.index_by_value.entry(value).or_insert(next_index);
        if number == next_index {
            self.elements.push(ElementState {
                value,
                ..ElementState::default()
            });
        }
        number
    }

    fn on_add_invoke(&mut self, number: u32, op: &Op) {
        let index = self.intern_element(op.argument);
        self.elements[index].attempts += 1;
        self.elements[index].first_add.get_or_insert(number);
    }

    fn on_add_complete(&mut self, number: u32, op: &Op) {
        let index = self.intern_element(op.argument);
        let element = &mut self.elements[index];
        if op.outcome == EventKind::Fail {
            element.attempts -= 1;
        } else {
            if !std::mem::replace(&mut element.is_acknowledged, true) {
                element.first_add = Some(number);
            }
            element.known_by.get_or_insert(number);
        }
    }

    fn on_read_complete(&mut self, number: u32, op: &Op) {
        if op.outcome != EventKind::Ok {
            return;
        }
        let Some(items) = self.history.values.collection_items(op.response) else {
            self.non_list_reads += 1;
            return;
        };
        self.reads += 1;
        self.mark_elements(number, items);
        self.check_monotonicity(number, op);
        if self.replicas.is_final[number as usize] {
            self.record_final_read(number);
        }
    }

    /// Marks the elements that a read contains, and reports phantoms and duplicates.
    fn mark_elements(&mut self, read: u32, items: &[Val]) {
        for item in items {
            if !self.index_by_value.contains_key(item) {
                let found = self.phantom_violation(read, *item);
                self.phantoms.push_with(|| found);
                if self.phantom_count >= MAX_PHANTOMS {
                    continue;
                }
                self.phantom_count += 1;
            }
            let index = self.intern_element(*item);
            if std::mem::replace(&mut self.elements[index].last_read_seq, self.reads) == self.reads
            {
                let found = self.duplicate_violation(read, *item);
                self.duplicates.push_with(|| found);
            }
        }
    }

    /// Records whether the read contains each element, and reports missing elements that the node
    /// had returned before.
    fn check_monotonicity(&mut self, read: u32, op: &Op) {
        let node = &mut self.nodes[self.replicas.replica_by_op[read as usize] as usize];
        node.observations.resize(self.elements.len(), None);
        let mut vanished = Vec::new();
        for (element, observation) in self.elements.iter_mut().zip(&mut node.observations) {
            if element.last_read_seq == self.reads {
                element.known_by.get_or_insert(read);
                element.last_present = element.last_present.max(Some(read));
                observation.get_or_insert(Observation {
                    read,
                    ret: op.ret,
                    has_vanished: false,
                });
                continue;
            }
            element.last_absent = element.last_absent.max(Some(read));
            if let Some(observation) = observation
                && observation.ret < op.call
                && !std::mem::replace(&mut observation.has_vanished, true)
            {
                vanished.push((element.value, observation.read));
            }
        }
        for (value, first) in vanished {
            let found = self.vanished_violation(read, value, first);
            self.vanished.push_with(|| found);
        }
    }

    fn record_final_read(&mut self, op: u32) {
        let last = &mut self.nodes[self.replicas.replica_by_op[op as usize] as usize].final_read;
        if last.as_ref().is_none_or(|last| last.op < op) {
            let contains = self.elements.iter();
            let contains = contains.map(|element| element.last_read_seq == self.reads);
            let contains = contains.collect();
            *last = Some(FinalRead { op, contains });
        }
    }

    fn node_name(&self, op: u32) -> &str {
        &self.replicas.names[self.replicas.replica_by_op[op as usize] as usize]
    }

    fn op_label(&self, op: u32) -> String {
        self.history.op_label(op)
    }

    fn format_value(&self, value: Val) -> String {
        self.history.values.display(value)
    }

    fn phantom_violation(&self, read: u32, value: Val) -> Anomaly<u32> {
        let (node, value, label) = (
            self.node_name(read),
            self.format_value(value),
            self.op_label(read),
        );
        let summary = format!("{label} on {node} returned {value}, which had not been added.");
        new_violation(AnomalyKind::PhantomElement, summary, [read])
    }

    fn duplicate_violation(&self, read: u32, value: Val) -> Anomaly<u32> {
        let (node, value, label) = (
            self.node_name(read),
            self.format_value(value),
            self.op_label(read),
        );
        let summary = format!("{label} on {node} returned {value} twice.");
        new_violation(AnomalyKind::DuplicateElement, summary, [read])
    }

    fn vanished_violation(&self, read: u32, value: Val, first: u32) -> Anomaly<u32> {
        let (node, value) = (self.node_name(read), self.format_value(value));
        let (before, label) = (self.op_label(first), self.op_label(read));
        let summary = format!(
            "{label} on {node} did not return {value}, although {before} had returned it on the \
             same node."
        );
        new_violation(AnomalyKind::LostElement, summary, [first, read])
    }

    fn into_report(mut self) -> Report {
        let violations = self
            .find_lost_elements()
            .chain(std::mem::take(&mut self.vanished))
            .chain(std::mem::take(&mut self.phantoms))
            .chain(self.find_visible_failed_adds())
            .chain(std::mem::take(&mut self.duplicates))
            .chain(self.find_divergence());
        let count = |predicate: fn(&ElementState) -> bool| {
            self.elements.iter().filter(|e| predicate(e)).count()
        };
        let acknowledged = count(|element| element.is_acknowledged);
        let not_tested = &*not_tested_summary("no element was acknowledged");
        let unknown_reason = if self.non_list_reads > 0 {
            Some("Some reads did not return a list, so their contents could not be checked.")
        } else if self.final_reads().is_empty() {
            Some("No final read succeeded, so lost elements could not be checked.")
        } else if acknowledged == 0 {
            Some(not_tested)
        } else {
            None
        };
        let mut stats = std::collections::BTreeMap::from([
            (
                "elements",
                count(|element| element.first_add.is_some()).into(),
            ),
            ("acknowledged", acknowledged.into()),
            ("reads", self.reads.into()),
        ]);
        stats.extend(self.stable_latency_ms().map(|ms| ("stable_latency_ms", ms)));
        Report {
            noun: "set",
            object_count: 1,
            checked_ops: self.history.ops.len(),
            unknown_reason: unknown_reason.map(str::to_owned),
            valid_summary: Some(format!(
                "All nodes converged on the same set, including {}.",
                pluralize(acknowledged, "acknowledged element")
            )),
            stats,
            ..Report::from_violations(violations)
        }
    }
}

#[cfg(test)]
mod tests;
