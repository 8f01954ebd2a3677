//! Checks causal consistency and causal convergence.
//!
//! The causal past of an operation is the set of operations that happen before it. Happens-before
//! is the transitive closure of session order and reads-from. The checks follow Bouajjani, Enea,
//! Guerraoui and Hamza (*On verifying causal consistency*, POPL 2017, section 5). For a history
//! with unique values:
//!
//! - Causal consistency is violated if happens-before has a cycle, or if a read is stale. A read is
//!   stale if its causal past contains a write to the same key, and the read returns the initial
//!   value or a write that happens before that write.
//! - Causal convergence is also violated if happens-before and the conflict order together have a
//!   cycle. The conflict order puts write v before write w of the same key if v happens before a
//!   read of w.
//!
//! Causal pasts are vector clocks with structural sharing. They are computed in one topological
//! traversal and dropped after their last use. For each session and key, only the last write in the
//! causal past needs to be compared, and only if it does not happen before the write that was read
//! (Møldrup and Pavlogiannis, *AWDIT: An optimal weak database isolation tester*, PLDI 2025).
//!
//! The check takes `O(nk)` time for n operations and k concurrent sessions, with a logarithmic
//! factor for looking up those writes. Finished sessions add no cost. It uses `O(n)` memory, plus
//! the clocks of writes with unvisited readers and the edges between concurrent writes.

mod clock;
mod versions;
mod walk;

pub(super) use versions::VersionIndex;
pub(super) use walk::walk;

use super::dependency_graph::{DependencyGraph, INITIAL};
use super::order::{DerivedEdge, EdgeReason, PartialOrder};
use super::witness::{WitnessStep, push_reads_from};
use crate::budget::{Budget, Exhausted};
use crate::report::AnomalyKind;

/// Result of the causal checks.
#[derive(Debug, Default)]
pub(super) struct CausalAnalysis {
    /// A violation of causal consistency, if any.
    pub causal_violation: Option<(AnomalyKind, Vec<WitnessStep>)>,
    /// A violation of causal convergence, if any.
    pub convergence_violation: Option<(AnomalyKind, Vec<WitnessStep>)>,
    /// For each node, whether it is a read that contradicts its causal past. All entries are `true`
    /// if happens-before has a cycle. May be empty if there is no violation.
    pub suspects: Vec<bool>,
    /// For each node, whether it is a read whose causal past has a write to the same key that does
    /// not happen before the write it read.
    pub contested: Vec<bool>,
    /// The write-write dependencies that the reads imply.
    pub derived_edges: Vec<DerivedEdge>,
}

/// A read that missed a newer write in its causal past. Both fields are nodes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct StaleRead {
    read: u32,
    write: u32,
}

/// Checks every read for causal consistency and causal convergence.
///
/// # Errors
///
/// Fails if the budget is exhausted.
pub(super) fn check(
    graph: &DependencyGraph,
    budget: &Budget<'_>,
) -> Result<CausalAnalysis, Exhausted> {
    let mut versions = VersionIndex::new(graph);
    let mut analysis = CausalAnalysis {
        contested: vec![false; graph.nodes.len()],
        ..CausalAnalysis::default()
    };
    let mut stale = Vec::new();
    let mut newer = Vec::new();
    let happens_before = PartialOrder::new(graph, None, Vec::new(), budget);

    let is_complete = walk(graph, &happens_before, budget, |visit| {
        let node = graph.node(visit.node);
        if !node.is_read() {
            return;
        }
        versions.collect_newest(graph, visit, &mut newer);
        analysis.contested[visit.node as usize] = !newer.is_empty();
        for write in newer.drain(..) {
            if node.source == INITIAL {
                stale.push(StaleRead {
                    read: visit.node,
                    write,
                });
            } else {
                analysis.derived_edges.push(DerivedEdge {
                    to: node.source,
                    from: write,
                    round: 1,
                    reason: EdgeReason::WriteDependency(visit.node),
                });
            }
        }
    })?;

    if !is_complete {
        analysis.suspects = vec![true; graph.nodes.len()];
        analysis.causal_violation = happens_before.find_cycle_violation();
        analysis.convergence_violation = analysis.causal_violation.clone();
        return Ok(analysis);
    }

    let mut edges = std::mem::take(&mut analysis.derived_edges);
    let steps = CYCLE_SEARCH_COST * (graph.nodes.len() + edges.len()) as u64;
    if let Some(exhausted) = budget.spend(steps, edges.len() * DerivedEdge::PEAK_BYTES) {
        return Err(exhausted);
    }

    let order = PartialOrder::new(graph, None, edges.clone(), budget);
    let is_on_cycle = order.cycle_membership();
    if !stale.is_empty() || is_on_cycle.contains(&true) {
        edges.retain(|edge| is_on_cycle[edge.from as usize] && is_on_cycle[edge.to as usize]);
        stale.extend(find_stale_reads(graph, &happens_before, edges, budget)?);
        analysis.record_stale_reads(graph, &happens_before, &stale);
        analysis.convergence_violation = match &analysis.causal_violation {
            Some(violation) => Some(violation.clone()),
            None => order.find_cycle_violation(),
        };
    }

    analysis.derived_edges = order.into_derived_edges();
    Ok(analysis)
}

