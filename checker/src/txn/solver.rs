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

use super::cycle::{Class, Cycle};
use super::graph::Link;
use super::order::{AssumedEdge, IncrementalOrder, NodeOrder};
use super::transactions::{INITIAL, Transactions, TxnId, WriteId};
use super::versions::{Chain, VersionOrder};
use super::view::{Isolation, View, start};
use crate::budget::{Budget, Exhausted};

/// The assumption that one chain precedes another.
pub(super) struct Assumption {
    pub(super) earlier: Chain,
    pub(super) later: Chain,
    /// The cycle that rules out the opposite order. A decision has none.
    pub(super) refutation: Option<Cycle>,
    /// The decisions that the assumption depends on, in ascending order. A decision lists itself.
    decisions: Vec<u32>,
    is_active: bool,
}

/// A proof that every version order has a cycle.
pub(super) struct Contradiction {
    pub(super) cycle: Cycle,
    /// The assumptions that the edges of cycles refer to.
    pub(super) assumptions: Vec<Assumption>,
}

/// The reason why the solver found no order.
pub(super) enum Failure {
    Contradiction(Contradiction),
    Exhausted(Exhausted),
}

/// Succeeds if some version order adds no cycle to `view`, of which `order` is a topological order.
pub(super) fn solve(
    txns: &Transactions<'_>,
    versions: &VersionOrder,
    (view, order): (View<'_>, NodeOrder),
    budget: &Budget<'_>,
) -> Result<(), Failure> {
    let mut solver = Solver {
        txns,
        view,
        budget,
        order: IncrementalOrder::new(view, order),
        readers: FxHashMap::default(),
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
        let mut is_stable = true;
        for (initial, chains) in &mut keys {
            is_stable &= solver.order_key(*initial, chains)?;
        }
        if is_stable {
            return Ok(());
        }
    }
}

struct Solver<'a> {
    txns: &'a Transactions<'a>,
    view: View<'a>,
    budget: &'a Budget<'a>,
    order: IncrementalOrder<'a>,
    /// The readers of each version. Empty if the view has no read-write edges.
    readers: FxHashMap<WriteId, Vec<TxnId>>,
    assumptions: Vec<Assumption>,
    /// The approximate size of the assumptions and their edges.
    bytes: usize,
}

