//! Searches for an order of each key's chains under which a view stays acyclic.
//!
//! The problem is NP-complete (Papadimitriou, 1979), but few chains overlap in real histories. The
//! solver keeps a topological order, and orders the chains by it. Only if the edges between two
//! neighboring chains point backwards does it assume an order for them. If that closes a cycle, it
//! reverses the latest decision that the cycle depends on, and keeps all unrelated decisions
//! (Ginsberg, "Dynamic Backtracking", 1993). If that takes long, [`pruning`] narrows the choices.
//!
//! This draws every sound conclusion from the view's edges. For example, real-time order determines
//! the order of two writes exactly at the levels that include real-time edges.

mod chains;
mod obligations;
mod pruning;
mod reachability;
mod sources;

use rustc_hash::FxHashMap;

use super::adjacency::Adjacency;
use super::cycle::{Cycle, Dependency};
use super::graph::Link;
use super::order::{AssumedEdge, IncrementalOrder, NodeOrder};
use super::proof::{Assumption, Claim, Contradiction, Refutation};
use super::transactions::{INITIAL, NONE, Transactions, TxnId, WriteId};
use super::versions::VersionOrder;
use super::view::{Isolation, Node, View, start};
use super::visibility::VisibilityRule;
use crate::budget::{Budget, Exhausted};
use crate::level::Level;
use chains::PlacedChain;
use pruning::Pruning;

/// The number of assumptions between two progress reports.
const PROGRESS_INTERVAL: u32 = 1024;
/// The approximate memory use of an edge.
const EDGE_BYTES: usize = 32;
/// The same for an assumption, with the overhead of its allocations.
const ASSUMPTION_BYTES: usize = size_of::<Assumption>() + 128;
/// The same for one of its decisions, which lists it in turn.
const DECISION_BYTES: usize = 12;

/// The reason why the solver found no order.
pub(super) enum Failure {
    Contradiction(Contradiction),
    Exhausted(Exhausted),
}

/// Succeeds if some version order adds no cycle to the `view` of `level`, of which `order` is a
/// topological order. Below snapshot isolation, `ignores_ambiguity` skips the ambiguous reads.
pub(super) fn solve(
    txns: &Transactions<'_>,
    versions: &VersionOrder,
    level: Level,
    ignores_ambiguity: bool,
    view: View<'_>,
    order: NodeOrder,
    budget: &Budget<'_>,
) -> Result<(), Failure> {
    let mut solver = Solver::new(txns, level, ignores_ambiguity, view, order, budget);
    solver.pruning = solver.plan_pruning(versions);
    solver.search(versions)
}

fn index_readers(txns: &Transactions<'_>, view: View<'_>) -> Adjacency<TxnId> {
    let has_edges = view.rules.isolation >= Isolation::Snapshot && !txns.is_list_append;
    let reads = if has_edges { &txns.reads[..] } else { &[] };
    let reads = reads.iter().rev().filter(|read| read.version != INITIAL);
    Adjacency::new(
        txns.writes.len(),
        reads.map(|read| (read.version, read.txn)),
    )
}

struct Solver<'a> {
    txns: &'a Transactions<'a>,
    view: View<'a>,
    level: Level,
    ignores_ambiguity: bool,
    budget: &'a Budget<'a>,
    order: IncrementalOrder<'a>,
    /// The readers of each version. Empty if the view has no read-write edges.
    readers: Adjacency<TxnId>,
    /// Below snapshot isolation, the assumption that says which chain follows a version of a key.
    neighbors: FxHashMap<(u32, WriteId), u32>,
    /// The versions that each transaction overwrites. Empty unless [`obligations`] needs it.
    overwrites: FxHashMap<TxnId, Vec<obligations::Overwrite>>,
    /// The version that a transaction created of a key. Empty unless [`obligations`] needs it.
    final_writes: FxHashMap<(TxnId, u32), WriteId>,
    assumptions: Vec<Assumption>,
    /// The later assumptions that depend on each decision.
    dependents: FxHashMap<u32, Vec<u32>>,
    /// The approximate size of the assumptions and their edges.
    bytes: usize,
    spent_steps: u64,
    /// `None` if pruning does not apply, or has run.
    pruning: Option<Pruning>,
    /// The sources that pruning has left for each ambiguous read. Empty without pruning.
    remaining_sources: Vec<Vec<WriteId>>,
}