impl CausalAnalysis {
    /// Records causal violations.
    fn record_stale_reads(
        &mut self,
        graph: &DependencyGraph,
        happens_before: &PartialOrder<'_>,
        stale_reads: &[StaleRead],
    ) {
        self.suspects = vec![false; graph.nodes.len()];
        for stale_read in stale_reads {
            self.suspects[stale_read.read as usize] = true;
        }

        // Explain the first few stale reads and keep the shortest explanation.
        let shortest = stale_reads
            .iter()
            .take(MAX_CANDIDATES)
            .map(|&StaleRead { read, write }| {
                explain_stale_read(graph, happens_before, read, write)
            })
            .min_by_key(Vec::len);
        self.causal_violation = shortest.map(|steps| (AnomalyKind::StaleRead, steps));
    }
}

/// Budget steps charged per node or edge in the cycle search.
const CYCLE_SEARCH_COST: u64 = 16;

/// Maximum number of stale reads to explain when looking for the shortest explanation.
const MAX_CANDIDATES: usize = 16;

/// Finds the reads whose write-write dependencies in `edges` contradict happens-before.
fn find_stale_reads(
    graph: &DependencyGraph,
    happens_before: &PartialOrder<'_>,
    mut edges: Vec<DerivedEdge>,
    budget: &Budget<'_>,
) -> Result<Vec<StaleRead>, Exhausted> {
    if edges.is_empty() {
        return Ok(Vec::new());
    }
    edges.sort_unstable_by_key(|edge| edge.from);

    let mut stale_reads = Vec::new();
    walk(graph, happens_before, budget, |visit| {
        let write = visit.node;
        let start = edges.partition_point(|edge| edge.from < write);
        for edge in edges[start..].iter().take_while(|edge| edge.from == write) {
            if let EdgeReason::WriteDependency(read) = edge.reason
                && visit.past.includes(graph.chain_position(edge.to))
            {
                stale_reads.push(StaleRead { read, write });
            }
        }
    })?;

    stale_reads.sort_unstable();
    Ok(stale_reads)
}

/// Returns the steps that show that `read` should have observed `write`.
fn explain_stale_read(
    graph: &DependencyGraph,
    happens_before: &PartialOrder<'_>,
    read: u32,
    write: u32,
) -> Vec<WitnessStep> {
    let node = graph.node(read);
    let mut steps = Vec::new();
    let mut explain = |from, to| {
        let path = happens_before
            .shortest_path(from, to, 1)
            .unwrap_or_default();
        steps.extend(happens_before.explain(&path));
    };
    if node.source != INITIAL {
        explain(node.source, write);
    }
    explain(write, read);

    push_reads_from(&mut steps, graph, read);
    steps.push(WitnessStep::StaleRead {
        read: node.op,
        newer: graph.node(write).op,
    });
    steps
}
