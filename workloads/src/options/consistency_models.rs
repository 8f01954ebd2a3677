//! The `level` option: the levels that a history is checked against.

use std::borrow::Cow;
use std::str::FromStr;

use checker::Level;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::UnknownNameError;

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
    type Err = UnknownNameError;

    /// Parses a comma-separated list, dropping levels that another listed level implies.
    fn from_str(text: &str) -> Result<Self, UnknownNameError> {
        let mut requested = Vec::new();
        for name in text.split(',').map(str::trim) {
            match Level::from_name(name) {
                Some(level) if known_levels().any(|known| known == level) => requested.push(level),
                _ => {
                    let known = known_levels().map(Level::as_str);
                    return Err(UnknownNameError::new("consistency model", name, known));
                }
            }
        }
        Ok(Self::strongest(&requested))
    }
}

impl TryFrom<Value> for ConsistencyModels {
    type Error = UnknownNameError;

    fn try_from(raw: Value) -> Result<Self, UnknownNameError> {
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
