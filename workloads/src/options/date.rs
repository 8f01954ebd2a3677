//! The date at which the wall clocks of a run start.

use std::borrow::Cow;
use std::ops::Range;
use std::str::FromStr;

use jiff::Timestamp;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Deserializer, Serialize};

use super::{ParseOptionError, deserialize_string_or_number};

/// The years 2000 to 2199, in seconds since the Unix epoch.
const VALID_SECONDS: Range<i64> = 946_684_800..7_258_118_400;

/// The date at which the wall clocks of a run start.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(into = "String")]
pub enum StartDate {
    /// The time at which the run is planned. The plan has that time instead.
    Today,
    /// A fixed time.
    At(Timestamp),
}

impl FromStr for StartDate {
    type Err = ParseOptionError;

    fn from_str(text: &str) -> Result<Self, ParseOptionError> {
        if text == "today" {
            return Ok(Self::Today);
        }
        match text
            .parse::<Timestamp>()
            .or_else(|_| format!("{text}T00:00Z").parse())
        {
            Ok(time) if VALID_SECONDS.contains(&time.as_second()) => Ok(Self::At(time)),
            _ => Err(ParseOptionError::Date(text.to_owned())),
        }
    }
}

impl From<StartDate> for String {
    fn from(date: StartDate) -> Self {
        match date {
            StartDate::Today => "today".to_owned(),
            StartDate::At(time) => time.to_string(),
        }
    }
}

impl<'de> Deserialize<'de> for StartDate {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserialize_string_or_number(deserializer)
    }
}

impl JsonSchema for StartDate {
    fn schema_name() -> Cow<'static, str> {
        "StartDate".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({"type": "string"})
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_days_and_instants() {
        for (text, expected) in [
            ("today", "today"),
            ("2038-01-19", "2038-01-19T00:00:00Z"),
            ("2030-06-01T12:00+02:00", "2030-06-01T10:00:00Z"),
        ] {
            assert_eq!(String::from(text.parse::<StartDate>().unwrap()), expected);
        }
    }

    #[test]
    fn rejects_ambiguous_and_distant_dates() {
        for text in [
            "",
            "now",
            "2030-02-30",
            "2030-06-01T12:00",
            "1999-12-31",
            "2200-01-01",
        ] {
            assert!(text.parse::<StartDate>().is_err(), "{text}");
        }
    }
}
