//! Checks that the last final reads of a replicated counter agree on a possible total.

use std::collections::BTreeMap;

use super::{CounterChecker, FinalRead, IndeterminateAdd, LowerBound, SubsetSums};
use crate::eventual::new_violation;
use crate::formatting::natural_cmp;
use crate::report::{Anomaly, AnomalyCollector, AnomalyKind};

impl CounterChecker<'_> {
    /// Returns the last final read of each node.
    pub(super) fn final_reads(&self) -> impl Iterator<Item = FinalRead> {
        self.nodes.iter().filter_map(|node| node.final_read)
    }

    /// Maps each value that a final read returned to the operation indices of those reads, sorted
    /// by node name.
    fn final_reads_by_value(&self) -> BTreeMap<i128, Vec<u32>> {
        let mut groups: BTreeMap<i128, Vec<u32>> = BTreeMap::new();
        for read in self.final_reads() {
            groups.entry(read.value).or_default().push(read.op);
        }
        for reads in groups.values_mut() {
            reads.sort_by(|left, right| natural_cmp(self.node_name(*left), self.node_name(*right)));
        }
        groups
    }

    /// Checks the last final read of each node. Returns the violations, and the number of distinct
    /// values that could not be checked because the subset sums are approximate.
    pub(super) fn check_final_reads(&self) -> (AnomalyCollector<Anomaly<u32>>, u64) {
        let groups = self.final_reads_by_value();
        let sum = self.acknowledged.sum();
        let mut violations = AnomalyCollector::new();
        let sums = self.indeterminate_sums(&mut violations);

        let mut undecided = 0;
        for (value, reads) in &groups {
            match sums.contains(value.saturating_sub(sum)) {
                Some(true) => {}
                Some(false) => {
                    violations.push_with(|| self.final_value_violation(*value, reads, &sums));
                }
                None => undecided += 1,
            }
        }

        let mut disagreement = AnomalyCollector::new();
        if groups.len() > 1 {
            disagreement.push_with(|| self.divergence_violation(&groups));
        }
        (violations.chain(disagreement), undecided)
    }

    /// Returns the totals that indeterminate adds can have contributed, given the reads. Reports
    /// reads that exceed every possible total.
    fn indeterminate_sums(&self, violations: &mut AnomalyCollector<Anomaly<u32>>) -> SubsetSums {
        let mut adds = self.indeterminate.iter().peekable();
        let mut sums = SubsetSums::default();
        let only_grows = self.attempted.negative == 0;
        if only_grows {
            for LowerBound { total, read } in self.lower_bounds.iter() {
                // Only the adds that started before the read completed can explain its value.
                let has_started =
                    |add: &&IndeterminateAdd| self.history.ops[add.op as usize].call < read.ret;
                let started_adds = std::iter::from_fn(|| adds.next_if(has_started));
                sums.extend(started_adds.map(|add| add.delta));

                let floor = total.saturating_sub(self.acknowledged.sum());
                if floor > sums.max_sum() {
                    let excess = floor.saturating_sub(sums.max_sum());
                    violations.push_with(|| self.excess_violation(read, excess));
                }
                sums.retain_at_least(floor);
            }
        }

        sums.extend(adds.map(|add| add.delta));
        sums
    }

    /// Builds the violation for final reads that returned different values.
    fn divergence_violation(&self, groups: &BTreeMap<i128, Vec<u32>>) -> Anomaly<u32> {
        let results: Vec<String> = groups
            .iter()
            .map(|(value, reads)| format!("{value} on {}", self.format_nodes(reads)))
            .collect();
        let summary = format!("the final reads returned {}.", results.join(", and "));
        new_violation(
            AnomalyKind::Diverged,
            summary,
            groups.values().flatten().copied(),
        )
    }
}
