//! Checks PRAM and causal memory. Each session needs a *view*: one order that explains all its
//! reads.
//!
//! For PRAM, a view contains the session's own operations and the writes of all other sessions, in
//! session order (Lipton and Sandberg, *PRAM: a scalable shared memory*, 1988). For causal memory,
//! it must respect causal order (Ahamad et al., *Causal memory*, 1995). An indeterminate update
//! never returned the value that it read, so that value needs no explanation.
//!
//! With unique values, a view exists unless the required order has a cycle or puts a write before a
//! read of the initial value. The required order is saturated with one rule: if write A precedes a
//! read of write B on the same key, then A precedes B (Bouajjani et al., POPL 2017, section 5.3).
//! The same argument holds for PRAM, because the reads of a session are totally ordered. For each
//! node, the check stores the index of the session's first operation that the node must precede.
//! This index only decreases.
//!
//! Each pass takes `O(nk log n)` time for n operations in k sessions. There are usually two passes,
//! and at most n. Uses `O(n)` memory.

use super::dependency_graph::{DependencyGraph, INITIAL, NONE};
use super::order::{DerivedEdge, EdgeReason, PartialOrder};
use super::witness::{WitnessStep, reads_from_step};
use crate::budget::{Budget, Exhausted};
use crate::report::AnomalyKind;

/// Returns the violation in the first session that has no valid view.
///
/// Checks PRAM if `contested` is `None`, and causal memory otherwise. For causal memory, the causal
/// order must be acyclic, and `contested` is `CausalAnalysis::contested`: for each node, whether it
/// is a read that can cause a violation.
///
/// # Errors
///
/// Fails if the budget is exhausted.
pub(super) fn check(
    graph: &DependencyGraph,
    contested: Option<&[bool]>,
    budget: &Budget<'_>,
) -> Result<Option<(AnomalyKind, Vec<WitnessStep>)>, Exhausted> {
    let writes = WriteIndex::new(graph);
    let mut first = vec![NONE; graph.nodes.len()];
    for session in 0..graph.session_count() {
        let (start, end) = graph.session_range(session);
        let has_contested_read =
            |contested: &[bool]| contested[start as usize..end as usize].contains(&true);
        if !contested.is_none_or(has_contested_read) {
            continue;
        }
        first.fill(NONE);
        let mut view = View {
            graph,
            writes: &writes,
            session,
            contested,
            first_successor: &mut first,
            derived_edges: Vec::new(),
            budget,
        };
        match view.build() {
            Ok(()) => {}
            Err(ViewError::Exhausted(exhausted)) => return Err(exhausted),
            Err(failure) => return Ok(view.explain(failure)),
        }
    }
    Ok(None)
}

/// The number of graph nodes that are charged as one budget step.
const NODES_PER_STEP: usize = 4;

/// The writes, grouped by key and then by session. Each indeterminate write is a group of its own.
struct WriteIndex {
    key_starts: Vec<u32>,
    group_starts: Vec<u32>,
    writes: Vec<u32>,
}

impl WriteIndex {
    fn new(graph: &DependencyGraph) -> Self {
        let is_write = |at: &u32| graph.node(*at).is_write;
        let mut writes: Vec<u32> = (0..graph.nodes.len() as u32).filter(is_write).collect();
        writes.sort_by_key(|at| graph.node(*at).key);
        let (mut keys, mut groups) = (vec![0; graph.key_count as usize + 1], Vec::new());
        for (index, at) in writes.iter().enumerate() {
            let node = graph.node(*at);
            let last = index.checked_sub(1).map(|last| graph.node(writes[last]));
            let is_same = last.is_some_and(|last| {
                last.key == node.key && last.session == node.session && !node.is_indeterminate
            });
            if !is_same {
                groups.push(index as u32);
                keys[node.key as usize + 1] += 1;
            }
        }
        for key in 1..keys.len() {
            keys[key] += keys[key - 1];
        }
        groups.push(writes.len() as u32);
        Self {
            key_starts: keys,
            group_starts: groups,
            writes,
        }
    }

    /// Returns the number of write groups for `key`.
    fn group_count(&self, key: u32) -> usize {
        (self.key_starts[key as usize + 1] - self.key_starts[key as usize]) as usize
    }

    /// Returns the writes of `key`, one slice per group.
    fn groups(&self, key: u32) -> impl Iterator<Item = &[u32]> {
        let (start, end) = (
            self.key_starts[key as usize],
            self.key_starts[key as usize + 1],
        );
        let bounds = &self.group_starts[start as usize..=end as usize];
        let part = |pair: &[u32]| pair[0] as usize..pair[1] as usize;
        bounds.windows(2).map(move |pair| &self.writes[part(pair)])
    }
}

/// The reason why a view could not be built.
#[derive(Clone, Copy)]
enum ViewError {
    /// A write precedes a read that returned the initial value.
    StaleInitialRead { read: u32, write: u32 },
    /// The required order has a cycle.
    Cycle,
    /// The budget ran out.
    Exhausted(Exhausted),
}

/// The view of one session, under construction.
struct View<'a> {
    graph: &'a DependencyGraph,
    writes: &'a WriteIndex,
    session: u32,
    contested: Option<&'a [bool]>,
    /// For each node, the 1-based index of the session's first operation that it must precede, or
    /// `NONE`.
    first_successor: &'a mut [u32],
    derived_edges: Vec<DerivedEdge>,
    budget: &'a Budget<'a>,
}

