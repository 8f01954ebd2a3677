//! The `convergence` check: at the end of a run, every node must return the write with the greatest
//! timestamp.

use std::collections::BTreeMap;
use std::ops::Range;

use checker::ModelKind;
use checker::history::Operation;
use checker::report::{AnomalyKind, CheckResult};
use serde_json::json;

use super::entry::Entry;
use super::keys::is_tie_key;
use super::write_tracker::{merge_entries, op_key, response_entry};
use crate::builtin::final_state::{FinalState, Findings, Version};
use crate::monitor::Monitor;

/// Checks each key that has an acknowledged entry as an eventually consistent `lww-register`.
#[derive(Debug)]
pub(super) struct ConvergenceCheck {
    state: FinalState<Entry>,
    /// The acknowledged writes of each checked key, with the history indices that they span. The
    /// list is empty if only merges wrote the key.
    writes: BTreeMap<String, Vec<(Entry, Range<u64>)>>,
}

impl Version for Entry {
    const MODEL: ModelKind = ModelKind::LwwRegister;

    fn hint(kind: AnomalyKind, returned: &[&Self]) -> &'static str {
        match (kind, returned) {
            (AnomalyKind::Diverged, [a, b]) if a.ts == b.ts => {
                "Break timestamp ties with a rule that is the same on every node, such as keeping \
                 the greater value."
            }
            (AnomalyKind::Diverged, _) => {
                "When merging, keep the entry with the higher timestamp. If nodes replicate to \
                 each other, they must resend entries that may have been lost."
            }
            _ => "The entry with the highest timestamp must win on every node.",
        }
    }
}

impl ConvergenceCheck {
    pub(super) fn new(nodes: &[String]) -> Self {
        Self {
            state: FinalState::new(nodes),
            writes: BTreeMap::new(),
        }
    }

    /// Checks all keys. For keys that test timestamp ties, values are compared only if `with_ties`
    /// is set. `has_converged` sets it, so that the final phase continues while nodes disagree.
    /// `finish` does not, because the `ties` check reports that disagreement.
    fn check(&self, with_ties: bool) -> Findings {
        let mut findings = Findings::default();
        for key in self.writes.keys() {
            // Nodes may use any number as a timestamp, but the model has a limited range and
            // precision. Ranks preserve the exact order.
            let mut timestamps: Vec<_> = self.state.versions(key).map(|entry| &entry.ts).collect();
            timestamps.sort_unstable();
            let encode = |entry: &Entry| {
                let value = (with_ties || !is_tie_key(key)).then(|| entry.value());
                json!([value, timestamps.partition_point(|ts| **ts < entry.ts)])
            };
            self.state.check(key, encode, &mut findings);
        }
        findings
    }

    /// Counts the acknowledged writes of `key` that lost to the newest entry although they were
    /// invoked after it had completed. Returns `None` if that entry is not an acknowledged write.
    fn count_lost_later_writes(&self, key: &str) -> Option<usize> {
        let winner = self.state.versions(key).max_by_key(|entry| &entry.ts)?;
        let writes = self.writes.get(key)?.iter();
        let won = writes.clone().filter(|(it, _)| it.is_same_write(winner));
        let end = won.map(|(_, span)| span.end).min()?;
        let lost = writes.filter(|(entry, span)| span.start > end && entry.ts < winner.ts);
        Some(lost.count())
    }
}

impl Monitor for ConvergenceCheck {
    fn name(&self) -> &'static str {
        "convergence"
    }

    fn on_complete(&mut self, op: &Operation) {
        let (invocation, key) = (&op.invocation, op_key(&op.invocation));
        match (invocation.f.as_str(), response_entry(op)) {
            ("write", Some(entry)) if op.is_ok() => {
                let write = (entry.clone(), invocation.index..op.completion.index);
                self.writes.entry(key.to_owned()).or_default().push(write);
                self.state.push_update(key, op, entry);
            }
            ("kv_merge", _) => {
                if invocation.is_final {
                    self.state.set_excluded(&invocation.node, !op.is_ok());
                }
                for (key, entry) in merge_entries(invocation).filter(|_| op.is_ok()) {
                    self.writes.entry(key.to_owned()).or_default();
                    self.state.push_update(key, op, entry);
                }
            }
            ("kv_read", entry) if invocation.is_final => {
                // Error 20 (key does not exist) also reveals the node's state.
                let code = op.completion.error.as_ref().and_then(|error| error.code);
                let entries = (op.is_ok() || code == Some(20)).then(|| Vec::from_iter(entry));
                self.state.set_read(key, op, entries);
            }
            _ => {}
        }
    }

    fn has_converged(&self) -> bool {
        self.check(true).has_converged()
    }

    fn finish(&mut self) -> CheckResult {
        let keys = self.writes.len();
        let writes: usize = self.writes.values().map(Vec::len).sum();
        let lost = self.writes.keys();
        let lost = lost.filter_map(|key| self.count_lost_later_writes(key));
        let pass_summary =
            format!("All nodes converged on the newest entry of every key ({keys} in total).");
        self.check(false)
            .into_result(self.name(), &pass_summary)
            .require_coverage(keys as u64, "nothing was written")
            .with_stat("keys", keys)
            .with_stat("acknowledged_writes", writes)
            .with_stat("lost_later_writes", lost.sum::<usize>())
    }
}

#[cfg(test)]
mod tests {
    use checker::testing::TestHistory;
    use serde_json::Value;

    use super::*;
    use crate::monitor::run_monitor;

    #[test]
    fn compares_timestamps_exactly() {
        for timestamps in [["1.0000000001", "1.0000000002"], ["1e35", "2e35"]] {
            let entries = timestamps.map(|ts| {
                let ts: Value = ts.parse().expect("a number");
                json!({"value": "v", "ts": ts})
            });
            for (read, expected) in [(0, Some(AnomalyKind::LostWrite)), (1, None)] {
                let mut history = TestHistory::new();
                for entry in &entries {
                    history.ok("n0", "write", json!("v"), entry.clone());
                }
                history.start_final_phase();
                history.ok("n0", "kv_read", Value::Null, entries[read].clone());
                let result = run_monitor(&mut ConvergenceCheck::new(&["n0".into()]), history);
                assert_eq!(result.anomalies.first().map(|it| it.kind), expected);
            }
        }
    }
}
