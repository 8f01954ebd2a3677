//! Detects a follower that installs snapshots over and over without catching up.
//!
//! Repeated snapshots alone prove nothing, because a leader resends a snapshot whose reply is lost
//! or late. A round only counts if the follower acknowledges a snapshot, has no later entries, and
//! then rejects a request from the same term that continues exactly where the snapshot ends.

use checker::report::AnomalyKind;

use super::message::{LogPosition, Request};
use super::table::Kind;
use super::{Action, LogEnd, SafetyResult, SafetyViolation};

/// The number of consecutive rounds that is a violation. One is not enough, because a follower may
/// acknowledge a snapshot while it is still installing it.
const MAX_ROUNDS: u32 = 5;

#[derive(Debug, Clone, Default)]
struct NodeState {
    /// The most up-to-date entry that the node may have had.
    newest: Option<LogPosition>,
    /// The term and the last entry of the snapshot that the node acknowledged in this round.
    installed: Option<LogEnd>,
    rounds: u32,
}

impl NodeState {
    fn reset_rounds(&mut self) {
        self.installed = None;
        self.rounds = 0;
    }
}

/// Counts the rounds of each follower.
pub(super) struct SnapshotChecker {
    nodes: Vec<NodeState>,
}

impl SnapshotChecker {
    pub(super) fn new(node_count: usize) -> Self {
        Self {
            nodes: vec![NodeState::default(); node_count],
        }
    }

    /// Records that `node` was killed.
    pub(super) fn on_kill(&mut self, node: usize) {
        self.nodes[node].reset_rounds();
    }

    /// Records that the node of `action` has sent `request` or may have accepted it.
    pub(super) fn record_log(&mut self, action: &Action<'_>, request: &Request) {
        let node = &mut self.nodes[action.node];
        node.newest = node.newest.max(Some(request.last()));
        if !request.entries.is_empty() {
            node.reset_rounds();
        }
    }

    /// Records that the node of `action` has definitely accepted `request`.
    pub(super) fn on_accept(&mut self, action: &Action<'_>, request: &Request) {
        if request.kind == Kind::Snapshot {
            self.nodes[action.node].installed = Some(LogEnd::new(action, request.base));
        }
    }

    /// Checks a definite rejection of `request` by a node that is in the request's term.
    pub(super) fn check_reject(&mut self, action: &Action<'_>, request: &Request) -> SafetyResult {
        let node = &mut self.nodes[action.node];
        let Some(snapshot) = node.installed else {
            return Ok(());
        };

        let base = request.base;
        let continues_snapshot =
            request.kind == Kind::Append && snapshot.term == action.term && snapshot.last == base;
        // Message IDs increase, so the leader sent the request after the acknowledgment was sent.
        let is_after_ack = snapshot.witness.reply < action.witness.request;
        let has_later_entries = node.newest > Some(base);
        if !continues_snapshot || !is_after_ack || has_later_entries {
            return Ok(());
        }

        node.installed = None;
        node.rounds += 1;
        if node.rounds < MAX_ROUNDS {
            return Ok(());
        }

        let text = format!(
            "{} acknowledged a snapshot and then rejected the entries after it {MAX_ROUNDS} times \
             in a row. The last snapshot ended at {base}",
            action.node_name()
        );
        Err(SafetyViolation::new(AnomalyKind::SnapshotLoop, text)
            .with_witnesses([snapshot.witness]))
    }
}
