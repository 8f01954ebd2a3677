//! Run options, which come from the flags of `test` or the keys of a suite.

mod check_only;
mod consistency_models;
mod date;
pub mod duration;
mod error;
mod flags;
mod idle;
mod keywords;
mod latency;
mod range;
mod source_text;
mod topology;

use std::borrow::Cow;
use std::fmt;
use std::str::FromStr;

use hardware::FileSystem;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::{Map, Value};

use crate::fault::Fault;
use duration::{Millis, Seconds};

pub use consistency_models::{ConsistencyModels, parse_level};
pub use date::StartDate;
pub use error::{
    AssignError, ParseOptionError, UnknownNameError, similar_names, unknown_name_message,
};
pub(crate) use flags::MAELSTROM_LEVEL_KEY;
pub use flags::{argument_name, canonical_key};
pub use keywords::{LatencyDist, Liveness, NemesisTarget, Topology};
pub use range::{
    MAX_DURATION_MS, MAX_DURATION_S, MAX_NODES, MAX_POINTS, MAX_RATE, MAX_ROUNDS, MAX_SEEDS,
    MIN_POSITIVE, OutOfRangeError,
};
pub use source_text::SourceText;

/// The longest delay that a fault adds to a message, unless `nemesis_delay` is set.
pub const DEFAULT_NEMESIS_DELAY_MS: f64 = 500.0;

/// The options of one run. Options that also exist in Maelstrom have the same names, meanings and
/// defaults.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RunOptions {
    /// The workload to run. See `splitbrain list workloads`.
    pub workload: String,
    /// The contents of a scenario or workload file. A run directory stores it next to the plan.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(skip)]
    pub workload_text: Option<SourceText>,
    /// Number of nodes. Nodes are named n0, n1, and so on.
    pub node_count: usize,
    /// Number of clients, such as 10, or `2n` for two per node.
    pub concurrency: Concurrency,
    /// Total operations per second across all clients. 0 disables client operations.
    pub rate: f64,
    /// Duration of the workload, in seconds. With `rounds`, it limits each round.
    #[serde(with = "Seconds::<f64>")]
    pub time_limit: f64,
    /// Number of rounds. Each round draws its own length, load, conflicts and faults, and ends with
    /// final reads. The faults default to those of the workload.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = MAX_ROUNDS))]
    pub rounds: Option<u32>,
    /// The longest time for which all clients are idle after about ten requests, in seconds. Those
    /// pauses are part of `time_limit`, which then defaults to 40 times this.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[serde(with = "Seconds::<Option<f64>>")]
    pub max_idle: Option<f64>,
    /// Mean latency between nodes, in milliseconds. By default, each message has a random latency
    /// of up to 10 ms, and each link delivers messages in order.
    #[serde(with = "Millis::<Option<f64>>")]
    pub latency: Option<f64>,
    /// Distribution of latencies around the mean.
    pub latency_dist: LatencyDist,
    /// The faults to inject.
    pub nemesis: Vec<Fault>,
    /// Mean time between fault transitions (a fault starting or ending), in seconds.
    #[serde(with = "Seconds::<f64>")]
    pub nemesis_interval: f64,
    /// Mean duration of a fault, in seconds. Defaults to `nemesis_interval`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[serde(with = "Seconds::<Option<f64>>")]
    pub nemesis_duration: Option<f64>,
    /// Longest delay that a fault adds to a message, in milliseconds. Defaults to 500.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[serde(with = "Millis::<Option<f64>>")]
    pub nemesis_delay: Option<f64>,
    /// The number of packets of your own tests over which random faults are spread evenly. A
    /// campaign measures it. By default, faults are densest at the start.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub nemesis_packets: Option<u32>,
    /// The nodes that must accept a write in the final phase. With `majority`, the others stay
    /// broken.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub liveness: Option<Liveness>,
    /// The targets from which each fault draws its own. Defaults to `node`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub nemesis_target: Vec<NemesisTarget>,
    /// Make two of three faults wait for an event of a node whose name contains this text, such as
    /// `rename`, `sync wal` or `connect` (virtual time only).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub nemesis_after: Option<String>,
    /// Cut the power to all nodes during the Nth sync of the main phase (virtual time only). With
    /// 0, syncs are only counted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub power_at_sync: Option<u64>,
    /// Let a power loss also undo the unsynced changes from the first start of the nodes. By
    /// default, they are durable before the faults begin.
    pub unsynced_boot: bool,
    /// The file system that a power loss simulates: `ext4`, or `strict` for weaker guarantees.
    pub file_system: FileSystem,
    /// The date at which the clocks start in virtual time: `today`, a day such as `2030-06-01`, or
    /// a time such as `2030-06-01T12:00:00Z`. Defaults to 2024-01-01.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub date: Option<StartDate>,
    /// The time by which each machine has been up for longer than the next, in seconds (virtual
    /// time only). By default, the monotonic clocks of all nodes agree.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[serde(with = "Seconds::<Option<f64>>")]
    pub uptime_gap: Option<f64>,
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
    /// Whether transactions over registers scan ranges of keys, instead of reading single keys.
    pub scans: bool,
    /// The consistency or isolation levels that the history must satisfy. Defaults to the
    /// workload's level.
    #[serde(alias = "consistency_models")]
    pub level: Option<ConsistencyModels>,
    /// Probability that a message between nodes is dropped, until the faults heal.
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
    #[serde(with = "Millis::<u64>")]
    pub timeout: u64,
    /// Timeout for a node's response to `init`, in milliseconds.
    #[serde(with = "Millis::<u64>")]
    pub init_timeout: u64,
    /// Maximum time to wait for the nodes to converge at the end of the run, in seconds.
    #[serde(with = "Seconds::<f64>")]
    pub recovery: f64,
    /// Maximum allowed number of inter-node messages per operation.
    pub max_msgs_per_op: Option<f64>,
    /// Maximum allowed median latency, in milliseconds.
    #[serde(with = "Millis::<Option<f64>>")]
    pub max_latency_median: Option<f64>,
    /// Maximum allowed latency, in milliseconds.
    #[serde(with = "Millis::<Option<f64>>")]
    pub max_latency_max: Option<f64>,
    /// Accept everything that Maelstrom accepts, and report non-message lines on stdout as warnings
    /// instead of failures.
    pub lenient: bool,
    /// Replace fair thread scheduling with seeded random scheduling, which preempts a thread about
    /// once every N system calls (virtual time only).
    pub explore: Option<u32>,
    /// The longest time for which exploration stalls a thread, in milliseconds.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1))]
    #[serde(with = "Millis::<Option<u32>>")]
    pub max_stall: Option<u32>,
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
            rounds: None,
            max_idle: None,
            latency: None,
            latency_dist: LatencyDist::Constant,
            nemesis: Vec::new(),
            nemesis_interval: 10.0,
            nemesis_duration: None,
            nemesis_delay: None,
            nemesis_packets: None,
            liveness: None,
            nemesis_target: Vec::new(),
            nemesis_after: None,
            power_at_sync: None,
            unsynced_boot: false,
            file_system: FileSystem::Ext4,
            date: None,
            uptime_gap: None,
            topology: Topology::Grid,
            availability: None,
            key_count: None,
            max_writes_per_key: 16,
            max_txn_length: 4,
            scans: false,
            level: None,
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
            max_stall: None,
            stop_on_violation: false,
            without: Vec::new(),
        }
    }
}

