//! Jepsen's `set-full` check, for complete histories in which no read is marked as final.
//!
//! An element is *known* once its add is acknowledged or a read returns it. It is *stable* if every
//! read from some point on contains it, and *lost* if the last read started later and lacks it. A
//! stable element that an earlier read missed is *stale*, which eventual consistency allows.

use super::{ElementState, GrowSetChecker};
use crate::eventual::new_violation;
use crate::formatting::pluralize;
use crate::report::{Anomaly, AnomalyCollector, AnomalyKind, Report};

impl GrowSetChecker<'_> {
    /// Returns the last read that missed the element after it was known, and the operation that had
    /// made it known.
    fn last_miss(&self, element: &ElementState) -> Option<(u32, u32)> {
        let (read, known) = (element.last_absent?, element.known_by?);
        let ops = &self.history.ops;
        (ops[known as usize].ret < ops[read as usize].call).then_some((read, known))
    }

    pub(super) fn into_stability_report(mut self) -> Report {
        let (mut lost, mut stable, mut stale, mut never_read) =
            (AnomalyCollector::new(), 0_u64, 0_u64, 0_u64);
        for element in self.elements.iter().filter(|it| it.attempts > 0) {
            let miss = self.last_miss(element);
            if element.last_present > element.last_absent {
                stable += 1;
                stale += u64::from(miss.is_some());
            } else if let Some((read, known)) = miss {
                lost.push_with(|| self.lost_violation(element, read, known));
            } else {
                never_read += 1;
            }
        }
        let note = format!(
            "No read is marked as final, so the last read decides. Elements: {stable} stable (of \
             which {stale} stale), {} lost, {never_read} never read.",
            lost.count()
        );
        let counts = [
            ("stable", stable),
            ("stale", stale),
            ("lost", lost.count()),
            ("never_read", never_read),
        ];
        let stats = counts.into_iter().map(|(name, count)| (name, count.into()));
        let latency = self.stable_latency_ms().map(|ms| ("stable_latency_ms", ms));
        let violations = (lost.chain(std::mem::take(&mut self.phantoms)))
            .chain(self.find_visible_failed_adds())
            .chain(std::mem::take(&mut self.duplicates));
        let unknown_reason = match (self.non_list_reads, stable) {
            (1.., _) => {
                Some("Some reads did not return a list, so their contents could not be checked.")
            }
            (_, 0) => Some("Nothing was checked: no element was read after it was added."),
            _ => None,
        };
        Report {
            noun: "set",
            object_count: 1,
            checked_ops: self.history.ops.len(),
            unknown_reason: unknown_reason.map(str::to_owned),
            valid_summary: Some(format!(
                "No element was lost ({}).",
                pluralize(stable, "stable element")
            )),
            notes: vec![note],
            stats: stats.chain(latency).collect(),
            ..Report::from_violations(violations)
        }
    }

    fn lost_violation(&self, element: &ElementState, read: u32, known: u32) -> Anomaly<u32> {
        let is_add =
            crate::eventual::canonical_function(self.history, &self.history.ops[known as usize])
                == "add";
        let summary = format!(
            "{} is missing from the last read ({}), although {} had {} it.",
            self.format_value(element.value),
            self.op_label(read),
            self.op_label(known),
            if is_add { "added" } else { "returned" }
        );
        new_violation(AnomalyKind::LostElement, summary, [known, read])
    }
}
