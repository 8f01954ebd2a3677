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
    // The backtracking stack.
    let mut guesses: Vec<Guess> = Vec::new();

    // The causal analysis was round 1.
    for round in 2.. {
        let steps = EDGE_COST * edges.len() as u64;
        if let Some(exhausted) = budget.spend(steps, edges.len() * DerivedEdge::PEAK_BYTES) {
            return Err(exhausted);
        }

        let order = PartialOrder::new(graph, None, edges.clone(), budget);
        let Some(new_edges) = derive_edges(graph, &order, &readers, round, budget)? else {
            match guesses.pop() {
                Some(guess) => backtrack(guess, &mut guesses, &mut edges),
                None => return Ok(explain_cycle(&order, &edges)),
            }
            continue;
        };

        if !new_edges.implied.is_empty() {
            edges.extend(new_edges.implied);
        } else if !new_edges.unordered.is_empty() {
            guesses.push(Guess {
                previous_len: edges.len(),
                edges: new_edges.unordered.clone(),
            });
            edges.extend(new_edges.unordered);
        } else {
            return Ok(SequentialResult::Consistent);
        }
    }
    Ok(SequentialResult::NoOrder)
}

/// A batch of assumed edges.
struct Guess {
    /// The number of edges that the search had before this batch.
    previous_len: usize,
    edges: Vec<DerivedEdge>,
}

/// Replaces a guess that led to a cycle with its first half, or reverses its only edge.
fn backtrack(mut guess: Guess, guesses: &mut Vec<Guess>, edges: &mut Vec<DerivedEdge>) {
    edges.truncate(guess.previous_len);
    if let [edge] = guess.edges[..] {
        edges.push(DerivedEdge {
            to: edge.from,
            from: edge.to,
            ..edge
        });
    } else {
        guess.edges.truncate(guess.edges.len() / 2);
        edges.extend_from_slice(&guess.edges);
        guesses.push(guess);
    }
}

/// Returns the result for a cyclic order. Its cycle is an explanation only if nothing was assumed.
fn explain_cycle(order: &PartialOrder<'_>, edges: &[DerivedEdge]) -> SequentialResult {
    let is_certain = edges.iter().all(|edge| edge.reason != EdgeReason::Assumed);
    match order.find_cycle() {
        Some(steps) if is_certain => {
            SequentialResult::Contradiction(AnomalyKind::OrderCycle, steps)
        }
        _ => SequentialResult::NoOrder,
    }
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
        for (id, node) in (0..).zip(&graph.nodes) {
            match node.source {
                NONE => {}
                INITIAL => push_reader(graph, &mut readers.initial_by_key[node.key as usize], id),
                write => push_reader(graph, &mut readers.by_write[write as usize], id),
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
fn push_reader(graph: &DependencyGraph, readers: &mut Vec<u32>, id: u32) {
    if let Some(&last_id) = readers.last() {
        let last = graph.node(last_id);
        let node = graph.node(id);
        if last.session == node.session && !last.is_indeterminate && !node.is_indeterminate {
            readers.pop();
        }
    }
    readers.push(id);
}

/// Edges from one derivation round that the order does not contain yet.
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
    let mut implied = Vec::new();
    let mut unordered = Vec::new();
    let mut older_writes = Vec::new();
    let mut last_write_by_key = vec![NONE; graph.key_count as usize];
    let new_edge = |from, to, reason| DerivedEdge {
        to,
        from,
        round,
        reason,
    };

    let is_complete = walk(graph, order, budget, |visit| {
        let id = visit.node;
        let node = graph.node(id);
        let is_in_past = |other: u32| visit.past.includes(graph.chain_position(other));

        older_writes.clear();
        versions.collect_newest(graph, visit, &mut older_writes);
        if node.source < INITIAL {
            let reason = EdgeReason::WriteDependency(id);
            for write in older_writes.drain(..) {
                implied.push(new_edge(write, node.source, reason));
            }
            older_writes.push(node.source);
        }
        if !node.is_write {
            return;
        }

        // Only the first writes of a key need edges from readers of the initial value. Later writes
        // follow by transitivity.
        if older_writes.is_empty() {
            older_writes.push(INITIAL);
        }
        for &write in &older_writes {
            for &reader in readers.get(write, node.key) {
                if reader != id && !is_in_past(reader) {
                    implied.push(new_edge(reader, id, EdgeReason::AntiDependency(write)));
                }
            }
        }

        let last_write = &mut last_write_by_key[node.key as usize];
        if *last_write != NONE && !is_in_past(*last_write) {
            unordered.push(new_edge(*last_write, id, EdgeReason::Assumed));
        }
        *last_write = id;
    })?;

    implied.sort_unstable();
    implied.dedup_by_key(|edge| (edge.to, edge.from));
    Ok(is_complete.then_some(NewEdges { implied, unordered }))
}