impl View<'_> {
    fn try_spend(&self, steps: usize) -> Result<(), ViewError> {
        let exhausted = self.budget.spend(steps as u64, 0);
        exhausted.map_or(Ok(()), |exhausted| Err(ViewError::Exhausted(exhausted)))
    }

    fn build(&mut self) -> Result<(), ViewError> {
        // Every session may visit the whole graph, so charge for that up front.
        self.try_spend(self.first_successor.len() / NODES_PER_STEP)?;
        let (start, end) = self.graph.session_range(self.session);
        for at in start..end {
            self.first_successor[at as usize] = at - start + 1;
        }
        for at in start..end {
            let from = self.graph.node(at).source;
            if from < INITIAL {
                self.order_before(from, at - start + 1)?;
            }
        }
        while self.saturate_once()? {}
        self.check_acyclic()
    }

    /// Orders `node` and all its predecessors before the session's `i`-th operation, counting from
    /// 1.
    fn order_before(&mut self, node: u32, i: u32) -> Result<(), ViewError> {
        let mut stack = vec![node];
        while let Some(mut at) = stack.pop() {
            while at != NONE {
                let first = &mut self.first_successor[at as usize];
                let node = self.graph.node(at);
                if node.session == self.session && !node.is_indeterminate && *first >= i {
                    return Err(ViewError::Cycle);
                }
                if *first <= i {
                    break;
                }
                *first = i;
                if self.contested.is_some() && node.source < INITIAL {
                    stack.push(node.source);
                }
                at = node.prev;
            }
        }
        Ok(())
    }

    /// Returns whether causal order allows another write between `read` and the write that it
    /// observed. Always true for PRAM.
    fn is_contested(&self, read: u32) -> bool {
        self.contested
            .is_none_or(|contested| contested[read as usize])
    }

    /// Applies the saturation rule to every read in the session. Returns whether the order changed.
    fn saturate_once(&mut self) -> Result<bool, ViewError> {
        let (start, end) = self.graph.session_range(self.session);
        let mut is_changed = false;
        for read in start..end {
            let node = self.graph.node(read);
            let has_no_derived_edges = self.derived_edges.is_empty();
            if !node.is_read() || has_no_derived_edges && !self.is_contested(read) {
                continue;
            }
            self.try_spend(self.writes.group_count(node.key))?;
            for group in self.writes.groups(node.key) {
                let Some(write) = self.last_write_before(group, read - start + 1, read) else {
                    continue;
                };
                if node.source == INITIAL {
                    return Err(ViewError::StaleInitialRead { read, write });
                }
                let first = self.first_successor[node.source as usize];
                if self.first_successor[write as usize] > first {
                    is_changed = true;
                    self.add_write_dependency(write, read);
                    self.order_before(write, first)?;
                }
            }
        }
        Ok(is_changed)
    }

    /// Returns the last write in `group` that precedes `read`, the session's `i`-th operation.
    fn last_write_before(&self, group: &[u32], i: u32, read: u32) -> Option<u32> {
        let before = group
            .partition_point(|write| self.first_successor[*write as usize] <= i && *write != read);
        before.checked_sub(1).map(|last| group[last])
    }

    fn add_write_dependency(&mut self, write: u32, read: u32) {
        self.derived_edges.push(DerivedEdge {
            to: self.graph.node(read).source,
            from: write,
            round: self.derived_edges.len() as u32 + 1,
            reason: EdgeReason::WriteDependency(read),
        });
    }

    /// Checks the saturated order for cycles. All nodes on a cycle have the same `first_successor`.
    fn check_acyclic(&mut self) -> Result<(), ViewError> {
        let (start, end) = self.graph.session_range(self.session);
        let has_no_derived_edges = self.derived_edges.is_empty();
        let edge_count = self.derived_edges.len();
        for read in start..end {
            let node = self.graph.node(read);
            if !node.is_read()
                || node.source == INITIAL
                || has_no_derived_edges && !self.is_contested(read)
            {
                continue;
            }
            let first = self.first_successor[node.source as usize];
            // Without derived edges, every node that has the same `first_successor` as the observed
            // write already precedes that write.
            let first_observer = self.graph.node(start + first - 1);
            if has_no_derived_edges
                && first_observer.source == node.source
                && !first_observer.is_write
            {
                continue;
            }
            for group in self.writes.groups(node.key) {
                let write = self.last_write_before(group, read - start + 1, read);
                let has_same_first = |write: &u32| self.first_successor[*write as usize] == first;
                if let Some(write) = write
                    .filter(|write| *write != node.source)
                    .filter(has_same_first)
                {
                    self.add_write_dependency(write, read);
                }
            }
        }
        let reader = self.contested.is_none().then_some(self.session);
        let has_cycle = self.derived_edges.len() > edge_count
            && PartialOrder::new(self.graph, reader, self.derived_edges.clone(), self.budget)
                .has_cycle(self.first_successor);
        if has_cycle {
            Err(ViewError::Cycle)
        } else {
            Ok(())
        }
    }

    fn explain(self, failure: ViewError) -> Option<(AnomalyKind, Vec<WitnessStep>)> {
        let reader = self.contested.is_none().then_some(self.session);
        let order = PartialOrder::new(self.graph, reader, self.derived_edges, self.budget);
        match failure {
            ViewError::Exhausted(_) => None,
            ViewError::Cycle => order
                .find_cycle()
                .map(|steps| (AnomalyKind::OrderCycle, steps)),
            ViewError::StaleInitialRead { read, write } => {
                let path = order.shortest_path(write, read, NONE).unwrap_or_default();
                let mut steps = order.explain(&path);
                steps.extend(reads_from_step(self.graph, read));
                steps.push(WitnessStep::StaleRead {
                    read: self.graph.node(read).op,
                    newer: self.graph.node(write).op,
                });
                Some((AnomalyKind::StaleRead, steps))
            }
        }
    }
}
