//! The `updated` check: a merge must count exactly the entries that changed the store.

use std::cmp::Ordering;
use std::collections::BTreeSet;

use checker::formatting::truncate;
use checker::history::{Invocation, Operation};
use checker::report::{Anomaly, AnomalyCollector, AnomalyKind, CheckResult, Evidence};
use protocol::number;

use super::write_tracker::{LowerBound, LowerBounds, WriteTracker, merge_entries, response_entry};
use crate::builtin::format_range;
use crate::builtin::op_fields::op_key;
use crate::monitor::Monitor;

/// The length at which the entries of a merge are cut off in a message.
const MAX_MERGE_CHARS: usize = 200;

/// The monitor for the `updated` check.
///
/// An entry is definitely old if the node is known to have a newer one. It is definitely new if it
/// is newer than every attempted write. Any other entry may or may not be counted, because nodes
/// can replicate in the background.
///
/// An entry with the same timestamp as the stored one can only count as old if ties are checked,
/// because a node may break ties by its own rule, such as by the sender. No such rule lets an entry
/// win twice, so a client's repetition of its own merge is always old.
#[derive(Debug, Default)]
pub(super) struct UpdatedCheck {
    checks_ties: bool,
    tracker: WriteTracker,
    /// The entries of the acknowledged merges.
    merged: BTreeSet<MergedEntry>,
    anomalies: AnomalyCollector,
    merges: u64,
    exact_merges: u64,
    entries_merged: u64,
    entries_updated: u64,
}

/// An entry that a client has sent to a node.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct MergedEntry {
    process: u64,
    node: String,
    key: String,
    /// All of its fields, as JSON.
    fields: String,
}

impl MergedEntry {
    fn new(merge: &Invocation, key: &str) -> Self {
        Self {
            process: merge.process,
            node: merge.node.clone(),
            key: key.to_owned(),
            fields: merge.value[key].to_string(),
        }
    }
}

/// The entries of one merge, classified by their effect on the store.
#[derive(Default)]
struct MergeEffect<'a> {
    entry_count: u64,
    /// The keys of the entries that are definitely new.
    new: Vec<&'a str>,
    /// The keys of the entries that are definitely old, each with the entry that the node had.
    old: Vec<(&'a str, &'a LowerBound)>,
}

impl MergeEffect<'_> {
    fn min_updated(&self) -> u64 {
        self.new.len() as u64
    }

    fn max_updated(&self) -> u64 {
        self.entry_count - self.old.len() as u64
    }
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
                if let Some(entry) = response_entry(op) {
                    let key = op_key(&op.invocation);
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
            "Every merge returned a valid `updated` count ({} checked against an exact value).",
            self.exact_merges
        );
        let anomalies = std::mem::take(&mut self.anomalies);
        let evidence = Evidence::new(self.merges, "merge").ok_or("no kv_merge succeeded");
        anomalies
            .into_result(self.name(), &pass_summary, evidence)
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

    fn check_merge(&mut self, op: &Operation, bounds: &LowerBounds) {
        let Some(reported) = op.completion.value.get("updated").and_then(number::to_u64) else {
            return;
        };
        let effect = self.classify_entries(&op.invocation, bounds);
        let min = effect.min_updated();
        let max = effect.max_updated();

        self.merges += 1;
        if min == max {
            self.exact_merges += 1;
        }
        self.entries_merged += effect.entry_count;
        self.entries_updated += reported;

        if !(min..=max).contains(&reported) {
            self.anomalies
                .push(wrong_count_anomaly(op, reported, &effect));
        }
    }

    fn classify_entries<'a>(
        &mut self,
        merge: &'a Invocation,
        bounds: &'a LowerBounds,
    ) -> MergeEffect<'a> {
        let mut effect = MergeEffect::default();
        for (key, entry) in merge_entries(merge) {
            effect.entry_count += 1;
            let is_first_merge = self.merged.insert(MergedEntry::new(merge, key));
            let register = self.tracker.register_mut(key);
            if register.is_newest(&entry.ts, merge.index) {
                effect.new.push(key);
            } else if let Some(bound) = bounds.get(key) {
                let is_old = match entry.ts.cmp(&bound.ts) {
                    Ordering::Less => true,
                    Ordering::Equal if register.may_have_tie(&entry.ts) => false,
                    Ordering::Equal => self.checks_ties || !is_first_merge,
                    Ordering::Greater => false,
                };
                if is_old {
                    effect.old.push((key, bound));
                }
            }
        }
        effect
    }
}

fn wrong_count_anomaly(op: &Operation, reported: u64, effect: &MergeEffect<'_>) -> Anomaly {
    let expected = format_range(effect.min_updated(), effect.max_updated());
    let is_too_high = reported > effect.max_updated();
    let reason = if is_too_high {
        effect.old.first().map(|(key, bound)| {
            format!(
                "The node already had {key:?} = {} (ts {}, op {}), so that entry changes nothing.",
                bound.value,
                bound.ts,
                bound.op + 1
            )
        })
    } else {
        effect
            .new
            .first()
            .map(|key| format!("The entry for {key:?} is newer than all earlier writes."))
    };

    let summary = format!(
        "Wrong merge count: {} returned updated {reported} for the merge of {}, expected \
         {expected}. {} Count an entry only if its key is new or its timestamp is higher than the \
         stored one.",
        op.invocation.node,
        truncate(&op.invocation.value.to_string(), MAX_MERGE_CHARS),
        reason.unwrap_or_default(),
    );
    let mut anomaly = Anomaly::new(AnomalyKind::WrongUpdated, summary).with_op(op);
    if is_too_high {
        anomaly
            .ops
            .extend(effect.old.iter().map(|(_, bound)| bound.op));
    }
    anomaly
}
