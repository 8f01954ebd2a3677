//! Everything that can be said about a run, by the flags of `test` or the keys of a suite.

mod consistency_models;
mod range;

use std::borrow::Cow;
use std::fmt;
use std::str::FromStr;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::{Map, Value};

pub use consistency_models::ConsistencyModels;
pub use range::{LEAST, LONGEST_MS, LONGEST_S, MOST_OFTEN, MOST_POINTS, MOST_SEEDS, OutOfRange};

/// The options of one run. Options that also exist in Maelstrom have the same names, meanings and
/// defaults.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RunOptions {
    /// The workload to run. See `splitbrain list workloads`.
    pub workload: String,
    /// The file of a workload that is not built in. A run directory has it beside the plan.
    #[serde(skip)]
    pub workload_text: Option<std::sync::Arc<str>>,
    /// Number of nodes. Nodes are named n0, n1, and so on.
    pub node_count: usize,
    /// Number of clients, such as 10, or `2n` for two per node.
    pub concurrency: Concurrency,
    /// Total operations per second across all clients. 0 disables client operations.
    pub rate: f64,
    /// Duration of the workload, in seconds.
    pub time_limit: f64,
    /// Mean latency between nodes, in milliseconds. By default, each message has a random latency
    /// of up to 10 ms, and each link delivers messages in order.
    pub latency: Option<f64>,
    /// Distribution of latencies around the mean.
    pub latency_dist: LatencyDist,
    /// The faults to inject.
    pub nemesis: Vec<Fault>,
    /// Mean time between fault transitions (a fault starting or ending), in seconds.
    pub nemesis_interval: f64,
    /// The network topology that the broadcast workload sends to the nodes.
    pub topology: Topology,
    /// Fraction of all operations that must succeed, even during faults: `total`, or a number from
    /// 0 to 1. Overrides the workload's availability rule.
    pub availability: Option<Availability>,
    /// Number of keys in use at a time, for workloads that have keys.
    pub key_count: Option<usize>,
    /// Maximum number of writes to each key in log and transaction workloads.
    pub max_writes_per_key: u32,
    /// Maximum number of micro-operations per transaction.
    pub max_txn_length: u32,
    /// The isolation levels that transactions must satisfy. Defaults to the workload's isolation
    /// level.
    pub consistency_models: Option<ConsistencyModels>,
    /// Probability that a message between nodes is dropped.
    pub loss: f64,
    /// Probability that a message between nodes is delivered twice.
    pub duplicate: f64,
    /// Whether nodes may use the services (lin-kv, seq-kv, lww-kv, lin-tso). If false, sending a
    /// message to a service fails the `protocol` check.
    pub services: bool,
    /// Probability that a request to a service is rejected, dropped, or left with an indeterminate
    /// outcome.
    pub service_failure: f64,
    /// Client request timeout, in milliseconds.
    pub timeout: u64,
    /// Timeout for a node's response to `init`, in milliseconds.
    pub init_timeout: u64,
    /// Maximum time to wait for the nodes to converge at the end of the run, in seconds.
    pub recovery: f64,
    /// Maximum allowed number of inter-node messages per operation.
    pub max_msgs_per_op: Option<f64>,
    /// Maximum allowed median latency, in milliseconds.
    pub max_latency_median: Option<f64>,
    /// Maximum allowed latency, in milliseconds.
    pub max_latency_max: Option<f64>,
    /// Accept everything that Maelstrom accepts, and report non-message lines on stdout as warnings
    /// instead of failures.
    pub lenient: bool,
    /// Replace fair thread scheduling with seeded random scheduling, which preempts a thread about
    /// once every N system calls (virtual time only).
    pub explore: Option<u32>,
    /// Stop the run as soon as a violation is certain.
    pub stop_on_violation: bool,
    /// Checks to skip: `progress`, `availability`, `side-channel` or any workload-specific check.
    pub without: Vec<String>,
}

impl Default for RunOptions {
    fn default() -> Self {
        Self {
            workload: String::new(),
            workload_text: None,
            node_count: 5,
            concurrency: Concurrency::PerNode(1),
            rate: 5.0,
            time_limit: 60.0,
            latency: None,
            latency_dist: LatencyDist::Constant,
            nemesis: Vec::new(),
            nemesis_interval: 10.0,
            topology: Topology::Grid,
            availability: None,
            key_count: None,
            max_writes_per_key: 16,
            max_txn_length: 4,
            consistency_models: None,
            loss: 0.0,
            duplicate: 0.0,
            services: true,
            service_failure: 0.0,
            timeout: 5000,
            init_timeout: 10_000,
            recovery: 10.0,
            max_msgs_per_op: None,
            max_latency_median: None,
            max_latency_max: None,
            lenient: false,
            explore: None,
            stop_on_violation: false,
            without: Vec::new(),
        }
    }
}

