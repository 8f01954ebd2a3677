//! Chooses the writes that ambiguous reads observed.
//!
//! A read costs an assumption only if the current order does not explain it. The choice is then
//! between the ways around one offending write, so the read remains free in all other respects.

use std::cmp::Reverse;

use rustc_hash::FxHashMap;

use super::{Failure, Solver};
use crate::txn::proof::Claim;
use crate::txn::transactions::{INITIAL, WriteId};
use crate::txn::view::{Isolation, Precedence, start};

impl Solver<'_> {
    /// Makes each ambiguous read follow some source.
    pub(super) fn choose_sources(&mut self) -> Result<(), Failure> {
        let txns = self.txns;
        loop {
            let previous_count = self.assumptions.len();
            for (index, ambiguous) in (0..).zip(&txns.ambiguous_reads) {
                let position = self.order.position(start(ambiguous.read.txn));
                let mut sources = txns.possible_sources(ambiguous);
                if !ambiguous.is_empty && sources.all(|id| self.commit_position(id) > position) {
                    self.explain_miss(index, INITIAL)?;
                }
            }

            self.spend(txns.ambiguous_reads.len() as u64)?;
            if self.assumptions.len() == previous_count {
                return Ok(());
            }
        }
    }

    /// Makes each ambiguous read come directly after a version with its value.
    pub(super) fn place_ambiguous_reads(&mut self) -> Result<(), Failure> {
        let txns = self.txns;
        let mut versions_by_key = FxHashMap::default();
        for (index, ambiguous) in (0..).zip(&txns.ambiguous_reads) {
            let read = ambiguous.read;
            let versions = versions_by_key.entry(read.key).or_insert_with(|| {
                txns.sorted_versions(read.key, |txn| self.order.position(self.view.commit(txn)))
            });
            let position = self.order.position(start(read.txn));
            let earlier_count =
                versions.partition_point(|version| self.commit_position(version.write) < position);

            let latest = versions[..earlier_count]
                .last()
                .map_or(INITIAL, |version| version.write);
            let is_explained = match txns.writer(latest) {
                Some(writer) => writer == read.txn || txns.is_possible_source(latest, ambiguous),
                None => ambiguous.is_empty,
            };
            if !is_explained {
                self.explain_miss(index, latest)?;
                // One pass can cost far more than pruning.
                if self.is_pruning_due() {
                    break;
                }
            }
        }
        self.spend(txns.ambiguous_reads.len() as u64)
    }

    /// Assumes a reason why an ambiguous read lacks the value of `write`.
    pub(super) fn explain_miss(&mut self, index: u32, write: WriteId) -> Result<(), Failure> {
        let claims = self.ways_to_miss(index, write)?;
        self.choose(claims)
    }

    /// Returns the reasons why an ambiguous read may lack the value of `write`, the first to try
    /// last.
    pub(super) fn ways_to_miss(
        &mut self,
        index: u32,
        write: WriteId,
    ) -> Result<Vec<Claim>, Failure> {
        let txns = self.txns;
        let ambiguous = &txns.ambiguous_reads[index as usize];
        self.spend(ambiguous.writes.len() as u64)?;

        let may_follow_write = |source: &WriteId| {
            self.view.rules.precedence != Precedence::RealTime
                || write == INITIAL
                || txns.writer_op(*source).ret > txns.writer_op(write).call
        };
        let remaining = self.remaining_sources.get(index as usize);
        let mut sources: Vec<Option<WriteId>> = txns
            .possible_sources(ambiguous)
            .filter(may_follow_write)
            .filter(|source| remaining.is_none_or(|sources| sources.binary_search(source).is_ok()))
            .map(Some)
            .collect();

        let upper = self.order.position(start(ambiguous.read.txn));
        let mut lower = 0;
        if write != INITIAL {
            lower = self.commit_position(write);
            // The read may also precede the write.
            sources.push(None);
        }

        // The best source needs the least reordering. Among those, the oldest obliges to see least.
        let rank = |source| {
            let position = self.commit_position(source);
            (
                lower.saturating_sub(position) + position.saturating_sub(upper),
                position,
            )
        };
        if self.view.rules.isolation >= Isolation::Snapshot {
            sources.sort_by_key(|source| {
                Reverse(
                    self.commit_position(source.unwrap_or(write))
                        .abs_diff(upper),
                )
            });
        } else {
            sources.sort_by_cached_key(|source| Reverse(source.map(rank)));
        }

        let to_claim = |source| Claim::Misses {
            read: index,
            write,
            source,
        };
        Ok(sources.into_iter().map(to_claim).collect())
    }
}
