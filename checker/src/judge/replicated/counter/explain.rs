//! Describes impossible final values. A history does not show which adds make up a sum, so no add
//! is named.

use super::{Counter, Shown, Sums, violation};
use crate::judge::outcome::Violation;
use crate::words::listed;

impl Counter<'_> {
    /// The violation of nodes that end with a value that no choice of indeterminate adds explains.
    pub(super) fn explain(&self, value: i128, reads: &[u32], unknown: &Sums) -> Violation {
        let sum = self.acknowledged.sum();
        let (kind, verdict) = if value < sum.saturating_add(unknown.least()) {
            let missing = sum.saturating_add(unknown.least()).saturating_sub(value);
            (
                "lost-add",
                format!("{missing} {} missing.", is_or_are(missing)),
            )
        } else if value > sum.saturating_add(unknown.greatest()) {
            let excess = value.saturating_sub(sum.saturating_add(unknown.greatest()));
            ("phantom-add", format!("{excess} too many."))
        } else {
            let verdict = "no choice of those whose fate is unknown makes the difference.";
            ("phantom-add", verdict.to_owned())
        };
        let text = format!(
            "{} {} with {value}, but the acknowledged adds make {sum}{}: {verdict}",
            self.nodes_of(reads),
            if reads.len() == 1 { "ends" } else { "end" },
            self.describe_unknown(value, unknown),
        );
        violation(kind, text, reads.iter().copied())
    }

    fn describe_unknown(&self, value: i128, unknown: &Sums) -> String {
        match (unknown.least(), unknown.greatest()) {
            (0, 0) => String::new(),
            (least @ 1.., _) if value < self.acknowledged.sum().saturating_add(least) => {
                let proof = self.proved.least();
                proof.map_or_else(String::new, |(_, Shown { op, value, .. })| {
                    let cited = self.cite(op);
                    format!(", and {cited} proves {least} more (it read {value})")
                })
            }
            (0, most) => format!(" (and up to {most} more whose fate is unknown)"),
            (least, most) => format!(" (between {least} and {most} more may have happened)"),
        }
    }

    /// The violation of a read that shows more than can have been added by then.
    pub(super) fn too_much(&self, shown: Shown, excess: i128) -> Violation {
        let (mut cited, value) = (self.cite(shown.op), shown.value);
        cited[..1].make_ascii_uppercase();
        let text = format!(
            "{cited} read {value}: {excess} more than all adds make that had begun by then and did \
             not fail."
        );
        violation("phantom-add", text, [shown.op])
    }

    /// The nodes that were read: "n0, n1 and n2".
    pub(super) fn nodes_of(&self, reads: &[u32]) -> String {
        let names = reads.iter().map(|read| self.name(*read).to_owned());
        listed(&names.collect::<Vec<String>>())
    }
}

fn is_or_are(n: i128) -> &'static str {
    if n == 1 { "is" } else { "are" }
}
