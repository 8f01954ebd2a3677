//! Witnesses of consistency violations: a few operations and the ordering constraints between them.

use super::dependency_graph::{DependencyGraph, INITIAL, NONE, UnwrittenRead};
use super::input::{Access, SessionOp};
use crate::budget::Exhausted;
use crate::formatting::pluralize;
use crate::report::{AnomalyKind, Edge, Relation};

/// A set of operations that violates a consistency level regardless of the rest of the history.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Witness<V> {
    /// The type of anomaly.
    pub anomaly: AnomalyKind,
    /// The indices of the operations involved, in the order in which the steps mention them.
    pub ops: Vec<u32>,
    /// The steps that lead to the contradiction.
    pub steps: Vec<WitnessStep>,
    /// A self-contained history that violates the level: these operations and the writes that they
    /// read from. An update appears as a plain write if the value that it read is irrelevant.
    pub subhistory: Vec<SessionOp<V>>,
}

/// The result of checking a level: the anomaly and its explanation, `None` if the level holds, or
/// an error if the budget ran out.
pub(super) type LevelCheckResult = Result<Option<(AnomalyKind, Vec<WitnessStep>)>, Exhausted>;

/// One step in the explanation of a violation. Operations are identified by their indices in the
/// history.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum WitnessStep {
    /// A read returned a value that was never written.
    ThinAirRead {
        /// The read.
        read: u32,
    },
    /// A read returned the value of an aborted write.
    AbortedRead {
        /// The read.
        read: u32,
        /// The write.
        write: u32,
    },
    /// A read returned the initial value.
    InitialRead {
        /// The read.
        read: u32,
    },
    /// A read returned the value of a write.
    ReadsFrom {
        /// The write.
        write: u32,
        /// The read.
        read: u32,
    },
    /// One operation precedes another in the same session.
    SessionOrder {
        /// The operation invoked first.
        first: u32,
        /// The operation invoked later.
        then: u32,
    },
    /// One operation precedes another in real time.
    RealTimeOrder {
        /// The operation that completed before the other was invoked.
        first: u32,
        /// The operation invoked later.
        then: u32,
    },
    /// `older` precedes `newer`, because a read that follows both writes observed `newer`.
    WriteDependency {
        /// The write that must have been overwritten.
        older: u32,
        /// The write that the read observed.
        newer: u32,
        /// The read.
        read: u32,
    },
    /// A read precedes the write that overwrote the value it returned.
    AntiDependency {
        /// The read.
        read: u32,
        /// The write that overwrote the value.
        write: u32,
    },
    /// A read follows a write but returned an older value.
    StaleRead {
        /// The read.
        read: u32,
        /// The write that the read missed.
        newer: u32,
    },
    /// An operation would have to precede itself.
    Cycle {
        /// The operation.
        op: u32,
    },
    /// The final reads of two sessions returned different values.
    Disagreement {
        /// The final read of one session.
        one: u32,
        /// The final read of the other session.
        other: u32,
    },
    /// An exhaustive search found no valid order of the operations.
    NoOrder {
        /// The number of operations searched.
        count: u32,
    },
}

