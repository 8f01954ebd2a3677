//! Deserialization and validation of a transcript item in a suite file.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::path::PathBuf;

use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value;

use super::{Case, CountedLine, DEFAULT_TIMEOUT_MS};
use crate::options::duration::Millis;
use crate::options::{MAX_DURATION_MS, unknown_name_message};
use crate::syntax::pattern::to_plain_string;
use crate::syntax::toml_file::{TableCursor, is_valid_name};

/// The default pause between input lines in a case with several nodes.
const DEFAULT_CLUSTER_PAUSE_MS: u64 = 200;
/// Maximum number of nodes in a case.
const MAX_NODES: usize = 25;

#[derive(Deserialize, JsonSchema)]
pub(crate) struct RawCase {
    /// The lines to send to the program's stdin.
    input: String,
    /// The lines expected on stdout: JSON with variables, plain text, or a /regular expression/.
    output: String,
    /// Lines that must appear a given number of times. With `times = 0`, a line must not appear.
    #[serde(default)]
    count: Vec<RawCount>,
    /// Whether to also check the order of lines and the `msg_id` of responses.
    #[serde(default)]
    strict: bool,
    /// Whether lines other than responses may appear in any order. Defaults to true with multiple
    /// nodes.
    any_order: Option<bool>,
    /// The nodes to start. Each runs as a separate process and receives the lines addressed to it.
    #[serde(default)]
    nodes: Vec<String>,
    /// Programs to run instead of the submission, by node name. Paths are relative to this file.
    #[serde(default)]
    peers: BTreeMap<String, PathBuf>,
    /// The pause after each input line and its response, in milliseconds. Defaults to 200 with
    /// multiple nodes.
    #[serde(default, rename = "pause", with = "Millis::<Option<u64>>")]
    #[schemars(range(min = 0, max = 10_000))]
    pause_ms: Option<u64>,
    /// The timeout in milliseconds, excluding pauses.
    #[serde(default, rename = "timeout", with = "Millis::<Option<u64>>")]
    #[schemars(range(min = 1, max = MAX_DURATION_MS), extend("default" = DEFAULT_TIMEOUT_MS))]
    timeout_ms: Option<u64>,
}

#[derive(Deserialize, JsonSchema)]
struct RawCount {
    /// The line to count, in the same format as `output`.
    line: Value,
    /// The expected count: a number, a range such as "2..4", or "2.." for at least two.
    times: Value,
    /// The rule that a wrong count breaks, for the report.
    explanation: Option<String>,
}

impl RawCase {
    /// Validates the item and converts it to a case. Reports errors through `cursor`.
    pub(crate) fn resolve(self, cursor: &mut TableCursor<'_, '_>) -> Case {
        let mut case = match Case::parse(&self.input, &self.output) {
            Ok(case) => case,
            Err(error) => {
                cursor.error_at_substring("output", &error.line, error.to_string());
                Case::default()
            }
        };
        for count in &self.count {
            if let Some(counted) = count.resolve(cursor, &case) {
                case.counted.push(counted);
            }
        }

        let is_cluster = self.nodes.len() > 1;
        let default_pause_ms = if is_cluster {
            DEFAULT_CLUSTER_PAUSE_MS
        } else {
            0
        };
        case.strict = self.strict;
        case.any_order = self.any_order.unwrap_or(is_cluster);
        case.nodes = self.nodes;
        case.peers = self.peers;
        case.pause_ms = self.pause_ms.unwrap_or(default_pause_ms);
        case.timeout_ms = self.timeout_ms.unwrap_or(DEFAULT_TIMEOUT_MS);

        validate_nodes(cursor, &case);
        validate_peers(cursor, &case);
        validate_receivers(cursor, &case);
        case
    }
}

impl RawCount {
    /// Converts the table to a counted line of `case`. Reports errors through `cursor`.
    fn resolve(&self, cursor: &mut TableCursor<'_, '_>, case: &Case) -> Option<CountedLine> {
        let text = to_plain_string(&self.line);
        let line = match case.parse_counted_line(&text) {
            Ok(line) => line,
            Err(error) => {
                cursor.error_at_substring("count", &text, error.to_string());
                return None;
            }
        };

        let Some(times) = parse_times(&to_plain_string(&self.times)) else {
            let message = "`times`: expected a number, \"2..4\", or \"2..\"";
            cursor.error_at_substring("count", "times", message);
            return None;
        };
        Some(CountedLine {
            line,
            times,
            explanation: self.explanation.clone(),
        })
    }
}

/// Parses a number, or a non-empty range such as `2..4` or `2..`.
fn parse_times(text: &str) -> Option<RangeInclusive<usize>> {
    let (start, end) = text.split_once("..").unwrap_or((text, text));
    let min = start.parse().ok()?;
    let max = if end.is_empty() {
        usize::MAX
    } else {
        end.parse().ok()?
    };
    (min <= max).then_some(min..=max)
}

/// Checks that each node has a valid name and receives input.
fn validate_nodes(cursor: &mut TableCursor<'_, '_>, case: &Case) {
    for (index, name) in case.nodes.iter().enumerate() {
        let is_duplicate = case.nodes[..index].contains(name);
        if !is_valid_name(name) || index == MAX_NODES || is_duplicate {
            let message = format!(
                "expected at most {MAX_NODES} unique names consisting of letters, digits, - and _"
            );
            cursor.error("nodes", message);
            continue;
        }

        let has_input = case
            .input
            .iter()
            .any(|line| case.receiver_index(line) == Some(index));
        if !has_input {
            let message = format!("no line of `input` is addressed to {name}: send it an `init`");
            cursor.error("nodes", message);
        }
    }
}

/// Checks that the peers are nodes, and that they leave a node for the submission.
fn validate_peers(cursor: &mut TableCursor<'_, '_>, case: &Case) {
    for peer in case.peers.keys().filter(|peer| !case.nodes.contains(peer)) {
        let known = case.nodes.iter().map(String::as_str);
        cursor.error("peers", unknown_name_message("node", peer, known));
    }

    if !case.nodes.is_empty() && case.nodes.iter().all(|node| case.peers.contains_key(node)) {
        let message = "every node is a peer, so none would run the submission";
        cursor.error("peers", message);
    }
}

/// Checks that each input line is addressed to a node, if the case has nodes.
fn validate_receivers(cursor: &mut TableCursor<'_, '_>, case: &Case) {
    if case.nodes.is_empty() {
        return;
    }

    let unroutable = case
        .input
        .iter()
        .find(|line| case.receiver_index(line).is_none());
    if let Some(line) = unroutable {
        let message = "this line needs a `dest` that is listed in `nodes`";
        cursor.error_at_substring("input", line, message);
    }
}
