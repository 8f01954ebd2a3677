//! End-of-history checks for grow-only sets: lost elements, visible failed adds and divergence.

use super::{ElementState, FinalRead, GrowSetChecker, new_violation};
use crate::formatting::{format_list, format_truncated_list, natural_cmp};
use crate::report::{Anomaly, AnomalyCollector, AnomalyKind};

/// Maximum number of elements listed in a message.
const MAX_LISTED_ELEMENTS: usize = 5;

impl FinalRead {
    /// Returns whether the read contained the element with this index. Elements first seen after
    /// the read are absent.
    fn has_element(&self, element: usize) -> bool {
        self.contains.get(element).copied().unwrap_or_default()
    }
}

impl GrowSetChecker<'_> {
    /// Returns the last final read of each node, sorted by node name.
    pub(super) fn final_reads(&self) -> Vec<&FinalRead> {
        let reads = self
            .nodes
            .iter()
            .filter_map(|node| node.final_read.as_ref());
        let mut reads: Vec<&FinalRead> = reads.collect();
        reads.sort_by(|a, b| natural_cmp(self.node_name(a.op), self.node_name(b.op)));
        reads
    }

    /// Finds acknowledged elements that are missing from a node's last final read. Skips elements
    /// already reported as vanished from every node that lacks them.
    pub(super) fn find_lost_elements(&self) -> AnomalyCollector<Anomaly<u32>> {
        let reads = self.final_reads();
        let mut violations = AnomalyCollector::new();
        for (number, element) in self.elements.iter().enumerate() {
            let Some(add) = element.first_add.filter(|_| element.is_acknowledged) else {
                continue;
            };
            let has_vanished = |read: &&FinalRead| {
                let node = &self.nodes[self.replicas.replica_by_op[read.op as usize] as usize];
                let observation = node.observations.get(number).copied().flatten();
                observation.is_some_and(|observation| observation.has_vanished)
            };
            let (containing, missing): (Vec<_>, Vec<_>) = reads
                .iter()
                .copied()
                .partition(|read| read.has_element(number));
            if !missing.iter().all(has_vanished) {
                violations
                    .push_with(|| self.lost_element_violation(add, element, &containing, &missing));
            }
        }
        violations
    }

    fn lost_element_violation(
        &self,
        add: u32,
        element: &ElementState,
        containing: &[&FinalRead],
        missing: &[&FinalRead],
    ) -> Anomaly<u32> {
        let node = self.node_name(add);
        let holders = match containing {
            [] => " No final read contains it.".to_owned(),
            [only] if self.node_name(only.op) == node => format!(" Only {node} has it."),
            _ => String::new(),
        };
        let names = missing
            .iter()
            .map(|read| self.node_name(read.op).to_owned());
        let reads = if missing.len() == 1 { "read" } else { "reads" };
        let summary = format!(
            "{} is missing from the final {reads} on {}, although {node} acknowledged it \
             ({}).{holders}",
            self.format_value(element.value),
            format_list(&names.collect::<Vec<String>>()),
            self.op_label(add),
        );
        let reads = missing.iter().map(|read| read.op);
        new_violation(
            AnomalyKind::LostElement,
            summary,
            std::iter::once(add).chain(reads),
        )
    }

    /// Finds elements that a read returned although every add of them failed.
    pub(super) fn find_visible_failed_adds(&self) -> AnomalyCollector<Anomaly<u32>> {
        let mut violations = AnomalyCollector::new();
        let all_adds_failed =
            |element: &&ElementState| element.attempts == 0 && !element.is_acknowledged;
        for element in self.elements.iter().filter(all_adds_failed) {
            // If the add started after the read completed, it cannot be the source of the element.
            if let (Some(add), Some(read)) = (element.first_add, element.last_present)
                && self.history.ops[add as usize].call < self.history.ops[read as usize].ret
            {
                violations.push_with(|| {
                    let summary = format!(
                        "{} on {} returned {}, but {} rejected that element ({}).",
                        self.op_label(read),
                        self.node_name(read),
                        self.format_value(element.value),
                        self.node_name(add),
                        self.op_label(add),
                    );
                    new_violation(AnomalyKind::PhantomElement, summary, [add, read])
                });
            }
        }
        violations
    }

    /// Finds the first pair of nodes whose last final reads differ.
    pub(super) fn find_divergence(&self) -> AnomalyCollector<Anomaly<u32>> {
        let reads = self.final_reads();
        let mut violations = AnomalyCollector::new();
        let all = 0..self.elements.len();
        let differs = |pair: &&[&FinalRead]| {
            all.clone()
                .any(|n| pair[0].has_element(n) != pair[1].has_element(n))
        };
        if let Some(pair) = reads.windows(2).find(differs) {
            violations.push_with(|| self.divergence_violation(pair[0], pair[1]));
        }
        violations
    }

    fn divergence_violation(&self, one: &FinalRead, other: &FinalRead) -> Anomaly<u32> {
        let only = |one: &FinalRead, other: &FinalRead| {
            let elements = self.elements.iter().enumerate();
            let only = elements
                .filter(|(number, _)| one.has_element(*number) && !other.has_element(*number));
            let only: Vec<String> = only
                .map(|(_, element)| self.format_value(element.value))
                .collect();
            let node = self.node_name(one.op);
            (!only.is_empty()).then(|| {
                format!(
                    "only {node} has {}",
                    format_truncated_list(only.into_iter(), MAX_LISTED_ELEMENTS)
                )
            })
        };
        let differences = [only(one, other), only(other, one)];
        let differences: Vec<String> = differences.into_iter().flatten().collect();
        let summary = format!(
            "in the final reads on {} ({}) and {} ({}), {}.",
            self.node_name(one.op),
            self.op_label(one.op),
            self.node_name(other.op),
            self.op_label(other.op),
            differences.join(", and ")
        );
        new_violation(AnomalyKind::Diverged, summary, [one.op, other.op])
    }
}
