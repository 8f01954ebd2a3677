//! A case as it is written in a suite.

use std::collections::BTreeMap;
use std::path::PathBuf;

use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value;

use super::{Case, Counted, DEFAULT_TIMEOUT_MS, lines_of};
use crate::options::{LONGEST_MS, unknown};
use crate::pattern::text_of;
use crate::toml_file::At;

/// The pause between lines of input where programs hear each other.
const SETTLE_MS: u64 = 200;
/// Maximum number of programs.
const MAX_NODES: usize = 25;

#[derive(Deserialize, JsonSchema)]
pub(crate) struct WrittenCase {
    /// The lines to send to the program's stdin.
    input: String,
    /// The lines expected on stdout: JSON with variables, plain text, or a /regular expression/.
    output: String,
    /// Lines that must not appear on stdout.
    #[serde(default)]
    never: String,
    /// Lines that must appear a given number of times.
    #[serde(default)]
    count: Vec<WrittenCount>,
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
    #[schemars(range(min = 1, max = LONGEST_MS), extend("default" = DEFAULT_TIMEOUT_MS))]
    timeout_ms: Option<u64>,
}

#[derive(Deserialize, JsonSchema)]
struct WrittenCount {
    /// The line to count, in the same format as `output`.
    line: Value,
    /// The expected count: a number, a range such as "2..4", or "2.." for at least two.
    times: Value,
}

impl WrittenCase {
    pub(crate) fn read(self, at: &mut At<'_, '_>) -> Case {
        let read = Case::parse(&self.input, &self.output);
        let read = read.map_err(|bad| at.error_in("output", &bad.line, bad.to_string()));
        let mut case = read.unwrap_or_default();
        let never = lines_of(&self.never)
            .into_iter()
            .map(|line| ("never", line, "0".to_owned()));
        let counts = self
            .count
            .iter()
            .map(|one| ("count", text_of(&one.line), text_of(&one.times)));
        for (key, line, times) in never.chain(counts) {
            let (least, most) = times.split_once("..").unwrap_or((&times, &times));
            let most = if most.is_empty() {
                Ok(usize::MAX)
            } else {
                most.parse()
            };
            match (case.counted_line(&line), least.parse(), most) {
                (Err(bad), ..) => at.error_in(key, &line, bad.to_string()),
                (Ok(line), Ok(least), Ok(most)) if least <= most => {
                    case.counted.push(Counted {
                        line,
                        times: least..=most,
                    });
                }
                _ => at.error_in(
                    key,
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
            pause_ms: self
                .pause_ms
                .unwrap_or(if is_cluster { SETTLE_MS } else { 0 }),
            timeout_ms: self.timeout_ms.unwrap_or(DEFAULT_TIMEOUT_MS),
            ..case
        };
        check_nodes(at, &case);
        case
    }
}

fn check_nodes(at: &mut At<'_, '_>, case: &Case) {
    let names = || case.nodes.iter().map(String::as_str);
    for (number, name) in names().enumerate() {
        let is_name = !name.is_empty()
            && name
                .chars()
                .all(|c| c.is_alphanumeric() || "-_".contains(c));
        if !is_name || number == MAX_NODES || names().take(number).any(|other| other == name) {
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
            .any(|line| case.receiver(line) == Some(number))
        {
            at.error(
                "nodes",
                format!("no line of `input` is addressed to {name}: send it an `init`"),
            );
        }
    }
    for peer in case.peers.keys().filter(|peer| !case.nodes.contains(peer)) {
        at.error("peers", unknown("node", peer, names()));
    }
    let lost = case.input.iter().find(|line| case.receiver(line).is_none());
    if let Some(line) = lost.filter(|_| !case.nodes.is_empty()) {
        at.error_in(
            "input",
            line,
            "this line needs a `dest` that is listed in `nodes`",
        );
    }
}
