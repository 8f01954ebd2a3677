//! Run options, which come from the flags of `test` or the keys of a suite.
//!
//! `declarations` lists them. Their schemas, flags and reference page follow from that list.

mod check_only;
mod consistency_models;
mod date;
mod declarations;
mod declare;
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

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::{Map, Value};

pub use consistency_models::{ConsistencyModels, parse_level};
pub use date::StartDate;
pub use declarations::{DECLARATIONS, RunOptions};
pub use declare::{Declaration, Flag};
pub use error::{
    AssignError, ParseOptionError, UnknownNameError, similar_names, unknown_name_message,
};
pub use flags::{MAELSTROM_LEVEL_KEY, argument_name, canonical_key};
pub use keywords::{LatencyDist, Liveness, NemesisTarget, Topology};
pub use range::{
    MAX_DURATION_MS, MAX_DURATION_S, MAX_NODES, MAX_POINTS, MAX_RATE, MAX_ROUNDS, MAX_SEEDS,
    MIN_POSITIVE, OutOfRangeError,
};
pub use source_text::SourceText;

/// The longest delay that a fault adds to a message, unless `nemesis_delay` is set.
pub const DEFAULT_NEMESIS_DELAY_MS: f64 = 500.0;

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
    use crate::fault::Fault;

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
