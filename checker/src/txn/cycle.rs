//! Dependency cycles and their classes, which follow Adya (1999) and Elle.

use rustc_hash::FxHashMap;

use super::graph::Link;
use super::transactions::TxnId;
use super::view::{Isolation, Node, Precedence, Rules, owner};
use crate::level::Level;
use crate::report::AnomalyKind;

/// An edge between two transactions.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Dependency {
    pub(super) from: TxnId,
    pub(super) link: Link,
    pub(super) to: TxnId,
    /// The assumption about the version order that the edge follows from, if any.
    pub(super) assumption: Option<u32>,
}

/// A cycle that visits each of its transactions once.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Cycle(pub(super) Vec<Dependency>);

/// The data dependencies in a cycle, from the worst anomaly to the mildest.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Shape {
    /// Only write-write edges.
    G0,
    /// Only write-write edges, one of which involves an indeterminate transaction.
    G0IfCommitted,
    /// No read-write edge.
    G1c,
    /// Exactly one read-write edge.
    GSingle,
    /// Several read-write edges, of which no two are adjacent.
    GNonadjacent,
    /// Two adjacent read-write edges.
    G2Item,
}

/// The class of a cycle.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Class(pub(super) Shape, pub(super) Precedence);

impl Cycle {
    /// Builds a cycle from the edges of a closed path in a view. Each edge is given by its source,
    /// its kind and its assumption.
    pub(super) fn from_edges(edges: impl Iterator<Item = (Node, Link, Option<u32>)>) -> Self {
        let edges: Vec<_> = edges.filter(|edge| edge.1 != Link::Auxiliary).collect();
        let targets = edges.iter().cycle().skip(1);
        let all = edges.iter().zip(targets).map(|(edge, next)| Dependency {
            from: owner(edge.0),
            link: edge.1,
            to: owner(next.0),
            assumption: edge.2,
        });
        let mut cycle = Self(all.collect());
        while let Some(shorter) = cycle.cut_at_repeated_transaction() {
            cycle = shorter;
        }
        cycle
    }

    /// A path may visit both the start and the commit of a transaction. It then consists of two
    /// cycles, and this returns the worse one.
    fn cut_at_repeated_transaction(&self) -> Option<Self> {
        let mut seen = FxHashMap::default();
        let mut edges = self.0.iter().enumerate();
        let (first, second) =
            edges.find_map(|(at, edge)| Some((seen.insert(edge.from, at)?, at)))?;
        let inner = Self(self.0[first..second].to_vec());
        let outer = Self([&self.0[second..], &self.0[..first]].concat());
        Some(std::cmp::min_by_key(inner, outer, |cycle| cycle.class().0))
    }

    pub(super) fn count(&self, link: Link) -> usize {
        self.0.iter().filter(|edge| edge.link == link).count()
    }

    pub(super) fn class(&self) -> Class {
        let mut pairs = self.0.iter().zip(self.0.iter().cycle().skip(1));
        let has = |link| self.count(link) > 0;
        let shape = match self.count(Link::ReadWrite) {
            0 if has(Link::WriteRead) => Shape::G1c,
            0 if has(Link::WriteWriteIfCommitted) => Shape::G0IfCommitted,
            0 => Shape::G0,
            1 => Shape::GSingle,
            _ if pairs.any(|(a, b)| [a.link, b.link] == [Link::ReadWrite; 2]) => Shape::G2Item,
            _ => Shape::GNonadjacent,
        };
        match (has(Link::RealTime), has(Link::Process)) {
            (true, _) => Class(shape, Precedence::RealTime),
            (_, true) => Class(shape, Precedence::Process),
            _ => Class(shape, Precedence::None),
        }
    }
}

impl Class {
    /// Returns the mildest class that is at least as mild as both.
    pub(super) fn join(self, other: Self) -> Self {
        Self(self.0.max(other.0), self.1.max(other.1))
    }

    /// Returns the weakest rules under which such a cycle exists.
    pub(super) fn rules(self) -> Rules {
        let isolation = match self.0 {
            Shape::G0 => Isolation::Uncommitted,
            Shape::G0IfCommitted | Shape::G1c => Isolation::Committed,
            Shape::GSingle | Shape::GNonadjacent => Isolation::Snapshot,
            Shape::G2Item => Isolation::Serializable,
        };
        Rules(isolation, self.1)
    }

    /// Returns the weakest level that forbids such a cycle.
    pub(super) fn weakest_level(self) -> Level {
        match self {
            Self(Shape::GSingle, Precedence::None) => Level::ConsistentView,
            _ => self.rules().level(),
        }
    }

    pub(super) fn kind(self) -> AnomalyKind {
        use AnomalyKind as Kind;
        let kinds = match self.0 {
            Shape::G0 | Shape::G0IfCommitted => [Kind::G0, Kind::G0Process, Kind::G0RealTime],
            Shape::G1c => [Kind::G1c, Kind::G1cProcess, Kind::G1cRealTime],
            Shape::GSingle => [Kind::GSingle, Kind::GSingleProcess, Kind::GSingleRealTime],
            Shape::GNonadjacent => [
                Kind::GNonadjacent,
                Kind::GNonadjacentProcess,
                Kind::GNonadjacentRealTime,
            ],
            Shape::G2Item => [Kind::G2Item, Kind::G2ItemProcess, Kind::G2ItemRealTime],
        };
        kinds[self.1 as usize]
    }
}
