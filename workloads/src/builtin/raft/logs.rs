//! Log rules: the Log Matching property, and the entries that each node must have or may have.

use std::hash::BuildHasher;

use checker::canonical_json;
use checker::report::AnomalyKind;
use rustc_hash::{FxBuildHasher, FxHashMap};

use super::elections::ElectionChecker;
use super::message::{LogPosition, Payload, Request};
use super::table::Kind;
use super::{Action, SafetyResult, SafetyViolation, Witness};

/// An entry as it was first sent.
struct Entry {
    /// Hashes of the entry's `op`: the raw JSON, which avoids parsing, and the canonical form.
    op_hashes: [u64; 2],
    previous_term: i64,
    witness: Witness,
}

#[derive(Debug, Clone, Default)]
struct NodeState {
    /// The highest term of any `append_entries` delivered to the node.
    leader_term: Option<i64>,
    /// The latest term in which the node acknowledged or sent entries, and the last of those
    /// entries.
    last_known: Option<(i64, LogPosition, Witness)>,
    /// Whether the node was killed after `last_known` was recorded.
    was_killed: bool,
    /// The highest index of any snapshot delivered to the node.
    snapshot_index: Option<i64>,
    /// Whether the node was sent an unrecognized message that may be a snapshot, which changes the
    /// log in unknown ways.
    has_unknown_snapshot: bool,
}

impl NodeState {
    fn record_last_entry(&mut self, action: &Action<'_>, last: LogPosition) {
        if self
            .last_known
            .is_none_or(|old| (old.0, old.1) < (action.term, last))
        {
            (self.last_known, self.was_killed) = (Some((action.term, last, action.witness)), false);
        }
    }
}

/// Tracks the entries that each node has, and checks the log rules.
pub(super) struct LogChecker {
    nodes: Vec<NodeState>,
    entries: FxHashMap<LogPosition, Entry>,
    /// Maps `(node, entry)` to the number of times that the entry was delivered to the node and not
    /// rejected.
    offered: FxHashMap<(usize, LogPosition), u32>,
}

impl LogChecker {
    pub(super) fn new(node_count: usize) -> Self {
        Self {
            nodes: vec![NodeState::default(); node_count],
            entries: FxHashMap::default(),
            offered: FxHashMap::default(),
        }
    }

    /// Records that `node` was killed. Entries that it only sent as leader may be lost, because a
    /// leader may send entries before it persists them. A follower must persist entries before it
    /// replies.
    pub(super) fn on_kill(&mut self, node: usize) {
        let node = &mut self.nodes[node];
        node.last_known
            .take_if(|(.., [request, reply])| request == reply);
        node.was_killed = true;
    }

    /// Records that `node` was sent an unrecognized message that may be a snapshot.
    pub(super) fn on_unknown_snapshot(&mut self, node: usize) {
        self.nodes[node].has_unknown_snapshot = true;
    }

    /// Returns whether a leader of a term after `term` may have changed the node's log.
    pub(super) fn has_newer_leader(&self, node: usize, term: i64) -> bool {
        self.nodes[node].leader_term > Some(term)
    }