impl WitnessStep {
    /// Formats the step as a sentence that starts in lowercase.
    ///
    /// `name` returns the name of an operation ("op 7"), and `describe` returns a clause about it
    /// ("op 7 read 5").
    pub fn message(
        &self,
        name: impl Fn(u32) -> String,
        describe: impl Fn(u32) -> String,
    ) -> String {
        match *self {
            Self::ThinAirRead { read } => format!(
                "{}, but the value it observed was never written.",
                describe(read)
            ),
            Self::AbortedRead { read, write } => format!(
                "{}, but that value came from a failed write ({}).",
                describe(read),
                name(write)
            ),
            Self::InitialRead { read } => format!("{} observed the initial value.", name(read)),
            Self::ReadsFrom { write, read } => format!(
                "{}, and {} observed that write.",
                describe(write),
                name(read)
            ),
            Self::SessionOrder { first, then } => format!(
                "{}, and then {} in the same session.",
                describe(first),
                describe(then)
            ),
            Self::RealTimeOrder { first, then } => format!(
                "{} and completed before {} started.",
                describe(first),
                name(then)
            ),
            Self::WriteDependency { older, newer, read } => {
                let [older, newer, read] = [older, newer, read].map(name);
                format!(
                    "{read} comes after {older} but observed {newer}, so {older} must come before \
                     {newer}."
                )
            }
            Self::AntiDependency { read, write } => {
                let [read, write] = [read, write].map(name);
                format!(
                    "{read} must come before {write}, which overwrote the value that {read} \
                    observed."
                )
            }
            Self::StaleRead { read, newer } => format!(
                "{}, although it comes after a newer write ({}).",
                describe(read),
                describe(newer)
            ),
            Self::Cycle { op } => format!("{} would have to come before itself.", name(op)),
            Self::Disagreement { one, other } => format!(
                "after writes had stopped, two sessions ended with different values: {}, but {}.",
                describe(one),
                describe(other)
            ),
            Self::NoOrder { count } => format!(
                "no ordering of {} can explain the results.",
                pluralize(count as usize, "operation")
            ),
        }
    }

    /// Returns the ordering of two operations that the step states, if it states one.
    #[must_use]
    pub fn edge(&self) -> Option<Edge<u32>> {
        let (from, relation, to) = match *self {
            Self::ReadsFrom { write, read } | Self::AbortedRead { read, write } => {
                (write, Relation::WriteRead, read)
            }
            Self::SessionOrder { first, then } => (first, Relation::Process, then),
            Self::RealTimeOrder { first, then } => (first, Relation::RealTime, then),
            Self::WriteDependency { older, newer, .. } => (older, Relation::WriteWrite, newer),
            Self::AntiDependency { read, write } | Self::StaleRead { read, newer: write } => {
                (read, Relation::ReadWrite, write)
            }
            Self::ThinAirRead { .. }
            | Self::InitialRead { .. }
            | Self::Cycle { .. }
            | Self::Disagreement { .. }
            | Self::NoOrder { .. } => return None,
        };
        Some(Edge { from, relation, to })
    }

    /// Returns the operations in the step as `(index in the history, uses_read)`. `uses_read` is
    /// `true` if the step depends on the value that the operation read.
    fn involved_ops(&self) -> [Option<(u32, bool)>; 3] {
        let one = |a| [Some(a), None, None];
        let two = |a, b| [Some(a), Some(b), None];
        match *self {
            Self::ThinAirRead { read } | Self::InitialRead { read } => one((read, true)),
            Self::AbortedRead { read, write } | Self::ReadsFrom { write, read } => {
                two((write, false), (read, true))
            }
            Self::SessionOrder { first, then } | Self::RealTimeOrder { first, then } => {
                two((first, false), (then, false))
            }
            Self::WriteDependency { older, newer, read } => [
                Some((older, false)),
                Some((newer, false)),
                Some((read, true)),
            ],
            Self::AntiDependency { read, write } => two((read, true), (write, false)),
            Self::StaleRead { read, newer } => two((read, true), (newer, false)),
            Self::Cycle { op } => one((op, false)),
            Self::Disagreement { one, other } => two((one, true), (other, true)),
            Self::NoOrder { .. } => [None; 3],
        }
    }
}

