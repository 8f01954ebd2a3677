//! Searches for an order of each key's chains under which a view stays acyclic.
//!
//! The problem is NP-complete (Papadimitriou, 1979), but few chains overlap in real histories. The
//! solver keeps a topological order, and orders the chains by it. Only if the edges between two
//! neighboring chains point backwards does it assume an order for them. If that closes a cycle, it
//! reverses the latest decision that the cycle depends on, and keeps all unrelated decisions
//! (Ginsberg, "Dynamic Backtracking", 1993).
//!
//! This draws every sound conclusion from the view's edges. For example, real-time order determines
//! the order of two writes exactly at the levels that include real-time edges.

use rustc_hash::FxHashMap;

use super::cycle::Cycle;
use super::graph::Link;
use super::order::{AssumedEdge, IncrementalOrder, NodeOrder};
use super::proof::{Assumption, Claim, Contradiction};
use super::transactions::{INITIAL, NONE, Read, Transactions, TxnId, WriteId};
use super::versions::{Chain, VersionOrder};
use super::view::{Isolation, Precedence, View, start};
use crate::budget::{Budget, Exhausted};
use crate::level::Level;

/// The reason why the solver found no order.
pub(super) enum Failure {
    Contradiction(Contradiction),
    Exhausted(Exhausted),
}

/// Succeeds if some version order adds no cycle to the `view` of `level`, of which `order` is a
/// topological order.
pub(super) fn solve(
    txns: &Transactions<'_>,
    versions: &VersionOrder,
    (level, view, order): (Level, View<'_>, NodeOrder),
    budget: &Budget<'_>,
) -> Result<(), Failure> {
    let mut solver = Solver {
        txns,
        view,
        level,
        budget,
        order: IncrementalOrder::new(view, order),
        readers: FxHashMap::default(),
        neighbors: FxHashMap::default(),
        assumptions: Vec::new(),
        bytes: 0,
    };
    if view.rules.0 >= Isolation::Snapshot && !txns.is_list_append {
        for read in txns.reads.iter().filter(|read| read.version != INITIAL) {
            solver
                .readers
                .entry(read.version)
                .or_default()
                .push(read.txn);
        }
    }
    let keys = versions.keys.iter().filter(|key| !key.others.is_empty());
    let mut keys: Vec<_> = keys.map(|key| (key.initial, key.others.clone())).collect();
    loop {
        let count = solver.assumptions.len();
        for (initial, chains) in &mut keys {
            solver.order_key(*initial, chains)?;
        }
        if view.rules.0 >= Isolation::Snapshot {
            solver.place_ambiguous_reads()?;
        } else if level == Level::ConsistentView {
            solver.probe_reads(versions)?;
        }
        if solver.assumptions.len() == count {
            return Ok(());
        }
    }
}

struct Solver<'a> {
    txns: &'a Transactions<'a>,
    view: View<'a>,
    level: Level,
    budget: &'a Budget<'a>,
    order: IncrementalOrder<'a>,
    /// The readers of each version. Empty if the view has no read-write edges.
    readers: FxHashMap<WriteId, Vec<TxnId>>,
    /// For consistent view, the assumption that says which chain follows a version of a key.
    neighbors: FxHashMap<(u32, WriteId), u32>,
    assumptions: Vec<Assumption>,
    /// The approximate size of the assumptions and their edges.
    bytes: usize,
}

