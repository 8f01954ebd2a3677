//! Checks the levels that say which transactions a read must see: atomic visibility, the session
//! guarantees and causal consistency.
//!
//! If T must see W and reads a key that W wrote, it must read W's version or a newer one. Each such
//! pair orders two writes, and the level holds exactly if these orders add no cycle (Biswas and
//! Enea, "On the Complexity of Checking Transactional Consistency", 2019). Only the pairs that
//! contradict the current topological order are added, so the cost depends on how stale reads are.

use super::cycle::{Cycle, Dependency};
use super::graph::Link::{self, Process, WriteRead};
use super::order::{AssumedEdge, IncrementalOrder, NodeOrder};
use super::transactions::{NONE, Read, Transactions, TxnId, WriteId};
use super::view::{View, owner, start};
use crate::budget::{Budget, Exhausted};
use crate::level::Level;

/// The transitions of an automaton that follows edges backwards from a reader. It starts in state
/// 0, and is in [`SEEN`] at the transactions that the reader must see.
pub(super) type Rule = &'static [(usize, Link, usize)];

const SEEN: usize = 2;

/// The levels, each after those that it implies.
#[rustfmt::skip]
pub(super) const RULES: [(Level, Rule); 7] = [
    (Level::MonotonicAtomicView, &[(0, WriteRead, SEEN)]),
    (Level::ReadAtomic, &[(0, WriteRead, SEEN)]),
    (Level::TxnReadYourWrites, &[(0, Process, SEEN), (SEEN, Process, SEEN)]),
    (Level::TxnMonotonicReads, &[(0, Process, 1), (1, Process, 1), (1, WriteRead, SEEN)]),
    (Level::TxnMonotonicWrites, &[(0, WriteRead, 1), (1, Process, SEEN), (SEEN, Process, SEEN)]),
    (Level::TxnWritesFollowReads, &[(0, WriteRead, 1), (1, Process, 1), (1, WriteRead, SEEN)]),
    (Level::TxnCausal, &[
        (0, WriteRead, SEEN), (0, Process, SEEN), (SEEN, WriteRead, SEEN), (SEEN, Process, SEEN),
    ]),
];

/// A read that must observe `write` or a newer version, because of a path from the writer.
pub(super) struct Obligation {
    pub(super) read: Read,
    pub(super) write: WriteId,
    pub(super) path: Vec<Dependency>,
}

/// An obligation that cannot be met.
pub(super) struct MissedWrite {
    pub(super) broken: Obligation,
    /// The path that shows that the version read is older, unless that is evident.
    pub(super) path: Vec<Dependency>,
    /// The obligations that the edges of `path` refer to.
    pub(super) obligations: Vec<Obligation>,
}

/// Searches for a read that violates `level`, in a history that is read committed.
///
/// `view` has no read-write edges. `order` also considers them, and only they point backwards in
/// it.
pub(super) fn find_missed_write(
    txns: &Transactions<'_>,
    (view, order): (View<'_>, NodeOrder),
    (level, rule): (Level, Rule),
    budget: &Budget<'_>,
) -> Result<Option<MissedWrite>, Exhausted> {
    let (mut order, mut obligations) = (IncrementalOrder::new(view, order), Vec::new());
    let mut search = Search {
        txns,
        view,
        level,
        rule,
        positions: Vec::new(),
        visits: Vec::new(),
        is_visited: vec![[false; 3]; txns.len() as usize],
    };
    let mut bytes = 0;
    loop {
        search.positions = (0..txns.len())
            .map(|it| order.position(start(it)))
            .collect();
        let keys = Vec::from_iter(
            (0..txns.keys.len() as u32)
                .map(|key| txns.sorted_versions(key, |it| search.positions[it as usize])),
        );
        let count = obligations.len();
        for read in &txns.reads {
            for broken in search.unmet_obligations(*read, &keys[read.key as usize]) {
                let result = match txns
                    .committed_writer(read.version)
                    .filter(|_| !txns.is_list_append)
                {
                    Some(writer) => order.add(AssumedEdge {
                        from: start(txns.write(broken.write).txn),
                        link: Link::WriteWrite,
                        to: start(writer),
                        assumption: obligations.len() as u32,
                    }),
                    None => Err(Cycle(Vec::new())),
                };
                if let Err(Cycle(edges)) = result {
                    return Ok(Some(MissedWrite {
                        broken,
                        path: edges.into_iter().skip(1).collect(),
                        obligations,
                    }));
                }
                bytes += 100 + size_of_val(&broken.path[..]);
                obligations.push(broken);
            }
            let steps = 4 + 8 * search.visits.len() as u64 + order.take_steps();
            budget.spend(steps, bytes).map_or(Ok(()), Err)?;
        }
        if obligations.len() == count {
            return Ok(None);
        }
        (budget.on_progress)(format_args!(
            "ordered {count} pairs of writes for {}",
            level.as_str()
        ));
    }
}

/// A breadth-first search for the transactions that a read must see.
struct Search<'a> {
    txns: &'a Transactions<'a>,
    view: View<'a>,
    level: Level,
    rule: Rule,
    /// The position of each transaction in a topological order.
    positions: Vec<u32>,
    /// Each transaction that was reached, with the state, the edge and the index of its parent.
    visits: Vec<(TxnId, usize, Link, usize)>,
    is_visited: Vec<[bool; 3]>,
}

