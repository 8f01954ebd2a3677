//! Checks that the writes of transactions reach every node.
//!
//! Most isolation levels allow arbitrarily stale reads, so a node that never replicates or even
//! stores anything satisfies them. The final reads expose such a node.

use std::collections::{BTreeMap, BTreeSet};

use checker::canonical_json;
use checker::formatting::{pluralize, truncate};
use checker::history::{Invocation, Operation};
use checker::report::{Anomaly, AnomalyCollector, AnomalyKind, CheckResult, Evidence};
use rustc_hash::{FxHashMap, FxHashSet};
use serde_json::Value;

use crate::builtin::op_fields::array_items;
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
    /// The acknowledged writes.
    writes: Vec<Access>,
    is_list: bool,
    /// The last final read of each node.
    final_reads: BTreeMap<String, Access>,
}

/// A value that a transaction wrote or read.
struct Access {
    value: Value,
    /// The index of the transaction in `ConvergenceMonitor::txns`.
    txn: usize,
}

/// The writes of one node that the final reads of a node may have missed.
struct MissedWrites<'a> {
    keys: BTreeSet<u64>,
    first_write: &'a Access,
    first_read: &'a Access,
}

/// One step of a transaction.
struct MicroOp<'a> {
    function: &'a str,
    key: u64,
    value: &'a Value,
}

fn micro_ops(txn: &Value) -> impl Iterator<Item = MicroOp<'_>> {
    array_items(txn).iter().filter_map(|step| {
        Some(MicroOp {
            function: step[0].as_str()?,
            key: step[1].as_u64()?,
            value: &step[2],
        })
    })
}

fn reads(txn: &Value) -> impl Iterator<Item = MicroOp<'_>> {
    micro_ops(txn).filter(|step| step.function == "r")
}

fn writes(txn: &Value) -> impl Iterator<Item = MicroOp<'_>> {
    micro_ops(txn).filter(|step| step.function != "r")
}

/// Returns the written values that the result of a read contains.
fn elements(result: &Value) -> &[Value] {
    match result {
        Value::Array(items) => items,
        Value::Null => &[],
        scalar => std::slice::from_ref(scalar),
    }
}

impl KeyLog {
    /// Returns an acknowledged write that a final read does not reflect.
    fn missed_write(&self, result: &Value) -> Option<&Access> {
        if self.is_list {
            let returned: FxHashSet<String> = elements(result).iter().map(canonical_json).collect();
            self.writes
                .iter()
                .find(|write| !returned.contains(&canonical_json(&write.value)))
        } else if result.is_null() {
            // Any write may have been overwritten, but not by the initial value.
            self.writes.first()
        } else {
            None
        }
    }
}

impl ConvergenceMonitor {
    fn invocation(&self, access: &Access) -> &Invocation {
        &self.txns[access.txn].invocation
    }

    fn describe_read(&self, read: &Access) -> String {
        let op = self.invocation(read);
        let result = truncate(&read.value.to_string(), MAX_VALUE_CHARS);
        format!(
            "{}'s final read (op {}) returned {result}",
            op.node,
            op.index + 1
        )
    }

    fn anomaly(
        &self,
        kind: AnomalyKind,
        summary: String,
        first: &Access,
        second: &Access,
    ) -> Anomaly {
        Anomaly::new(kind, summary)
            .with_op(&self.txns[first.txn])
            .with_op(&self.txns[second.txn])
    }

    fn lost_write_anomaly(&self, key: u64, write: &Access, read: &Access) -> Anomaly {
        let op = self.invocation(write);
        let summary = format!(
            "Lost write on key {key}: {}, although {} acknowledged the write of {} (op {}).",
            self.describe_read(read),
            op.node,
            write.value,
            op.index + 1
        );
        self.anomaly(AnomalyKind::LostWrite, summary, write, read)
    }

    /// Returns the first lost write or divergence of a key.
    fn check_key(&self, key: u64, log: &KeyLog) -> Option<Anomaly> {
        for read in log.final_reads.values() {
            if let Some(write) = log.missed_write(&read.value) {
                return Some(self.lost_write_anomaly(key, write, read));
            }
        }

        let first = log.final_reads.values().next()?;
        let other = log
            .final_reads
            .values()
            .find(|read| elements(&read.value) != elements(&first.value))?;
        let summary = format!(
            "Replicas diverged on key {key}: {}, but {}.",
            self.describe_read(first),
            self.describe_read(other)
        );
        Some(self.anomaly(AnomalyKind::Diverged, summary, first, other))
    }