impl Solver<'_> {
    fn commit_position(&self, write: WriteId) -> u32 {
        self.order
            .position(self.view.commit(self.txns.write(write).txn))
    }

    /// Orders the neighboring chains of one key.
    fn order_key(&mut self, initial: Chain, chains: &mut [Chain]) -> Result<(), Failure> {
        chains.sort_by_key(|chain| self.commit_position(chain.first));
        self.spend(chains.len() as u64)?;
        let mut earlier = initial;
        for &mut later in chains {
            let (claim, version) = (
                Claim::Order(earlier, later),
                (self.txns.write(later.first).key, earlier.last),
            );
            let is_forward =
                |edge: AssumedEdge| self.order.position(edge.from) <= self.order.position(edge.to);
            // A probe can follow only the edges that have been added.
            let is_missing = self.level == Level::ConsistentView
                && self.neighbor(version).is_none_or(|it| it.1 != later);
            if is_missing {
                self.neighbors
                    .insert(version, self.assumptions.len() as u32);
            }
            if is_missing || !self.edges(claim, 0).all(is_forward) {
                // Nothing precedes the initial version.
                let opposite = (earlier.first != INITIAL).then_some(Claim::Order(later, earlier));
                self.choose(opposite.into_iter().chain([claim]).collect())?;
            }
            earlier = later;
        }
        Ok(())
    }

    fn neighbor(&self, version: (u32, WriteId)) -> Option<(u32, Chain)> {
        let id = *self.neighbors.get(&version)?;
        match self.assumptions[id as usize] {
            Assumption {
                claim: Claim::Order(_, later),
                is_active: true,
                ..
            } => Some((id, later)),
            _ => None,
        }
    }

    /// Rules out the cycles with one read-write edge, by testing each such edge without adding it.
    fn probe_reads(&mut self, versions: &VersionOrder) -> Result<(), Failure> {
        for read in &self.txns.reads {
            let assumed = || {
                self.neighbor((read.key, read.version))
                    .map(|(id, it)| (id, self.txns.write(it.first).txn))
            };
            if let Some((assumption, writer)) = versions
                .next_writer(*read, self.txns)
                .map(|it| (NONE, it))
                .or_else(assumed)
                && let Err(cycle) = self.order.probe(AssumedEdge {
                    from: start(read.txn),
                    link: Link::ReadWrite,
                    to: start(writer),
                    assumption,
                })
            {
                let next = self.backtrack(cycle)?;
                self.assume(next)?;
            }
            self.spend(1)?;
        }
        Ok(())
    }

    /// Makes each ambiguous read come before all writes of its key, or directly after a delete.
    fn place_ambiguous_reads(&mut self) -> Result<(), Failure> {
        let (txns, mut keys) = (self.txns, FxHashMap::default());
        for (index, read) in (0..).zip(&txns.ambiguous_reads) {
            let versions: &Vec<_> = keys.entry(read.key).or_insert_with(|| {
                txns.sorted_versions(read.key, |it| self.order.position(self.view.commit(it)))
            });
            let position = self.order.position(start(read.txn));
            let earlier =
                &versions[..versions.partition_point(|it| self.commit_position(it.1) < position)];
            if let Some(&(_, write)) = earlier.last()
                && !txns.is_possible_delete(write, *read)
                && txns.write(write).txn != read.txn
            {
                self.choose(self.ways_to_miss(index, *read, write))?;
            }
        }
        self.spend(txns.ambiguous_reads.len() as u64)
    }

    /// Returns the reasons why an ambiguous read may lack the value of `write`, the nearest last.
    fn ways_to_miss(&self, index: u32, read: Read, write: WriteId) -> Vec<Claim> {
        let op = |it| self.txns.op(self.txns.write(it).txn);
        let may_follow = |it: &WriteId| {
            self.view.rules.1 != Precedence::RealTime || op(*it).ret > op(write).call
        };
        let mut deletes = Vec::from_iter(
            self.txns
                .possible_deletes(read)
                .filter(may_follow)
                .map(Some)
                .chain([None]),
        );
        let position = self.order.position(start(read.txn));
        deletes.sort_by_key(|it| {
            std::cmp::Reverse(self.commit_position(it.unwrap_or(write)).abs_diff(position))
        });
        deletes
            .into_iter()
            .map(|delete| Claim::Misses {
                read: index,
                write,
                delete,
            })
            .collect()
    }

    /// Returns the edges that follow from a claim.
    fn edges(&self, claim: Claim, assumption: u32) -> impl Iterator<Item = AssumedEdge> {
        let readers = match claim {
            Claim::Order(earlier, later) => self
                .readers
                .get(&earlier.last)
                .map(|it| (it, self.txns.write(later.first).txn)),
            Claim::Misses { .. } => None,
        };
        let missed = readers
            .into_iter()
            .flat_map(|(all, to)| all.iter().map(move |it| (*it, Link::ReadWrite, to)));
        claim
            .dependencies(self.txns)
            .chain(missed)
            .map(move |(from, link, to)| {
                let (from, to) = match link {
                    Link::ReadWrite => (start(from), self.view.commit(to)),
                    _ => (self.view.commit(from), start(to)),
                };
                AssumedEdge {
                    from,
                    link,
                    to,
                    assumption,
                }
            })
    }

    /// Assumes the last of several claims, one of which must hold.
    fn choose(&mut self, claims: Vec<Claim>) -> Result<(), Failure> {
        self.bytes += size_of_val(&claims[..]);
        let id = self.push(claims, None, Vec::new());
        self.assume(id)
    }

    /// Adds the edges of an assumption, and revises decisions until there is no cycle.
    fn assume(&mut self, id: u32) -> Result<(), Failure> {
        let mut pending = vec![id];
        while let Some(&id) = pending.last() {
            let Assumption {
                claim, is_active, ..
            } = self.assumptions[id as usize];
            let edges = Vec::from_iter(self.edges(claim, id).filter(|_| is_active));
            match edges.into_iter().try_for_each(|edge| self.order.add(edge)) {
                Ok(()) => _ = pending.pop(),
                Err(cycle) => pending.push(self.backtrack(cycle)?),
            }
            self.spend(1)?;
        }
        Ok(())
    }

    /// Replaces the latest decision behind `cycle` with its next alternative, and returns that.
    fn backtrack(&mut self, cycle: Cycle) -> Result<u32, Failure> {
        let premises = cycle.0.iter().filter_map(|edge| edge.assumption);
        let mut decisions = Vec::from_iter(
            premises
                .flat_map(|it| &self.assumptions[it as usize].decisions)
                .copied(),
        );
        self.spend(decisions.len() as u64)?;
        decisions.sort_unstable();
        decisions.dedup();
        let Some(latest) = decisions.pop() else {
            return Err(Failure::Contradiction(Contradiction::new(
                cycle,
                &self.assumptions,
            )));
        };
        self.retract(latest)?;
        let claims = std::mem::take(&mut self.assumptions[latest as usize].alternatives);
        Ok(self.push(claims, Some((latest, cycle)), decisions))
    }

    fn push(
        &mut self,
        mut alternatives: Vec<Claim>,
        replaces: Option<(u32, Cycle)>,
        mut decisions: Vec<u32>,
    ) -> u32 {
        let (id, claim) = (
            self.assumptions.len() as u32,
            alternatives.pop().expect("a choice is not empty"),
        );
        if id % 1024 == 0 {
            let level = self.level.as_str();
            (self.budget.on_progress)(format_args!("tried {id} orders of writes for {level}"));
        }
        decisions.extend((!alternatives.is_empty()).then_some(id));
        let edge_count =
            replaces.as_ref().map_or(0, |it| it.1.0.len()) + self.edges(claim, 0).count();
        self.bytes += size_of::<Assumption>() + 32 * edge_count + 4 * decisions.len();
        self.assumptions.push(Assumption {
            claim,
            alternatives,
            replaces,
            decisions,
            is_active: true,
        });
        id
    }

    /// Retracts a decision and the assumptions that depend on it.
    fn retract(&mut self, decision: u32) -> Result<(), Failure> {
        for (id, assumption) in (decision..).zip(&mut self.assumptions[decision as usize..]) {
            if assumption.is_active && assumption.decisions.binary_search(&decision).is_ok() {
                assumption.is_active = false;
                for (.., to) in assumption.claim.dependencies(self.txns) {
                    self.order.remove(start(to), id);
                    self.order.remove(self.view.commit(to), id);
                }
            }
        }
        self.spend(self.assumptions.len() as u64 - u64::from(decision))
    }

    fn spend(&mut self, steps: u64) -> Result<(), Failure> {
        let exhausted = self
            .budget
            .spend(steps + self.order.take_steps(), self.bytes);
        exhausted.map_or(Ok(()), |resource| Err(Failure::Exhausted(resource)))
    }
}
