//! Log rules: the Log Matching property, and the entries that each node must have or may have.

use std::hash::BuildHasher;

use checker::canonical_json;
use checker::report::AnomalyKind;
use rustc_hash::{FxBuildHasher, FxHashMap};

use super::elections::ElectionChecker;
use super::message::{LogPosition, Payload, Request};
use super::table::Kind;
use super::{Action, LogEnd, SafetyResult, SafetyViolation, Witness};

/// An entry as it was first sent.
struct Entry {
    /// The hash of the raw JSON of the entry's `op`, which avoids parsing.
    raw_hash: u64,
    /// The hash of the canonical form of the `op`.
    canonical_hash: u64,
    previous_term: i64,
    witness: Witness,
}

fn canonical_hash(json: &str) -> u64 {
    let value = serde_json::from_str(json).unwrap_or_default();
    FxBuildHasher.hash_one(canonical_json(&value))
}

#[derive(Debug, Clone, Default)]
struct NodeState {
    /// The highest term of any `append_entries` delivered to the node.
    leader_term: Option<i64>,
    /// The latest term in which the node acknowledged or sent entries, and the last of those
    /// entries.
    last_known: Option<LogEnd>,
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
        let is_newer = self.last_known.is_none_or(|old| {
            old.term < action.term || (old.term == action.term && old.last < last)
        });
        if is_newer {
            self.last_known = Some(LogEnd::new(action, last));
            self.was_killed = false;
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
        let state = &mut self.nodes[node];
        if state.last_known.is_some_and(|end| !end.witness.has_reply()) {
            state.last_known = None;
        }
        state.was_killed = true;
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
        for ((entry, previous), payload) in request.entries_with_previous().zip(payloads) {
            self.check_entry(action, entry, previous, payload.op)?;
        }

        if let Some(last) = request.entries.last() {
            self.nodes[action.node].record_last_entry(action, *last);
        }
        Ok(())
    }

    /// Compares an entry with the first copy of it that was sent.
    fn check_entry(
        &mut self,
        action: &Action<'_>,
        entry: LogPosition,
        previous: LogPosition,
        op: &str,
    ) -> SafetyResult {
        let raw_hash = FxBuildHasher.hash_one(op);
        let previous_term = previous.term.max(0);
        let first = self.entries.entry(entry).or_insert_with(|| Entry {
            raw_hash,
            canonical_hash: canonical_hash(op),
            previous_term,
            witness: action.witness,
        });

        let is_same_op = first.raw_hash == raw_hash || first.canonical_hash == canonical_hash(op);
        let difference = if !is_same_op {
            "with an `op` that differs from an earlier copy of that entry".to_owned()
        } else if first.previous_term != previous_term {
            format!(
                "after an entry of term {previous_term}, but the same entry previously followed \
                 an entry of term {}",
                first.previous_term
            )
        } else {
            return Ok(());
        };

        let text = format!("{} sent {entry} {difference}", action.node_name());
        Err(SafetyViolation::new(AnomalyKind::LogMismatch, text).with_witnesses([first.witness]))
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
        let node = &mut self.nodes[action.node];
        let base = request.base;
        if request.entries.is_empty() || node.has_unknown_snapshot {
            return Ok(());
        }

        let offer_count = self.offered.get(&(action.node, base));
        let lacks_base = elections.is_real_entry(base)
            && Some(base.index) > node.snapshot_index
            && offer_count.is_none_or(|count| *count == 0)
            && !elections.may_have_led(action.node, base.term);
        if lacks_base {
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
        let may_have = |position: LogPosition| {
            let offer_count = self.offered.get(&(node, position));
            offer_count.is_some_and(|count| *count > 0)
                || elections.leader(position.term) == Some(node)
        };

        let conflict = self
            .entries
            .iter()
            .filter(|&(&position, _)| position.index == base.index && may_have(position))
            .max_by_key(|&(position, _)| position);
        let Some((position, entry)) = conflict else {
            return SafetyViolation::new(AnomalyKind::UnmatchedAppend, text);
        };

        let full_text = format!(
            "{text}. Its own entry at that index is from term {}",
            position.term
        );
        SafetyViolation::new(AnomalyKind::UnmatchedAppend, full_text)
            .with_witnesses([entry.witness])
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
        let Some(own) = node.last_known else {
            return Ok(());
        };

        let is_known = !node.has_unknown_snapshot && !self.has_newer_leader(action.node, own.term);
        if !is_known || own.term >= action.term || own.last <= last {
            return Ok(());
        }

        let name = action.node_name();
        let other = &action.names[candidate];
        let term = action.term;
        let when = if node.was_killed {
            " before it restarted"
        } else {
            ""
        };

        let end = format!("ended at {last}, although {name} had {}{when}", own.last);
        let violation = if candidate == action.node {
            SafetyViolation::new(
                AnomalyKind::ForgottenEntry,
                format!("{name} started an election in term {term} with a log that {end}"),
            )
        } else {
            SafetyViolation::new(
                AnomalyKind::OutdatedCandidate,
                format!("{name} voted in term {term} for {other}, whose log {end}"),
            )
        };
        Err(violation.with_witnesses([own.witness]))
    }
}
