//! Describes impossible final values. A history does not show which adds make up a sum, so no add
//! is named.

use super::{Counter, Shown, Sums, violation};
use crate::judge::outcome::Violation;
use crate::words::listed;

impl Counter<'_> {
    /// The violation of nodes that end with a value that no choice of indeterminate adds explains.
    pub(super) fn explain(&self, value: i128, reads: &[u32], unknown: &Sums) -> Violation {
        let sum = self.acknowledged.sum();
        let (least, most) = (unknown.least(), unknown.greatest());
        let [low, high] = [least, most].map(|more| sum.saturating_add(more));
        let proof = self.proved.least().filter(|_| least > 0 && value < low);
        let expected = match proof {
            Some((_, Shown { op, value, .. })) => format!(
                "at least {low}. Acknowledged adds total {sum}, and {} read {value}, which proves \
                 that indeterminate adds contributed at least {least}.",
                self.cite(op)
            ),
            None if (least, most) == (0, 0) => format!("{sum} (the sum of acknowledged adds)."),
            None if least == most => format!(
                "{low} ({sum} from acknowledged adds, plus {least} from indeterminate adds)."
            ),
            None => format!(
                "{low} to {high} ({sum} from acknowledged adds, plus {least} to {most} from \
                 indeterminate adds)."
            ),
        };
        let mut text = format!(
            "{} returned {value}, expected {expected}",
            self.final_reads_of(reads)
        );
        if (low..=high).contains(&value) {
            text += " No subset of the indeterminate adds gives that total.";
        }
        let kind = if value < low {
            "lost-add"
        } else {
            "phantom-add"
        };
        violation(kind, text, reads.iter().copied())
    }

    /// Names final reads: "n2's final read (op 705)".
    fn final_reads_of(&self, reads: &[u32]) -> String {
        if let [read] = *reads {
            return format!("{}'s final read ({})", self.name(read), self.cite(read));
        }
        let named = |read: &u32| format!("{} ({})", self.name(*read), self.cite(*read));
        let named: Vec<String> = reads.iter().map(named).collect();
        format!("the final reads on {}", listed(&named))
    }

    /// The violation of a read that shows more than can have been added by then.
    pub(super) fn too_much(&self, shown: Shown, excess: i128) -> Violation {
        let text = format!(
            "{} read {} on {}, which is {excess} more than the highest total possible at that time \
             (excluding failed adds).",
            self.cite(shown.op),
            shown.value,
            self.name(shown.op)
        );
        violation("phantom-add", text, [shown.op])
    }

    /// The nodes that were read: "n0, n1 and n2".
    pub(super) fn nodes_of(&self, reads: &[u32]) -> String {
        let names = reads.iter().map(|read| self.name(*read).to_owned());
        listed(&names.collect::<Vec<String>>())
    }
}
