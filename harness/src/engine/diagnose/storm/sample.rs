//! A sample of the lines in a message storm, grouped by message type, sender and receiver.

use std::collections::BTreeMap;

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
    /// The first line of this kind, quoted.
    line: String,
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
        line: impl FnOnce() -> String,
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

    /// Describes the most frequent kind in one sentence, with a leading space.
    pub(super) fn describe(&self) -> String {
        let Some((kind, SampleEntry { line, .. })) = self.most_frequent() else {
            return String::new();
        };
        let total = self.total;
        let of_type = self.kinds.iter().filter(|(k, _)| has_same_type(k, kind));
        let percent = of_type.map(|(_, s)| s.count).sum::<u64>() * 100 / total;
        match kind {
            Some((kind, src, dest)) => format!(
                " Of the last {total}, {percent}% were of type `{kind}`, most often from {src} to \
                 {dest}, such as {line}."
            ),
            None => format!(" Of the last {total}, {percent}% were no messages, such as {line}."),
        }
    }
}

fn has_same_type(a: &LineKind, b: &LineKind) -> bool {
    a.as_ref().map(|a| &a.0) == b.as_ref().map(|b| &b.0)
}

/// Returns a hint for a storm of lines that are not messages between two different nodes.
pub(super) fn hint(kind: &LineKind) -> Option<String> {
    let text = match kind {
        None => "Look for a loop that prints without end.",
        Some((_, _, dest)) if dest.starts_with('c') => {
            "Answer each request once; look for a loop that sends answers without end."
        }
        Some((_, src, dest)) if src == dest => {
            "The node sends messages to itself without end. Use a timer of the language instead, \
             and let some time pass between two of them."
        }
        Some(_) => return None,
    };
    Some(text.to_owned())
}