    /// Checks Log Matching for the entries that a leader sends. Entries with the same index and
    /// term must have the same `op` and predecessor.
    pub(super) fn check_log_matching(
        &mut self,
        action: &Action<'_>,
        request: &Request,
        payloads: &[Payload<'_>],
    ) -> SafetyResult {
        let ops = payloads.iter().map(|payload| payload.op);
        for ((entry, previous), op) in request.entries.iter().zip(request.positions()).zip(ops) {
            let raw_hash = FxBuildHasher.hash_one(op);
            let canonical_hash = || {
                let value = serde_json::from_str(op).unwrap_or_default();
                FxBuildHasher.hash_one(canonical_json(&value))
            };
            let previous_term = previous.term.max(0);
            let first = self.entries.entry(*entry).or_insert_with(|| Entry {
                op_hashes: [raw_hash, canonical_hash()],
                previous_term,
                witness: action.witness,
            });
            let difference =
                if first.op_hashes[0] != raw_hash && first.op_hashes[1] != canonical_hash() {
                    "with an `op` that differs from an earlier copy of that entry".to_owned()
                } else if first.previous_term != previous_term {
                    let before = first.previous_term;
                    format!(
                        "after an entry of term {previous_term}, but the same entry previously \
                     followed an entry of term {before}"
                    )
                } else {
                    continue;
                };
            let text = format!("{} sent {entry} {difference}", action.node_name());
            return Err(SafetyViolation::new(AnomalyKind::LogMismatch, text)
                .with_witnesses([first.witness]));
        }
        if let Some(last) = request.entries.last() {
            self.nodes[action.node].record_last_entry(action, *last);
        }
        Ok(())
    }

    /// Records the delivery of a leader's request to `node`.
    pub(super) fn on_delivery(&mut self, node: usize, request: &Request) {
        let state = &mut self.nodes[node];
        state.leader_term = state.leader_term.max(Some(request.term));
        if request.kind == Kind::Snapshot {
            state.snapshot_index = state.snapshot_index.max(Some(request.base.index));
            state.last_known = None;
        }
        for entry in &request.entries {
            *self.offered.entry((node, *entry)).or_default() += 1;
        }
    }

    /// Records that `node` rejected a request.
    pub(super) fn on_reject(&mut self, node: usize, request: &Request) {
        for entry in &request.entries {
            let count = self.offered.entry((node, *entry)).or_default();
            *count = count.saturating_sub(1);
        }
    }

    /// Checks that a node that accepts new entries has the entry before them. Heartbeats are
    /// ignored, because some correct implementations accept them without consulting the log.
    pub(super) fn check_accept(
        &mut self,
        action: &Action<'_>,
        request: &Request,
        elections: &ElectionChecker,
    ) -> SafetyResult {
        let (node, base) = (&mut self.nodes[action.node], request.base);
        if request.entries.is_empty() || node.has_unknown_snapshot {
            return Ok(());
        }
        let offered = self.offered.get(&(action.node, base));
        if elections.is_real_entry(base)
            && Some(base.index) > node.snapshot_index
            && offered.is_none_or(|count| *count == 0)
            && !elections.may_have_led(action.node, base.term)
        {
            let text = format!(
                "{} accepted entries that follow {base} without ever accepting that entry",
                action.node_name()
            );
            return Err(self.unmatched_append_violation(action.node, base, text, elections));
        }
        node.record_last_entry(action, request.last());
        Ok(())
    }

    /// Builds an `unmatched-append` violation that includes the node's conflicting entry at the
    /// index of `base`, if it is known.
    fn unmatched_append_violation(
        &self,
        node: usize,
        base: LogPosition,
        text: String,
        elections: &ElectionChecker,
    ) -> SafetyViolation {
        let conflicts = self.entries.iter().filter(|(entry, _)| {
            let was_offered = self.offered.get(&(node, **entry)) > Some(&0);
            entry.index == base.index && (was_offered || elections.leader(entry.term) == Some(node))
        });
        let conflict = conflicts.max_by_key(|(entry, _)| **entry);
        let text = match conflict {
            Some((entry, _)) => format!(
                "{text}. Its own entry at that index is from term {}",
                entry.term
            ),
            None => text,
        };
        SafetyViolation::new(AnomalyKind::UnmatchedAppend, text)
            .with_witnesses(conflict.map(|(_, entry)| entry.witness))
    }

    /// Checks the election restriction: the candidate's log, which ends with `last`, must be at
    /// least as up to date as the voter's.
    pub(super) fn check_vote(
        &self,
        action: &Action<'_>,
        candidate: usize,
        last: LogPosition,
    ) -> SafetyResult {
        let node = &self.nodes[action.node];
        let Some((term, own, witness)) = node.last_known else {
            return Ok(());
        };
        let is_known = !node.has_unknown_snapshot && !self.has_newer_leader(action.node, term);
        if !is_known || term >= action.term || own <= last {
            return Ok(());
        }
        let (name, other, term) = (action.node_name(), &action.names[candidate], action.term);
        let when = match node.was_killed {
            true => " before it restarted",
            false => "",
        };
        let end = format!("ended at {last}, although {name} had {own}{when}");
        let violation = match candidate == action.node {
            true => SafetyViolation::new(
                AnomalyKind::ForgottenEntry,
                format!("{name} started an election in term {term} with a log that {end}"),
            ),
            false => SafetyViolation::new(
                AnomalyKind::OutdatedCandidate,
                format!("{name} voted in term {term} for {other}, whose log {end}"),
            ),
        };
        Err(violation.with_witnesses([witness]))
    }
}
