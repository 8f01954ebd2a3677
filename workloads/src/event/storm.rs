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
    /// Too many messages in flight throughout a window. Holds the minimum over the window.
    Sustained(usize),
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
        let (at_s, second) = (time_ns as f64 / 1e9, time_ns / 1_000_000_000);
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
        };
        let mut sentences = vec![format!("Message storm: {measurement}.")];
        sentences.extend(self.sample.as_ref().map(StormSample::describe));
        sentences.extend(self.stops_run.then(|| "The run was stopped.".to_owned()));
        sentences.join(" ")
    }

    /// Returns a specific hint for this storm, or `None` if the general hint applies.
    pub(super) fn hint(&self) -> Option<&'static str> {
        Some(match &self.sample.as_ref()?.kind {
            None => "Look for a print statement in an infinite loop.",
            Some((_, _, dest)) if dest.starts_with('c') => {
                "Respond to each request once. Look for an infinite loop that sends responses."
            }
            Some((_, src, dest)) if src == dest => {
                "The node keeps sending messages to itself. Use a timer with a delay instead."
            }
            Some(_) if self.has_zero_latency => {
                "With `--latency 0`, replying to every reply is enough to cause a storm. Remove \
                 the flag or forward only new data."
            }
            Some(_) => return None,
        })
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
        let (total, percent, example) = (self.total, self.percent, &self.example);
        format!("Of the last {total}, {percent}% {kind}, such as {example}.")
    }
}