impl RunOptions {
    /// These options where they are given, by the names of their keys, and the others elsewhere.
    pub(crate) fn or(self, others: &Self, is_given: impl Fn(&str) -> bool) -> Self {
        let fields = |options: &Self| match serde_json::to_value(options) {
            Ok(Value::Object(fields)) => fields,
            _ => Map::new(),
        };
        let given = fields(&self).into_iter().filter(|(key, _)| is_given(key));
        let mut merged = fields(others);
        merged.extend(given);
        // Infinity is no number in JSON; `check` refuses it.
        serde_json::from_value(merged.into()).unwrap_or(self)
    }

    /// The nodes' ids: n0, n1, ...
    #[must_use]
    pub fn node_ids(&self) -> Vec<String> {
        (0..self.node_count).map(|i| format!("n{i}")).collect()
    }

    /// Whether a check of the workload is made.
    #[must_use]
    pub fn has_check(&self, name: &str) -> bool {
        self.without.iter().all(|other| other != name)
    }

    /// How many clients there are.
    #[must_use]
    pub fn client_count(&self) -> usize {
        match self.concurrency {
            Concurrency::Total(n) => n,
            Concurrency::PerNode(n) => n.saturating_mul(self.node_count),
        }
    }
}

/// A number of clients.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(into = "String")]
pub enum Concurrency {
    /// In all.
    Total(usize),
    /// For each node, written `2n`.
    PerNode(usize),
}

impl fmt::Display for Concurrency {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Total(n) => write!(f, "{n}"),
            Self::PerNode(n) => write!(f, "{n}n"),
        }
    }
}

impl FromStr for Concurrency {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let (digits, per_node) = match text.strip_suffix('n') {
            Some(rest) => (rest, true),
            None => (text, false),
        };
        match digits.parse() {
            Ok(0) | Err(_) => Err(format!(
                "invalid number of clients `{text}`: expected a positive integer such as 10, or \
                 2n for two per node"
            )),
            Ok(n) if per_node => Ok(Self::PerNode(n)),
            Ok(n) => Ok(Self::Total(n)),
        }
    }
}

impl<'de> Deserialize<'de> for Concurrency {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        word_or_number(deserializer)
    }
}

impl JsonSchema for Concurrency {
    fn schema_name() -> Cow<'static, str> {
        "Concurrency".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({
            "description": "Number of clients, such as 10, or `2n` for two per node.",
            "anyOf": [
                {"type": "integer", "minimum": 1},
                {"type": "string", "pattern": "^[1-9][0-9]*n?$"},
            ],
        })
    }
}

impl From<Concurrency> for String {
    fn from(concurrency: Concurrency) -> Self {
        concurrency.to_string()
    }
}

/// The share of operations that must succeed.
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
#[serde(into = "String")]
pub struct Availability(pub f64);

impl FromStr for Availability {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let share = if text == "total" {
            Some(1.0)
        } else {
            text.parse().ok()
        };
        match share {
            Some(share) if (0.0..=1.0).contains(&share) => Ok(Self(share)),
            _ => Err(format!(
                "invalid availability `{text}`: expected `total` or a number from 0 to 1"
            )),
        }
    }
}

impl<'de> Deserialize<'de> for Availability {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        word_or_number(deserializer)
    }
}

impl JsonSchema for Availability {
    fn schema_name() -> Cow<'static, str> {
        "Availability".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({
            "description": "Fraction of operations that must succeed.",
            "anyOf": [{"const": "total"}, {"type": "number", "minimum": 0, "maximum": 1}],
        })
    }
}

impl From<Availability> for String {
    fn from(availability: Availability) -> Self {
        availability.0.to_string()
    }
}

/// Reads what may be written as a number or as a text, by the rules for the text.
fn word_or_number<'de, T, D>(deserializer: D) -> Result<T, D::Error>
where
    T: FromStr<Err = String>,
    D: Deserializer<'de>,
{
    match Value::deserialize(deserializer)? {
        Value::String(text) => text.parse().map_err(D::Error::custom),
        other => other.to_string().parse().map_err(D::Error::custom),
    }
}

