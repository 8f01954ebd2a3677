//! Makes the forced choices before any guess, once the search has turned out to be hard.
//!
//! The search looks only at the constraints that its order violates. Without real time, that
//! leaves too few edges to expose a wrong guess early. Pruning looks at all constraints, drops the
//! alternatives that would close a cycle, and assumes each claim that is left alone (Tan et al.,
//! "Cobra: Making Transactional Key-Value Stores Verifiably Serializable", 2020, and for ambiguous
//! reads VeriStrong, arXiv 2511.14067).
//!
//! No verdict depends on these inferences. The search checks its order against all constraints, as
//! always. Pruning records no cycles, so a contradiction is left to the original search to prove.

use super::reachability::Reachability;
use super::{Failure, Solver};
use crate::budget::Exhausted;
use crate::txn::graph::Sessions;
use crate::txn::order::NodeOrder;
use crate::txn::proof::Claim;
use crate::txn::transactions::{INITIAL, NONE, PlacedVersion, WriteId};
use crate::txn::versions::{Chain, VersionOrder};
use crate::txn::view::{Isolation, Node, Precedence, start};

/// The largest number of rounds. Each finds a fraction of the claims of the one before.
const MAX_ROUNDS: u64 = 6;

/// A pruning that has not run yet.
pub(super) struct Pruning {
    sessions: Sessions,
    /// The approximate cost of one round.
    round_steps: u64,
}

