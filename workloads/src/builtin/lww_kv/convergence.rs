//! The `convergence` check: at the end of a run, every node must return the write with the greatest
//! timestamp.

use std::collections::BTreeMap;
use std::ops::Range;

use checker::history::Operation;
use checker::report::{CheckResult, Evidence};
use checker::{EventKind, ModelKind};
use protocol::error_code::KEY_DOES_NOT_EXIST;
use serde_json::{Value, json};

use super::entry::Entry;
use super::keys::is_tie_key;
use super::write_tracker::{merge_entries, response_entry};
use crate::builtin::final_state::{FinalState, Findings, Version};
use crate::builtin::op_fields::{error_code, op_key};
use crate::monitor::Monitor;

/// The time within which a clock with whole seconds can give writes the same timestamp.
const MAX_TIE_NS: u64 = 1_000_000_000;

/// Checks each key that has an acknowledged entry as an eventually consistent `lww-register`.
#[derive(Debug)]
pub(super) struct ConvergenceCheck {
    state: FinalState<Entry>,
    /// The acknowledged writes of each checked key. The list is empty if only merges wrote the key.
    writes: BTreeMap<String, Vec<Write>>,
    /// The values of the writes of each key that were not acknowledged, but may have happened.
    uncertain_values: BTreeMap<String, Vec<Value>>,
    /// Whether the run requires a rule for equal timestamps.
    checks_ties: bool,
}

/// An acknowledged write.
#[derive(Debug)]
struct Write {
    entry: Entry,
    /// The history indices from its invocation to its completion.
    span: Range<u64>,
    /// The times of its invocation and its completion. A paused node reads its clock late.
    span_ns: Range<u64>,
}

impl Version for Entry {
    const MODEL: ModelKind = ModelKind::LwwRegister;
}

impl ConvergenceCheck {
    pub(super) fn new(nodes: &[String], checks_ties: bool) -> Self {
        Self {
            state: FinalState::new(nodes),
            writes: BTreeMap::new(),
            uncertain_values: BTreeMap::new(),
            checks_ties,
        }
    }

    /// Checks all keys. For keys that test timestamp ties, values are compared only if `with_ties`
    /// is set. The final phase must continue while nodes disagree on them, but the `ties` check
    /// reports that disagreement.
    fn check(&self, with_ties: bool) -> Findings {
        let mut findings = Findings::default();
        for key in self.writes.keys() {
            // Nodes may use any number as a timestamp, but the model has a limited range and
            // precision. Ranks preserve the exact order.
            let mut timestamps: Vec<_> = self.state.versions(key).map(|entry| &entry.ts).collect();
            timestamps.sort_unstable();
            let is_excused = !self.checks_ties && self.ends_in_tie(key);
            let encode = |entry: &Entry| {
                let rank = timestamps.partition_point(|ts| **ts < entry.ts);
                if !is_excused && (with_ties || !is_tie_key(key)) {
                    json!([entry.value(), rank])
                } else {
                    json!([null, rank])
                }
            };
            self.state.check(key, encode, &mut findings);
        }
        findings
    }

    /// Returns whether writes that may have been nearly simultaneous share the greatest timestamp
    /// of `key`.
    fn ends_in_tie(&self, key: &str) -> bool {
        let newest = self.state.versions(key).map(|entry| &entry.ts).max();
        let is_newest = |entry: &Entry| Some(&entry.ts) == newest;

        let uncertain = self
            .uncertain_values
            .get(key)
            .map_or(&[][..], Vec::as_slice);
        let mut versions = self.state.versions(key);
        if versions.any(|entry| is_newest(entry) && uncertain.contains(entry.value())) {
            return true;
        }

        let mut tied = Vec::from_iter(&self.writes[key]);
        tied.retain(|write| is_newest(&write.entry));
        let last_start_ns = tied.iter().map(|write| write.span_ns.start).max();
        let first_end_ns = tied.iter().map(|write| write.span_ns.end).min();
        tied.len() >= 2 && last_start_ns <= first_end_ns.map(|end_ns| end_ns + MAX_TIE_NS)
    }

    /// Counts the acknowledged writes of `key` that lost to the newest entry although they were
    /// invoked after it had completed. Returns `None` if that entry is not an acknowledged write.
    fn count_lost_later_writes(&self, key: &str) -> Option<usize> {
        let winner = self.state.versions(key).max_by_key(|entry| &entry.ts)?;
        let writes = self.writes.get(key)?;
        let winner_end = writes
            .iter()
            .filter(|write| write.entry.is_same_write(winner))
            .map(|write| write.span.end)
            .min()?;

        let lost_count = writes
            .iter()
            .filter(|write| write.span.start > winner_end && write.entry.ts < winner.ts)
            .count();
        Some(lost_count)
    }

    fn on_acknowledged_write(&mut self, op: &Operation) {
        let Some(entry) = response_entry(op) else {
            return;
        };

        let key = op_key(&op.invocation);
        let write = Write {
            entry: entry.clone(),
            span: op.invocation.index..op.completion.index,
            span_ns: op.invocation.time_ns..op.completion.time_ns,
        };
        self.writes.entry(key.to_owned()).or_default().push(write);
        self.state.push_update(key, op, entry);
    }

    fn on_merge(&mut self, op: &Operation) {
        if op.invocation.is_final {
            self.state.set_excluded(&op.invocation.node, !op.is_ok());
        }
        if !op.is_ok() {
            return;
        }

        for (key, entry) in merge_entries(&op.invocation) {
            self.writes.entry(key.to_owned()).or_default();
            self.state.push_update(key, op, entry);
        }
    }

    fn on_final_read(&mut self, op: &Operation) {
        // Error 20 (key does not exist) also reveals the node's state.
        let reveals_state = op.is_ok() || error_code(op) == Some(KEY_DOES_NOT_EXIST);
        let entries = reveals_state.then(|| Vec::from_iter(response_entry(op)));
        self.state.set_read(op_key(&op.invocation), op, entries);
    }
}

impl Monitor for ConvergenceCheck {
    fn name(&self) -> &'static str {
        "convergence"
    }

    fn on_complete(&mut self, op: &Operation) {
        match op.invocation.f.as_str() {
            "write" if op.is_ok() => self.on_acknowledged_write(op),
            "write" if op.completion.kind == EventKind::Info => {
                let key = op_key(&op.invocation).to_owned();
                let values = self.uncertain_values.entry(key).or_default();
                values.push(op.invocation.value.clone());
            }
            "kv_merge" => self.on_merge(op),
            "kv_read" if op.invocation.is_final => self.on_final_read(op),
            _ => {}
        }
    }

    fn on_next_round(&mut self) {
        self.state.clear_reads();
    }

    fn is_eventual(&self) -> bool {
        true
    }

    fn has_converged(&self) -> bool {
        self.check(self.checks_ties).has_converged()
    }

    fn finish(&mut self) -> CheckResult {
        let keys = self.writes.len();
        let writes: usize = self.writes.values().map(Vec::len).sum();
        let lost_writes: usize = self
            .writes
            .keys()
            .filter_map(|key| self.count_lost_later_writes(key))
            .sum();

        let pass_summary = "All nodes converged on the newest entry of every key.";
        let evidence = Evidence::new(keys as u64, "key").ok_or("nothing was written");
        self.check(false)
            .into_result(self.name(), pass_summary, evidence)
            .with_stat("keys", keys)
            .with_stat("acknowledged_writes", writes)
            .with_stat("lost_later_writes", lost_writes)
    }
}
