//! Witnesses of a violated level: a few operations, and what makes each come before another.

use super::dependency_graph::{DependencyGraph, INITIAL, NONE, UnwrittenRead};
use super::input::{Access, SessionOp};
use crate::budget::Exhausted;
use crate::words::counted;

/// Operations that violate a level, independent of the rest of the history.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Witness<V> {
    /// The anomaly.
    pub flaw: LevelAnomaly,
    /// The operations, by number, in the order of the steps.
    pub ops: Vec<u32>,
    /// How they contradict each other.
    pub steps: Vec<Step>,
    /// A history that violates the level by itself: these operations, and the writes that they read
    /// from. An update of which only the write matters is there as a write.
    pub proof: Vec<SessionOp<V>>,
}

/// The anomaly that violates a level, if there is one, or why the check is undecided.
pub(super) type Flawed = Result<Option<(LevelAnomaly, Vec<Step>)>, Exhausted>;

/// Anomalies that violate a level.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum LevelAnomaly {
    /// A value was read that was never written.
    ThinAir,
    /// A value was read whose write was aborted (Adya's G1a).
    AbortedRead,
    /// A value was read before the invocation of its write.
    FutureRead,
    /// A value was read that had been overwritten before.
    StaleRead,
    /// The required order has a cycle.
    Cycle,
    /// There is no order: all were tried.
    NoOrder,
    /// Sessions ended with different values.
    Disagreement,
    /// An anomaly found by the rule for registers.
    Register(crate::rules::Kind),
}

impl LevelAnomaly {
    /// The name in reports.
    #[must_use]
    pub fn word(self) -> &'static str {
        match self {
            Self::ThinAir => "thin-air-read",
            Self::AbortedRead => "aborted-read",
            Self::FutureRead => "future-read",
            Self::StaleRead => "stale-read",
            Self::Cycle => "order-cycle",
            Self::NoOrder => "no-order",
            Self::Disagreement => "disagreement",
            Self::Register(kind) => kind.word(),
        }
    }
}

/// A step of a contradiction. Operations are identified by their numbers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Step {
    /// The value that was read was never written.
    NeverWritten {
        /// The read.
        read: u32,
    },
    /// The write of the value that was read was aborted.
    Aborted {
        /// The read.
        read: u32,
        /// The write.
        write: u32,
    },
    /// A read found the initial value.
    FoundInitial {
        /// The read.
        read: u32,
    },
    /// Reads-from: a read found the value of a write.
    ReadFrom {
        /// The write.
        write: u32,
        /// The read.
        read: u32,
    },
    /// Session order.
    Session {
        /// The operation invoked first.
        first: u32,
        /// The operation invoked later.
        then: u32,
    },
    /// Real-time order.
    RealTime {
        /// The operation that returned before the other was invoked.
        first: u32,
        /// The operation invoked then.
        then: u32,
    },
    /// Write dependency: a write comes before another, because a read after both found the other.
    Overwritten {
        /// The write that must have been overwritten.
        older: u32,
        /// The write that was found.
        newer: u32,
        /// The read.
        read: u32,
    },
    /// Anti-dependency: a read comes before a write that overwrote the value it found.
    NotYet {
        /// The read.
        read: u32,
        /// The write that overwrote the value.
        write: u32,
    },
    /// A read comes after a write, and found an older value.
    Stale {
        /// The read.
        read: u32,
        /// The write that it should have found, or a newer one.
        newer: u32,
    },
    /// An operation comes before itself.
    Cycle {
        /// The operation.
        op: u32,
    },
    /// The last reads of two sessions differ.
    Disagree {
        /// The last read of a session.
        one: u32,
        /// The last read of another one.
        other: u32,
    },
    /// All orders of the operations were tried.
    NoOrder {
        /// Number of operations.
        count: u32,
    },
}

impl Step {
    /// The step as a sentence that starts in lower case. `name` returns the name of an operation
    /// ("op 7"), and `describe` a clause about it ("op 7 read 5").
    pub fn sentence(
        &self,
        name: impl Fn(u32) -> String,
        describe: impl Fn(u32) -> String,
    ) -> String {
        match *self {
            Self::NeverWritten { read } => format!(
                "{}, but the value it observed was never written.",
                describe(read)
            ),
            Self::Aborted { read, write } => format!(
                "{}, but that value came from a failed write ({}).",
                describe(read),
                name(write)
            ),
            Self::FoundInitial { read } => format!("{} observed the initial value.", name(read)),
            Self::ReadFrom { write, read } => format!(
                "{}, and {} observed that write.",
                describe(write),
                name(read)
            ),
            Self::Session { first, then } => format!(
                "{}, and then {} in the same session.",
                describe(first),
                describe(then)
            ),
            Self::RealTime { first, then } => format!(
                "{} and completed before {} started.",
                describe(first),
                name(then)
            ),
            Self::Overwritten { older, newer, read } => {
                let [older, newer, read] = [older, newer, read].map(name);
                format!(
                    "{read} comes after {older} but observed {newer}, so {older} must come before \
                     {newer}."
                )
            }
            Self::NotYet { read, write } => {
                let [read, write] = [read, write].map(name);
                format!(
                    "{read} must come before {write}, which overwrote the value that {read} \
                    observed."
                )
            }
            Self::Stale { read, newer } => format!(
                "{}, although it comes after a newer write ({}).",
                describe(read),
                describe(newer)
            ),
            Self::Cycle { op } => format!("{} would have to come before itself.", name(op)),
            Self::Disagree { one, other } => format!(
                "after writes had stopped, two sessions ended with different values: {}, but {}.",
                describe(one),
                describe(other)
            ),
            Self::NoOrder { count } => format!(
                "no ordering of {} can explain the results.",
                counted(count as usize, "operation")
            ),
        }
    }

