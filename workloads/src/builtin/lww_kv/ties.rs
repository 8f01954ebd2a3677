//! The `ties` check: when two entries have the same timestamp, all nodes must keep the same one.

use std::collections::{BTreeMap, BTreeSet};

use checker::history::{Invocation, Operation};
use checker::report::{Anomaly, AnomalyCollector, AnomalyKind, CheckResult, Evidence};

use super::entry::Entry;
use super::keys::is_tie_key;
use super::write_tracker::{merge_entries, response_entry};
use crate::builtin::op_fields::op_key;
use crate::monitor::Monitor;

/// The name of the check.
pub(super) const NAME: &str = "ties";

/// The monitor for the `ties` check.
///
/// Only considers the keys that clients write by merging entries with equal timestamps. A read is
/// checked if its node had already acknowledged both entries, or if it is the node's last final
/// read of the key.
#[derive(Debug, Default)]
pub(super) struct TiesCheck {
    /// The number of nodes in the run.
    node_count: usize,
    /// The acknowledged values, by node and key.
    acknowledged: BTreeMap<(String, String), BTreeSet<String>>,
    /// Whether the pending read of each process should be checked.
    pending: BTreeMap<u64, bool>,
    /// The winning entry of each key, and the read that first returned it.
    winners: BTreeMap<String, (Entry, Operation)>,
    /// The last final read, by node and key.
    final_reads: BTreeMap<(String, String), Operation>,
    /// Keys for which two different entries were acknowledged, on any nodes.
    tied: BTreeSet<String>,
    /// Nodes that did not acknowledge their last merge.
    unmerged: BTreeSet<String>,
    /// The number of reads that were compared with the winner of their key.
    compared_reads: u64,
    anomalies: AnomalyCollector,
}

impl Monitor for TiesCheck {
    fn name(&self) -> &'static str {
        NAME
    }

    fn on_invoke(&mut self, op: &Invocation) {
        if op.f == "kv_read" && is_tie_key(op_key(op)) {
            let node_key = (op.node.clone(), op_key(op).to_owned());
            let should_check = self
                .acknowledged
                .get(&node_key)
                .is_some_and(|known| known.len() > 1);
            self.pending.insert(op.process, should_check);
        }
    }

    fn on_complete(&mut self, op: &Operation) {
        match op.invocation.f.as_str() {
            "kv_merge" => self.on_merge(op),
            "kv_read" if is_tie_key(op_key(&op.invocation)) => self.on_read(op),
            _ => {}
        }
    }

    fn on_next_round(&mut self) {
        self.final_reads.clear();
    }

    fn is_violated(&self) -> bool {
        !self.anomalies.is_empty()
    }

    fn is_optional(&self) -> bool {
        self.node_count == 1
    }

    fn finish(&mut self) -> CheckResult {
        for ((_, key), op) in std::mem::take(&mut self.final_reads) {
            let has_merged = !self.unmerged.contains(&op.invocation.node);
            if op.is_ok() && has_merged && self.tied.contains(&key) {
                self.check_read(&op);
            }
        }

        let pass_summary = "All nodes broke timestamp ties the same way.";
        let anomalies = std::mem::take(&mut self.anomalies);
        let evidence = Evidence::new(self.compared_reads, "read")
            .ok_or("no key was read twice after a merge of entries with the same timestamp");
        anomalies
            .into_result(self.name(), pass_summary, evidence)
            .with_stat("ties", self.tied.len())
    }
}

impl TiesCheck {
    pub(super) fn new(node_count: usize) -> Self {
        Self {
            node_count,
            ..Self::default()
        }
    }

    fn on_read(&mut self, op: &Operation) {
        let should_check = self.pending.remove(&op.invocation.process) == Some(true);
        if should_check && op.is_ok() {
            self.check_read(op);
        }

        if op.invocation.is_final {
            let node = op.invocation.node.clone();
            let key = op_key(&op.invocation).to_owned();
            self.final_reads.insert((node, key), op.clone());
        }
    }

    /// Returns whether any node has acknowledged a value other than `value` for `key`.
    fn has_other_value(&self, key: &str, value: &str) -> bool {
        self.acknowledged.iter().any(|((_, other_key), values)| {
            other_key == key && values.iter().any(|other| other != value)
        })
    }

    fn on_merge(&mut self, op: &Operation) {
        self.unmerged.remove(&op.invocation.node);
        if !op.is_ok() {
            self.unmerged.insert(op.invocation.node.clone());
            return;
        }

        for (key, entry) in merge_entries(&op.invocation) {
            if !is_tie_key(key) {
                continue;
            }
            let node_key = (op.invocation.node.clone(), key.to_owned());
            let value = entry.value().to_string();
            if self.has_other_value(key, &value) {
                self.tied.insert(key.to_owned());
            }
            self.acknowledged.entry(node_key).or_default().insert(value);
        }
    }

    fn check_read(&mut self, op: &Operation) {
        let key = op_key(&op.invocation);
        let Some(entry) = response_entry(op) else {
            return;
        };

        let Some((winner, first)) = self.winners.get(key) else {
            self.winners.insert(key.to_owned(), (entry, op.clone()));
            return;
        };

        self.compared_reads += 1;

        // The `register` check reports entries that are stale or were never written.
        if entry.ts == winner.ts && entry.value() != winner.value() {
            self.anomalies
                .push(tie_break_anomaly(op, &entry, first, winner));
        }
    }
}

fn tie_break_anomaly(
    op: &Operation,
    entry: &Entry,
    first: &Operation,
    first_entry: &Entry,
) -> Anomaly {
    let winner = first_entry.value();
    let ts = &first_entry.ts;
    let is_same_node = op.invocation.node == first.invocation.node;
    let summary = format!(
        "Inconsistent tie-break on key {:?}: of two entries with ts {ts}, {} kept {winner} (op \
         {}), but {}{} kept {} (op {}). Break ties based only on the entries' contents, for \
         example by keeping the greater value.",
        op_key(&op.invocation),
        first.invocation.node,
        first.invocation.index + 1,
        if is_same_node { "later " } else { "" },
        op.invocation.node,
        entry.value(),
        op.invocation.index + 1,
    );
    Anomaly::new(AnomalyKind::Diverged, summary)
        .with_op(first)
        .with_op(op)
}