impl<'a> Solver<'a> {
    fn new(
        txns: &'a Transactions<'a>,
        level: Level,
        ignores_ambiguity: bool,
        view: View<'a>,
        order: NodeOrder,
        budget: &'a Budget<'a>,
    ) -> Self {
        Self {
            txns,
            view,
            level,
            ignores_ambiguity,
            budget,
            order: IncrementalOrder::new(view, order),
            readers: index_readers(txns, view),
            dependents: FxHashMap::default(),
            neighbors: FxHashMap::default(),
            overwrites: FxHashMap::default(),
            final_writes: FxHashMap::default(),
            assumptions: Vec::new(),
            bytes: 0,
            spent_steps: 0,
            pruning: None,
            remaining_sources: Vec::new(),
        }
    }

    /// Makes assumptions until the order satisfies all constraints.
    fn search(&mut self, versions: &VersionOrder) -> Result<(), Failure> {
        let txns = self.txns;
        let view = self.view;
        let level = self.level;

        // The variants of read committed require only that each read has a source.
        if view.rules.isolation == Isolation::Committed && view.rules.level().implies(level) {
            return self.choose_sources();
        }

        let has_obligations = view.rules.isolation < Isolation::Snapshot && !self.ignores_ambiguity;
        if has_obligations {
            for (id, write) in (0..).zip(&txns.writes).filter(|(_, write)| write.is_final) {
                self.final_writes.insert((write.txn, write.key), id);
            }
        }

        // The visibility levels allow lost updates, so they may break chains.
        let keeps_chains = VisibilityRule::of(level).is_none();
        let mut keys: Vec<_> = versions
            .keys
            .iter()
            .filter(|key| keeps_chains && !key.others.is_empty())
            .map(|key| {
                let place = |chain| PlacedChain::new(chain, txns);
                (
                    key.initial,
                    Vec::from_iter(key.others.iter().copied().map(place)),
                )
            })
            .collect();

        // A new assumption can move any node, so repeat until a pass needs none.
        loop {
            let previous_count = self.assumptions.len();
            for (initial, chains) in &mut keys {
                self.order_key(*initial, chains)?;
            }
            if view.rules.isolation >= Isolation::Snapshot {
                self.place_ambiguous_reads()?;
            } else if has_obligations {
                self.meet_obligations()?;
            } else if level == Level::ConsistentView {
                self.probe_reads(versions)?;
            }

            if self.assumptions.len() == previous_count {
                return Ok(());
            }
            if self.is_pruning_due() {
                let has_order = self.search_with_pruning(versions)?;
                if has_order {
                    return Ok(());
                }
            }
        }
    }

    fn commit_node(&self, write: WriteId) -> Node {
        self.view.commit(self.txns.write(write).txn)
    }

    fn commit_position(&self, write: WriteId) -> u32 {
        self.order.position(self.commit_node(write))
    }

    /// Returns the edges that follow from a claim.
    fn edges(&self, claim: Claim, assumption: u32) -> impl Iterator<Item = AssumedEdge> {
        // Whoever read the end of the earlier chain precedes the first writer of the later one.
        let mut readers: &[TxnId] = &[];
        let mut overwriter = NONE;
        if let Claim::Order(earlier, later) = claim
            && earlier.last != INITIAL
        {
            readers = self.readers.get(earlier.last);
            overwriter = self.txns.write(later.first).txn;
        }
        let read_writes = readers
            .iter()
            .map(move |&reader| Dependency::new(reader, Link::ReadWrite, overwriter));

        claim
            .dependencies(self.txns)
            .chain(read_writes)
            .map(move |dependency| self.to_edge(dependency, assumption))
    }

