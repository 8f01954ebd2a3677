//! The `convergence` check: at the end of a run, every node must return the write with the greatest
//! timestamp.

use std::collections::{BTreeMap, BTreeSet};

use checker::history::Operation;
use checker::report::{Anomaly, AnomalyCollector, AnomalyKind, CheckResult};

use super::entry::Entry;
use super::keys::is_tie_key;
use super::write_tracker::{merge_entries, op_key, response_entry};
use crate::monitor::Monitor;

/// Checks convergence, using the last read of each key on each node in the final phase.
#[derive(Debug, Default)]
pub(super) struct ConvergenceCheck {
    nodes: Vec<String>,
    /// The acknowledged entries of each key.
    acknowledged: BTreeMap<String, Vec<AckedEntry>>,
    /// The last read of the final phase, by key and then by node.
    final_reads: BTreeMap<String, BTreeMap<String, Operation>>,
    /// Nodes that did not acknowledge the last merge of the final phase.
    unmerged: BTreeSet<String>,
    writes: u64,
}

/// An entry that a node acknowledged.
#[derive(Debug)]
struct AckedEntry {
    entry: Entry,
    is_write: bool,
    /// The history index of the invocation.
    invoke_index: u64,
    complete_index: u64,
}

impl ConvergenceCheck {
    pub(super) fn new(nodes: &[String]) -> Self {
        Self {
            nodes: nodes.to_vec(),
            ..Self::default()
        }
    }

    fn record_ack(&mut self, op: &Operation, key: &str, entry: Entry) {
        let acknowledged = AckedEntry {
            entry,
            is_write: op.invocation.f == "write",
            invoke_index: op.invocation.index,
            complete_index: op.completion.index,
        };
        self.acknowledged
            .entry(key.to_owned())
            .or_default()
            .push(acknowledged);
    }

    fn on_write(&mut self, op: &Operation) {
        let Some(mut entry) = response_entry(op) else {
            return;
        };
        let value = op.invocation.value.clone();
        entry.fields.insert("value".to_owned(), value);
        self.writes += 1;
        self.record_ack(op, op_key(&op.invocation), entry);
    }

    fn on_merge(&mut self, op: &Operation) {
        if op.invocation.is_final {
            self.unmerged.remove(&op.invocation.node);
            if !op.is_ok() {
                self.unmerged.insert(op.invocation.node.clone());
            }
        }
        if op.is_ok() {
            for (key, entry) in merge_entries(&op.invocation) {
                self.record_ack(op, key, entry);
            }
        }
    }

    /// Checks that every node has the same, newest entry for every key.
    ///
    /// For keys that test timestamp ties, values are compared only if `with_ties` is set.
    /// `has_converged` sets it, so that the final phase continues while nodes disagree. `finish`
    /// does not, because the `ties` check reports that disagreement.
    fn check(&self, with_ties: bool) -> ConvergenceReport<'_> {
        let mut report = ConvergenceReport::default();
        for (key, acknowledged) in &self.acknowledged {
            self.check_key(key, acknowledged, with_ties, &mut report);
        }
        report
    }

    fn check_key<'a>(
        &'a self,
        key: &str,
        acknowledged: &[AckedEntry],
        with_ties: bool,
        report: &mut ConvergenceReport<'a>,
    ) {
        let reads = self.final_reads.get(key);
        let mut finals: Vec<(&String, &Operation, Option<Entry>)> = Vec::new();
        for node in &self.nodes {
            match reads.and_then(|reads| reads.get(node)) {
                Some(op) if is_conclusive(op) && !self.unmerged.contains(node) => {
                    finals.push((node, op, response_entry(op)));
                }
                _ => _ = report.undecided.insert(node.as_str()),
            }
        }
        let best = acknowledged
            .iter()
            .max_by(|a, b| a.entry.ts.cmp(&b.entry.ts));
        let newest_read = finals
            .iter()
            .filter_map(|(_, op, entry)| Some((*op, entry.as_ref()?)))
            .max_by(|a, b| a.1.ts.cmp(&b.1.ts));
        let Some(newest) = newest_entry(best, newest_read.map(|(_, entry)| entry)) else {
            return;
        };
        report.lost_later_writes += count_lost_later_writes(acknowledged, &newest);
        let holder = newest_read.filter(|(_, entry)| entry.ts == newest.ts);
        let is_compared = with_ties || !is_tie_key(key);
        for (node, op, entry) in &finals {
            let current = entry.as_ref();
            let behind = current.is_none_or(|entry| entry.ts < newest.ts);
            let anomaly = match (holder, best) {
                (None, Some(best)) => lost_write_anomaly(op, node, key, current, best),
                (Some((other, entry)), _)
                    if behind || is_compared && !is_same_entry(current, entry) =>
                {
                    divergence_anomaly(op, key, current, other, entry)
                }
                _ => continue,
            };
            report.anomalies.push(anomaly);
            return;
        }
    }
}