    /// The operations of the step, and whether the value matters that each one read.
    fn ops(&self) -> [Option<(u32, bool)>; 3] {
        let one = |a| [Some(a), None, None];
        let two = |a, b| [Some(a), Some(b), None];
        match *self {
            Self::NeverWritten { read } | Self::FoundInitial { read } => one((read, true)),
            Self::Aborted { read, write } | Self::ReadFrom { write, read } => {
                two((write, false), (read, true))
            }
            Self::Session { first, then } | Self::RealTime { first, then } => {
                two((first, false), (then, false))
            }
            Self::Overwritten { older, newer, read } => [
                Some((older, false)),
                Some((newer, false)),
                Some((read, true)),
            ],
            Self::NotYet { read, write } => two((read, true), (write, false)),
            Self::Stale { read, newer } => two((read, true), (newer, false)),
            Self::Cycle { op } => one((op, false)),
            Self::Disagree { one, other } => two((one, true), (other, true)),
            Self::NoOrder { .. } => [None; 3],
        }
    }
}

/// A witness of these steps.
pub(super) fn witness<V: Copy + Eq>(
    ops: &[SessionOp<V>],
    graph: &DependencyGraph,
    flaw: LevelAnomaly,
    mut steps: Vec<Step>,
) -> Witness<V> {
    let mut known = rustc_hash::FxHashSet::default();
    steps.retain(|step| known.insert(*step));
    let mut concerned: Vec<(u32, bool)> = Vec::new();
    for (op, reads) in steps.iter().flat_map(Step::ops).flatten() {
        match concerned.iter_mut().find(|(known, _)| *known == op) {
            Some((_, known)) => *known |= reads,
            None => concerned.push((op, reads)),
        }
    }
    let numbers = concerned.iter().map(|(op, _)| *op).collect();
    complete(ops, graph, &mut concerned);
    concerned.sort_unstable_by_key(|(op, _)| ops[*op as usize].timed.call);
    let proof = concerned.iter().map(|(op, reads)| {
        let mut op = ops[*op as usize];
        if let (false, Some(written)) = (*reads, op.timed.op.written()) {
            op.timed.op = Access::Write(written);
        }
        op
    });
    Witness {
        flaw,
        ops: numbers,
        steps,
        proof: proof.collect(),
    }
}

/// The witness of a thin-air or aborted read.
pub(super) fn unwritten_read<V: Copy + Eq>(
    ops: &[SessionOp<V>],
    unwritten: &UnwrittenRead,
) -> Witness<V> {
    let mut steps: Vec<Step> = Vec::new();
    for pair in unwritten.ops.windows(2) {
        let (read, write) = (pair[0], pair[1]);
        steps.push(Step::ReadFrom { write, read });
    }
    steps.extend(unwritten.ops.last().map(|read| match unwritten.aborted {
        Some(write) => Step::Aborted { read: *read, write },
        None => Step::NeverWritten { read: *read },
    }));
    let flaw = match unwritten.aborted {
        Some(_) => LevelAnomaly::AbortedRead,
        None => LevelAnomaly::ThinAir,
    };
    let mut all: Vec<u32> = unwritten
        .ops
        .iter()
        .copied()
        .chain(unwritten.aborted)
        .collect();
    all.sort_unstable_by_key(|op| ops[*op as usize].timed.call);
    Witness {
        flaw,
        ops: unwritten
            .ops
            .iter()
            .copied()
            .chain(unwritten.aborted)
            .collect(),
        steps,
        proof: all.iter().map(|op| ops[*op as usize]).collect(),
    }
}

/// Adds missing operations: the write of each value that was read, and a read of each indeterminate
/// write.
fn complete<V: Copy + Eq>(
    ops: &[SessionOp<V>],
    graph: &DependencyGraph,
    concerned: &mut Vec<(u32, bool)>,
) {
    let mut at = 0;
    while let Some(&(op, reads)) = concerned.get(at) {
        at += 1;
        let place = graph.node_of[op as usize];
        if place == NONE {
            continue;
        }
        let node = *graph.node(place);
        let is_read = matches!(ops[op as usize].timed.op, Access::Read(_));
        if node.from < INITIAL && (reads || is_read) {
            let write = graph.node(node.from).op;
            if concerned.iter().all(|(known, _)| *known != write) {
                concerned.push((write, false));
            }
        }
        if node.is_indeterminate {
            let readers = || graph.nodes.iter().filter(|reader| reader.from == place);
            let is_listed = |reader: u32| concerned.contains(&(reader, true));
            if !readers().any(|reader| is_listed(reader.op)) {
                let reader = readers()
                    .min_by_key(|reader| reader.is_indeterminate)
                    .map(|node| node.op);
                concerned.retain(|(known, _)| Some(*known) != reader);
                concerned.extend(reader.map(|reader| (reader, true)));
                at = 0;
            }
        }
    }
}

/// The reads-from edge of a node, as a step.
pub(super) fn reads_from(graph: &DependencyGraph, node: u32) -> Option<Step> {
    let reader = graph.node(node);
    let read = reader.op;
    match reader.from {
        NONE => None,
        INITIAL => Some(Step::FoundInitial { read }),
        from => Some(Step::ReadFrom {
            write: graph.node(from).op,
            read,
        }),
    }
}
