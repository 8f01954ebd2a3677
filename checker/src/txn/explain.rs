//! Turns cycles into anomalies, with one sentence per edge.

use super::atomic::FracturedRead;
use super::cycle::{Class, Cycle, Dependency, Shape};
use super::findings::new_anomaly;
use super::graph::Link;
use super::reasons::Reason;
use super::solver::{Assumption, Contradiction};
use super::transactions::{INITIAL, Transactions, TxnId};
use crate::formatting::{format_list, format_truncated_list};
use crate::history::Val;
use crate::linearizability::explainer::capitalize;
use crate::report::{Anomaly, AnomalyKind, Edge, Step};

/// The number of edges that are explained. The rest of a longer cycle is only counted.
const MAX_EDGES: usize = 100;
/// The number of transactions that a summary names, and of edges that a premise lists.
const MAX_LISTED: usize = 5;

/// Collects the steps and the transactions of one explanation.
pub(super) struct Explanation<'a> {
    txns: &'a Transactions<'a>,
    assumptions: &'a [Assumption],
    steps: Vec<Step<u32>>,
    /// The transactions that the steps rely on.
    evidence: Vec<TxnId>,
}

impl<'a> Explanation<'a> {
    fn new(txns: &'a Transactions<'a>, assumptions: &'a [Assumption]) -> Self {
        let (steps, evidence) = (Vec::new(), Vec::new());
        Self {
            txns,
            assumptions,
            steps,
            evidence,
        }
    }

    /// Explains a cycle that exists under every version order.
    pub(super) fn of_cycle(txns: &'a Transactions<'a>, cycle: &Cycle) -> Anomaly<u32> {
        let kind = cycle.class().kind();
        Self::new(txns, &[]).explain_cycle(kind, &shorten(txns, cycle), "")
    }

    /// Explains why every version order has a cycle.
    pub(super) fn of_contradiction(
        txns: &'a Transactions<'a>,
        kind: AnomalyKind,
        proof: &'a Contradiction,
    ) -> Anomaly<u32> {
        let mut explanation = Self::new(txns, &proof.assumptions);
        let cycles = proof.cycles();
        for edge in cycles.iter().flat_map(|cycle| &cycle.0) {
            let reason = explanation.reason(*edge);
            explanation
                .evidence
                .extend(reason.evidence.into_iter().chain([edge.from]));
        }
        let suffix = if cycles.len() > 1 {
            " Any other order of the writes has a cycle too."
        } else {
            ""
        };
        explanation.explain_cycle(kind, &shorten(txns, &proof.cycle), suffix)
    }

    pub(super) fn of_fractured_read(
        txns: &'a Transactions<'a>,
        found: &FracturedRead,
    ) -> Anomaly<u32> {
        let mut explanation = Self::new(txns, &[]);
        let (read, write) = (found.broken.read, found.broken.write);
        let (reader, writer) = (read.txn, txns.write(write).txn);
        let edge = |from, link, to| Dependency {
            from,
            link,
            to,
            assumption: None,
        };
        let seen = edge(writer, Link::WriteRead, reader);
        explanation.push_step(seen, explanation.reason(seen));
        let missed = txns.describe_read_write(read, write);
        explanation.push_step(edge(reader, Link::ReadWrite, writer), missed);
        let clauses = found.path.iter().map(|edge| {
            explanation.evidence.push(edge.from);
            let Some(other) = edge.assumption.map(|id| found.obligations[id as usize]) else {
                return explanation.reason(*edge).clause;
            };
            explanation.evidence.push(other.read.txn);
            let order = txns.describe_write_write(other.write, other.read.version);
            format!(
                "{order} ({} saw both transactions)",
                txns.label(other.read.txn)
            )
        });
        let clauses: Vec<String> = clauses.collect();
        if !clauses.is_empty() {
            let [older, newer] = [read.version, write].map(|it| txns.format_write(it));
            let text = format!("{older} is older than {newer}, because {}.", join(clauses));
            explanation.steps.push(text.into());
        }
        let (one, other) = (txns.label(reader), txns.label(writer));
        let summary = format!("{one} saw one write of {other}, but missed another.");
        explanation.finish(AnomalyKind::FracturedRead, &[reader, writer], summary)
    }

    fn explain_cycle(mut self, kind: AnomalyKind, cycle: &Cycle, suffix: &str) -> Anomaly<u32> {
        let shown = &cycle.0[..cycle.0.len().min(MAX_EDGES)];
        for edge in shown {
            self.push_step(*edge, self.reason(*edge));
            self.steps.extend(self.premise(*edge).map(Step::from));
        }
        if let Some(next) = cycle.0.get(MAX_EDGES) {
            let (count, [from, to]) = (
                cycle.0.len() - MAX_EDGES,
                [next.from, cycle.0[0].from].map(|it| self.txns.label(it)),
            );
            self.steps
                .push(format!("{count} more dependencies lead from {from} back to {to}.").into());
        }
        self.evidence.extend(cycle.0.iter().map(|edge| edge.from));
        let labels = cycle.0.iter().map(|edge| self.txns.label(edge.from));
        let summary = match &labels.clone().take(3).collect::<Vec<_>>()[..] {
            [one, other] => format!("{one} and {other} must each come before the other.{suffix}"),
            _ => format!(
                "{} form a cycle in which each must come before the next.{suffix}",
                format_truncated_list(labels, MAX_LISTED)
            ),
        };
        let ops: Vec<TxnId> = shown.iter().map(|edge| edge.from).collect();
        self.finish(kind, &ops, summary)
    }

