//! Turns the trace of a failed search into a proof by cases that a person can follow.
//!
//! The solver guesses, and may refute the most natural guess last. This module keeps only its
//! cycles, and derives the contradiction again, simplest facts first. That is unit propagation with
//! case splits (Davis, Logemann and Loveland, 1962).

use std::collections::BTreeSet;

use super::cycle::{Class, Cycle};
use super::graph::Link;
use super::transactions::{Transactions, TxnId, WriteId};
use super::versions::Chain;
use crate::history::Interner;

/// The number of cycles and of case splits beyond which a proof is too long to read.
const MAX_SIZE: usize = 200;

/// A statement about an order that the history does not show.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Claim {
    /// The first chain precedes the second.
    Order(Chain, Chain),
    /// The ambiguous read with this index observed a `delete` after `write`, or else preceded
    /// `write`.
    Misses {
        read: u32,
        write: WriteId,
        delete: Option<WriteId>,
    },
}

impl Claim {
    /// Returns the dependencies that the claim states.
    pub(super) fn dependencies(
        self,
        txns: &Transactions<'_>,
    ) -> impl Iterator<Item = (TxnId, Link, TxnId)> + use<> {
        let (writer, reader) = (
            |it| txns.write(it).txn,
            |it| txns.ambiguous_reads[it as usize].txn,
        );
        let all = match self {
            Self::Order(earlier, later) => [
                txns.committed_writer(earlier.last)
                    .map(|it| (it, Link::WriteWrite, writer(later.first))),
                None,
            ],
            Self::Misses {
                read,
                write,
                delete: None,
            } => [Some((reader(read), Link::ReadWrite, writer(write))), None],
            Self::Misses {
                read,
                write,
                delete: Some(it),
            } => [
                Some((writer(write), Link::WriteWrite, writer(it))),
                Some((writer(it), Link::WriteRead, reader(read))),
            ],
        };
        all.into_iter().flatten()
    }
}

/// A claim that the solver has made. It is a decision if it had alternatives.
pub(super) struct Assumption {
    pub(super) claim: Claim,
    /// The claims to try if this one fails, last first.
    pub(super) alternatives: Vec<Claim>,
    /// The previous alternative, and the cycle that ruled it out.
    pub(super) replaces: Option<(u32, Cycle)>,
    /// The decisions that the assumption depends on, in ascending order. A decision lists itself.
    pub(super) decisions: Vec<u32>,
    pub(super) is_active: bool,
}

/// Cycles of which every version order has one.
pub(super) struct Contradiction {
    /// The claims, to which edges and all other fields refer by index.
    pub(super) claims: Vec<Claim>,
    /// The cycles, simplest first.
    pub(super) cycles: Vec<Cycle>,
    /// Sets of claims of which one must hold.
    choices: BTreeSet<Vec<u32>>,
}

/// Lemmas, and a cycle that follows from them and from `premises`.
pub(super) struct Proof<'a> {
    pub(super) lemmas: Vec<Lemma<'a>>,
    pub(super) cycle: &'a Cycle,
    premises: BTreeSet<u32>,
}

/// A claim that holds because each of its alternatives leads to a cycle.
pub(super) struct Lemma<'a> {
    pub(super) cases: Vec<(u32, Proof<'a>)>,
    pub(super) claim: u32,
}

fn premises(cycle: &Cycle) -> impl Iterator<Item = u32> {
    cycle.0.iter().filter_map(|edge| edge.assumption)
}

impl Contradiction {
    /// Collects the claims and cycles behind a `cycle` that depends on no decision.
    pub(super) fn new(cycle: Cycle, assumptions: &[Assumption]) -> Self {
        let (mut claims, mut choices, mut seen) =
            (Interner::default(), BTreeSet::new(), BTreeSet::new());
        let (mut pending, mut cycles) = (Vec::from_iter(premises(&cycle)), vec![cycle]);
        while let Some(id) = pending.pop() {
            let assumption = &assumptions[id as usize];
            if !seen.insert(id) {
                continue;
            }
            if let Some((previous, cycle)) = &assumption.replaces {
                pending.extend(premises(cycle).chain([*previous]));
                cycles.push(cycle.clone());
            }
            if assumption.decisions.last() != Some(&id) {
                let all = std::iter::successors(Some(assumption), |it| {
                    Some(&assumptions[it.replaces.as_ref()?.0 as usize])
                });
                choices.insert(all.map(|it| claims.intern(it.claim)).collect());
            }
        }
        for edge in cycles.iter_mut().flat_map(|it| &mut it.0) {
            edge.assumption = edge
                .assumption
                .map(|id| claims.intern(assumptions[id as usize].claim));
        }
        cycles.sort_by_key(|it| (it.count(Link::ReadWrite), it.0.len()));
        Self {
            claims: claims.into_vec(),
            cycles,
            choices,
        }
    }

    /// Returns a class such that every version order has a cycle of that class or a worse one.
    pub(super) fn class(&self) -> Class {
        self.cycles
            .iter()
            .map(Cycle::class)
            .fold(self.cycles[0].class(), Class::join)
    }

    /// Returns a proof, unless it would be too long.
    pub(super) fn prove(&self) -> Option<Proof<'_>> {
        (self.cycles.len() <= MAX_SIZE).then(|| self.refute(&[], &mut (0..MAX_SIZE)))?
    }

    fn refute(&self, known: &[u32], fuel: &mut std::ops::Range<usize>) -> Option<Proof<'_>> {
        let closed_by = |claim| {
            self.cycles
                .iter()
                .position(|it| premises(it).all(|it| Some(it) == claim || known.contains(&it)))
        };
        if let Some(cycle) = closed_by(None).map(|at| &self.cycles[at]) {
            return Some(Proof {
                lemmas: Vec::new(),
                cycle,
                premises: premises(cycle).collect(),
            });
        }
        fuel.next()?;
        // The claim that is hardest to refute remains as the conclusion.
        let rank = |choice: &Vec<u32>| {
            let mut cases = BTreeSet::from_iter(
                choice
                    .iter()
                    .map(|it| (closed_by(Some(*it)).unwrap_or(usize::MAX), *it)),
            );
            cases.pop_last().map(|it| (cases, it.1))
        };
        let open = self
            .choices
            .iter()
            .filter(|it| !it.iter().any(|claim| known.contains(claim)));
        let (others, claim) = open
            .filter_map(rank)
            .min_by_key(|it| it.0.last().copied())?;
        let mut cases = Vec::new();
        for case in others.into_iter().map(|it| it.1).chain([claim]) {
            let mut proof = self.refute(&[known, &[case]].concat(), fuel)?;
            if !proof.premises.remove(&case) {
                return Some(proof);
            }
            cases.push((case, proof));
        }
        let (_, mut proof) = cases.pop()?;
        proof
            .premises
            .extend(cases.iter().flat_map(|it| &it.1.premises));
        proof.lemmas.insert(0, Lemma { cases, claim });
        Some(proof)
    }
}
