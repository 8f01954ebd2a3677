//! Eventual consistency of replicated sets that support removal.
//!
//! A removal cancels the adds that its node has observed (Shapiro et al., *A comprehensive study of
//! convergent and commutative replicated data types*, 2011). A history does not record which adds
//! those are, so each add is either certainly removed, certainly kept, or undetermined.
//!
//! Runs in time proportional to the total size of all reads, plus adds times removals for each
//! element.

use std::collections::{BTreeMap, BTreeSet};

use crate::eventual::replica_history::ReplicaHistory;
use crate::eventual::{new_violation, unsupported_op};
use crate::history::{History, Val};
use crate::interface::{Function, Interface};
use crate::report::{Anomaly, AnomalyCollector, AnomalyKind, Report, UnsupportedOp};

/// The rule for resolving an add and a removal that have not observed each other.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ConflictPolicy {
    /// The element stays, as in an observed-remove set.
    AddWins,
    /// Either operation may win, as long as all nodes agree.
    EitherWins,
}

/// The adds and removals of one element, in invocation order.
#[derive(Default)]
struct ElementUpdates {
    adds: Vec<u32>,
    removals: Vec<u32>,
}

struct SetChecker<'a> {
    replicas: ReplicaHistory<'a>,
    policy: ConflictPolicy,
    elements: BTreeMap<Val, ElementUpdates>,
    /// The elements that each read returned, by operation index.
    read_results: BTreeMap<u32, BTreeSet<Val>>,
}

/// Checks the history of one set for eventual consistency.
///
/// # Errors
///
/// Fails if a function is unknown or a read does not return a list.
pub(crate) fn check(history: &History, policy: ConflictPolicy) -> Result<Report, UnsupportedOp> {
    let mut violations = AnomalyCollector::new();
    let replicas = ReplicaHistory::new(Interface::Set, history);
    let checker = SetChecker {
        elements: group_updates(&replicas)?,
        read_results: parse_reads(&replicas, &mut violations)?,
        replicas,
        policy,
    };

    for &read in &checker.replicas.reads {
        if let Some(violation) = checker.find_phantom(read) {
            violations.push_with(|| violation);
        }
        if let Some(violation) = checker.find_vanished(read) {
            violations.push_with(|| violation);
        }
    }
    for (&value, element) in &checker.elements {
        if let Some(violation) = checker.find_wrong_final_read(value, element) {
            violations.push_with(|| violation);
        }
    }

    let has_add = checker
        .elements
        .values()
        .any(|element| !element.adds.is_empty());
    let read_result = |read: u32| &checker.read_results[&read];
    Ok(checker
        .replicas
        .build_report("set", has_add, violations, read_result))
}

/// Groups the adds and removals by element.
fn group_updates(
    replicas: &ReplicaHistory<'_>,
) -> Result<BTreeMap<Val, ElementUpdates>, UnsupportedOp> {
    let mut elements: BTreeMap<Val, ElementUpdates> = BTreeMap::new();
    for &update in &replicas.updates {
        let op = replicas.op(update);
        let element = elements.entry(op.argument).or_default();
        match replicas.history.function(Interface::Set, op) {
            Some(Function::Add) => element.adds.push(update),
            Some(Function::Remove) => element.removals.push(update),
            _ => {
                let message = "unknown replicated set function (expected add, remove or read)";
                return Err(unsupported_op(op, message));
            }
        }
    }
    Ok(elements)
}

/// Returns the elements of each read, by operation index, and reports duplicates.
fn parse_reads(
    replicas: &ReplicaHistory<'_>,
    violations: &mut AnomalyCollector<Anomaly<u32>>,
) -> Result<BTreeMap<u32, BTreeSet<Val>>, UnsupportedOp> {
    let history = replicas.history;
    let mut results: BTreeMap<u32, BTreeSet<Val>> = BTreeMap::new();
    for &read in &replicas.reads {
        let op = replicas.op(read);
        let Some(items) = history.values.collection_items(op.response) else {
            return Err(unsupported_op(op, "a set read must return a list"));
        };

        let elements = results.entry(read).or_default();
        for &item in items {
            let is_new = elements.insert(item);
            if is_new {
                continue;
            }
            let summary = format!(
                "{} on {} returned {} twice.",
                history.op_label(read),
                replicas.node_name(read),
                history.values.display(item)
            );
            violations.push_with(|| new_violation(AnomalyKind::DuplicateElement, summary, [read]));
        }
    }
    Ok(results)
}