/// Builds a witness from `steps`, dropping duplicate steps.
pub(super) fn build_witness<V: Copy + Eq>(
    ops: &[SessionOp<V>],
    graph: &DependencyGraph,
    anomaly: AnomalyKind,
    mut steps: Vec<WitnessStep>,
) -> Witness<V> {
    let mut seen = rustc_hash::FxHashSet::default();
    steps.retain(|step| seen.insert(*step));
    let mut involved: Vec<(u32, bool)> = Vec::new();
    for (op, reads) in steps.iter().flat_map(WitnessStep::involved_ops).flatten() {
        match involved.iter_mut().find(|(known, _)| *known == op) {
            Some((_, known)) => *known |= reads,
            None => involved.push((op, reads)),
        }
    }
    let indices = involved.iter().map(|(op, _)| *op).collect();
    add_dependencies(ops, graph, &mut involved);
    involved.sort_unstable_by_key(|(op, _)| ops[*op as usize].timed.call);
    let subhistory = involved.iter().map(|(op, reads)| {
        let mut op = ops[*op as usize];
        if let (false, Some(written)) = (*reads, op.timed.op.written_value()) {
            op.timed.op = Access::Write(written);
        }
        op
    });
    Witness {
        anomaly,
        ops: indices,
        steps,
        subhistory: subhistory.collect(),
    }
}

/// Builds the witness of a thin-air or aborted read.
pub(super) fn unwritten_read_witness<V: Copy + Eq>(
    ops: &[SessionOp<V>],
    unwritten: &UnwrittenRead,
) -> Witness<V> {
    let mut steps: Vec<WitnessStep> = Vec::new();
    for pair in unwritten.ops.windows(2) {
        let (read, write) = (pair[0], pair[1]);
        steps.push(WitnessStep::ReadsFrom { write, read });
    }
    steps.extend(unwritten.ops.last().map(|read| match unwritten.aborted {
        Some(write) => WitnessStep::AbortedRead { read: *read, write },
        None => WitnessStep::ThinAirRead { read: *read },
    }));
    let anomaly = match unwritten.aborted {
        Some(_) => AnomalyKind::AbortedRead,
        None => AnomalyKind::ThinAirRead,
    };
    let mut all: Vec<u32> = unwritten
        .ops
        .iter()
        .copied()
        .chain(unwritten.aborted)
        .collect();
    all.sort_unstable_by_key(|op| ops[*op as usize].timed.call);
    Witness {
        anomaly,
        ops: unwritten
            .ops
            .iter()
            .copied()
            .chain(unwritten.aborted)
            .collect(),
        steps,
        subhistory: all.iter().map(|op| ops[*op as usize]).collect(),
    }
}

/// Makes a witness self-contained by adding the write of each value that was read, and one reader
/// of each indeterminate write. The entries of `involved` have the form that
/// `WitnessStep::involved_ops` returns.
fn add_dependencies<V: Copy + Eq>(
    ops: &[SessionOp<V>],
    graph: &DependencyGraph,
    involved: &mut Vec<(u32, bool)>,
) {
    let mut at = 0;
    while let Some(&(op, reads)) = involved.get(at) {
        at += 1;
        let node_index = graph.node_by_op[op as usize];
        if node_index == NONE {
            continue;
        }
        let node = *graph.node(node_index);
        let is_read = matches!(ops[op as usize].timed.op, Access::Read(_));
        if node.source < INITIAL && (reads || is_read) {
            let write = graph.node(node.source).op;
            if involved.iter().all(|(known, _)| *known != write) {
                involved.push((write, false));
            }
        }
        if node.is_indeterminate {
            let readers = || {
                graph
                    .nodes
                    .iter()
                    .filter(|reader| reader.source == node_index)
            };
            let is_listed = |reader: u32| involved.contains(&(reader, true));
            if !readers().any(|reader| is_listed(reader.op)) {
                let reader = readers()
                    .min_by_key(|reader| reader.is_indeterminate)
                    .map(|node| node.op);
                involved.retain(|(known, _)| Some(*known) != reader);
                involved.extend(reader.map(|reader| (reader, true)));
                at = 0;
            }
        }
    }
}

/// Returns the reads-from edge of `node` as a step, or `None` if the node does not read.
pub(super) fn reads_from_step(graph: &DependencyGraph, node: u32) -> Option<WitnessStep> {
    let reader = graph.node(node);
    let read = reader.op;
    match reader.source {
        NONE => None,
        INITIAL => Some(WitnessStep::InitialRead { read }),
        from => Some(WitnessStep::ReadsFrom {
            write: graph.node(from).op,
            read,
        }),
    }
}