/// Declares an enum of plain words: its list, its spelling, and parsing with the nearest words.
macro_rules! words {
    ($(#[$doc:meta])* $name:ident, $noun:literal,
     $($(#[doc = $vdoc:literal])+ $variant:ident = $word:literal,)+) => {
        $(#[$doc])*
        #[derive(
            Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
        )]
        pub enum $name {
            $($(#[doc = $vdoc])+ #[serde(rename = $word)] $variant,)+
        }

        impl $name {
            /// All of them, in the order in which they are documented.
            pub const ALL: &'static [Self] = &[$(Self::$variant,)+];

            /// How it is written.
            #[must_use]
            pub fn word(self) -> &'static str {
                match self { $(Self::$variant => $word,)+ }
            }

            /// What it means.
            #[must_use]
            pub fn doc(self) -> &'static str {
                match self { $(Self::$variant => concat!($($vdoc),+).trim_ascii(),)+ }
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.pad(self.word())
            }
        }

        impl FromStr for $name {
            type Err = String;

            fn from_str(text: &str) -> Result<Self, String> {
                Self::ALL.iter().copied().find(|x| x.word() == text).ok_or_else(|| {
                    crate::options::unknown($noun, text, Self::ALL.iter().map(|x| x.word()))
                })
            }
        }
    };
}

words! {
    /// A fault that the nemesis can inject.
    Fault, "fault",
    /// Splits the nodes into groups that cannot reach each other.
    Partition = "partition",
    /// Drops all messages in one direction on some links.
    Oneway = "oneway",
    /// Drops a fraction of the messages.
    Loss = "loss",
    /// Delivers a fraction of the messages twice.
    Duplicate = "duplicate",
    /// Delays a fraction of the messages so that later messages overtake them.
    Reorder = "reorder",
    /// Adds latency to links.
    Delay = "delay",
    /// Kills a node with SIGKILL and restarts it later.
    Kill = "kill",
    /// Suspends a node and resumes it later.
    Pause = "pause",
    /// Shifts a node's wall clock or makes its clocks run fast or slow (virtual time only).
    Skew = "skew",
    /// Isolates one node from all others during the middle half of the run.
    Isolate = "isolate",
}

words! {
    /// The distribution of message latencies.
    LatencyDist, "latency distribution",
    /// Every message has the mean latency.
    Constant = "constant",
    /// Uniform distribution between 0 and twice the mean.
    Uniform = "uniform",
    /// Exponential distribution with the given mean.
    Exponential = "exponential",
}

words! {
    /// The topology that determines each node's neighbors.
    Topology, "topology",
    /// A square grid, with up to four neighbors per node.
    Grid = "grid",
    /// A line, with up to two neighbors per node.
    Line = "line",
    /// A fully connected network.
    Total = "total",
    /// A tree with two children per node.
    Tree = "tree",
    /// Alias for `tree`.
    Tree2 = "tree2",
    /// A tree with three children per node.
    Tree3 = "tree3",
    /// A tree with four children per node.
    Tree4 = "tree4",
}

/// The sentence for a word that is not in a list, with the nearest words of the list.
#[must_use]
pub fn unknown<'a>(noun: &str, text: &str, known: impl Iterator<Item = &'a str>) -> String {
    let known: Vec<&str> = known.collect();
    let near = nearest(text, &known);
    if near.is_empty() {
        format!(
            "unknown {noun} `{text}`: expected one of {}",
            known.join(", ")
        )
    } else {
        format!(
            "unknown {noun} `{text}`: did you mean {}?",
            near.join(" or ")
        )
    }
}

/// The words of a list that are near enough to be what was meant, nearest first, at most three.
#[must_use]
pub fn nearest<'a>(text: &str, known: &[&'a str]) -> Vec<&'a str> {
    let mut scored: Vec<(f64, &str)> = known
        .iter()
        .map(|word| (strsim::jaro_winkler(text, word), *word))
        .collect();
    scored.sort_by(|a, b| b.0.total_cmp(&a.0));
    scored
        .into_iter()
        .filter(|(score, _)| *score > 0.75)
        .take(3)
        .map(|(_, word)| word)
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unknown_words_name_the_nearest() {
        let error = "partitions".parse::<Fault>().expect_err("unknown");
        assert_eq!(error, "unknown fault `partitions`: did you mean partition?");
        let error = "xyzzy".parse::<Topology>().expect_err("unknown");
        assert!(
            error.contains("expected one of grid, line, total"),
            "{error}"
        );
    }

    #[test]
    fn concurrency_is_a_number_or_a_number_per_node() {
        assert_eq!("10".parse(), Ok(Concurrency::Total(10)));
        assert_eq!("2n".parse(), Ok(Concurrency::PerNode(2)));
        assert!("0".parse::<Concurrency>().is_err());
        let options = RunOptions {
            concurrency: Concurrency::PerNode(2),
            ..Default::default()
        };
        assert_eq!(options.client_count(), 10);
    }

    #[test]
    fn what_may_be_a_number_or_a_word_is_read_as_both() {
        let read = |text| toml::from_str::<RunOptions>(text);
        let numbers = read("concurrency = 10\navailability = 0.5").expect("options");
        let words = read("concurrency = '10'\navailability = '0.5'").expect("options");
        assert_eq!(numbers, words);
        let written = serde_json::to_string(&numbers).expect("json");
        assert_eq!(
            serde_json::from_str::<RunOptions>(&written).expect("options"),
            numbers
        );
        assert!(read("concurrency = 1.5").is_err());
        assert!(read("availability = true").is_err());
    }
}