impl Search<'_> {
    /// Returns the obligations towards the `versions` between the one read and the reader.
    fn unmet_obligations(&mut self, read: Read, versions: &[(u32, WriteId)]) -> Vec<Obligation> {
        self.visits
            .drain(..)
            .for_each(|it| self.is_visited[it.0 as usize] = [false; 3]);
        let seen = self
            .txns
            .committed_writer(read.version)
            .map(|it| self.positions[it as usize]);
        let newer = &versions[versions.partition_point(|it| Some(it.0) <= seen)..];
        let Some(&(lower, _)) = newer
            .first()
            .filter(|it| it.0 < self.positions[read.txn as usize])
        else {
            return Vec::new();
        };
        self.visits.push((read.txn, 0, Link::Auxiliary, 0));
        let (mut obligations, mut at) = (Vec::new(), 0);
        while let Some(&(txn, state, ..)) = self.visits.get(at) {
            if state == SEEN
                && let Ok(index) =
                    newer.binary_search_by_key(&self.positions[txn as usize], |it| it.0)
            {
                obligations.push(Obligation {
                    read,
                    write: newer[index].1,
                    path: self.path(at),
                });
            } else {
                self.expand(at, read, lower);
            }
            at += 1;
        }
        obligations
    }

    /// Visits the predecessors of a visit, down to the position `lower`.
    fn expand(&mut self, at: usize, read: Read, lower: u32) {
        let (txns, (txn, state, ..)) = (self.txns, self.visits[at]);
        let last_step = if self.level == Level::MonotonicAtomicView {
            read.step
        } else {
            NONE
        };
        for &(_, link, next) in self.rule.iter().filter(|it| it.0 == state) {
            let mut visit = |other: TxnId| {
                let is_in_range = self.positions[other as usize] >= lower;
                if is_in_range
                    && !std::mem::replace(&mut self.is_visited[other as usize][next], true)
                {
                    self.visits.push((other, next, link, at));
                }
                is_in_range
            };
            if link == Process {
                self.view.predecessors(start(txn), |node, it| {
                    _ = it == Process && visit(owner(node));
                });
                continue;
            }
            for other in txns.reads_by(txn).iter().filter(|it| it.step < last_step) {
                let versions = match txns.is_list_append {
                    true => &txns.lists[other.key as usize].order[..txns.list_len(other.version)],
                    false => std::slice::from_ref(&other.version),
                };
                versions
                    .iter()
                    .rev()
                    .filter_map(|it| txns.committed_writer(*it))
                    .all(&mut visit);
            }
        }
    }

    /// Returns the edges from a visit to the reader, with one edge for each stretch of a session.
    fn path(&self, mut at: usize) -> Vec<Dependency> {
        let mut path = Vec::<Dependency>::new();
        while at > 0 {
            let (from, _, link, parent) = self.visits[at];
            let from = path
                .pop_if(|it| it.link == Process && link == Process)
                .map_or(from, |it| it.from);
            path.push(Dependency {
                from,
                link,
                to: self.visits[parent].0,
                assumption: None,
            });
            at = parent;
        }
        path
    }
}
