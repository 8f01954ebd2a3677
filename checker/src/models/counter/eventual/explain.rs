//! Explanations of impossible counter values. A history does not show which adds make up a total,
//! so the explanations never blame a particular add.

use super::{CounterChecker, LowerBound, ObservedRead, SubsetSums, new_violation};
use crate::formatting::format_list;
use crate::report::{Anomaly, AnomalyKind};

impl CounterChecker<'_> {
    /// Builds the violation for final reads whose value no subset of the indeterminate adds
    /// explains.
    pub(super) fn final_value_violation(
        &self,
        value: i128,
        reads: &[u32],
        sums: &SubsetSums,
    ) -> Anomaly<u32> {
        let sum = self.acknowledged.sum();
        let least = sums.min_sum();
        let most = sums.max_sum();
        let low = sum.saturating_add(least);
        let high = sum.saturating_add(most);

        let expected = match self.lower_bounds.max() {
            Some(LowerBound { read, .. }) if least > 0 && value < low => format!(
                "at least {low}. Acknowledged adds total {sum}, and {} read {}, which proves that \
                 indeterminate adds contributed at least {least}.",
                self.op_label(read.op),
                read.value
            ),
            _ if least == 0 && most == 0 => format!("{sum} (the sum of acknowledged adds)."),
            _ if least == most => format!(
                "{low} ({sum} from acknowledged adds, plus {least} from indeterminate adds)."
            ),
            _ => format!(
                "{low} to {high} ({sum} from acknowledged adds, plus {least} to {most} from \
                 indeterminate adds)."
            ),
        };
        let mut summary = format!(
            "{} returned {value}, expected {expected}",
            self.format_final_reads(reads)
        );
        if (low..=high).contains(&value) {
            summary += " No subset of the indeterminate adds gives that total.";
        }

        let kind = if (low..=high).contains(&value) {
            AnomalyKind::UnexplainedTotal
        } else {
            self.classify_total(value, value < low)
        };
        new_violation(kind, summary, reads.iter().copied())
    }

    /// Returns the kind for a total that is too low, or else too high. A lost decrement raises a
    /// total just as a repeated increment does.
    pub(super) fn classify_total(&self, value: i128, is_too_low: bool) -> AnomalyKind {
        let only_grows = self.attempted.negative == 0;
        if only_grows && is_too_low {
            AnomalyKind::LostAdd
        } else if only_grows || value > self.attempted.positive {
            AnomalyKind::PhantomAdd
        } else {
            AnomalyKind::UnexplainedTotal
        }
    }

    /// Formats references to final reads, as in "n2's final read (op 705)".
    fn format_final_reads(&self, reads: &[u32]) -> String {
        if let [read] = *reads {
            return format!(
                "{}'s final read ({})",
                self.node_name(read),
                self.op_label(read)
            );
        }
        let label = |read: &u32| format!("{} ({})", self.node_name(*read), self.op_label(*read));
        let labels: Vec<String> = reads.iter().map(label).collect();
        format!("the final reads on {}", format_list(&labels))
    }

    /// Builds the violation for a read that exceeds the highest total possible at its time by
    /// `excess`.
    pub(super) fn excess_violation(&self, observed: ObservedRead, excess: i128) -> Anomaly<u32> {
        let summary = format!(
            "{} read {} on {}, which is {excess} more than the highest total possible at that time \
             (excluding failed adds).",
            self.op_label(observed.op),
            observed.value,
            self.node_name(observed.op)
        );
        new_violation(AnomalyKind::PhantomAdd, summary, [observed.op])
    }

    /// Formats the nodes that served `reads`, as in "n0, n1 and n2".
    pub(super) fn format_nodes(&self, reads: &[u32]) -> String {
        let names: Vec<String> = reads
            .iter()
            .map(|read| self.node_name(*read).to_owned())
            .collect();
        format_list(&names)
    }
}