impl Solver<'_> {
    /// Orders the neighboring chains of one key. Returns whether they were in order already.
    fn order_key(&mut self, initial: Chain, chains: &mut [Chain]) -> Result<bool, Failure> {
        let commit = |chain: &Chain| self.view.commit(self.txns.write(chain.first).txn);
        chains.sort_by_key(|chain| self.order.position(commit(chain)));
        self.spend(chains.len() as u64)?;
        let (mut earlier, mut is_stable) = (initial, true);
        for later in chains {
            let is_forward =
                |edge: AssumedEdge| self.order.position(edge.from) <= self.order.position(edge.to);
            if !self.edges(earlier, *later, 0).all(is_forward) {
                self.assume(earlier, *later)?;
                is_stable = false;
            }
            earlier = *later;
        }
        Ok(is_stable)
    }

    /// Returns the edges that exist if `later` follows `earlier`.
    fn edges(
        &self,
        earlier: Chain,
        later: Chain,
        assumption: u32,
    ) -> impl Iterator<Item = AssumedEdge> {
        let overwriter = self.txns.write(later.first).txn;
        let edge = move |from, link, to| AssumedEdge {
            from,
            link,
            to,
            assumption,
        };
        let writer = self.txns.committed_writer(earlier.last);
        let write =
            writer.map(|it| edge(self.view.commit(it), Link::WriteWrite, start(overwriter)));
        let readers = self.readers.get(&earlier.last).into_iter().flatten();
        let commit = self.view.commit(overwriter);
        write
            .into_iter()
            .chain(readers.map(move |it| edge(start(*it), Link::ReadWrite, commit)))
    }

    /// Assumes that `earlier` precedes `later`, and revises decisions until there is no cycle.
    fn assume(&mut self, earlier: Chain, later: Chain) -> Result<(), Failure> {
        let id = self.assumptions.len() as u32;
        // Nothing precedes the initial version, so that order is not a decision.
        let decisions = Vec::from_iter((earlier.first != INITIAL).then_some(id));
        let mut pending = vec![self.push(earlier, later, None, decisions)];
        while let Some(&id) = pending.last() {
            let result = self.add_edges(id);
            self.spend(1)?;
            let Err(cycle) = result else {
                pending.pop();
                continue;
            };
            let premises = cycle.0.iter().filter_map(|edge| edge.assumption);
            let decisions = premises.flat_map(|it| &self.assumptions[it as usize].decisions);
            let mut decisions: Vec<u32> = decisions.copied().collect();
            self.spend(decisions.len() as u64)?;
            decisions.sort_unstable();
            decisions.dedup();
            let Some(latest) = decisions.pop() else {
                let assumptions = std::mem::take(&mut self.assumptions);
                return Err(Failure::Contradiction(Contradiction::new(
                    cycle,
                    id,
                    assumptions,
                )));
            };
            self.retract(latest)?;
            let Assumption { earlier, later, .. } = self.assumptions[latest as usize];
            pending.push(self.push(later, earlier, Some(cycle), decisions));
        }
        Ok(())
    }

    fn push(
        &mut self,
        earlier: Chain,
        later: Chain,
        refutation: Option<Cycle>,
        decisions: Vec<u32>,
    ) -> u32 {
        let edge_count = refutation.iter().flat_map(|cycle| &cycle.0).count();
        let edge_count = edge_count + self.edges(earlier, later, 0).count();
        self.bytes += size_of::<Assumption>() + 32 * edge_count + 4 * decisions.len();
        self.assumptions.push(Assumption {
            earlier,
            later,
            refutation,
            decisions,
            is_active: true,
        });
        self.assumptions.len() as u32 - 1
    }

    /// Adds the edges of an assumption, unless it was retracted.
    fn add_edges(&mut self, id: u32) -> Result<(), Cycle> {
        let Assumption {
            earlier,
            later,
            is_active,
            ..
        } = self.assumptions[id as usize];
        let edges: Vec<_> = self
            .edges(earlier, later, id)
            .filter(|_| is_active)
            .collect();
        edges.into_iter().try_for_each(|edge| self.order.add(edge))
    }

    /// Retracts a decision and the assumptions that depend on it.
    fn retract(&mut self, decision: u32) -> Result<(), Failure> {
        for (id, assumption) in (decision..).zip(&mut self.assumptions[decision as usize..]) {
            if assumption.is_active && assumption.decisions.binary_search(&decision).is_ok() {
                assumption.is_active = false;
                let overwriter = self.txns.write(assumption.later.first).txn;
                self.order.remove(start(overwriter), id);
                self.order.remove(self.view.commit(overwriter), id);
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

impl Contradiction {
    /// Creates the proof from the cycle that assumption `last` closed.
    ///
    /// If the opposite order was ruled out as well, either cycle can serve as the premise of the
    /// other. The one with fewer read-write edges is the more natural premise: "1 is older than 2,
    /// because its write completed first".
    fn new(mut cycle: Cycle, last: u32, mut assumptions: Vec<Assumption>) -> Self {
        let Assumption { earlier, later, .. } = assumptions[last as usize];
        let refutation = assumptions[last as usize].refutation.as_ref();
        let opposite = refutation
            .filter(|other| other.count(Link::ReadWrite) > cycle.count(Link::ReadWrite))
            .and_then(|other| {
                let mut ids = other.0.iter().filter_map(|edge| edge.assumption);
                ids.find(|id| {
                    let assumption = &assumptions[*id as usize];
                    (assumption.earlier, assumption.later) == (later, earlier)
                })
            });
        if let Some(opposite) = opposite
            && let Some(other) = assumptions[last as usize].refutation.take()
        {
            assumptions[opposite as usize].refutation = Some(std::mem::replace(&mut cycle, other));
        }
        Self { cycle, assumptions }
    }

    /// Returns all cycles of the proof, starting with the main one.
    pub(super) fn cycles(&self) -> Vec<&Cycle> {
        let (mut cycles, mut is_seen) = (vec![&self.cycle], vec![false; self.assumptions.len()]);
        let mut at = 0;
        while let Some(&cycle) = cycles.get(at) {
            for id in cycle.0.iter().filter_map(|edge| edge.assumption) {
                if !std::mem::replace(&mut is_seen[id as usize], true) {
                    cycles.extend(&self.assumptions[id as usize].refutation);
                }
            }
            at += 1;
        }
        cycles
    }

    /// Returns a class such that every version order has a cycle of that class or a worse one.
    pub(super) fn class(&self) -> Class {
        let classes = self.cycles().into_iter().map(Cycle::class);
        classes.fold(self.cycle.class(), Class::join)
    }
}
