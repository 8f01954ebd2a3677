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
use crate::eventual::{canonical_function, new_violation, unsupported_op};
use crate::history::{History, Val};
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
    let replicas = ReplicaHistory::new(history);
    let mut elements: BTreeMap<Val, ElementUpdates> = BTreeMap::new();
    for update in &replicas.updates {
        let op = replicas.op(*update);
        let element = elements.entry(op.argument).or_default();
        match canonical_function(history, op) {
            "add" | "insert" => element.adds.push(*update),
            "remove" | "delete" => element.removals.push(*update),
            _ => {
                return Err(unsupported_op(
                    op,
                    "unknown replicated set function (expected add, remove or read)",
                ));
            }
        }
    }
    let (mut violations, mut read_results) = (AnomalyCollector::new(), BTreeMap::new());
    for read in &replicas.reads {
        let op = replicas.op(*read);
        let items = history.values.collection_items(op.response);
        let items = items.ok_or_else(|| unsupported_op(op, "a set read must return a list"))?;
        let found: &mut BTreeSet<Val> = read_results.entry(*read).or_default();
        for duplicate in items.iter().filter(|item| !found.insert(**item)) {
            let (node, duplicate) = (
                replicas.node_name(*read),
                history.values.display(*duplicate),
            );
            let summary = format!(
                "{} on {node} returned {duplicate} twice.",
                history.op_label(*read)
            );
            violations.push_with(|| new_violation(AnomalyKind::DuplicateElement, summary, [*read]));
        }
    }
    let checker = SetChecker {
        replicas,
        policy,
        elements,
        read_results,
    };
    for read in &checker.replicas.reads {
        for found in checker
            .find_phantom(*read)
            .into_iter()
            .chain(checker.find_vanished(*read))
        {
            violations.push_with(|| found);
        }
    }
    for (value, element) in &checker.elements {
        let check_final_read = |read: &u32| match checker.read_results[read].contains(value) {
            true => checker.find_resurrection(*value, element, *read),
            false => checker.find_lost_add(*value, element, *read),
        };
        if let Some(found) = checker
            .replicas
            .final_reads
            .iter()
            .find_map(check_final_read)
        {
            violations.push_with(|| found);
        }
    }
    Ok(checker
        .replicas
        .build_report("set", violations, |read| &checker.read_results[&read]))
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
        let first = updates.first();
        first.is_some_and(|update| !self.replicas.precedes(read, *update))
    }

    fn find_phantom(&self, read: u32) -> Option<Anomaly<u32>> {
        let value = self.read_results[&read].iter().find(|value| {
            let element = self.elements.get(value);
            !element.is_some_and(|element| self.may_observe(read, &element.adds))
        })?;
        let (value, location) = (self.format_value(*value), self.op_location(read));
        let summary = format!("{location} returned {value}, which had not been added.");
        Some(new_violation(AnomalyKind::PhantomElement, summary, [read]))
    }

    fn find_vanished(&self, read: u32) -> Option<Anomaly<u32>> {
        let before = self.replicas.previous_read(read)?;
        let mut gone = self.read_results[&before].difference(&self.read_results[&read]);
        let value = gone.find(|value| {
            let element = self.elements.get(value);
            element.is_some_and(|element| !self.may_observe(read, &element.removals))
        })?;
        let summary = format!(
            "{} did not return {}, although {} had returned it and no operation had removed it.",
            self.op_location(read),
            self.format_value(*value),
            self.op_location(before)
        );
        Some(new_violation(
            AnomalyKind::LostElement,
            summary,
            [before, read],
        ))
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
        let add = element.adds.iter().copied().rfind(|add| {
            let mut removals = element.removals.iter().rev();
            replicas.precedes(*add, read) && removals.all(|removal| survives(*add, *removal))
        })?;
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
            let contains_value = |read| self.read_results[&read].contains(&value);
            element.adds.len() == 1 && replicas.previous_read(removal).is_some_and(contains_value)
        };
        let canceled = element.adds.iter().map(|add| {
            let removal = element.removals.iter().copied().rfind(|removal| {
                let has_observed =
                    replicas.precedes_locally(*add, *removal) || was_read_before(*removal);
                has_observed && replicas.precedes(*removal, read)
            });
            Some((*add, removal?))
        });
        let (add, removal) = canceled.collect::<Option<Vec<_>>>()?.pop()?;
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
