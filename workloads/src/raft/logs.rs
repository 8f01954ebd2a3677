//! Log matching, and what the log of each node must hold and can hold.

use std::hash::BuildHasher;

use checker::canonical;
use rustc_hash::{FxBuildHasher, FxHashMap};

use super::elections::Elections;
use super::message::{Position, Request};
use super::{Act, Breach, Judged, Witness};

/// An entry as it was first sent.
struct Entry {
    /// Hashes of its `op`: as written, which saves parsing, and in canonical form.
    op: [u64; 2],
    previous_term: i64,
    witness: Witness,
}

#[derive(Debug, Clone, Default)]
struct Node {
    /// The newest term of an `append_entries` that has reached it.
    leader_term: Option<i64>,
    /// The newest term in which it has acknowledged or sent entries, and the last of them.
    held: Option<(i64, Position, Witness)>,
    /// Whether it was killed since.
    was_killed: bool,
    /// Whether it was sent a snapshot, which changes its log in ways that are not followed.
    has_snapshot: bool,
}

impl Node {
    fn holds(&mut self, act: &Act<'_>, last: Position) {
        if self
            .held
            .is_none_or(|old| (old.0, old.1) < (act.term, last))
        {
            (self.held, self.was_killed) = (Some((act.term, last, act.witness)), false);
        }
    }
}

pub(super) struct Logs {
    nodes: Vec<Node>,
    entries: FxHashMap<Position, Entry>,
    /// By node and entry: the deliveries that it has not refused.
    offered: FxHashMap<(usize, Position), u32>,
}

impl Logs {
    pub(super) fn new(node_count: usize) -> Self {
        Self {
            nodes: vec![Node::default(); node_count],
            entries: FxHashMap::default(),
            offered: FxHashMap::default(),
        }
    }

    /// A leader may send entries before it stores them; a follower stores them before its reply.
    pub(super) fn killed(&mut self, node: usize) {
        let node = &mut self.nodes[node];
        node.held.take_if(|(.., [request, reply])| request == reply);
        node.was_killed = true;
    }

    pub(super) fn gets_snapshot(&mut self, node: usize) {
        self.nodes[node].has_snapshot = true;
    }

    /// Whether a leader of a later term may have changed the node's log.
    pub(super) fn has_heard_after(&self, node: usize, term: i64) -> bool {
        self.nodes[node].leader_term > Some(term)
    }

    /// A leader sends entries: an index and a term stand for one entry, after one log.
    pub(super) fn sends(&mut self, act: &Act<'_>, request: &Request, ops: &[&str]) -> Judged {
        for ((entry, previous), op) in request.entries.iter().zip(request.positions()).zip(ops) {
            let written = FxBuildHasher.hash_one(op);
            let value = || {
                let value = serde_json::from_str(op).unwrap_or_default();
                FxBuildHasher.hash_one(canonical(&value))
            };
            let previous_term = previous.term.max(0);
            let first = self.entries.entry(*entry).or_insert_with(|| Entry {
                op: [written, value()],
                previous_term,
                witness: act.witness,
            });
            let difference = if first.op[0] != written && first.op[1] != value() {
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
            let text = format!("{} sent {entry} {difference}", act.name());
            return Err(Breach::new("log-mismatch", text).after([first.witness]));
        }
        if let Some(last) = request.entries.last() {
            self.nodes[act.node].holds(act, *last);
        }
        Ok(())
    }

    /// An `append_entries` reaches a node.
    pub(super) fn offer(&mut self, node: usize, request: &Request) {
        let newest = &mut self.nodes[node].leader_term;
        *newest = Some(request.term).max(*newest);
        for entry in &request.entries {
            *self.offered.entry((node, *entry)).or_default() += 1;
        }
    }

    /// The node refuses it.
    pub(super) fn refuses(&mut self, node: usize, request: &Request) {
        for entry in &request.entries {
            let count = self.offered.entry((node, *entry)).or_default();
            *count = count.saturating_sub(1);
        }
    }

    /// The node accepts it, and so must have the entry before the new ones. A heartbeat says
    /// nothing: some right programs answer it without a look at their log.
    pub(super) fn accepts(&mut self, act: &Act<'_>, request: &Request, all: &Elections) -> Judged {
        let (node, base) = (&mut self.nodes[act.node], request.base);
        if request.entries.is_empty() || node.has_snapshot {
            return Ok(());
        }
        let offered = self.offered.get(&(act.node, base));
        if all.is_real(base)
            && offered.is_none_or(|count| *count == 0)
            && !all.has_won(act.node, base.term)
        {
            let text = format!(
                "{} accepted entries that follow {base} without ever accepting that entry",
                act.name()
            );
            return Err(self.with_rival(act.node, base, text, all));
        }
        node.holds(act, request.last());
        Ok(())
    }

    /// Adds the entry that the node has in the place of `base`, if that is known.
    fn with_rival(&self, node: usize, base: Position, text: String, all: &Elections) -> Breach {
        let rivals = self.entries.iter().filter(|(entry, _)| {
            let was_offered = self.offered.get(&(node, **entry)) > Some(&0);
            entry.index == base.index && (was_offered || all.has_won(node, entry.term))
        });
        let rival = rivals.max_by_key(|(entry, _)| **entry);
        let text = match rival {
            Some((entry, _)) => format!(
                "{text}. Its own entry at that index is from term {}",
                entry.term
            ),
            None => text,
        };
        Breach::new("unmatched-append", text).after(rival.map(|(_, entry)| entry.witness))
    }

    /// A node votes for a log that ends with `last`, which must be as up to date as its own.
    pub(super) fn votes(&self, act: &Act<'_>, candidate: usize, last: Position) -> Judged {
        let node = &self.nodes[act.node];
        let Some((term, own, witness)) = node.held else {
            return Ok(());
        };
        let is_known = !node.has_snapshot && !self.has_heard_after(act.node, term);
        if !is_known || term >= act.term || own <= last {
            return Ok(());
        }
        let (name, other, term) = (act.name(), &act.names[candidate], act.term);
        let when = match node.was_killed {
            true => " before it was killed",
            false => "",
        };
        let end = format!("ended at {last}, although {name} had {own}{when}");
        let breach = match candidate == act.node {
            true => Breach::new(
                "forgotten-entry",
                format!("{name} started an election in term {term} with a log that {end}"),
            ),
            false => Breach::new(
                "outdated-candidate",
                format!("{name} voted in term {term} for {other}, whose log {end}"),
            ),
        };
        Err(breach.after([witness]))
    }
}
