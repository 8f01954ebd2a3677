//! The isolation levels that transactions are judged by, as flags, suites and plans write them.

use std::borrow::Cow;
use std::str::FromStr;

use checker::Isolation;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::unknown;

/// Isolation levels, all of which must hold. There is at least one, and none implies another.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(into = "String", try_from = "Value")]
pub struct ConsistencyModels(Vec<Isolation>);

impl ConsistencyModels {
    /// The levels.
    #[must_use]
    pub fn levels(&self) -> &[Isolation] {
        &self.0
    }
}

impl From<Isolation> for ConsistencyModels {
    fn from(level: Isolation) -> Self {
        Self(vec![level])
    }
}

impl FromStr for ConsistencyModels {
    type Err = String;

    /// Reads a comma list, with or without spaces.
    fn from_str(text: &str) -> Result<Self, String> {
        let level = |word: &str| {
            let known = Isolation::ALL.iter().map(|level| level.word());
            Isolation::of(word).ok_or_else(|| unknown("consistency model", word, known))
        };
        let asked = text.split(',').map(str::trim).map(level);
        let asked = asked.collect::<Result<Vec<_>, _>>()?;
        let is_strongest = |level: &Isolation| {
            let mut stronger = asked.iter().filter(|other| other.implies(*level));
            asked.contains(level) && stronger.all(|other| other == level)
        };
        let all = Isolation::ALL.iter().copied();
        Ok(Self(all.filter(is_strongest).collect()))
    }
}

impl TryFrom<Value> for ConsistencyModels {
    type Error = String;

    fn try_from(written: Value) -> Result<Self, String> {
        let word = |one: &Value| one.as_str().map_or_else(|| one.to_string(), str::to_owned);
        match &written {
            Value::Array(all) => all.iter().map(word).collect::<Vec<_>>().join(",").parse(),
            one => word(one).parse(),
        }
    }
}

impl From<ConsistencyModels> for String {
    fn from(models: ConsistencyModels) -> Self {
        let words: Vec<&str> = models.0.iter().map(|level| level.word()).collect();
        words.join(",")
    }
}

impl JsonSchema for ConsistencyModels {
    fn schema_name() -> Cow<'static, str> {
        "ConsistencyModels".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        let words: Vec<&str> = Isolation::ALL.iter().map(|level| level.word()).collect();
        json_schema!({
            "description": "Isolation levels, as a list or a comma-separated string.",
            "anyOf": [
                {"type": "string", "examples": words},
                {"type": "array", "items": {"type": "string"}, "minItems": 1},
            ],
        })
    }
}
