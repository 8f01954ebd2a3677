//! Checks sequential consistency: all operations must fit one total order that respects session
//! order.
//!
//! The problem is NP-complete even if each read identifies its write (Gibbons and Korach, *Testing
//! shared memories*, 1997). The hard part is ordering the writes. The search first derives
//! write-write dependencies and anti-dependencies until it reaches a fixed point (as in Zennou et
//! al., *Gradual consistency checking*, CAV 2019). A cycle means that no order exists. If the edges
//! totally order the writes of each key, an order exists.
//!
//! Otherwise the search assumes that all unordered pairs of writes took effect in invocation order.
//! On a cycle, it retries with half of those assumptions. If a single assumption causes a cycle,
//! the search reverses it.
//!
//! Takes a few `O(nk)` passes for n operations and k concurrent sessions if invocation order is
//! mostly correct. The worst case is exponential and is bounded by the budget.

use super::causal::{VersionIndex, walk};
use super::dependency_graph::{DependencyGraph, INITIAL, NONE};
use super::order::{DerivedEdge, EdgeReason, PartialOrder};
use super::witness::WitnessStep;
use crate::budget::{Budget, Exhausted};
use crate::report::AnomalyKind;

/// The result of the search for a sequential order.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum SequentialResult {
    /// A sequential order exists.
    Consistent,
    /// No order exists, as these steps show.
    Contradiction(AnomalyKind, Vec<WitnessStep>),
    /// An exhaustive search found no order, but there is no short explanation.
    NoOrder,
}

/// Budget steps charged for sorting and following one edge.
const EDGE_COST: u64 = 32;

/// Searches for a sequential order. `causal_edges` are the write-write dependencies from the causal
/// analysis.
///
/// # Errors
///
/// Fails if the budget is exhausted.
pub(super) fn check(
    graph: &DependencyGraph,
    causal_edges: &[DerivedEdge],
    budget: &Budget<'_>,
) -> Result<SequentialResult, Exhausted> {
    let readers = Readers::new(graph);
    let mut edges = causal_edges.to_vec();
    // The backtracking stack. Each entry holds the previous length of `edges` and a batch of
    // assumed edges.
    let mut assumed: Vec<(usize, Vec<DerivedEdge>)> = Vec::new();
    for round in 2.. {
        let count = edges.len();
        let exhausted = budget.spend(
            EDGE_COST * count as u64,
            4 * count * size_of::<DerivedEdge>(),
        );
        if let Some(exhausted) = exhausted {
            return Err(exhausted);
        }
        let order = PartialOrder::new(graph, None, edges.clone(), budget);
        let Some(mut derived) = derive_edges(graph, &order, &readers, round, budget)? else {
            let Some((previous_len, mut pairs)) = assumed.pop() else {
                let is_certain = edges.iter().all(|edge| edge.reason != EdgeReason::Assumed);
                let steps = order.find_cycle().filter(|_| is_certain);
                let contradiction =
                    |steps| SequentialResult::Contradiction(AnomalyKind::OrderCycle, steps);
                return Ok(steps.map_or(SequentialResult::NoOrder, contradiction));
            };
            edges.truncate(previous_len);
            if let [pair] = &pairs[..] {
                let (from, to) = (pair.to, pair.from);
                edges.push(DerivedEdge { to, from, ..*pair });
            } else {
                pairs.truncate(pairs.len() / 2);
                edges.extend_from_slice(&pairs);
                assumed.push((previous_len, pairs));
            }
            continue;
        };
        if derived.implied.is_empty() {
            if derived.unordered.is_empty() {
                return Ok(SequentialResult::Consistent);
            }
            assumed.push((edges.len(), derived.unordered.clone()));
            edges.append(&mut derived.unordered);
        }
        edges.append(&mut derived.implied);
    }
    Ok(SequentialResult::NoOrder)
}

/// The readers of each value.
struct Readers {
    by_write: Vec<Vec<u32>>,
    /// The readers of each key's initial value.
    initial_by_key: Vec<Vec<u32>>,
}