/// The result of checking the final reads.
#[derive(Default)]
struct ConvergenceReport<'a> {
    anomalies: AnomalyCollector,
    /// Nodes that did not respond to all final requests.
    undecided: BTreeSet<&'a str>,
    lost_later_writes: u64,
}

impl Monitor for ConvergenceCheck {
    fn name(&self) -> &'static str {
        "convergence"
    }

    fn on_complete(&mut self, op: &Operation) {
        match op.invocation.f.as_str() {
            "write" if op.is_ok() => self.on_write(op),
            "kv_merge" => self.on_merge(op),
            "kv_read" if op.invocation.is_final => {
                self.final_reads
                    .entry(op_key(&op.invocation).to_owned())
                    .or_default()
                    .insert(op.invocation.node.clone(), op.clone());
            }
            _ => {}
        }
    }

    fn has_converged(&self) -> bool {
        let report = self.check(true);
        report.anomalies.is_empty() && report.undecided.is_empty()
    }

    fn finish(&mut self) -> CheckResult {
        let keys = self.acknowledged.len();
        let report = self.check(false);
        let lost_later_writes = report.lost_later_writes;
        let result = if report.anomalies.is_empty() && !report.undecided.is_empty() {
            let nodes: Vec<&str> = report.undecided.into_iter().collect();
            let summary = format!(
                "Could not check convergence: {} did not respond to all final requests.",
                nodes.join(", ")
            );
            CheckResult::unknown(self.name(), summary)
        } else {
            let pass_summary =
                format!("All nodes converged on the newest entry of every key ({keys} in total).");
            report.anomalies.into_result(self.name(), &pass_summary)
        };
        result
            .require_coverage(keys as u64, "nothing was written")
            .with_stat("keys", keys)
            .with_stat("acknowledged_writes", self.writes)
            .with_stat("lost_later_writes", lost_later_writes)
    }
}

/// Returns `true` if a read revealed the node's state: it returned an entry or error 20 (key does
/// not exist).
fn is_conclusive(op: &Operation) -> bool {
    let code = op.completion.error.as_ref().and_then(|error| error.code);
    op.is_ok() || code == Some(20)
}

fn newest_entry(best: Option<&AckedEntry>, newest_read: Option<&Entry>) -> Option<Entry> {
    let entries = best.map(|best| &best.entry).into_iter().chain(newest_read);
    entries.max_by(|a, b| a.ts.cmp(&b.ts)).cloned()
}

fn is_same_entry(current: Option<&Entry>, other: &Entry) -> bool {
    current.is_some_and(|entry| entry.is_same_write(other))
}

/// Counts the acknowledged writes that lost to `winner` although they were invoked after it had
/// completed.
fn count_lost_later_writes(acknowledged: &[AckedEntry], winner: &Entry) -> u64 {
    let won = acknowledged
        .iter()
        .filter(|a| a.is_write && a.entry.is_same_write(winner));
    let Some(end) = won.map(|a| a.complete_index).min() else {
        return 0;
    };
    let later = acknowledged
        .iter()
        .filter(|a| a.is_write && a.invoke_index > end && a.entry.ts < winner.ts);
    later.count() as u64
}

fn describe(key: &str, current: Option<&Entry>) -> String {
    current.map_or_else(
        || format!("no entry for {key:?}"),
        |entry| format!("{key:?} = {entry}"),
    )
}

fn lost_write_anomaly(
    op: &Operation,
    node: &str,
    key: &str,
    current: Option<&Entry>,
    best: &AckedEntry,
) -> Anomaly {
    let summary = format!(
        "Lost write on key {key:?}: no final read returned {}, the newest acknowledged entry (op \
         {}). {node} has {}. The entry with the highest timestamp must win on every node.",
        best.entry,
        best.invoke_index + 1,
        describe(key, current),
    );
    let mut anomaly = Anomaly::new(AnomalyKind::LostWrite, summary).with_op(op);
    anomaly.ops.push(best.invoke_index);
    anomaly
}

fn divergence_anomaly(
    op: &Operation,
    key: &str,
    current: Option<&Entry>,
    other: &Operation,
    entry: &Entry,
) -> Anomaly {
    let tied = current.is_some_and(|current| current.ts == entry.ts);
    let hint = if tied {
        "Break timestamp ties with a rule that is the same on every node, such as keeping the \
         greater value."
    } else {
        "When merging, keep the entry with the higher timestamp. If nodes replicate to each other, \
         they must resend entries that may have been lost."
    };
    let summary = format!(
        "Replicas diverged: in the final reads, {} has {}, but {} has {}. {hint}",
        op.invocation.node,
        describe(key, current),
        other.invocation.node,
        describe(key, Some(entry)),
    );
    Anomaly::new(AnomalyKind::Diverged, summary)
        .with_op(op)
        .with_op(other)
}