impl Solver<'_> {
    /// Returns `None` if pruning does not apply to the view, or needs too much memory.
    pub(super) fn plan_pruning(&self, versions: &VersionOrder) -> Option<Pruning> {
        let rules = self.view.rules;
        if rules.isolation < Isolation::Snapshot || rules.precedence == Precedence::None {
            return None;
        }
        let sessions = self.view.graph.number_sessions(self.txns);
        let clock_entries = sessions.count * self.view.node_count();
        if clock_entries * size_of::<Node>() > self.budget.memory_bytes / 4 {
            return None;
        }

        let mut round_steps = clock_entries as u64;
        for key in &versions.keys {
            round_steps += (key.others.len() as u64).pow(2);
        }
        for ambiguous in &self.txns.ambiguous_reads {
            round_steps += self.txns.writes_to(ambiguous.read.key).len() as u64;
        }
        Some(Pruning {
            sessions,
            round_steps,
        })
    }

    /// Returns whether the search has cost as much as pruning can. Easy histories never get there.
    pub(super) fn is_pruning_due(&self) -> bool {
        self.pruning
            .as_ref()
            .is_some_and(|pruning| self.spent_steps > MAX_ROUNDS * pruning.round_steps)
    }

    /// Searches the pruned problem from the start, and returns whether that found an order. If not,
    /// this search can resume. It prunes only once, so it stays complete.
    pub(super) fn search_with_pruning(&mut self, versions: &VersionOrder) -> Result<bool, Failure> {
        let Some(pruning) = self.pruning.take() else {
            return Ok(false);
        };
        let order = NodeOrder::new(self.view);
        let mut pruned = Solver::new(
            self.txns,
            self.level,
            self.ignores_ambiguity,
            self.view,
            order,
            self.budget,
        );
        pruned.bytes = self.bytes;

        match pruned
            .prune(&pruning, versions)
            .and_then(|()| pruned.search(versions))
        {
            Ok(()) => Ok(true),
            Err(Failure::Contradiction(_) | Failure::Exhausted(Exhausted::Memory)) => Ok(false),
            Err(failure) => Err(failure),
        }
    }

    /// Assumes the forced claims. Their edges can force further claims in the next round.
    fn prune(&mut self, pruning: &Pruning, versions: &VersionOrder) -> Result<(), Failure> {
        for ambiguous in &self.txns.ambiguous_reads {
            let sources: Vec<_> = self.txns.possible_sources(ambiguous).collect();
            self.bytes += size_of_val(&sources[..]);
            self.remaining_sources.push(sources);
            self.spend(1)?;
        }

        for _ in 0..MAX_ROUNDS {
            let previous_count = self.assumptions.len();
            self.spend(pruning.round_steps)?;
            let paths = Reachability::new(&self.order, &pruning.sessions);
            self.bytes += paths.bytes();
            for key in &versions.keys {
                self.prune_chains(key.others.clone(), &paths)?;
            }
            self.prune_reads(&paths)?;
            self.bytes -= paths.bytes();

            if self.assumptions.len() == previous_count {
                break;
            }
        }
        Ok(())
    }

    /// Orders each chain of a key after the latest ones that it cannot precede.
    fn prune_chains(
        &mut self,
        mut chains: Vec<Chain>,
        paths: &Reachability<'_>,
    ) -> Result<(), Failure> {
        chains.sort_by_key(|chain| self.commit_position(chain.first));
        for &later in &chains {
            let forced = chains.iter().rev().copied().filter(|&chain| {
                chain != later && self.closes_cycle(Claim::Order(later, chain), paths)
            });
            let latest = frontier(forced, |chain, kept| {
                self.precedes(chain.first, kept.first, paths)
            });
            for earlier in latest {
                self.force(Claim::Order(earlier, later), paths)?;
            }
            self.spend(1)?;
        }
        Ok(())
    }

    /// Assumes the forced claims about all ambiguous reads.
    fn prune_reads(&mut self, paths: &Reachability<'_>) -> Result<(), Failure> {
        let txns = self.txns;
        let versions_by_key: Vec<_> = (0..txns.keys.len() as u32)
            .map(|key| txns.sorted_versions(key, |txn| self.order.position(self.view.commit(txn))))
            .collect();

        for (index, ambiguous) in (0..).zip(&txns.ambiguous_reads) {
            self.prune_read(index, &versions_by_key[ambiguous.read.key as usize], paths)?;
        }
        Ok(())
    }

    /// Drops the sources that follow a read or are overwritten before it, and draws conclusions.
    fn prune_read(
        &mut self,
        index: u32,
        versions: &[PlacedVersion],
        paths: &Reachability<'_>,
    ) -> Result<(), Failure> {
        let txns = self.txns;
        let ambiguous = &txns.ambiguous_reads[index as usize];
        let reader = start(ambiguous.read.txn);
        let mut sources = std::mem::take(&mut self.remaining_sources[index as usize]);
        let precedes = |earlier, later| self.precedes(earlier, later, paths);
        let misses = |write, source| Claim::Misses {
            read: index,
            write,
            source,
        };
        let writes = versions
            .iter()
            .map(|version| version.write)
            .filter(|write| txns.write(*write).txn != ambiguous.read.txn);

        let visible = writes
            .clone()
            .filter(|write| paths.reaches(self.commit_node(*write), reader));
        let latest_visible = frontier(visible.rev(), precedes);
        let may_be_initial = ambiguous.is_empty && latest_visible.is_empty();
        let any_source = sources.first().copied();
        sources.retain(|&source| {
            !paths.reaches(reader, self.commit_node(source))
                && !latest_visible.iter().any(|write| precedes(source, *write))
        });
        if sources.is_empty() && !may_be_initial {
            // Forcing a source that was ruled out closes a cycle, which ends the pruning.
            sources.extend(any_source);
        }

        // The only source precedes the read, and follows all other visible writes.
        let mut claims = Vec::new();
        if let [source] = sources[..]
            && !may_be_initial
        {
            claims.push(misses(INITIAL, Some(source)));
            claims.extend(
                latest_visible
                    .iter()
                    .map(|write| misses(*write, Some(source))),
            );
        }

        // The read precedes each write that follows all sources.
        let hidden = writes.filter(|write| sources.iter().all(|source| precedes(*source, *write)));
        for write in frontier(hidden, |write, kept| precedes(kept, write)) {
            claims.push(misses(write, None));
        }

        self.remaining_sources[index as usize] = sources;
        for claim in claims {
            self.force(claim, paths)?;
        }
        self.spend(1)
    }

    /// Assumes a claim without alternatives, unless its edges follow from the known paths.
    fn force(&mut self, claim: Claim, paths: &Reachability<'_>) -> Result<(), Failure> {
        let is_implied = self
            .edges(claim, NONE)
            .all(|edge| paths.reaches(edge.from, edge.to));
        if is_implied {
            return Ok(());
        }
        self.choose(vec![claim])
    }

    fn precedes(&self, earlier: WriteId, later: WriteId, paths: &Reachability<'_>) -> bool {
        earlier != later && paths.reaches(self.commit_node(earlier), self.commit_node(later))
    }

    fn closes_cycle(&self, claim: Claim, paths: &Reachability<'_>) -> bool {
        self.edges(claim, NONE)
            .any(|edge| edge.from != edge.to && paths.reaches(edge.to, edge.from))
    }
}

/// Keeps each item unless it `is_behind` one that was kept. The claims about the omitted items
/// follow by transitivity.
fn frontier<T: Copy>(items: impl Iterator<Item = T>, is_behind: impl Fn(T, T) -> bool) -> Vec<T> {
    let mut kept = Vec::new();
    for item in items {
        if !kept.iter().any(|other| is_behind(item, *other)) {
            kept.push(item);
        }
    }
    kept
}
