//! Measures how much a history of transactions reveals.

use super::graph::DependencyGraph;
use super::transactions::Transactions;
use super::versions::VersionOrder;
use crate::formatting::pluralize;
use crate::history::{EventKind, NEVER};
use crate::report::Coverage;

/// The number of committed versions, and of those whose predecessor is known without a search.
pub(super) struct Inference {
    pub(super) versions: usize,
    pub(super) ordered: usize,
}

impl Inference {
    pub(super) fn new(
        txns: &Transactions<'_>,
        order: &VersionOrder,
        graph: &DependencyGraph,
    ) -> Self {
        let writes = txns.writes.iter();
        let versions = writes
            .filter(|it| it.is_final && txns.is_committed[it.txn as usize])
            .count();
        let unordered =
            order
                .keys
                .iter()
                .zip(&txns.lists)
                .zip(0..)
                .map(
                    |((key, list), id)| match (list.has_incompatible_reads, key.others.len()) {
                        (true, _) => txns
                            .writes_to(id)
                            .filter(|it| {
                                txns.write(*it).is_final && txns.committed_writer(*it).is_some()
                            })
                            .count(),
                        (false, 1) => 0,
                        (false, count) => count,
                    },
                );
        // Timestamps also order the first version of each key, if they order all others.
        let by_timestamp = match versions - graph.timestamp_edges {
            rest if graph.timestamp_edges > 0
                && rest <= order.keys.len()
                && rest == written_keys(txns) =>
            {
                versions
            }
            _ => graph.timestamp_edges,
        };
        let ordered = versions.saturating_sub(unordered.sum()).max(by_timestamp);
        Self { versions, ordered }
    }

    /// Returns a sentence for the report, unless there are no versions.
    pub(super) fn describe(&self, txns: &Transactions<'_>) -> Option<String> {
        let percent = (100 * self.ordered).checked_div(self.versions)?;
        let source = match txns
            .history
            .origins
            .iter()
            .any(|it| it.commit_ts.as_integer().is_some())
        {
            true => "Reads and commit timestamps",
            false => "Reads",
        };
        Some(format!(
            "{source} reveal the order of {} of {} ({percent}%).",
            self.ordered,
            pluralize(self.versions, "write")
        ))
    }
}

fn written_keys(txns: &Transactions<'_>) -> usize {
    let is_written = |key: &u32| {
        txns.writes_to(*key)
            .any(|it| txns.committed_writer(it).is_some())
    };
    (0..txns.keys.len() as u32).filter(is_written).count()
}

/// Counts the transactions that overlap another, and the reads that followed an acknowledged write.
pub(super) fn coverage(txns: &Transactions<'_>) -> Coverage {
    let mut first_writes = vec![NEVER; txns.keys.len()];
    for write in txns
        .writes
        .iter()
        .filter(|it| txns.op(it.txn).outcome == EventKind::Ok)
    {
        let first = &mut first_writes[write.key as usize];
        *first = txns.op(write.txn).ret.min(*first);
    }
    let reads = txns.reads.iter();
    Coverage {
        exposed_reads: reads
            .filter(|it| first_writes[it.key as usize] < txns.op(it.txn).call)
            .count(),
        ..Coverage::of_single_object(txns.history)
    }
}