impl RunOptions {
    /// Returns whether each healthy node must accept a write at the end of the run.
    #[must_use]
    pub fn needs_write_on_each_node(&self) -> bool {
        matches!(self.liveness, Some(Liveness::All | Liveness::Majority))
    }

    /// Returns the mean time between random faults, in seconds. It is at most a quarter of the run.
    #[must_use]
    pub fn effective_nemesis_interval(&self) -> f64 {
        self.nemesis_interval.min(self.time_limit / 4.0)
    }

    /// Returns the options by their keys in a file. The workload file is not an option.
    #[must_use]
    pub fn to_fields(&self) -> Map<String, Value> {
        let Ok(Value::Object(mut fields)) = serde_json::to_value(self) else {
            unreachable!("the options serialize to an object");
        };
        fields.remove("workload_text");
        fields
    }

    /// Deserializes options from their keys and values. This is the inverse of
    /// [`Self::to_fields`].
    pub(crate) fn from_fields(fields: Map<String, Value>) -> serde_json::Result<Self> {
        Self::deserialize(fields)
    }

    /// Merges two sets of options. Keeps the options for which `is_set` returns true, and takes the
    /// rest from `defaults`.
    pub(crate) fn with_defaults(self, defaults: &Self, is_set: &dyn Fn(&str) -> bool) -> Self {
        let mut merged = defaults.to_fields();
        for (key, value) in self.to_fields() {
            if is_set(&key) {
                merged.insert(key, value);
            }
        }

        // JSON cannot represent infinity. In that case, return the options unmerged so that
        // `validate` rejects them.
        Self::from_fields(merged).unwrap_or(self)
    }

    /// Returns whether any random fault can wait for an event of `nemesis_after`.
    pub(crate) fn can_await_events(&self) -> bool {
        let targets = &self.nemesis_target;
        self.nemesis.iter().any(|fault| fault.can_follow_event())
            && (targets.is_empty() || targets.iter().any(|target| target.can_follow_event()))
    }

