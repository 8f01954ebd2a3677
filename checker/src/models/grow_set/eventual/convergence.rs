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
        let mut reads: Vec<&FinalRead> = self
            .nodes
            .iter()
            .filter_map(|node| node.final_read.as_ref())
            .collect();
        reads.sort_by(|left, right| natural_cmp(self.node_name(left.op), self.node_name(right.op)));
        reads
    }

    /// Finds acknowledged elements that are missing from a node's last final read. Skips elements
    /// already reported as vanished from every node that lacks them.
    pub(super) fn find_lost_elements(&self) -> AnomalyCollector<Anomaly<u32>> {
        let reads = self.final_reads();
        let mut violations = AnomalyCollector::new();
        for (index, element) in self.elements.iter().enumerate() {
            if !element.is_acknowledged {
                continue;
            }
            let Some(add) = element.first_add else {
                continue;
            };

            let (containing, missing): (Vec<_>, Vec<_>) = reads
                .iter()
                .copied()
                .partition(|read| read.has_element(index));
            if missing.iter().any(|read| !self.has_vanished(index, read)) {
                violations
                    .push_with(|| self.lost_element_violation(add, element, &containing, &missing));
            }
        }
        violations
    }

    /// Returns whether the element with this index was reported as vanished from the node that
    /// served `read`.
    fn has_vanished(&self, element: usize, read: &FinalRead) -> bool {
        let node = &self.nodes[self.node_index(read.op)];
        match node.observations.get(element) {
            Some(Some(observation)) => observation.has_vanished,
            _ => false,
        }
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
        let names: Vec<String> = missing
            .iter()
            .map(|read| self.node_name(read.op).to_owned())
            .collect();
        let reads = if missing.len() == 1 { "read" } else { "reads" };
        let summary = format!(
            "{} is missing from the final {reads} on {}, although {node} acknowledged it \
             ({}).{holders}",
            self.format_value(element.value),
            format_list(&names),
            self.op_label(add),
        );

        let ops = std::iter::once(add).chain(missing.iter().map(|read| read.op));
        new_violation(AnomalyKind::LostElement, summary, ops)
    }

    /// Finds elements that a read returned although every add of them failed.
    pub(super) fn find_visible_failed_adds(&self) -> AnomalyCollector<Anomaly<u32>> {
        let mut violations = AnomalyCollector::new();
        let all_adds_failed =
            |element: &&ElementState| element.attempts == 0 && !element.is_acknowledged;
        for element in self.elements.iter().filter(all_adds_failed) {
            // If the add started after the read completed, it cannot be the source of the element.
            if let Some(add) = element.first_add
                && let Some(read) = element.last_present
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
        for [first, second] in reads.array_windows() {
            let differ = (0..self.elements.len())
                .any(|index| first.has_element(index) != second.has_element(index));
            if differ {
                violations.push_with(|| self.divergence_violation(first, second));
                break;
            }
        }
        violations
    }

    fn divergence_violation(&self, first: &FinalRead, second: &FinalRead) -> Anomaly<u32> {
        let mut differences = Vec::new();
        for (read, other) in [(first, second), (second, first)] {
            let values = self.format_difference(read, other);
            if !values.is_empty() {
                let node = self.node_name(read.op);
                let list = format_truncated_list(values.into_iter(), MAX_LISTED_ELEMENTS);
                differences.push(format!("only {node} has {list}"));
            }
        }

        let summary = format!(
            "in the final reads on {} ({}) and {} ({}), {}.",
            self.node_name(first.op),
            self.op_label(first.op),
            self.node_name(second.op),
            self.op_label(second.op),
            differences.join(", and ")
        );
        new_violation(AnomalyKind::Diverged, summary, [first.op, second.op])
    }

    /// Formats each element that `read` contains and `other` lacks.
    fn format_difference(&self, read: &FinalRead, other: &FinalRead) -> Vec<String> {
        (0..self.elements.len())
            .filter(|&index| read.has_element(index) && !other.has_element(index))
            .map(|index| self.format_value(self.elements[index].value))
            .collect()
    }
}
