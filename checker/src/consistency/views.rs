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

use std::ops::Range;

use super::dependency_graph::{DependencyGraph, INITIAL, NONE, Node, counts_to_starts};
use super::order::{DerivedEdge, EdgeReason, PartialOrder};
use super::witness::{WitnessStep, push_reads_from};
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
    let mut first_successor = vec![NONE; graph.nodes.len()];
    for session in 0..graph.session_count() {
        let Range { start, end } = graph.session_range(session);
        if let Some(contested) = contested
            && !contested[start as usize..end as usize].contains(&true)
        {
            continue;
        }

        first_successor.fill(NONE);
        let mut view = View {
            graph,
            writes: &writes,
            session,
            contested,
            first_successor: &mut first_successor,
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
        let writes = graph.writes_by_key();
        let mut key_starts = vec![0; graph.key_count as usize + 1];
        let mut group_starts = Vec::new();

        let mut previous: Option<&Node> = None;
        for (index, &write) in (0..).zip(&writes) {
            let node = graph.node(write);
            let continues_group = previous.is_some_and(|previous| {
                previous.key == node.key
                    && previous.session == node.session
                    && !node.is_indeterminate
            });
            if !continues_group {
                group_starts.push(index);
                key_starts[node.key as usize + 1] += 1;
            }
            previous = Some(node);
        }
        group_starts.push(writes.len() as u32);
        counts_to_starts(&mut key_starts);

        Self {
            key_starts,
            group_starts,
            writes,
        }
    }

    /// Returns the number of write groups for `key`.
    fn group_count(&self, key: u32) -> usize {
        (self.key_starts[key as usize + 1] - self.key_starts[key as usize]) as usize
    }

    /// Returns the writes of `key`, one slice per group.
    fn groups(&self, key: u32) -> impl Iterator<Item = &[u32]> {
        let first_group = self.key_starts[key as usize] as usize;
        let end_group = self.key_starts[key as usize + 1] as usize;
        self.group_starts[first_group..=end_group]
            .array_windows()
            .map(|&[start, end]| &self.writes[start as usize..end as usize])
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
        match self.budget.spend(steps as u64, 0) {
            Some(exhausted) => Err(ViewError::Exhausted(exhausted)),
            None => Ok(()),
        }
    }

    /// Returns the only session whose reads-from edges count, which is this one for PRAM.
    fn reader_session(&self) -> Option<u32> {
        self.contested.is_none().then_some(self.session)
    }

    fn build(&mut self) -> Result<(), ViewError> {
        // Every session may visit the whole graph, so charge for that up front.
        self.try_spend(self.first_successor.len() / NODES_PER_STEP)?;

        let nodes = self.graph.session_range(self.session);
        for (position, id) in (1..).zip(nodes.clone()) {
            self.first_successor[id as usize] = position;
        }
        for (position, id) in (1..).zip(nodes) {
            let source = self.graph.node(id).source;
            if source < INITIAL {
                self.order_before(source, position)?;
            }
        }

        let mut is_changed = true;
        while is_changed {
            is_changed = self.saturate_once()?;
        }
        self.check_acyclic()
    }

    /// Orders `write` and all its predecessors before the session's operation at `position`,
    /// counting from 1.
    fn order_before(&mut self, write: u32, position: u32) -> Result<(), ViewError> {
        let mut stack = vec![write];
        while let Some(mut id) = stack.pop() {
            while id != NONE {
                let first_successor = &mut self.first_successor[id as usize];
                let node = self.graph.node(id);
                let is_own = node.session == self.session && !node.is_indeterminate;
                if is_own && *first_successor >= position {
                    return Err(ViewError::Cycle);
                }
                if *first_successor <= position {
                    break;
                }

                *first_successor = position;
                if self.contested.is_some() && node.source < INITIAL {
                    stack.push(node.source);
                }
                id = node.prev;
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
        let mut is_changed = false;
        for (position, read) in (1..).zip(self.graph.session_range(self.session)) {
            let node = self.graph.node(read);
            if !node.is_read() || (self.derived_edges.is_empty() && !self.is_contested(read)) {
                continue;
            }

            self.try_spend(self.writes.group_count(node.key))?;
            for group in self.writes.groups(node.key) {
                let Some(write) = self.last_write_before(group, position, read) else {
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

    /// Returns the last write in `group` that precedes `read`, which is at `position` in the
    /// session.
    fn last_write_before(&self, group: &[u32], position: u32, read: u32) -> Option<u32> {
        let earlier_count = group.partition_point(|&write| {
            self.first_successor[write as usize] <= position && write != read
        });
        group[..earlier_count].last().copied()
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
        let Range { start, end } = self.graph.session_range(self.session);
        let has_no_derived_edges = self.derived_edges.is_empty();
        let edge_count = self.derived_edges.len();

        for (position, read) in (1..).zip(start..end) {
            let node = self.graph.node(read);
            if !node.is_read() || node.source == INITIAL {
                continue;
            }
            if has_no_derived_edges && !self.is_contested(read) {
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
                if let Some(write) = self.last_write_before(group, position, read)
                    && write != node.source
                    && self.first_successor[write as usize] == first
                {
                    self.add_write_dependency(write, read);
                }
            }
        }

        if self.derived_edges.len() == edge_count {
            return Ok(());
        }
        let edges = self.derived_edges.clone();
        let order = PartialOrder::new(self.graph, self.reader_session(), edges, self.budget);
        if order.has_cycle(self.first_successor) {
            Err(ViewError::Cycle)
        } else {
            Ok(())
        }
    }

    fn explain(self, failure: ViewError) -> Option<(AnomalyKind, Vec<WitnessStep>)> {
        let reader = self.reader_session();
        let order = PartialOrder::new(self.graph, reader, self.derived_edges, self.budget);
        match failure {
            ViewError::Exhausted(_) => None,
            ViewError::Cycle => order.find_cycle_violation(),
            ViewError::StaleInitialRead { read, write } => {
                let path = order.shortest_path(write, read, NONE).unwrap_or_default();
                let mut steps = order.explain(&path);
                push_reads_from(&mut steps, self.graph, read);
                steps.push(WitnessStep::StaleRead {
                    read: self.graph.node(read).op,
                    newer: self.graph.node(write).op,
                });
                Some((AnomalyKind::StaleRead, steps))
            }
        }
    }
}
