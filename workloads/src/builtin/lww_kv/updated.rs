//! The `updated` check: a merge must count exactly the entries that changed the store.

use checker::formatting::{pluralize, truncate};
use checker::history::{Invocation, Operation};
use checker::report::{Anomaly, AnomalyCollector, AnomalyKind, CheckResult};
use protocol::number;

use super::entry::Entry;
use super::write_tracker::{LowerBound, WriteTracker, merge_entries};
use crate::monitor::Monitor;

/// The monitor for the `updated` check.
///
/// An entry is definitely old if the node is known to have a newer one. It is definitely new if it
/// is newer than every attempted write. Any other entry may or may not be counted, because nodes
/// can replicate in the background.
///
/// An entry with the same timestamp as the stored one can only count as old if ties are checked,
/// because a node may break ties by its own rule.
#[derive(Debug, Default)]
pub(super) struct UpdatedCheck {
    checks_ties: bool,
    tracker: WriteTracker,
    anomalies: AnomalyCollector,
    merges: u64,
    exact_merges: u64,
    entries_merged: u64,
    entries_updated: u64,
}

impl Monitor for UpdatedCheck {
    fn name(&self) -> &'static str {
        "updated"
    }

    fn on_invoke(&mut self, op: &Invocation) {
        self.tracker.on_invoke(op);
    }

    fn on_complete(&mut self, op: &Operation) {
        let (bounds, _) = self.tracker.on_complete(op);
        if !op.is_ok() {
            return;
        }
        match op.invocation.f.as_str() {
            "kv_read" => {
                if let Some(entry) = super::write_tracker::response_entry(op) {
                    let key = super::write_tracker::op_key(&op.invocation);
                    self.tracker.raise_lower_bound(op, key, &entry);
                    // A read can reveal the timestamp of a write that was not acknowledged.
                    _ = self.tracker.check_read(key, &entry);
                }
            }
            "kv_merge" => self.check_merge(op, &bounds),
            _ => {}
        }
    }

    fn is_violated(&self) -> bool {
        !self.anomalies.is_empty()
    }

    fn finish(&mut self) -> CheckResult {
        let pass_summary = format!(
            "Every merge returned a valid `updated` count ({}, {} checked against an exact value).",
            pluralize(self.merges, "merge"),
            self.exact_merges
        );
        let anomalies = std::mem::take(&mut self.anomalies);
        anomalies
            .into_result(self.name(), &pass_summary)
            .require_coverage(self.merges, "no kv_merge succeeded")
            .with_stat("merges", self.merges)
            .with_stat("entries_merged", self.entries_merged)
            .with_stat("entries_updated", self.entries_updated)
    }
}

impl UpdatedCheck {
    pub(super) fn new(checks_ties: bool) -> Self {
        Self {
            checks_ties,
            ..Self::default()
        }
    }

    fn check_merge(&mut self, op: &Operation, bounds: &super::write_tracker::LowerBounds) {
        let Some(reported) = op.completion.value.get("updated").and_then(number::to_u64) else {
            return;
        };
        let entries: Vec<(&str, Entry)> = merge_entries(&op.invocation).collect();
        let (mut old, mut new) = (Vec::new(), Vec::new());
        for (key, entry) in &entries {
            let register = self.tracker.register_mut(key);
            if register.is_newest(&entry.ts, op.invocation.index) {
                new.push(*key);
            } else if let Some(bound) = bounds.get(*key)
                && (entry.ts < bound.ts
                    || self.checks_ties
                        && entry.ts == bound.ts
                        && !register.may_have_tie(&entry.ts))
            {
                old.push((*key, bound));
            }
        }
        let max = (entries.len() - old.len()) as u64;
        let min = new.len() as u64;
        self.merges += 1;
        self.exact_merges += u64::from(min == max);
        self.entries_merged += entries.len() as u64;
        self.entries_updated += reported;
        if !(min..=max).contains(&reported) {
            let anomaly = wrong_count_anomaly(op, reported, (min, max), &new, &old);
            self.anomalies.push(anomaly);
        }
    }
}

fn wrong_count_anomaly(
    op: &Operation,
    reported: u64,
    (min, max): (u64, u64),
    new: &[&str],
    old: &[(&str, &LowerBound)],
) -> Anomaly {
    let expected = if min == max {
        format!("{min}")
    } else {
        format!("{min} to {max}")
    };
    let reason = if reported > max {
        old.first().map(|(key, floor)| {
            format!(
                "The node already had {key:?} = {} (ts {}, op {}), so that entry changes nothing.",
                floor.value,
                floor.ts,
                floor.op + 1
            )
        })
    } else {
        new.first()
            .map(|key| format!("The entry for {key:?} is newer than all earlier writes."))
    };
    let summary = format!(
        "Wrong merge count: {} returned updated {reported} for the merge of {}, expected \
         {expected}. {} Count an entry only if its key is new or its timestamp is higher than the \
         stored one.",
        op.invocation.node,
        truncate(&op.invocation.value.to_string(), 200),
        reason.unwrap_or_default(),
    );
    let mut anomaly = Anomaly::new(AnomalyKind::WrongUpdated, summary).with_op(op);
    if reported > max {
        anomaly.ops.extend(old.iter().map(|(_, floor)| floor.op));
    }
    anomaly
}
