//! Checks that the writes of transactions reach every node.
//!
//! Most isolation levels allow arbitrarily stale reads, so a node that never replicates or even
//! stores anything satisfies them. The final reads expose such a node.

use std::collections::{BTreeMap, BTreeSet};

use checker::canonical_json;
use checker::formatting::{pluralize, truncate};
use checker::history::Operation;
use checker::report::{Anomaly, AnomalyCollector, AnomalyKind, CheckResult};
use rustc_hash::{FxHashMap, FxHashSet};
use serde_json::Value;

use crate::monitor::{Monitor, MonitorFactory};

/// The monitors of the transactional workloads, by the names that workload files use.
pub(crate) const MONITORS: &[(&str, MonitorFactory)] =
    &[("txn-convergence", |_| Box::<ConvergenceMonitor>::default())];

/// The number of writes that a node must have missed, without seeing any, to count as isolated.
const MIN_MISSED_WRITES: usize = 10;
/// The length at which a value is cut off in a message.
const MAX_VALUE_CHARS: usize = 60;

/// Compares the final reads with the acknowledged writes and with each other.
#[derive(Default)]
struct ConvergenceMonitor {
    /// The acknowledged transactions that wrote or read in the final phase.
    txns: Vec<Operation>,
    keys: BTreeMap<u64, KeyLog>,
    /// The node that received each write, by its key and value. Includes unacknowledged writes.
    origins: FxHashMap<(u64, u64), String>,
    /// The pairs of a node and a node whose writes it has returned to another transaction.
    sources: FxHashSet<(String, String)>,
    is_interrupted: bool,
}

#[derive(Default)]
struct KeyLog {
    /// Each acknowledged write, with the index of its transaction in `txns`.
    writes: Vec<(Value, usize)>,
    is_list: bool,
    /// The last final read of each node, with the index of its transaction.
    final_reads: BTreeMap<String, (Value, usize)>,
}

/// Returns the function, key and value of each micro-operation.
fn micro_ops(txn: &Value) -> impl Iterator<Item = (&str, u64, &Value)> {
    let all = txn.as_array().into_iter().flatten();
    all.filter_map(|step| Some((step[0].as_str()?, step[1].as_u64()?, &step[2])))
}

/// Returns the written values that the result of a read contains.
fn elements(result: &Value) -> &[Value] {
    match result {
        Value::Array(all) => all,
        Value::Null => &[],
        one => std::slice::from_ref(one),
    }
}

impl KeyLog {
    /// Returns an acknowledged write that a final read does not reflect.
    fn missed_write(&self, result: &Value) -> Option<&(Value, usize)> {
        if !self.is_list {
            // Any write may have been overwritten, but not by the initial value.
            return self.writes.first().filter(|_| result.is_null());
        }
        let read: FxHashSet<String> = elements(result).iter().map(canonical_json).collect();
        self.writes
            .iter()
            .find(|(value, _)| !read.contains(&canonical_json(value)))
    }
}

impl ConvergenceMonitor {
    fn describe_read(&self, (result, txn): &(Value, usize)) -> String {
        let op = &self.txns[*txn].invocation;
        let result = truncate(&result.to_string(), MAX_VALUE_CHARS);
        format!(
            "{}'s final read (op {}) returned {result}",
            op.node,
            op.index + 1
        )
    }

    fn anomaly(&self, kind: AnomalyKind, summary: String, txns: [usize; 2]) -> Anomaly {
        let anomaly = Anomaly::new(kind, summary);
        txns.iter()
            .fold(anomaly, |anomaly, txn| anomaly.with_op(&self.txns[*txn]))
    }

    /// Returns the first lost write or divergence of a key.
    fn check_key(&self, key: u64, log: &KeyLog) -> Option<Anomaly> {
        let reads = || log.final_reads.values();
        if let Some((read, (value, txn))) =
            reads().find_map(|it| Some((it, log.missed_write(&it.0)?)))
        {
            let op = &self.txns[*txn].invocation;
            let (read_text, node, number) = (self.describe_read(read), &op.node, op.index + 1);
            let summary = format!(
                "Lost write on key {key}: {read_text}, although {node} acknowledged the write of \
                 {value} (op {number})."
            );
            return Some(self.anomaly(AnomalyKind::LostWrite, summary, [*txn, read.1]));
        }
        let first = reads().next()?;
        let other = reads().find(|other| elements(&other.0) != elements(&first.0))?;
        let [one, two] = [first, other].map(|read| self.describe_read(read));
        let summary = format!("Replicas diverged on key {key}: {one}, but {two}.");
        Some(self.anomaly(AnomalyKind::Diverged, summary, [first.1, other.1]))
    }