    /// Returns whether the options ask for any fault to be injected.
    #[must_use]
    pub fn has_faults(&self) -> bool {
        !self.nemesis.is_empty() || self.power_at_sync.is_some() || self.rounds.is_some()
    }

    /// Like [`Self::with_defaults`], but keeps the workload file, and also keeps an option that is
    /// set to its default.
    pub(crate) fn overriding(self, defaults: &Self, is_set: &dyn Fn(&str) -> bool) -> Self {
        let merged = defaults.clone().with_defaults(&self, &|key| !is_set(key));
        Self {
            workload_text: self.workload_text,
            ..merged
        }
    }

    /// Returns the node IDs: `n0`, `n1`, and so on.
    #[must_use]
    pub fn node_ids(&self) -> Vec<String> {
        (0..self.node_count)
            .map(|index| format!("n{index}"))
            .collect()
    }

    /// Returns whether the check called `name` is enabled, meaning that it is not listed in
    /// `without`.
    #[must_use]
    pub fn is_check_enabled(&self, name: &str) -> bool {
        self.without.iter().all(|other| other != name)
    }

    /// Returns the total number of clients.
    #[must_use]
    pub fn client_count(&self) -> usize {
        match self.concurrency {
            Concurrency::Total(count) => count,
            Concurrency::PerNode(count) => count.saturating_mul(self.node_count),
        }
    }
}

/// A number of clients.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(into = "String")]
pub enum Concurrency {
    /// The total number of clients.
    Total(usize),
    /// The number of clients per node, written as `2n`.
    PerNode(usize),
}

impl fmt::Display for Concurrency {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Total(count) => write!(f, "{count}"),
            Self::PerNode(count) => write!(f, "{count}n"),
        }
    }
}

impl FromStr for Concurrency {
    type Err = ParseOptionError;

    fn from_str(text: &str) -> Result<Self, ParseOptionError> {
        let digits = text.strip_suffix('n').unwrap_or(text);
        match digits.parse() {
            Ok(0) | Err(_) => Err(ParseOptionError::Concurrency(text.to_owned())),
            Ok(count) if text.ends_with('n') => Ok(Self::PerNode(count)),
            Ok(count) => Ok(Self::Total(count)),
        }
    }
}

impl<'de> Deserialize<'de> for Concurrency {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserialize_string_or_number(deserializer)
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

/// The fraction of operations that must succeed, from 0 to 1.
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
#[serde(into = "String")]
pub struct Availability(pub f64);

impl FromStr for Availability {
    type Err = ParseOptionError;

    fn from_str(text: &str) -> Result<Self, ParseOptionError> {
        if text == "total" {
            return Ok(Self(1.0));
        }
        match text.parse() {
            Ok(share) if (0.0..=1.0).contains(&share) => Ok(Self(share)),
            _ => Err(ParseOptionError::Availability(text.to_owned())),
        }
    }
}

impl<'de> Deserialize<'de> for Availability {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserialize_string_or_number(deserializer)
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

/// Deserializes a string or a number by parsing its string form.
fn deserialize_string_or_number<'de, T, D>(deserializer: D) -> Result<T, D::Error>
where
    T: FromStr<Err = ParseOptionError>,
    D: Deserializer<'de>,
{
    match Value::deserialize(deserializer)? {
        Value::String(text) => text.parse().map_err(D::Error::custom),
        other => other.to_string().parse().map_err(D::Error::custom),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unknown_keyword_suggests_similar_name() {
        let error = "partitions".parse::<Fault>().expect_err("unknown");
        insta::assert_snapshot!(error, @"unknown fault `partitions`: did you mean partition?");
        let error = "xyzzy".parse::<Topology>().expect_err("unknown");
        insta::assert_snapshot!(
            error,
            @"unknown topology `xyzzy`: expected one of grid, line, total, tree, tree2, tree3, \
              tree4"
        );
    }

    #[test]
    fn parses_total_and_per_node_concurrency() {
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
    fn deserializes_from_number_or_string() {
        let read = |text| toml::from_str::<RunOptions>(text);
        let numbers = read("concurrency = 10\navailability = 0.5").expect("options");
        let strings = read("concurrency = '10'\navailability = '0.5'").expect("options");
        assert_eq!(numbers, strings);
        let serialized = serde_json::to_string(&numbers).expect("json");
        assert_eq!(
            serde_json::from_str::<RunOptions>(&serialized).expect("options"),
            numbers
        );
        assert!(read("concurrency = 1.5").is_err());
        assert!(read("availability = true").is_err());
    }
}