    /// Converts a dependency between transactions to an edge between their nodes.
    fn to_edge(&self, dependency: Dependency, assumption: u32) -> AssumedEdge {
        let link = dependency.link;
        let (from, to) = match link {
            Link::ReadWrite => (start(dependency.from), self.view.commit(dependency.to)),
            _ => (self.view.commit(dependency.from), start(dependency.to)),
        };
        AssumedEdge {
            from,
            link,
            to,
            assumption,
        }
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
        while let Some(&current) = pending.last() {
            match self.add_edges(current) {
                Ok(()) => {
                    pending.pop();
                }
                Err(cycle) => {
                    let alternative = self.backtrack(cycle)?;
                    pending.push(alternative);
                }
            }
            self.spend(1)?;
        }
        Ok(())
    }

    /// Adds the edges of an assumption, unless it was retracted. Stops at the first cycle.
    fn add_edges(&mut self, id: u32) -> Result<(), Cycle> {
        let assumption = &self.assumptions[id as usize];
        if !assumption.is_active {
            return Ok(());
        }

        let edges: Vec<AssumedEdge> = self.edges(assumption.claim, id).collect();
        for edge in edges {
            self.order.add(edge)?;
        }
        Ok(())
    }

    /// Replaces the latest decision behind `cycle` with its next alternative, and returns that.
    fn backtrack(&mut self, cycle: Cycle) -> Result<u32, Failure> {
        let mut decisions: Vec<u32> = cycle
            .premises()
            .flat_map(|id| &self.assumptions[id as usize].decisions)
            .copied()
            .collect();
        self.spend(decisions.len() as u64)?;
        decisions.sort_unstable();
        decisions.dedup();

        let Some(latest) = decisions.pop() else {
            let contradiction = Contradiction::new(cycle, &self.assumptions);
            return Err(Failure::Contradiction(contradiction));
        };
        self.retract(latest)?;

        let alternatives = std::mem::take(&mut self.assumptions[latest as usize].alternatives);
        let refutation = Refutation {
            assumption: latest,
            cycle,
        };
        Ok(self.push(alternatives, Some(refutation), decisions))
    }

    /// Records the last of the `alternatives` as a new assumption, and returns its index.
    fn push(
        &mut self,
        mut alternatives: Vec<Claim>,
        replaces: Option<Refutation>,
        mut decisions: Vec<u32>,
    ) -> u32 {
        let id = self.assumptions.len() as u32;
        let claim = alternatives.pop().expect("a choice is not empty");
        for decision in &decisions {
            self.dependents.entry(*decision).or_default().push(id);
        }
        if !alternatives.is_empty() {
            decisions.push(id);
        }

        if id.is_multiple_of(PROGRESS_INTERVAL) {
            let level = self.level.as_str();
            (self.budget.on_progress)(format_args!("tried {id} orders of writes for {level}"));
        }

        let mut edge_count = self.edges(claim, id).count();
        if let Some(refutation) = &replaces {
            edge_count += refutation.cycle.edges.len();
        }
        self.bytes += ASSUMPTION_BYTES + EDGE_BYTES * edge_count + DECISION_BYTES * decisions.len();

        decisions.shrink_to_fit();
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
        let dependents = self.dependents.remove(&decision).unwrap_or_default();
        for &id in dependents.iter().chain([&decision]) {
            let assumption = &mut self.assumptions[id as usize];
            if assumption.is_active {
                assumption.is_active = false;
                for Dependency { to, .. } in assumption.claim.dependencies(self.txns) {
                    self.order.remove(start(to), id);
                    self.order.remove(self.view.commit(to), id);
                }
            }
        }
        self.spend(1 + dependents.len() as u64)
    }

    fn spend(&mut self, steps: u64) -> Result<(), Failure> {
        let total_steps = steps + self.order.take_steps();
        self.spent_steps += total_steps;
        match self.budget.spend(total_steps, self.bytes) {
            Some(resource) => Err(Failure::Exhausted(resource)),
            None => Ok(()),
        }
    }
}