impl SetChecker<'_> {
    fn format_value(&self, value: Val) -> String {
        self.replicas.history.values.display(value)
    }

    fn op_location(&self, op: u32) -> String {
        self.replicas.history.op_label_with_node(op)
    }

    /// Returns whether any of `updates` was invoked before `read` completed.
    fn may_observe(&self, read: u32, updates: &[u32]) -> bool {
        updates
            .first()
            .is_some_and(|update| !self.replicas.precedes(read, *update))
    }

    fn find_phantom(&self, read: u32) -> Option<Anomaly<u32>> {
        let value = self.read_results[&read].iter().find(|value| {
            self.elements
                .get(value)
                .is_none_or(|element| !self.may_observe(read, &element.adds))
        })?;
        let value = self.format_value(*value);
        let location = self.op_location(read);
        let summary = format!("{location} returned {value}, which had not been added.");
        Some(new_violation(AnomalyKind::PhantomElement, summary, [read]))
    }

    fn find_vanished(&self, read: u32) -> Option<Anomaly<u32>> {
        let previous_read = self.replicas.previous_read(read)?;
        let cannot_be_removed = |value: &&Val| {
            self.elements
                .get(value)
                .is_some_and(|element| !self.may_observe(read, &element.removals))
        };
        let value = self.read_results[&previous_read]
            .difference(&self.read_results[&read])
            .find(cannot_be_removed)?;
        let summary = format!(
            "{} did not return {}, although {} had returned it and no operation had removed it.",
            self.op_location(read),
            self.format_value(*value),
            self.op_location(previous_read)
        );
        Some(new_violation(
            AnomalyKind::LostElement,
            summary,
            [previous_read, read],
        ))
    }

    /// Finds the first final read that wrongly contains or lacks `value`.
    fn find_wrong_final_read(&self, value: Val, element: &ElementUpdates) -> Option<Anomaly<u32>> {
        self.replicas.final_reads.iter().find_map(|&read| {
            if self.read_results[&read].contains(&value) {
                self.find_resurrection(value, element, read)
            } else {
                self.find_lost_add(value, element, read)
            }
        })
    }

    /// Finds an acknowledged add that no removal can have canceled, for an element that the final
    /// read lacks.
    fn find_lost_add(
        &self,
        value: Val,
        element: &ElementUpdates,
        read: u32,
    ) -> Option<Anomaly<u32>> {
        let replicas = &self.replicas;
        let survives = |add: u32, removal: u32| match self.policy {
            ConflictPolicy::AddWins => replicas.precedes(removal, add),
            ConflictPolicy::EitherWins => replicas.precedes_locally(removal, add),
        };
        let survives_all = |add: u32| {
            element
                .removals
                .iter()
                .rev()
                .all(|&removal| survives(add, removal))
        };
        let add = element
            .adds
            .iter()
            .copied()
            .rfind(|&add| replicas.precedes(add, read) && survives_all(add))?;

        let summary = format!(
            "{} is missing from {}'s final read ({}), although {} added it and no later operation \
             removed it.",
            self.format_value(value),
            replicas.node_name(read),
            replicas.history.op_label(read),
            self.op_location(add)
        );
        Some(new_violation(
            AnomalyKind::LostElement,
            summary,
            [add, read],
        ))
    }

    /// Reports an element that is in the final `read` although each of its adds was observed by an
    /// acknowledged removal.
    fn find_resurrection(
        &self,
        value: Val,
        element: &ElementUpdates,
        read: u32,
    ) -> Option<Anomaly<u32>> {
        let replicas = &self.replicas;
        // With several adds, a read does not reveal which one the node has observed.
        let was_read_before = |removal: u32| {
            let contains_value = |previous| self.read_results[&previous].contains(&value);
            element.adds.len() == 1 && replicas.previous_read(removal).is_some_and(contains_value)
        };
        let cancels = |removal: u32, add: u32| {
            let has_observed = replicas.precedes_locally(add, removal) || was_read_before(removal);
            has_observed && replicas.precedes(removal, read)
        };

        // Every add needs a removal that cancels it. The last such pair is reported.
        let mut last_pair = None;
        for &add in &element.adds {
            let removal = element
                .removals
                .iter()
                .copied()
                .rfind(|&removal| cancels(removal, add))?;
            last_pair = Some((add, removal));
        }
        let (add, removal) = last_pair?;

        let summary = format!(
            "{}'s final read ({}) contains {}, although {} removed it. That node had seen the \
             add, and the element was not added again.",
            replicas.node_name(read),
            replicas.history.op_label(read),
            self.format_value(value),
            self.op_location(removal)
        );
        Some(new_violation(
            AnomalyKind::SeenAfterRemoval,
            summary,
            [add, removal, read],
        ))
    }
}
