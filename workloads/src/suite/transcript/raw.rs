//! Deserialization and validation of a transcript item in a suite file.

use std::collections::BTreeMap;
use std::path::PathBuf;

use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value;

use super::{Case, CountedLine, DEFAULT_TIMEOUT_MS};
use crate::options::{MAX_DURATION_MS, unknown_name_message};
use crate::syntax::pattern::to_plain_string;
use crate::syntax::toml_file::TableCursor;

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
    #[schemars(range(min = 0, max = 10_000))]
    pause_ms: Option<u64>,
    /// The timeout in milliseconds, excluding pauses.
    #[schemars(range(min = 1, max = MAX_DURATION_MS), extend("default" = DEFAULT_TIMEOUT_MS))]
    timeout_ms: Option<u64>,
}

#[derive(Deserialize, JsonSchema)]
struct RawCount {
    /// The line to count, in the same format as `output`.
    line: Value,
    /// The expected count: a number, a range such as "2..4", or "2.." for at least two.
    times: Value,
}

impl RawCase {
    /// Validates the item and converts it to a case. Reports errors through `at`.
    pub(crate) fn resolve(self, at: &mut TableCursor<'_, '_>) -> Case {
        let parsed = Case::parse(&self.input, &self.output);
        let parsed =
            parsed.map_err(|error| at.error_at_substring("output", &error.line, error.to_string()));
        let mut case = parsed.unwrap_or_default();
        for count in &self.count {
            let (line, times) = (to_plain_string(&count.line), to_plain_string(&count.times));
            let (min, max) = times.split_once("..").unwrap_or((&times, &times));
            let max = if max.is_empty() {
                Ok(usize::MAX)
            } else {
                max.parse()
            };
            match (case.parse_counted_line(&line), min.parse(), max) {
                (Err(error), ..) => at.error_at_substring("count", &line, error.to_string()),
                (Ok(line), Ok(min), Ok(max)) if min <= max => {
                    case.counted.push(CountedLine {
                        line,
                        times: min..=max,
                    });
                }
                _ => at.error_at_substring(
                    "count",
                    "times",
                    "`times`: expected a number, \"2..4\", or \"2..\"",
                ),
            }
        }
        let is_cluster = self.nodes.len() > 1;
        let case = Case {
            strict: self.strict,
            any_order: self.any_order.unwrap_or(is_cluster),
            nodes: self.nodes,
            peers: self.peers,
            pause_ms: self.pause_ms.unwrap_or(if is_cluster {
                DEFAULT_CLUSTER_PAUSE_MS
            } else {
                0
            }),
            timeout_ms: self.timeout_ms.unwrap_or(DEFAULT_TIMEOUT_MS),
            ..case
        };
        validate_nodes(at, &case);
        case
    }
}

fn validate_nodes(at: &mut TableCursor<'_, '_>, case: &Case) {
    let names = || case.nodes.iter().map(String::as_str);
    for (index, name) in names().enumerate() {
        let is_name = !name.is_empty()
            && name
                .chars()
                .all(|c| c.is_alphanumeric() || "-_".contains(c));
        if !is_name || index == MAX_NODES || names().take(index).any(|other| other == name) {
            at.error(
                "nodes",
                format!(
                    "expected at most {MAX_NODES} unique names consisting of letters, digits, - \
                     and _"
                ),
            );
        } else if !case
            .input
            .iter()
            .any(|line| case.receiver_index(line) == Some(index))
        {
            at.error(
                "nodes",
                format!("no line of `input` is addressed to {name}: send it an `init`"),
            );
        }
    }
    for peer in case.peers.keys().filter(|peer| !case.nodes.contains(peer)) {
        at.error("peers", unknown_name_message("node", peer, names()));
    }
    if !case.nodes.is_empty() && case.nodes.iter().all(|it| case.peers.contains_key(it)) {
        at.error(
            "peers",
            "every node is a peer, so none would run the submission",
        );
    }
    let unroutable = case
        .input
        .iter()
        .find(|line| case.receiver_index(line).is_none());
    if let Some(line) = unroutable.filter(|_| !case.nodes.is_empty()) {
        at.error_at_substring(
            "input",
            line,
            "this line needs a `dest` that is listed in `nodes`",
        );
    }
}
