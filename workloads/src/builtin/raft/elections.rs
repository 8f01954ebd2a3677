//! Election rules: terms never decrease, each node votes at most once per term, and a term has at
//! most one leader.

use std::collections::{BTreeMap, BTreeSet};

use checker::report::AnomalyKind;
use rustc_hash::FxHashMap;

use super::message::LogPosition;
use super::{Action, SafetyResult, SafetyViolation, Witness};

/// A term in which a node has acted as candidate, voter, leader or follower, with the messages that
/// show it. From then on, the node must reject older terms.
#[derive(Debug, Clone, Copy)]
pub(super) struct TermRecord {
    pub(super) term: i64,
    witness: Witness,
    /// The number of times that the node had been killed before it acted in this term.
    kills: u32,
}

#[derive(Debug, Clone, Default)]
struct NodeState {
    latest_term: Option<TermRecord>,
    /// The value of `latest_term` when the node was last killed.
    term_before_kill: Option<TermRecord>,
    kills: u32,
}

/// A candidate in one term.
#[derive(Default)]
struct Candidate {
    /// The candidate's last log entry, and the `request_vote` that reported it.
    last: Option<(LogPosition, Witness)>,
    /// The votes received, by voter, including its own.
    votes: BTreeMap<usize, Witness>,
}

/// Tracks terms and votes, and checks the election rules.
pub(super) struct ElectionChecker {
    nodes: Vec<NodeState>,
    /// Maps `(term, voter)` to the candidate that the voter first voted for, and the record of that
    /// vote.
    votes: FxHashMap<(i64, usize), (usize, TermRecord)>,
    /// The candidates, by term and node.
    candidates: FxHashMap<(i64, usize), Candidate>,
    terms: BTreeSet<i64>,
    /// The leader of each term, and its first request.
    leaders: FxHashMap<i64, (usize, Witness)>,
    /// The end of the log before the first election, such as a bootstrap configuration.
    bootstrap: Option<LogPosition>,
    /// Whether a candidate must persist its term and its own vote before it requests votes. Safety
    /// only requires this before it leads, and some libraries do both concurrently.
    is_candidacy_durable: bool,
}

impl ElectionChecker {
    pub(super) fn new(node_count: usize, is_candidacy_durable: bool) -> Self {
        Self {
            nodes: vec![NodeState::default(); node_count],
            votes: FxHashMap::default(),
            candidates: FxHashMap::default(),
            terms: BTreeSet::new(),
            leaders: FxHashMap::default(),
            bootstrap: None,
            is_candidacy_durable,
        }
    }

    /// Records that `node` was killed.
    pub(super) fn on_kill(&mut self, node: usize) {
        if !self.is_candidacy_durable {
            self.votes.retain(|(term, voter), (candidate, _)| {
                let is_own_candidacy = *voter == node && *candidate == node;
                let has_led = self
                    .leaders
                    .get(term)
                    .is_some_and(|&(leader, _)| leader == node);
                !is_own_candidacy || has_led
            });
        }

        let state = &mut self.nodes[node];
        state.term_before_kill = state.latest_term;
        state.kills += 1;
    }

    /// Returns the latest term in which `node` has acted, if any.
    pub(super) fn latest_term(&self, node: usize) -> Option<TermRecord> {
        self.nodes[node].latest_term
    }

    /// Returns the latest term in which `node` had acted when it was last killed. The requests that
    /// it sends are checked against this term instead of the current one, because a slow thread of
    /// a running process may still send a request from an older term.
    pub(super) fn term_before_kill(&self, node: usize) -> Option<TermRecord> {
        self.nodes[node].term_before_kill
    }

    /// Returns whether a leader appended `entry`. Any other entry is a placeholder or a bootstrap
    /// entry at the start of every log.
    pub(super) fn is_real_entry(&self, entry: LogPosition) -> bool {
        // A sole voter can win a term and append entries without sending any message.
        self.terms.first().is_some_and(|first| entry.term >= *first) && Some(entry) > self.bootstrap
    }

    /// Returns the number of terms that had a candidate.
    pub(super) fn term_count(&self) -> usize {
        self.terms.len()
    }

    /// Returns the node that has acted as leader in `term`.
    pub(super) fn leader(&self, term: i64) -> Option<usize> {
        self.leaders.get(&term).map(|&(leader, _)| leader)
    }

    /// Returns whether `node` may have appended entries in `term`. A leader that is killed before
    /// its first request leaves no trace in the messages.
    pub(super) fn may_have_led(&self, node: usize, term: i64) -> bool {
        self.leader(term).is_none_or(|leader| leader == node)
    }