    /// Finds the pairs of nodes of which one returned none of the other's many writes.
    fn find_isolated_nodes(&self) -> Vec<Anomaly> {
        let mut anomalies = Vec::new();
        for ((reader, writer), missed) in self.group_missed_writes() {
            let is_isolated = missed.keys.len() >= MIN_MISSED_WRITES
                && !self
                    .sources
                    .contains(&(reader.to_owned(), writer.to_owned()));
            if !is_isolated {
                continue;
            }

            let summary = format!(
                "Writes are never visible: {writer} acknowledged writes to {}, but no other \
                 transaction on {reader} returned any of them, not even in the final reads.",
                pluralize(missed.keys.len(), "key")
            );
            anomalies.push(self.anomaly(
                AnomalyKind::NeverVisible,
                summary,
                missed.first_write,
                missed.first_read,
            ));
        }
        anomalies
    }

    /// Groups the writes that final reads may have missed by the reading and the writing node.
    ///
    /// On a key that has converged, a write may just have been overwritten. It counts only if it
    /// was the last one, and no node has ever returned a write of its node.
    fn group_missed_writes(&self) -> BTreeMap<(&str, &str), MissedWrites<'_>> {
        let visible_writers: FxHashSet<&String> =
            self.sources.iter().map(|(_, writer)| writer).collect();

        let mut groups = BTreeMap::new();
        for (&key, log) in &self.keys {
            let suspect_writes = if self.check_key(key, log).is_some() {
                &log.writes[..]
            } else if let Some(last) = log.writes.last()
                && !visible_writers.contains(&self.invocation(last).node)
            {
                std::slice::from_ref(last)
            } else {
                continue;
            };

            for (reader, read) in &log.final_reads {
                for write in suspect_writes {
                    let nodes = (reader.as_str(), self.invocation(write).node.as_str());
                    let missed = groups.entry(nodes).or_insert(MissedWrites {
                        keys: BTreeSet::new(),
                        first_write: write,
                        first_read: read,
                    });
                    missed.keys.insert(key);
                }
            }
        }
        groups
    }

    /// Records the nodes whose writes `read` returned, except for those of its own transaction.
    fn record_sources(&mut self, request: &Invocation, read: &MicroOp<'_>) {
        let mut writers = BTreeSet::new();
        for element in elements(read.value) {
            let is_own = writes(&request.value).any(|write| write.value == element);
            if !is_own
                && let Some(value) = element.as_u64()
                && let Some(writer) = self.origins.get(&(read.key, value))
            {
                writers.insert(writer);
            }
        }

        for writer in writers {
            self.sources.insert((request.node.clone(), writer.clone()));
        }
    }
}

impl Monitor for ConvergenceMonitor {
    fn name(&self) -> &'static str {
        "convergence"
    }

    fn on_invoke(&mut self, op: &Invocation) {
        for write in writes(&op.value) {
            if let Some(value) = write.value.as_u64() {
                self.origins.insert((write.key, value), op.node.clone());
            }
        }
    }

    fn on_complete(&mut self, op: &Operation) {
        if !op.is_ok() {
            return;
        }
        let request = &op.invocation;
        let txn = self.txns.len();

        for write in writes(&request.value) {
            let log = self.keys.entry(write.key).or_default();
            let value = write.value.clone();
            log.writes.push(Access { value, txn });
            log.is_list = write.function == "append";
        }

        for read in reads(&op.completion.value) {
            self.record_sources(request, &read);
            if request.is_final {
                let log = self.keys.entry(read.key).or_default();
                let value = read.value.clone();
                log.final_reads
                    .insert(request.node.clone(), Access { value, txn });
            }
        }

        if request.is_final || writes(&request.value).next().is_some() {
            let mut op = op.clone();
            // Only the identity of the operation is needed later.
            op.invocation.value = Value::Null;
            op.completion.value = Value::Null;
            self.txns.push(op);
        }
    }

    fn on_next_round(&mut self) {
        for log in self.keys.values_mut() {
            log.final_reads.clear();
        }
    }

    fn on_interrupt(&mut self) {
        self.is_interrupted = true;
    }

    fn is_eventual(&self) -> bool {
        true
    }

    fn has_converged(&self) -> bool {
        self.keys
            .iter()
            .all(|(key, log)| self.check_key(*key, log).is_none())
    }

    fn finish(&mut self) -> CheckResult {
        let mut anomalies = AnomalyCollector::new();
        let mut checked_keys: u64 = 0;
        if !self.is_interrupted {
            anomalies.extend(self.find_isolated_nodes());
            for (&key, log) in &self.keys {
                if let Some(anomaly) = self.check_key(key, log) {
                    anomalies.push(anomaly);
                }
                if !log.writes.is_empty() && !log.final_reads.is_empty() {
                    checked_keys += 1;
                }
            }
        }

        let summary = "All nodes converged on every written key.";
        let evidence =
            Evidence::new(checked_keys, "key").ok_or("no written key was read in the final phase");
        anomalies.into_result(self.name(), summary, evidence)
    }
}