    fn push_step(&mut self, edge: Dependency, reason: Reason) {
        let Dependency { from, to, .. } = edge;
        self.steps.push(Step {
            text: capitalize(&reason.clause) + ".",
            edge: edge
                .link
                .relation()
                .map(|relation| Edge { from, relation, to }),
        });
        self.evidence.extend(reason.evidence);
    }

    fn reason(&self, edge: Dependency) -> Reason {
        let txns = self.txns;
        let assumed = edge.assumption.and_then(|id| {
            let Assumption { earlier, later, .. } = self.assumptions[id as usize];
            if edge.link == Link::ReadWrite {
                let read = txns
                    .reads_by(edge.from)
                    .iter()
                    .find(|it| it.version == earlier.last)?;
                return Some(txns.describe_read_write(*read, later.first));
            }
            let clause = txns.describe_write_write(earlier.last, later.first);
            Some(Reason {
                clause,
                evidence: Vec::new(),
            })
        });
        let reason = assumed.or_else(|| txns.find_reason(edge));
        debug_assert!(reason.is_some(), "{edge:?} has no reason");
        reason.unwrap_or_else(|| Reason {
            clause: format!(
                "{} must precede {}",
                txns.label(edge.from),
                txns.label(edge.to)
            ),
            evidence: Vec::new(),
        })
    }

    /// States why the version order behind an edge is the only possible one.
    fn premise(&self, edge: Dependency) -> Option<String> {
        let Assumption {
            earlier,
            later,
            refutation,
            ..
        } = &self.assumptions[edge.assumption? as usize];
        let [older, newer] = [earlier.last, later.first].map(|it| self.txns.format_write(it));
        let clauses =
            |edges: &[Dependency]| join(edges.iter().map(|it| self.reason(*it).clause).collect());
        let claim = format!("{older} is older than {newer}");
        Some(match refutation.as_ref().map(|cycle| &cycle.0[..]) {
            Some([closing, path @ ..])
                if closing.link == Link::WriteWrite
                    && (closing.to, closing.from)
                        == (
                            self.txns.write(earlier.last).txn,
                            self.txns.write(later.first).txn,
                        ) =>
            {
                format!("{claim}, because {}.", clauses(path))
            }
            Some(edges) => format!(
                "{claim}. Otherwise, there would be this cycle: {}.",
                clauses(edges)
            ),
            None if earlier.first == INITIAL => format!(
                "{claim}, because no write can come between {}'s read of that key and its write.",
                self.txns.label(self.txns.write(earlier.last).txn)
            ),
            None => return None,
        })
    }

    fn finish(mut self, kind: AnomalyKind, ops: &[TxnId], summary: String) -> Anomaly<u32> {
        self.evidence.extend(ops);
        self.evidence.sort_unstable();
        self.evidence.dedup();
        Anomaly {
            steps: self.steps,
            witness: self.evidence,
            ..new_anomaly(self.txns, (kind, Val::NULL), ops, summary)
        }
    }
}

fn join(mut clauses: Vec<String>) -> String {
    if clauses.len() > MAX_LISTED {
        let more = format!(
            "{} more dependencies follow",
            clauses.len() - MAX_LISTED + 1
        );
        clauses.splice(MAX_LISTED - 1.., [more]);
    }
    match &clauses[..] {
        [one, other] => format!("{one}, and {other}"),
        _ => format_list(&clauses),
    }
}

/// Skips the transactions of a cycle that only pass an order on, without changing its class. The
/// graph links only adjacent versions, but a read also misses all versions after the next one.
fn shorten(txns: &Transactions<'_>, cycle: &Cycle) -> Cycle {
    use Link::{Process, ReadWrite, RealTime, WriteRead, WriteWrite};
    let (Class(shape, _), mut edges) = (cycle.class(), cycle.0.clone());
    let is_start = |edge: &Dependency| (edge.link != ReadWrite, edge.link != WriteWrite, edge.from);
    let first = (0..edges.len()).min_by_key(|at| is_start(&edges[*at]));
    edges.rotate_left(first.unwrap_or(0));
    let mut short: Vec<Dependency> = Vec::with_capacity(edges.len());
    for (at, edge) in edges.iter().enumerate() {
        let is_before_read_write = edges[(at + 1) % edges.len()].link == ReadWrite;
        let merged = short.last().and_then(|last| {
            let link = match (last.link, edge.link) {
                _ if last.from == edge.to || last.assumption.or(edge.assumption).is_some() => None,
                (ReadWrite, WriteWrite) => {
                    (shape == Shape::G2Item || !is_before_read_write).then_some(ReadWrite)
                }
                (WriteWrite, WriteWrite | WriteRead) | (Process, Process) => Some(edge.link),
                (Process | RealTime, Process | RealTime) => Some(RealTime),
                _ => None,
            }?;
            let merged = Dependency {
                link,
                to: edge.to,
                ..*last
            };
            txns.find_reason(merged).map(|_| merged)
        });
        short.truncate(short.len() - usize::from(merged.is_some()));
        short.push(merged.unwrap_or(*edge));
    }
    Cycle(short)
}