    /// Returns the votes that `node` may have received in `term`, by voter.
    pub(super) fn votes(&self, node: usize, term: i64) -> BTreeMap<usize, Witness> {
        match self.candidates.get(&(term, node)) {
            Some(candidate) => candidate.votes.clone(),
            None => BTreeMap::new(),
        }
    }

    /// Returns the last log entry that `node` reported as a candidate in `term`.
    pub(super) fn candidate_last_entry(
        &self,
        node: usize,
        term: i64,
    ) -> Option<(LogPosition, Witness)> {
        self.candidates.get(&(term, node))?.last
    }

    /// Checks that the action's term is not below that of `earlier`, and updates the node's latest
    /// term. `verb` describes the action in the violation message, as in "voted in".
    pub(super) fn check_term(
        &mut self,
        action: &Action<'_>,
        earlier: Option<TermRecord>,
        verb: &str,
    ) -> SafetyResult {
        let record = self.new_term_record(action);
        let node = &mut self.nodes[action.node];
        if let Some(earlier) = earlier
            && earlier.term > action.term
        {
            let name = action.node_name();
            let term = action.term;
            let newer = earlier.term;
            let text = format!("{name} {verb} term {term}, but had already reached term {newer}");
            let violation = if earlier.kills < node.kills {
                SafetyViolation::new(
                    AnomalyKind::ForgottenTerm,
                    format!("{text} before it restarted"),
                )
            } else {
                SafetyViolation::new(
                    AnomalyKind::StaleTerm,
                    format!("{text} before that request arrived"),
                )
            };
            return Err(violation.with_witnesses([earlier.witness]));
        }

        if node.latest_term.is_none_or(|old| old.term <= action.term) {
            node.latest_term = Some(record);
        }
        Ok(())
    }

    fn new_term_record(&self, action: &Action<'_>) -> TermRecord {
        TermRecord {
            term: action.term,
            witness: action.witness,
            kills: self.nodes[action.node].kills,
        }
    }

    /// Records a candidacy and checks the candidate's implicit vote for itself.
    pub(super) fn check_candidacy(
        &mut self,
        action: &Action<'_>,
        last: LogPosition,
    ) -> SafetyResult {
        let before = self.nodes[action.node].latest_term;
        let earlier = self.term_before_kill(action.node);
        self.check_term(action, earlier, "started an election in")?;
        if !self.is_candidacy_durable {
            self.nodes[action.node].latest_term = before;
        }

        if self.terms.is_empty() {
            self.bootstrap = Some(last);
        }

        self.terms.insert(action.term);
        let candidate = self
            .candidates
            .entry((action.term, action.node))
            .or_default();
        if candidate.last.is_none_or(|(old, _)| old < last) {
            candidate.last = Some((last, action.witness));
        }
        self.record_vote(action, action.node);
        self.check_vote(action, action.node)
    }

    /// Records a possible vote for `candidate`.
    pub(super) fn record_vote(&mut self, action: &Action<'_>, candidate: usize) {
        let state = self.candidates.entry((action.term, candidate)).or_default();
        state.votes.entry(action.node).or_insert(action.witness);
    }

    /// Checks that a definite vote does not conflict with an earlier vote in the same term.
    pub(super) fn check_vote(&mut self, action: &Action<'_>, candidate: usize) -> SafetyResult {
        let vote = self.new_term_record(action);
        let (other, first) = *self
            .votes
            .entry((action.term, action.node))
            .or_insert((candidate, vote));
        if other == candidate {
            return Ok(());
        }

        let name = |node: usize| {
            if node == action.node {
                "itself"
            } else {
                &action.names[node]
            }
        };

        let when = if first.kills < vote.kills {
            " before it restarted"
        } else {
            ""
        };

        let text = format!(
            "{} voted for {} in term {}, but had already voted for {} in that term{when}",
            action.node_name(),
            name(candidate),
            action.term,
            name(other),
        );
        Err(SafetyViolation::new(AnomalyKind::DoubleVote, text).with_witnesses([first.witness]))
    }

    /// Records the leader of a term, and checks that the term had no other leader.
    pub(super) fn check_sole_leader(&mut self, action: &Action<'_>) -> SafetyResult {
        self.terms.insert(action.term);
        let (leader, witness) = *self
            .leaders
            .entry(action.term)
            .or_insert((action.node, action.witness));
        if leader == action.node {
            return Ok(());
        }

        let name = action.node_name();
        let other = &action.names[leader];
        let text = format!("{other} and {name} both led term {}", action.term);
        Err(SafetyViolation::new(AnomalyKind::TwoLeaders, text).with_witnesses([witness]))
    }
}