    /// Finds the pairs of nodes of which one returned none of the other's many writes.
    ///
    /// On a key that has converged, a write may just have been overwritten. It counts only if it
    /// was the last one, and no node has ever returned a write of its node.
    fn find_isolated_nodes(&self) -> Vec<Anomaly> {
        let mut missed = BTreeMap::<(&str, &str), (BTreeSet<u64>, [usize; 2])>::new();
        let visible = FxHashSet::from_iter(self.sources.iter().map(|(_, writer)| writer));
        for (key, log) in &self.keys {
            let writes = match log.writes.last() {
                _ if self.check_key(*key, log).is_some() => &log.writes[..],
                Some(last) if !visible.contains(&self.txns[last.1].invocation.node) => {
                    std::slice::from_ref(last)
                }
                _ => continue,
            };
            for (reader, (_, read)) in &log.final_reads {
                for (_, write) in writes {
                    let pair = (reader.as_str(), self.txns[*write].invocation.node.as_str());
                    missed
                        .entry(pair)
                        .or_insert((BTreeSet::new(), [*write, *read]))
                        .0
                        .insert(*key);
                }
            }
        }
        let is_isolated = |(reader, writer): (&str, &str)| {
            !self
                .sources
                .contains(&(reader.to_owned(), writer.to_owned()))
        };
        let isolated = missed
            .into_iter()
            .filter(|(pair, (keys, _))| keys.len() >= MIN_MISSED_WRITES && is_isolated(*pair));
        let anomalies = isolated.map(|((reader, writer), (keys, txns))| {
            let summary = format!(
                "Writes are never visible: {writer} acknowledged writes to {}, but no other \
                 transaction on {reader} returned any of them, not even in the final reads.",
                pluralize(keys.len(), "key")
            );
            self.anomaly(AnomalyKind::NeverVisible, summary, txns)
        });
        anomalies.collect()
    }
}

impl Monitor for ConvergenceMonitor {
    fn name(&self) -> &'static str {
        "convergence"
    }

    fn on_invoke(&mut self, op: &checker::history::Invocation) {
        let writes = micro_ops(&op.value).filter(|(function, ..)| *function != "r");
        let writes =
            writes.filter_map(|(_, key, value)| Some(((key, value.as_u64()?), op.node.clone())));
        self.origins.extend(writes);
    }

    fn on_complete(&mut self, op: &Operation) {
        if !op.is_ok() {
            return;
        }
        let (request, index) = (&op.invocation, self.txns.len());
        let writes = || micro_ops(&request.value).filter(|(function, ..)| *function != "r");
        for (function, key, value) in writes() {
            let log = self.keys.entry(key).or_default();
            log.writes.push((value.clone(), index));
            log.is_list = function == "append";
        }
        for (_, key, result) in
            micro_ops(&op.completion.value).filter(|(function, ..)| *function == "r")
        {
            let foreign = elements(result)
                .iter()
                .filter(|it| writes().all(|(.., own)| own != *it));
            let origins = foreign.filter_map(|value| self.origins.get(&(key, value.as_u64()?)));
            let origins: BTreeSet<&String> = origins.collect();
            self.sources.extend(
                origins
                    .into_iter()
                    .map(|it| (request.node.clone(), it.clone())),
            );
            if request.is_final {
                let reads = &mut self.keys.entry(key).or_default().final_reads;
                reads.insert(request.node.clone(), (result.clone(), index));
            }
        }
        if request.is_final || writes().next().is_some() {
            let mut op = op.clone();
            // Only the identity of the operation is needed later.
            (op.invocation.value, op.completion.value) = (Value::Null, Value::Null);
            self.txns.push(op);
        }
    }

    fn on_interrupt(&mut self) {
        self.is_interrupted = true;
    }

    fn has_converged(&self) -> bool {
        self.keys
            .iter()
            .all(|(key, log)| self.check_key(*key, log).is_none())
    }

    fn finish(&mut self) -> CheckResult {
        let mut anomalies = AnomalyCollector::new();
        let logs = self.keys.iter().filter(|_| !self.is_interrupted);
        if !self.is_interrupted {
            anomalies.extend(self.find_isolated_nodes());
        }
        anomalies.extend(
            logs.clone()
                .filter_map(|(key, log)| self.check_key(*key, log)),
        );
        let checked = logs.filter(|(_, log)| !log.writes.is_empty() && !log.final_reads.is_empty());
        let checked = checked.count() as u64;
        let summary = format!(
            "All nodes converged on {}.",
            pluralize(checked, "written key")
        );
        anomalies
            .into_result(self.name(), &summary)
            .require_coverage(checked, "no written key was read in the final phase")
    }
}
