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

use std::collections::BTreeMap;

use rustc_hash::FxHashMap;

use crate::eventual::{new_violation, unknown_function};
use crate::formatting::pluralize;
use crate::history::{EventKind, History, Op, Replicas, Val};
use crate::interface::{Function, Interface};
use crate::report::{Anomaly, AnomalyCollector, AnomalyKind, Observations, Report, UnsupportedOp};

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
    let Ok(set) = GrowSetChecker::from_history(history) else {
        return false;
    };
    let has_final_read = !set.final_reads().is_empty();
    has_final_read && set.find_lost_elements().is_empty() && set.find_divergence().is_empty()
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
    /// At most one entry for each node and element.
    vanished: Vec<Vanishing>,
}

/// A read that lacks an element which an earlier read on the same node returned.
struct Vanishing {
    /// The index in `GrowSetChecker::elements`.
    element: usize,
    earlier_read: u32,
    read: u32,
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
            Replicas::from_history(history, |op| history.is_read(Interface::GrowOnlySet, op));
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
            vanished: Vec::new(),
        };

        for (index, is_completion) in history.events() {
            let op = &history.ops[index as usize];
            match history.function(Interface::GrowOnlySet, op) {
                Some(Function::Add) if is_completion => set.on_add_complete(index, op),
                Some(Function::Add) => set.on_add_invoke(index, op),
                Some(Function::Read) if is_completion => set.on_read_complete(index, op),
                Some(Function::Read) => {}
                _ => return Err(unknown_function(Interface::GrowOnlySet, history, op)),
            }
        }
        Ok(set)
    }

    fn intern_element(&mut self, value: Val) -> usize {
        let next_index = self.elements.len();
        let index = *self.index_by_value.entry(value).or_insert(next_index);
        if index == next_index {
            self.elements.push(ElementState {
                value,
                ..ElementState::default()
            });
        }
        index
    }

    fn on_add_invoke(&mut self, add: u32, op: &Op) {
        let index = self.intern_element(op.argument);
        self.elements[index].attempts += 1;
        self.elements[index].first_add.get_or_insert(add);
    }

    fn on_add_complete(&mut self, add: u32, op: &Op) {
        let index = self.intern_element(op.argument);
        let element = &mut self.elements[index];
        if op.outcome == EventKind::Fail {
            element.attempts -= 1;
        } else {
            if !element.is_acknowledged {
                element.is_acknowledged = true;
                element.first_add = Some(add);
            }
            element.known_by.get_or_insert(add);
        }
    }

    fn on_read_complete(&mut self, read: u32, op: &Op) {
        if op.outcome != EventKind::Ok {
            return;
        }
        let Some(items) = self.history.values.collection_items(op.response) else {
            self.non_list_reads += 1;
            return;
        };

        self.reads += 1;
        self.mark_elements(read, items);
        self.check_monotonicity(read, op);
        if self.replicas.is_final[read as usize] {
            self.record_final_read(read);
        }
    }

    /// Marks the elements that a read contains, and reports phantoms and duplicates.
    fn mark_elements(&mut self, read: u32, items: &[Val]) {
        for item in items {
            if !self.index_by_value.contains_key(item) {
                let violation = self.phantom_violation(read, *item);
                self.phantoms.push_with(|| violation);
                if self.phantom_count >= MAX_PHANTOMS {
                    continue;
                }
                self.phantom_count += 1;
            }

            let index = self.intern_element(*item);
            let element = &mut self.elements[index];
            let is_duplicate = element.last_read_seq == self.reads;
            element.last_read_seq = self.reads;
            if is_duplicate {
                let violation = self.duplicate_violation(read, *item);
                self.duplicates.push_with(|| violation);
            }
        }
    }

    /// Records whether the read contains each element, and reports missing elements that the node
    /// had returned before.
    fn check_monotonicity(&mut self, read: u32, op: &Op) {
        let node_index = self.node_index(read);
        let node = &mut self.nodes[node_index];
        node.observations.resize(self.elements.len(), None);

        let states = self.elements.iter_mut().zip(&mut node.observations);
        for (index, (element, observation)) in states.enumerate() {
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
                && !observation.has_vanished
            {
                observation.has_vanished = true;
                self.vanished.push(Vanishing {
                    element: index,
                    earlier_read: observation.read,
                    read,
                });
            }
        }
    }

    fn record_final_read(&mut self, op: u32) {
        let node_index = self.node_index(op);
        let final_read = &mut self.nodes[node_index].final_read;
        if final_read.as_ref().is_none_or(|last| last.op < op) {
            let contains = self
                .elements
                .iter()
                .map(|element| element.last_read_seq == self.reads)
                .collect();
            *final_read = Some(FinalRead { op, contains });
        }
    }

    /// Returns the index of the replica that served `op`.
    fn node_index(&self, op: u32) -> usize {
        self.replicas.replica_by_op[op as usize] as usize
    }

    fn node_name(&self, op: u32) -> &str {
        &self.replicas.names[self.node_index(op)]
    }

    fn op_label(&self, op: u32) -> String {
        self.history.op_label(op)
    }

    fn format_value(&self, value: Val) -> String {
        self.history.values.display(value)
    }

    fn phantom_violation(&self, read: u32, value: Val) -> Anomaly<u32> {
        let node = self.node_name(read);
        let value = self.format_value(value);
        let label = self.op_label(read);
        let summary = format!("{label} on {node} returned {value}, which had not been added.");
        new_violation(AnomalyKind::PhantomElement, summary, [read])
    }

    fn duplicate_violation(&self, read: u32, value: Val) -> Anomaly<u32> {
        let node = self.node_name(read);
        let value = self.format_value(value);
        let label = self.op_label(read);
        let summary = format!("{label} on {node} returned {value} twice.");
        new_violation(AnomalyKind::DuplicateElement, summary, [read])
    }

    fn find_vanished(&self) -> AnomalyCollector<Anomaly<u32>> {
        let mut violations = AnomalyCollector::new();
        for vanishing in &self.vanished {
            violations.push_with(|| self.vanished_violation(vanishing));
        }
        violations
    }

    fn vanished_violation(&self, vanishing: &Vanishing) -> Anomaly<u32> {
        let &Vanishing {
            element,
            earlier_read,
            read,
        } = vanishing;
        let node = self.node_name(read);
        let value = self.format_value(self.elements[element].value);
        let earlier_label = self.op_label(earlier_read);
        let label = self.op_label(read);
        let mut summary = format!(
            "{label} on {node} did not return {value}, although {earlier_label} had returned it \
             on the same node."
        );

        if let Some(last) = &self.nodes[self.node_index(read)].final_read
            && last.op > read
            && last.contains.get(element) == Some(&true)
        {
            summary += " Its final read has it again.";
        }
        new_violation(AnomalyKind::LostElement, summary, [earlier_read, read])
    }

    /// Returns the reads that were examined, unless some could not be.
    fn observations(&self) -> Option<Observations> {
        let has_add = self.elements.iter().any(|element| element.attempts > 0);
        (self.non_list_reads == 0).then(|| Observations::new(self.history, self.reads, has_add))
    }

    fn into_report(mut self) -> Report {
        let violations = self
            .find_lost_elements()
            .chain(self.find_vanished())
            .chain(std::mem::take(&mut self.phantoms))
            .chain(self.find_visible_failed_adds())
            .chain(std::mem::take(&mut self.duplicates))
            .chain(self.find_divergence());

        let acknowledged = self
            .elements
            .iter()
            .filter(|element| element.is_acknowledged)
            .count();
        let unknown_reason = if self.non_list_reads > 0 {
            Some("Some reads did not return a list, so their contents could not be checked.")
        } else if self.final_reads().is_empty() {
            Some("No final read succeeded, so lost elements could not be checked.")
        } else if acknowledged == 0 {
            Some("Not tested: no element was acknowledged.")
        } else {
            None
        };

        let attempted = self
            .elements
            .iter()
            .filter(|element| element.first_add.is_some())
            .count();
        let mut stats = BTreeMap::from([
            ("elements", attempted.into()),
            ("acknowledged", acknowledged.into()),
            ("reads", self.reads.into()),
        ]);
        if let Some(latency) = self.stable_latency_ms() {
            stats.insert("stable_latency_ms", latency);
        }

        let mut report = Report {
            noun: "set",
            object_count: 1,
            checked_ops: self.history.ops.len(),
            observations: self.observations(),
            unknown_reason: unknown_reason.map(str::to_owned),
            valid_summary: Some(format!(
                "All nodes converged on the same set, including {}.",
                pluralize(acknowledged, "acknowledged element")
            )),
            stats,
            ..Report::from_violations(violations)
        };
        if acknowledged == 0 {
            report.discard_results("no element was acknowledged");
        }
        report
    }
}

#[cfg(test)]
mod oracle;
#[cfg(test)]
mod tests;
