//! Turns cycles into anomalies, with one sentence per edge.

use super::cycle::{Class, Cycle, Dependency, Shape};
use super::findings::new_anomaly;
use super::graph::Link;
use super::proof::{Claim, Contradiction, Lemma};
use super::reasons::Reason;
use super::transactions::{Transactions, TxnId};
use super::versions::Chain;
use super::visibility::MissedWrite;
use crate::formatting::{format_list, format_truncated_list};
use crate::history::Val;
use crate::linearizability::explainer::capitalize;
use crate::report::{Anomaly, AnomalyKind, Edge, Relation, Step};

/// The number of edges that are explained. The rest of a longer cycle is only counted.
const MAX_EDGES: usize = 100;
/// The number of transactions that a summary names, and of edges that a premise lists.
const MAX_LISTED: usize = 5;

/// Collects the steps and the transactions of one explanation.
pub(super) struct Explanation<'a> {
    txns: &'a Transactions<'a>,
    claims: &'a [Claim],
    steps: Vec<Step<u32>>,
    /// The transactions that the steps rely on.
    evidence: Vec<TxnId>,
    keys: Vec<Val>,
    /// The number of the case that the next step belongs to, or 0 if it is a fact.
    case: usize,
    case_count: usize,
}

impl<'a> Explanation<'a> {
    fn new(txns: &'a Transactions<'a>, claims: &'a [Claim]) -> Self {
        Self {
            txns,
            claims,
            steps: Vec::new(),
            evidence: Vec::new(),
            keys: Vec::new(),
            case: 0,
            case_count: 0,
        }
    }

    /// Explains a cycle that exists under every version order.
    pub(super) fn of_cycle(txns: &'a Transactions<'a>, cycle: &Cycle) -> Anomaly<u32> {
        Self::new(txns, &[]).explain_cycle(cycle.class().kind(), &shorten(txns, cycle))
    }

    /// Explains why every version order has a cycle.
    pub(super) fn of_contradiction(
        txns: &'a Transactions<'a>,
        kind: AnomalyKind,
        found: &'a Contradiction,
    ) -> Anomaly<u32> {
        let mut this = Self::new(txns, &found.claims);
        if let Some(proof) = found.prove() {
            proof.lemmas.iter().for_each(|lemma| this.push_lemma(lemma));
            return this.explain_cycle(kind, &shorten(txns, proof.cycle));
        }
        found
            .cycles
            .iter()
            .for_each(|cycle| _ = this.describe_path(&cycle.0));
        let summary = format!(
            "every order of the writes has one of {} cycles, which are too many to list.",
            found.cycles.len()
        );
        let ops = this.evidence.clone();
        this.steps.clear();
        this.finish(kind, &ops, summary)
    }

    pub(super) fn of_missed_write(
        txns: &'a Transactions<'a>,
        kind: AnomalyKind,
        found: &MissedWrite,
    ) -> Anomaly<u32> {
        let (mut this, mut clauses) = (Self::new(txns, &[]), Vec::new());
        for edge in &found.path {
            let Some(other) = edge.assumption.map(|id| &found.obligations[id as usize]) else {
                clauses.push(this.describe(*edge));
                continue;
            };
            let order = this.cite(txns.describe_write_write(other.write, other.read.version));
            let (read, path) = (
                this.cite(txns.describe_write_read(other.read, other.read.version)),
                this.describe_path(&other.path),
            );
            this.push(&format!("{order}, because {read}, although {path}"), None);
            clauses.push(order);
        }
        let (read, write, path) = (found.broken.read, found.broken.write, &found.broken.path);
        if !clauses.is_empty() {
            let order = this.cite(txns.describe_write_write(read.version, write));
            if clauses != [order.as_str()] {
                this.push(&format!("{order}, because {}", join(clauses)), None);
            }
        }
        this.push_edges(path);
        let (missed, from, to) = (
            this.cite(txns.describe_read_write(read, write)),
            read.txn,
            txns.write(write).txn,
        );
        this.push(
            &missed,
            Some(Edge {
                from,
                relation: Relation::ReadWrite,
                to,
            }),
        );
        let (one, other) = (txns.label(from), txns.label(to));
        let summary = match kind {
            AnomalyKind::FracturedRead => {
                format!("{one} saw one write of {other}, but missed another.")
            }
            _ => format!("{one} missed a write of {other}, which causally precedes it."),
        };
        this.finish(
            kind,
            &Vec::from_iter(path.iter().map(|it| it.from).chain([from])),
            summary,
        )
    }

