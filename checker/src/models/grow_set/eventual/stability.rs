//! Jepsen's `set-full` check, for complete histories in which no read is marked as final.
//!
//! An element is *known* once its add is acknowledged or a read returns it. It is *stable* if every
//! read from some point on contains it, and *lost* if the last read started later and lacks it. A
//! stable element that an earlier read missed is *stale*, which eventual consistency allows.

use std::collections::BTreeMap;

use super::{ElementState, GrowSetChecker};
use crate::eventual::new_violation;
use crate::formatting::pluralize;
use crate::interface::Interface;
use crate::report::{Anomaly, AnomalyCollector, AnomalyKind, Report};

/// A read that missed an element after it was known.
struct Miss {
    read: u32,
    /// The operation that had made the element known.
    known_by: u32,
}

impl GrowSetChecker<'_> {
    /// Returns the last read that missed the element after it was known.
    fn last_miss(&self, element: &ElementState) -> Option<Miss> {
        let read = element.last_absent?;
        let known_by = element.known_by?;
        let ops = &self.history.ops;
        let was_known = ops[known_by as usize].ret < ops[read as usize].call;
        was_known.then_some(Miss { read, known_by })
    }

    pub(super) fn into_stability_report(mut self) -> Report {
        let mut lost = AnomalyCollector::new();
        let mut stable = 0_u64;
        let mut stale = 0_u64;
        let mut never_read = 0_u64;
        for element in self.elements.iter().filter(|element| element.attempts > 0) {
            let miss = self.last_miss(element);
            if element.last_present > element.last_absent {
                stable += 1;
                if miss.is_some() {
                    stale += 1;
                }
            } else if let Some(miss) = miss {
                lost.push_with(|| self.lost_violation(element, &miss));
            } else {
                never_read += 1;
            }
        }

        let note = format!(
            "No read is marked as final, so the last read decides. Elements: {stable} stable (of \
             which {stale} stale), {} lost, {never_read} never read.",
            lost.count()
        );
        let mut stats = BTreeMap::from([
            ("stable", stable.into()),
            ("stale", stale.into()),
            ("lost", lost.count().into()),
            ("never_read", never_read.into()),
        ]);
        if let Some(latency) = self.stable_latency_ms() {
            stats.insert("stable_latency_ms", latency);
        }

        let violations = lost
            .chain(std::mem::take(&mut self.phantoms))
            .chain(self.find_visible_failed_adds())
            .chain(std::mem::take(&mut self.duplicates));
        let unknown_reason = if self.non_list_reads > 0 {
            Some("Some reads did not return a list, so their contents could not be checked.")
        } else if stable == 0 {
            Some("Nothing was checked: no element was read after it was added.")
        } else {
            None
        };
        Report {
            noun: "set",
            object_count: 1,
            checked_ops: self.history.ops.len(),
            observations: self.observations(),
            unknown_reason: unknown_reason.map(str::to_owned),
            valid_summary: Some(format!(
                "No element was lost ({}).",
                pluralize(stable, "stable element")
            )),
            notes: vec![note],
            stats,
            ..Report::from_violations(violations)
        }
    }

    fn lost_violation(&self, element: &ElementState, miss: &Miss) -> Anomaly<u32> {
        let Miss { read, known_by } = *miss;
        let known_op = &self.history.ops[known_by as usize];
        let is_add = !self.history.is_read(Interface::GrowOnlySet, known_op);
        let summary = format!(
            "{} is missing from the last read ({}), although {} had {} it.",
            self.format_value(element.value),
            self.op_label(read),
            self.op_label(known_by),
            if is_add { "added" } else { "returned" }
        );
        new_violation(AnomalyKind::LostElement, summary, [known_by, read])
    }
}
