//! A sample of the lines in a message storm, grouped by message type, sender and receiver.

use std::collections::BTreeMap;

use protocol::{BodyHeader, RawValue};
use workloads::event::{Excerpt, StormSample};

/// The kind of a message, or `None` for a line that is not a message.
pub(super) type LineKind = Option<MessageKind>;

/// The properties by which messages are grouped.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct MessageKind {
    body_type: String,
    src: String,
    dest: String,
}

impl MessageKind {
    pub(super) fn new(body: &RawValue, src: &str, dest: &str) -> Self {
        let body_type = BodyHeader::parse(body).kind.unwrap_or_default();
        Self {
            body_type: body_type.into_owned(),
            src: src.to_owned(),
            dest: dest.to_owned(),
        }
    }
}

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
        let entry = self.kinds.entry(kind).or_insert_with(|| SampleEntry {
            count: 0,
            line: line(),
            message,
        });
        entry.count += 1;
    }

    /// Returns the most frequent kind. Ties go to the first in sort order.
    pub(super) fn most_frequent(&self) -> Option<(&LineKind, &SampleEntry)> {
        self.kinds.iter().rev().max_by_key(|(_, entry)| entry.count)
    }

    /// Returns the most frequent kind with its share of the sample.
    pub(super) fn summarize(&self) -> Option<StormSample> {
        let (top_kind, top_entry) = self.most_frequent()?;
        let same_type_count: u64 = self
            .kinds
            .iter()
            .filter(|(kind, _)| body_type(kind) == body_type(top_kind))
            .map(|(_, entry)| entry.count)
            .sum();

        Some(StormSample {
            total: self.total,
            percent: same_type_count * 100 / self.total,
            kind: top_kind
                .clone()
                .map(|kind| (kind.body_type, kind.src, kind.dest)),
            example: top_entry.line.clone(),
        })
    }
}

/// Returns the `type` of a line that is a message.
fn body_type(kind: &LineKind) -> Option<&str> {
    kind.as_ref().map(|kind| kind.body_type.as_str())
}
