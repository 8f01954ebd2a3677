//! The `consistency_models` option: the levels that a history is checked against.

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
        let levels = Vec::from_iter(lists.iter().flat_map(Self::levels).copied());
        (!levels.is_empty()).then(|| Self::strongest(&levels))
    }

    fn strongest(requested: &[Level]) -> Self {
        let is_strongest = |level: &Level| {
            let mut stronger = requested.iter().filter(|other| other.implies(*level));
            requested.contains(level) && stronger.all(|other| other == level)
        };
        Self(known_levels().filter(is_strongest).collect())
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
        let level = |name: &str| {
            let known = known_levels().map(Level::as_str);
            Level::from_name(name)
                .filter(|level| known_levels().any(|other| other == *level))
                .ok_or_else(|| UnknownNameError::new("consistency model", name, known))
        };
        let requested = text.split(',').map(str::trim).map(level);
        let requested = requested.collect::<Result<Vec<_>, _>>()?;
        Ok(Self::strongest(&requested))
    }
}

impl TryFrom<Value> for ConsistencyModels {
    type Error = UnknownNameError;

    fn try_from(raw: Value) -> Result<Self, UnknownNameError> {
        let to_text = |one: &Value| one.as_str().map_or_else(|| one.to_string(), str::to_owned);
        match &raw {
            Value::Array(all) => all
                .iter()
                .map(to_text)
                .collect::<Vec<_>>()
                .join(",")
                .parse(),
            one => to_text(one).parse(),
        }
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
            "description": "Consistency or isolation levels, as a list or a comma-separated string.",
            "anyOf": [
                {"type": "string", "examples": names},
                {"type": "array", "items": {"type": "string"}, "minItems": 1},
            ],
        })
    }
}