    fn explain_cycle(mut self, kind: AnomalyKind, cycle: &Cycle) -> Anomaly<u32> {
        let shown = &cycle.0[..cycle.0.len().min(MAX_EDGES)];
        self.push_edges(shown);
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
            [one, other] => format!("{one} and {other} must each come before the other."),
            _ => format!(
                "{} form a cycle in which each must come before the next.",
                format_truncated_list(labels, MAX_LISTED)
            ),
        };
        let ops: Vec<TxnId> = shown.iter().map(|edge| edge.from).collect();
        self.finish(kind, &ops, summary)
    }

    fn push(&mut self, clause: &str, edge: Option<Edge<u32>>) {
        self.steps.push(match self.case {
            0 => Step {
                text: capitalize(clause) + ".",
                edge,
            },
            case => format!("In case {case}, {clause}.").into(),
        });
    }

    fn push_edges(&mut self, edges: &[Dependency]) {
        for edge @ &Dependency { from, to, link, .. } in edges {
            let clause = self.describe(*edge);
            self.push(
                &clause,
                link.relation().map(|relation| Edge { from, relation, to }),
            );
        }
    }

    fn cite(&mut self, reason: Reason) -> String {
        reason.chain.into_iter().for_each(|it| self.push_chain(it));
        self.evidence.extend(reason.evidence);
        self.keys
            .extend(reason.key.map(|it| self.txns.keys[it as usize]));
        reason.clause
    }

    fn describe(&mut self, edge: Dependency) -> String {
        let txns = self.txns;
        self.evidence.extend([edge.from, edge.to]);
        let reason = match edge.assumption.map(|id| self.claims[id as usize]) {
            None => txns.find_reason(edge),
            Some(Claim::Order(earlier, later)) => {
                self.evidence
                    .extend(txns.chain_writers(earlier).chain(txns.chain_writers(later)));
                let read = txns
                    .reads_by(edge.from)
                    .iter()
                    .find(|it| (it.key, it.version) == (txns.write(later.first).key, earlier.last));
                match edge.link {
                    Link::ReadWrite => read.map(|it| txns.describe_read_write(*it, later.first)),
                    _ => Some(txns.describe_write_write(earlier.last, later.first)),
                }
            }
            Some(Claim::Misses {
                read,
                write,
                delete,
            }) => Some(match (txns.ambiguous_reads[read as usize], delete) {
                (read, None) => txns.describe_read_write(read, write),
                (read, Some(it)) if edge.link == Link::WriteRead => {
                    txns.describe_write_read(read, it)
                }
                (_, Some(it)) => txns.describe_write_write(write, it),
            }),
        };
        debug_assert!(reason.is_some(), "{edge:?} has no reason");
        reason.map_or_else(
            || {
                format!(
                    "{} must precede {}",
                    txns.label(edge.from),
                    txns.label(edge.to)
                )
            },
            |it| self.cite(it),
        )
    }

    fn describe_path(&mut self, edges: &[Dependency]) -> String {
        join(edges.iter().map(|it| self.describe(*it)).collect())
    }

    fn describe_claim(&mut self, id: u32) -> String {
        let edges = self.claims[id as usize].dependencies(self.txns);
        self.describe_path(&Vec::from_iter(edges.map(|(from, link, to)| Dependency {
            from,
            link,
            to,
            assumption: Some(id),
        })))
    }

    /// States once that the versions of a chain are adjacent.
    fn push_chain(&mut self, chain: Chain) {
        let txns = self.txns;
        if chain.first == chain.last || txns.is_list_append {
            return;
        }
        self.evidence.extend(txns.chain_writers(chain));
        let [first, last] = [chain.first, chain.last].map(|it| {
            txns.writer(it)
                .map_or("the start".to_owned(), |it| txns.label(it))
        });
        let key = txns.format_key(txns.write(chain.last).key);
        let text = format!(
            "between {first} and {last}, each update of {key} read the previous one, so any other \
             write there would be lost"
        );
        if !self.steps.iter().any(|it| it.text.contains(&text[1..])) {
            self.push(&text, None);
        }
    }

    /// States why the alternatives of a claim are the only ones, unless that is evident.
    fn push_choice(&mut self, lemma: &Lemma<'_>) {
        let txns = self.txns;
        match self.claims[lemma.claim as usize] {
            Claim::Order(earlier, later) => [earlier, later]
                .into_iter()
                .for_each(|it| self.push_chain(it)),
            Claim::Misses { read, write, .. } => {
                let (reader, write) = (
                    txns.label(txns.ambiguous_reads[read as usize].txn),
                    txns.write(write),
                );
                let (writer, key) = (txns.label(write.txn), txns.format_key(write.key));
                let rest = match lemma.cases.is_empty() {
                    true => format!("but no delete ran between {writer} and that read"),
                    false => format!("so it precedes {writer} or saw a later delete"),
                };
                self.push(&format!("{reader} found {key} empty, {rest}"), None);
            }
        }
    }

    fn push_lemma(&mut self, lemma: &Lemma<'_>) {
        let (claim, text) = (
            self.claims[lemma.claim as usize],
            self.describe_claim(lemma.claim),
        );
        let conclusion = format!("the only possibility left is that {text}");
        // A path from one writer to the other needs no cases.
        if let (Claim::Order(earlier, later), [(id, proof)]) = (claim, &lemma.cases[..])
            && let [closing, path @ ..] = &proof.cycle.0[..]
            && (closing.link, closing.assumption) == (Link::WriteWrite, Some(*id))
            && proof.lemmas.is_empty()
            && path.len() <= MAX_LISTED
            && path.iter().all(|it| it.assumption != Some(*id))
        {
            let path = self.describe_path(path);
            let direct = self.cite(self.txns.describe_write_write(earlier.first, later.last));
            self.push(&format!("{direct}, because {path}"), None);
            if direct != text {
                self.push_choice(lemma);
                self.push(&conclusion, None);
            }
            return;
        }
        self.push_choice(lemma);
        for (id, proof) in &lemma.cases {
            self.case_count += 1;
            let (outer, case, hypothesis) = (self.case, self.case_count, self.describe_claim(*id));
            self.push(&format!("suppose (case {case}) that {hypothesis}"), None);
            self.case = case;
            proof.lemmas.iter().for_each(|it| self.push_lemma(it));
            self.push_edges(&shorten(self.txns, proof.cycle).0);
            self.steps
                .push(format!("That is a cycle, so case {case} is impossible.").into());
            self.case = outer;
        }
        if !lemma.cases.is_empty() || matches!(claim, Claim::Misses { .. }) {
            self.push(&conclusion, None);
        }
    }

    fn finish(mut self, kind: AnomalyKind, ops: &[TxnId], summary: String) -> Anomaly<u32> {
        self.evidence.extend(ops);
        self.evidence.sort_unstable();
        self.evidence.dedup();
        Anomaly {
            steps: self.steps,
            witness: self.evidence,
            txn_keys: self.keys,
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
