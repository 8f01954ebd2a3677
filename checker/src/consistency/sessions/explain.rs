//! Builds the steps that explain a violation of a session guarantee.

use crate::consistency::dependency_graph::{DependencyGraph, INITIAL};
use crate::consistency::witness::{WitnessStep, push_reads_from};

/// A write, and a read that observed it or a later write of its session. Both fields are nodes.
#[derive(Clone, Copy)]
pub(super) struct VisibleWrite {
    pub(super) write: u32,
    pub(super) observer: u32,
}

impl VisibleWrite {
    /// Returns the write that `observer` itself read.
    pub(super) fn read_by(graph: &DependencyGraph, observer: u32) -> Self {
        Self {
            write: graph.node(observer).source,
            observer,
        }
    }
}

/// Returns whether `older` is the initial value and `newer` is not, or one session wrote both in
/// this order.
pub(super) fn is_older(graph: &DependencyGraph, older: u32, newer: u32) -> bool {
    if newer == INITIAL {
        return false;
    }
    if older == INITIAL {
        return true;
    }

    let writer = graph.node(older);
    !writer.is_indeterminate
        && writer.session == graph.node(newer).session
        && graph.rank(older) < graph.rank(newer)
}

/// Returns the steps that show that `read` missed a `newer` write that its session had to see.
pub(super) fn explain_missed_write(
    graph: &DependencyGraph,
    read: u32,
    newer: VisibleWrite,
) -> Vec<WitnessStep> {
    let mut steps = StepBuilder::new(graph);
    steps.session_order(graph.node(read).source, newer.write);
    steps.visible_through(newer.write, newer.observer);
    steps.session_order(newer.observer, read);
    steps.stale_read(read, newer.write)
}

/// Returns the steps of a writes-follow-reads violation by `read`, if there is one.
///
/// `observer` is an earlier read in the session of `read`. It observed a write by a session that
/// had first performed the read `cause`. `overwrite`, if any, is a write to the key of `read` that
/// the writer's session made after `cause`.
pub(super) fn explain_missed_cause(
    graph: &DependencyGraph,
    read: u32,
    cause: u32,
    observer: u32,
    overwrite: Option<VisibleWrite>,
) -> Option<Vec<WitnessStep>> {
    let source = graph.node(read).source;
    let cause_source = graph.node(cause).source;
    let mut steps = StepBuilder::new(graph);

    if is_older(graph, source, cause_source) {
        steps.visible_through(source, cause);
        steps.visible_through(cause, observer);
        steps.session_order(observer, read);
        return Some(steps.stale_read(read, cause_source));
    }

    if source != cause_source {
        return None;
    }
    let overwrite = overwrite?;
    steps.reads_from(cause);
    steps.session_order(cause, overwrite.write);
    steps.visible_through(overwrite.write, overwrite.observer);
    steps.session_order(overwrite.observer, read);
    Some(steps.stale_read(read, overwrite.write))
}

/// Builds the steps of a violation.
pub(super) struct StepBuilder<'a> {
    graph: &'a DependencyGraph,
    steps: Vec<WitnessStep>,
}

impl<'a> StepBuilder<'a> {
    pub(super) fn new(graph: &'a DependencyGraph) -> Self {
        let steps = Vec::new();
        Self { graph, steps }
    }

    /// States that `first` precedes `then`, unless they are equal or one is the initial value.
    pub(super) fn session_order(&mut self, first: u32, then: u32) {
        if first != then && first < INITIAL && then < INITIAL {
            self.steps.push(WitnessStep::SessionOrder {
                first: self.graph.node(first).op,
                then: self.graph.node(then).op,
            });
        }
    }

    /// States which write `read` observed.
    pub(super) fn reads_from(&mut self, read: u32) {
        push_reads_from(&mut self.steps, self.graph, read);
    }

    /// States that `observer` read from `node` or from a later write of its session.
    pub(super) fn visible_through(&mut self, node: u32, observer: u32) {
        self.session_order(node, self.graph.node(observer).source);
        self.reads_from(observer);
    }

    /// Concludes that the read `id` missed the write `newer`, and returns all steps.
    pub(super) fn stale_read(mut self, id: u32, newer: u32) -> Vec<WitnessStep> {
        self.reads_from(id);

        let read = self.graph.node(id).op;
        let conclusion = match newer {
            INITIAL => WitnessStep::InitialRead { read },
            _ => WitnessStep::StaleRead {
                read,
                newer: self.graph.node(newer).op,
            },
        };
        self.steps.push(conclusion);
        self.steps
    }
}
