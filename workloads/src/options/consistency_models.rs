//! The `level` option: the levels that a history is checked against.

use std::borrow::Cow;
use std::str::FromStr;

use checker::Level;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::unknown_name_message;

/// The models of Elle that have no level, and the level that is nearest to each.
const UNSUPPORTED: [(&[&str], Level); 5] = [
    (
        &[
            "monotonic-view",
            "PL-2L",
            "monotonic-snapshot-read",
            "PL-MSR",
        ],
        Level::ReadCommitted,
    ),
    (
        &[
            "forward-consistent-view",
            "PL-FCV",
            "update-serializable",
            "PL-3U",
        ],
        Level::ConsistentView,
    ),
    (
        &["causal-cerone", "parallel-snapshot-isolation", "prefix"],
        Level::TxnCausal,
    ),
    (&["update-atomic"], Level::ReadAtomic),
    (&["view-serializable"], Level::Serializable),
];

/// Returns the one of the `known` levels that has this name or alias.
///
/// # Errors
///
/// Fails with a message that suggests another name.
pub fn parse_level(name: &str, known: &[Level]) -> Result<Level, String> {
    if let Some(level) = Level::from_name(name).filter(|level| known.contains(level)) {
        return Ok(level);
    }
    if let Some((_, nearest)) = UNSUPPORTED.iter().find(|(names, _)| names.contains(&name)) {
        let nearest = nearest.as_str();
        return Err(format!(
            "Elle's model `{name}` is not supported: the nearest level is {nearest}"
        ));
    }
    let names = known.iter().map(|level| level.as_str());
    Err(unknown_name_message("consistency model", name, names))
}

/// Consistency or isolation levels, all of which must hold. There is at least one, and none implies
/// another.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(into = "String", try_from = "Value")]
pub struct ConsistencyModels(Vec<Level>);

impl ConsistencyModels {
    /// Returns the levels.
    #[must_use]
    pub fn levels(&self) -> &[Level] {
        &self.0
    }

    /// Returns the levels that any of `lists` requires, or `None` if there are no lists.
    #[must_use]
    pub fn union(lists: &[Self]) -> Option<Self> {
        let mut levels = Vec::new();
        for list in lists {
            levels.extend_from_slice(list.levels());
        }
        if levels.is_empty() {
            return None;
        }
        Some(Self::strongest(&levels))
    }

    fn strongest(requested: &[Level]) -> Self {
        let mut strongest = Vec::new();
        for level in known_levels() {
            let is_implied = requested
                .iter()
                .any(|&other| other != level && other.implies(level));
            if requested.contains(&level) && !is_implied {
                strongest.push(level);
            }
        }
        Self(strongest)
    }
}

fn known_levels() -> impl Iterator<Item = Level> {
    Level::ISOLATION.into_iter().chain(Level::CONSISTENCY)
}

impl From<Level> for ConsistencyModels {
    fn from(level: Level) -> Self {
        Self(vec![level])
    }
}

impl FromStr for ConsistencyModels {
    type Err = String;

    /// Parses a comma-separated list, dropping levels that another listed level implies.
    fn from_str(text: &str) -> Result<Self, String> {
        let known = Vec::from_iter(known_levels());
        let mut requested = Vec::new();
        for name in text.split(',').map(str::trim) {
            requested.push(parse_level(name, &known)?);
        }
        Ok(Self::strongest(&requested))
    }
}

impl TryFrom<Value> for ConsistencyModels {
    type Error = String;

    fn try_from(raw: Value) -> Result<Self, String> {
        let items = match raw {
            Value::Array(items) => items,
            single => vec![single],
        };
        let names: Vec<String> = items
            .into_iter()
            .map(|item| match item {
                Value::String(name) => name,
                other => other.to_string(),
            })
            .collect();
        names.join(",").parse()
    }
}

impl From<ConsistencyModels> for String {
    fn from(models: ConsistencyModels) -> Self {
        let names: Vec<&str> = models.0.iter().map(|level| level.as_str()).collect();
        names.join(",")
    }
}

impl JsonSchema for ConsistencyModels {
    fn schema_name() -> Cow<'static, str> {
        "ConsistencyModels".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        let names: Vec<&str> = known_levels().map(Level::as_str).collect();
        json_schema!({
            "description":
                "Consistency or isolation levels, as a list or a comma-separated string.",
            "anyOf": [
                {"type": "string", "examples": names},
                {"type": "array", "items": {"type": "string"}, "minItems": 1},
            ],
        })
    }
}
