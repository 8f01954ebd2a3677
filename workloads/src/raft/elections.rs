//! Terms and votes: a term never falls, a node has one vote in it, a leader has a majority.

use std::collections::{BTreeMap, BTreeSet};

use rustc_hash::FxHashMap;

use super::message::Position;
use super::{Act, Breach, Judged, Witness, majority};

/// The newest term in which a node has stood, voted, led or followed. It may accept no older one.
#[derive(Debug, Clone, Copy)]
pub(super) struct Promise {
    pub(super) term: i64,
    witness: Witness,
    /// The number of times that the node had been killed.
    kills: u32,
}

#[derive(Debug, Clone, Default)]
struct Node {
    promise: Option<Promise>,
    /// The promise at its last kill.
    before_kill: Option<Promise>,
    kills: u32,
}

/// A node that stands for a term.
#[derive(Default)]
struct Candidate {
    /// The end of its log, and the `request_vote` that says so.
    last: Option<(Position, Witness)>,
    /// By voter, itself included.
    votes: BTreeMap<usize, Witness>,
}

pub(super) struct Elections {
    nodes: Vec<Node>,
    /// By term and voter: the candidate, and the vote.
    votes: FxHashMap<(i64, usize), (usize, Promise)>,
    /// By term and node.
    candidates: FxHashMap<(i64, usize), Candidate>,
    terms: BTreeSet<i64>,
}

impl Elections {
    pub(super) fn new(node_count: usize) -> Self {
        Self {
            nodes: vec![Node::default(); node_count],
            votes: FxHashMap::default(),
            candidates: FxHashMap::default(),
            terms: BTreeSet::new(),
        }
    }

    pub(super) fn killed(&mut self, node: usize) {
        let node = &mut self.nodes[node];
        node.before_kill = node.promise;
        node.kills += 1;
    }

    pub(super) fn promise(&self, node: usize) -> Option<Promise> {
        self.nodes[node].promise
    }

    /// The promise that binds a request: threads of this process may still send in older terms.
    pub(super) fn promise_before_kill(&self, node: usize) -> Option<Promise> {
        self.nodes[node].before_kill
    }

    /// Whether a leader made this entry. Any other is a placeholder that all logs begin with.
    pub(super) fn is_real(&self, entry: Position) -> bool {
        self.terms.contains(&entry.term)
    }

    /// The number of terms that had a candidate.
    pub(super) fn term_count(&self) -> usize {
        self.terms.len()
    }

    pub(super) fn has_won(&self, node: usize, term: i64) -> bool {
        let candidate = self.candidates.get(&(term, node));
        candidate.is_some_and(|one| one.votes.len() >= majority(self.nodes.len()))
    }

    /// The end of the log with which a node stood for a term.
    pub(super) fn last_of(&self, node: usize, term: i64) -> Option<(Position, Witness)> {
        self.candidates.get(&(term, node))?.last
    }

    /// A node acts in a term, which must not be below that of `earlier`.
    pub(super) fn acts(&mut self, act: &Act<'_>, earlier: Option<Promise>, verb: &str) -> Judged {
        let (new, node) = (self.promise_of(act), &mut self.nodes[act.node]);
        if let Some(earlier) = earlier.filter(|earlier| earlier.term > act.term) {
            let (name, term, newer) = (act.name(), act.term, earlier.term);
            let text = format!("{name} {verb} term {term}, but had already reached term {newer}");
            let breach = match earlier.kills < node.kills {
                true => Breach::new("forgotten-term", format!("{text} before it was killed")),
                false => Breach::new("stale-term", format!("{text} before that request arrived")),
            };
            return Err(breach.after([earlier.witness]));
        }
        if node.promise.is_none_or(|old| old.term <= act.term) {
            node.promise = Some(new);
        }
        Ok(())
    }

    fn promise_of(&self, act: &Act<'_>) -> Promise {
        Promise {
            term: act.term,
            witness: act.witness,
            kills: self.nodes[act.node].kills,
        }
    }

    /// A node asks for votes, and so has given its own.
    pub(super) fn stands(&mut self, act: &Act<'_>, last: Position) -> Judged {
        self.terms.insert(act.term);
        let candidate = self.candidates.entry((act.term, act.node)).or_default();
        candidate.last.get_or_insert((last, act.witness));
        self.count_vote(act, act.node);
        self.votes(act, act.node)
    }

    /// Counts what may be a vote.
    pub(super) fn count_vote(&mut self, act: &Act<'_>, candidate: usize) {
        let candidate = self.candidates.entry((act.term, candidate)).or_default();
        candidate.votes.entry(act.node).or_insert(act.witness);
    }

    /// Judges what certainly is a vote.
    pub(super) fn votes(&mut self, act: &Act<'_>, candidate: usize) -> Judged {
        let vote = self.promise_of(act);
        let first = self.votes.entry((act.term, act.node));
        let (other, first) = *first.or_insert((candidate, vote));
        if other == candidate {
            return Ok(());
        }
        let name = |node: usize| match node == act.node {
            true => "itself",
            false => &act.names[node],
        };
        let when = match first.kills < vote.kills {
            true => " before it was killed",
            false => "",
        };
        let text = format!(
            "{} voted for {} in term {}, but had already voted for {} in that term{when}",
            act.name(),
            name(candidate),
            act.term,
            name(other),
        );
        Err(Breach::new("double-vote", text).after([first.witness]))
    }

    /// A node sends `append_entries`.
    pub(super) fn leads(&mut self, act: &Act<'_>) -> Judged {
        if self.has_won(act.node, act.term) {
            return Ok(());
        }
        let candidate = self.candidates.entry((act.term, act.node)).or_default();
        let votes = &candidate.votes;
        let text = format!(
            "{} acted as leader in term {} with {} of the {} required votes{}",
            act.name(),
            act.term,
            votes.len(),
            majority(self.nodes.len()),
            act.list(votes.keys().copied()),
        );
        Err(Breach::new("unelected-leader", text).after(votes.values().copied()))
    }
}
