//! A sample of the lines in a message storm, grouped by message type, sender and receiver.

use std::collections::BTreeMap;

use workloads::event::{Excerpt, StormSample};

/// The `(type, src, dest)` of a message, or `None` for a line that is not a message.
pub(super) type LineKind = Option<(String, String, String)>;

/// Counts of sampled lines, by kind.
#[derive(Default)]
pub(super) struct Sample {
    pub(super) total: u64,
    kinds: BTreeMap<LineKind, SampleEntry>,
}

/// The number of sampled lines of one kind, with an example.
pub(super) struct SampleEntry {
    count: u64,
    /// The first line of this kind.
    line: Excerpt,
    /// The message ID of the first line of this kind, if it is a message.
    pub(super) message: Option<u64>,
}

impl Sample {
    /// Counts a line of this kind. If it is the first, keeps `message` (its ID) and the result of
    /// `line` as the example.
    pub(super) fn add(
        &mut self,
        kind: LineKind,
        message: Option<u64>,
        line: impl FnOnce() -> Excerpt,
    ) {
        self.total += 1;
        let first = || SampleEntry {
            count: 0,
            line: line(),
            message,
        };
        self.kinds.entry(kind).or_insert_with(first).count += 1;
    }

    /// Returns the most frequent kind. Ties go to the first in sort order.
    pub(super) fn most_frequent(&self) -> Option<(&LineKind, &SampleEntry)> {
        self.kinds.iter().rev().max_by_key(|(_, s)| s.count)
    }

    /// Returns the most frequent kind with its share of the sample.
    pub(super) fn summarize(&self) -> Option<StormSample> {
        let (kind, entry) = self.most_frequent()?;
        let of_type = self.kinds.iter().filter(|(k, _)| has_same_type(k, kind));
        Some(StormSample {
            total: self.total,
            percent: of_type.map(|(_, s)| s.count).sum::<u64>() * 100 / self.total,
            kind: kind.clone(),
            example: entry.line.clone(),
        })
    }
}

fn has_same_type(a: &LineKind, b: &LineKind) -> bool {
    a.as_ref().map(|a| &a.0) == b.as_ref().map(|b| &b.0)
}