impl Readers {
    fn new(graph: &DependencyGraph) -> Self {
        let mut readers = Self {
            by_write: vec![Vec::new(); graph.nodes.len()],
            initial_by_key: vec![Vec::new(); graph.key_count as usize],
        };
        for (at, node) in (0..).zip(&graph.nodes) {
            match node.source {
                NONE => {}
                INITIAL => push_reader(graph, &mut readers.initial_by_key[node.key as usize], at),
                from => push_reader(graph, &mut readers.by_write[from as usize], at),
            }
        }
        readers
    }

    /// Returns the readers of `write`, or of the initial value of `key` if `write` is `INITIAL`.
    fn get(&self, write: u32, key: u32) -> &[u32] {
        match write {
            INITIAL => &self.initial_by_key[key as usize],
            write => &self.by_write[write as usize],
        }
    }
}

/// Adds a reader, replacing an earlier reader from the same session. Session order makes the
/// earlier one redundant.
fn push_reader(graph: &DependencyGraph, readers: &mut Vec<u32>, at: u32) {
    let is_same_session = |last: &u32| {
        let (last, node) = (graph.node(*last), graph.node(at));
        last.session == node.session && !last.is_indeterminate && !node.is_indeterminate
    };
    if readers.last().is_some_and(is_same_session) {
        readers.pop();
    }
    readers.push(at);
}

/// Edges from one derivation round that the order does not contain yet.
#[derive(Default)]
struct NewEdges {
    /// Edges that the order implies. A write that precedes a read of another write precedes that
    /// write too (write-write dependency). A read precedes the write that overwrote its value
    /// (anti-dependency).
    implied: Vec<DerivedEdge>,
    /// Candidate edges between unordered writes to the same key, in invocation order.
    unordered: Vec<DerivedEdge>,
}

/// Runs one derivation round. Returns `None` if `order` has a cycle.
fn derive_edges(
    graph: &DependencyGraph,
    order: &PartialOrder<'_>,
    readers: &Readers,
    round: u32,
    budget: &Budget<'_>,
) -> Result<Option<NewEdges>, Exhausted> {
    let mut versions = VersionIndex::new(graph);
    let (mut derived, mut older) = (NewEdges::default(), Vec::new());
    let mut last = vec![NONE; graph.key_count as usize];
    let is_complete = walk(graph, order, budget, |visit| {
        let (at, node) = (visit.node, graph.node(visit.node));
        let is_in_past = |other: u32| {
            let (chain, position) = graph.chain_position(other);
            visit.past.get(chain) >= position
        };
        older.clear();
        versions.collect_newest(graph, visit, &mut older);
        if node.source < INITIAL {
            let (to, reason) = (node.source, EdgeReason::WriteDependency(at));
            let before = older.drain(..).map(|from| DerivedEdge {
                to,
                from,
                round,
                reason,
            });
            derived.implied.extend(before);
            older.push(to);
        }
        if !node.is_write {
            return;
        }
        // Only the first writes of a key need edges from readers of the initial value. Later writes
        // follow by transitivity.
        let is_first = older.is_empty();
        older.extend(is_first.then_some(INITIAL));
        for write in &older {
            let others = readers.get(*write, node.key).iter();
            let others = others.filter(|reader| **reader != at && !is_in_past(**reader));
            let reason = EdgeReason::AntiDependency(*write);
            let before = others.map(|from| DerivedEdge {
                to: at,
                from: *from,
                round,
                reason,
            });
            derived.implied.extend(before);
        }
        let before = std::mem::replace(&mut last[node.key as usize], at);
        if before != NONE && !is_in_past(before) {
            let (to, from, reason) = (at, before, EdgeReason::Assumed);
            derived.unordered.push(DerivedEdge {
                to,
                from,
                round,
                reason,
            });
        }
    })?;
    derived.implied.sort_unstable();
    derived.implied.dedup_by_key(|edge| (edge.to, edge.from));
    Ok(is_complete.then_some(derived))
}
