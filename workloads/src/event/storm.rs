//! The description of a message storm.

use checker::formatting::pluralize;
use serde::{Deserialize, Serialize};

use super::Excerpt;

/// The measurements of a message storm.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Storm {
    /// The criterion by which the storm was detected.
    pub criterion: StormCriterion,
    /// The number of operations so far.
    pub ops: u64,
    /// The most frequent kind of line in the storm.
    pub sample: Option<StormSample>,
    /// Whether messages take no time.
    pub has_zero_latency: bool,
    /// Whether the storm stops the run.
    pub stops_run: bool,
}

/// The criterion by which a storm was detected.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[expect(missing_docs, reason = "the variants describe their fields")]
pub enum StormCriterion {
    /// The nodes wrote more than `limit` lines in one second, and the reported node `node_lines`.
    LineRate { limit: u64, node_lines: u64 },
    /// Too many messages in flight at once. Holds their number.
    Amplification(usize),
    /// Too many messages in flight throughout a window. Holds the minimum over the window. Only
    /// stored journals have this criterion.
    Sustained(usize),
    /// Without requests, the nodes exchanged this many messages, which only other messages caused.
    Endless { per_second: u64 },
    /// The reported node sent `total` datagrams in one second, of which `distinct` differed.
    RepeatedDatagrams { total: u64, distinct: u64 },
}

/// The most frequent kind of line among those that were sampled.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StormSample {
    /// The number of sampled lines.
    pub total: u64,
    /// The percentage of lines with the same message type.
    pub percent: u64,
    /// The `(type, src, dest)` of the messages, or `None` for lines that are not messages.
    pub kind: Option<(String, String, String)>,
    /// The first line of this kind.
    pub example: Excerpt,
}

impl Storm {
    /// Describes a storm that was detected at `time_ns`, and in which `node` was the busiest.
    pub(super) fn describe(&self, node: &str, time_ns: u64) -> String {
        let ops = match self.ops {
            0 => "before the first operation".to_owned(),
            ops => format!("{} so far", pluralize(ops, "operation")),
        };
        let at_s = time_ns as f64 / 1e9;
        let second = time_ns / 1_000_000_000;
        let measurement = match self.criterion {
            StormCriterion::LineRate { limit, node_lines } => format!(
                "the nodes wrote more than {limit} lines between {second} s and {} s ({ops}), and \
                 {node} wrote {node_lines} of them",
                second + 1
            ),
            StormCriterion::Amplification(count) => format!(
                "messages are multiplying. After {at_s:.1} s ({ops}), {count} were in flight \
                 between nodes at once"
            ),
            StormCriterion::Sustained(count) => format!(
                "the traffic never dies down. After {at_s:.1} s ({ops}), the number of messages \
                 in flight between nodes had stayed at or above {count}"
            ),
            StormCriterion::Endless { per_second } => format!(
                "the traffic never dies down. After the last request, the nodes kept exchanging \
                 {per_second} messages per second, nearly all of them caused by other messages"
            ),
            StormCriterion::RepeatedDatagrams { total, distinct } => format!(
                "{node} sent {total} datagrams between {second} s and {at_s:.2} s, all of them \
                 copies of {}",
                pluralize(distinct, "message")
            ),
        };

        let mut sentences = vec![format!("Message storm: {measurement}.")];
        if let Some(sample) = &self.sample {
            sentences.push(sample.describe());
        }
        if self.stops_run {
            sentences.push("The run was stopped.".to_owned());
        }
        sentences.join(" ")
    }

    /// Returns a specific hint for this storm, or `None` if the general hint applies.
    pub(super) fn hint(&self) -> Option<&'static str> {
        if matches!(self.criterion, StormCriterion::RepeatedDatagrams { .. }) {
            return Some("Wait at least a millisecond before you send a datagram again.");
        }

        let sample = self.sample.as_ref()?;
        let Some((_, src, dest)) = &sample.kind else {
            return Some("Look for a print statement in an infinite loop.");
        };

        let is_to_client = dest.starts_with('c');
        if is_to_client {
            Some("Respond to each request once. Look for an infinite loop that sends responses.")
        } else if src == dest {
            Some("The node keeps sending messages to itself. Use a timer with a delay instead.")
        } else if self.has_zero_latency {
            Some(
                "With `--latency 0`, replying to every reply is enough to cause a storm. Remove \
                 the flag or forward only new data.",
            )
        } else {
            None
        }
    }
}

impl StormSample {
    fn describe(&self) -> String {
        let kind = match &self.kind {
            Some((kind, src, dest)) => {
                format!("had type `{kind}`, most often from {src} to {dest}")
            }
            None => "were not valid messages".to_owned(),
        };

        let Self {
            total,
            percent,
            example,
            ..
        } = self;
        format!("Of the last {total}, {percent}% {kind}, such as {example}.")
    }
}
