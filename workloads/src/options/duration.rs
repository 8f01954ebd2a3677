//! The syntax of durations in flags and files, such as `200ms`, `0.5s`, `1h30m` or `30d`.
//!
//! Each flag or key stores a number in a unit of its own, which is also the unit of a bare number.
//! Declare a key with `#[serde(with = "Seconds::<f64>")]`, which sets its schema too, and a flag
//! with `value_parser = Seconds::<f64>::parse`.

use std::borrow::Cow;
use std::marker::PhantomData;
use std::time::Duration;

use jiff::{Span, SpanRelativeTo};
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Value;

/// The keyword that marks the schema of a duration. Its value is the unit, in milliseconds.
pub(crate) const UNIT_KEYWORD: &str = "x-unit-ms";

/// The longest duration, which is about 274 years. Its nanoseconds fit into an `i64`.
const MAX_MS: f64 = 100_000.0 * 86_400_000.0;

/// A duration that is stored in a `T`, as a multiple of `UNIT_MS` milliseconds.
#[derive(Debug)]
pub struct DurationFormat<T, const UNIT_MS: u64>(PhantomData<T>);

/// A duration for which a bare number means milliseconds.
pub type Millis<T> = DurationFormat<T, 1>;
/// A duration for which a bare number means seconds.
pub type Seconds<T> = DurationFormat<T, 1000>;
/// A duration for which a bare number means minutes.
pub type Minutes<T> = DurationFormat<T, 60_000>;

/// A text that is not a valid duration for its flag or key.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum DurationError {
    /// The text is not a number with a known unit.
    #[error("invalid duration: expected a number and a unit (ms, s, m, h or d), not `{0}`")]
    Syntax(String),
    /// The duration is too short or too long.
    #[error("duration out of range: expected {expected}, not `{text}`")]
    Range {
        /// The valid durations, in words.
        expected: String,
        /// The rejected text.
        text: String,
    },
    /// The duration would have to be rounded.
    #[error("duration too precise: expected a multiple of {}, not `{text}`", format(1.0, *unit_ms))]
    Fraction {
        /// The unit of the flag or key.
        unit_ms: u64,
        /// The rejected text.
        text: String,
    },
}

/// Formats `count` times a unit.
pub(super) fn format(count: f64, unit_ms: u64) -> String {
    match unit_ms {
        1000 => format!("{count}s"),
        1 if count > 0.0 && count % 1000.0 == 0.0 => format!("{}s", count / 1000.0),
        60_000 => format!("{count}m"),
        _ => format!("{}ms", count * unit_ms as f64),
    }
}

/// Checks that `text`, which has been parsed as `count` times a unit, is from `min` to `max`.
fn check_range(
    text: &str,
    count: f64,
    unit_ms: u64,
    min: f64,
    max: f64,
) -> Result<(), DurationError> {
    let expected = if count < min {
        format!("at least {}", format(min, unit_ms))
    } else if count > max {
        format!("at most {}", format(max, unit_ms))
    } else {
        return Ok(());
    };
    let text = text.to_owned();
    Err(DurationError::Range { expected, text })
}

/// Checks `text` against the `schema` of a [`DurationFormat`], with its minimum and maximum.
pub(crate) fn validate(text: &str, schema: &Value) -> Result<(), DurationError> {
    let unit_ms = schema[UNIT_KEYWORD]
        .as_u64()
        .expect("the schema of a duration");
    if schema["type"][0] == u64::JSON_TYPE {
        u64::parse(text, unit_ms)?;
    }
    let min = schema["minimum"].as_f64().unwrap_or(0.0);
    let max = schema["maximum"].as_f64().unwrap_or(f64::MAX);
    check_range(text, f64::parse(text, unit_ms)?, unit_ms, min, max)
}

/// A type in which a duration can be stored.
pub trait DurationValue: Sized {
    /// The type of a bare number in JSON Schema.
    const JSON_TYPE: &'static str = "number";
    /// The meaning of JSON's `null`, if it is allowed.
    const NULL: Option<Self> = None;

    /// Parses `text` as a multiple of `unit_ms` milliseconds.
    ///
    /// # Errors
    ///
    /// Fails if `text` is not a duration, is negative, or does not fit into this type.
    fn parse(text: &str, unit_ms: u64) -> Result<Self, DurationError>;
}

impl DurationValue for f64 {
    fn parse(text: &str, unit_ms: u64) -> Result<Self, DurationError> {
        let count = match text.parse::<Self>() {
            Ok(count) if count.is_finite() => count,
            _ => {
                let duration = text
                    .parse::<Span>()
                    .and_then(|span| span.to_duration(SpanRelativeTo::days_are_24_hours()))
                    .map_err(|_| DurationError::Syntax(text.to_owned()))?;
                // With a single division, `0.3s` is exactly the same number as `0.3`.
                duration.as_nanos() as Self / (unit_ms as Self * 1e6)
            }
        };
        check_range(text, count, unit_ms, 0.0, MAX_MS / unit_ms as Self)?;
        Ok(count)
    }
}

impl DurationValue for u64 {
    const JSON_TYPE: &'static str = "integer";

    fn parse(text: &str, unit_ms: u64) -> Result<Self, DurationError> {
        let count = f64::parse(text, unit_ms)?;
        if count.fract() > 0.0 {
            let text = text.to_owned();
            return Err(DurationError::Fraction { unit_ms, text });
        }
        Ok(count as Self)
    }
}

impl DurationValue for u32 {
    const JSON_TYPE: &'static str = u64::JSON_TYPE;

    fn parse(text: &str, unit_ms: u64) -> Result<Self, DurationError> {
        let count = u64::parse(text, unit_ms)?;
        check_range(text, count as f64, unit_ms, 0.0, Self::MAX.into())?;
        Ok(count as Self)
    }
}

impl DurationValue for Duration {
    fn parse(text: &str, unit_ms: u64) -> Result<Self, DurationError> {
        let unit_s = unit_ms as f64 / 1e3;
        Ok(Self::from_secs_f64(f64::parse(text, unit_ms)? * unit_s))
    }
}

impl<T: DurationValue> DurationValue for Option<T> {
    const JSON_TYPE: &'static str = T::JSON_TYPE;
    const NULL: Option<Self> = Some(None);

    fn parse(text: &str, unit_ms: u64) -> Result<Self, DurationError> {
        T::parse(text, unit_ms).map(Some)
    }
}

impl<T: DurationValue, const UNIT_MS: u64> DurationFormat<T, UNIT_MS> {
    /// Parses a duration.
    ///
    /// # Errors
    ///
    /// See [`DurationValue::parse`].
    pub fn parse(text: &str) -> Result<T, DurationError> {
        T::parse(text, UNIT_MS)
    }

    /// Parses a limit.
    ///
    /// # Errors
    ///
    /// Fails like [`Self::parse`], and for less than one unit.
    pub fn parse_limit(text: &str) -> Result<T, DurationError> {
        check_range(text, f64::parse(text, UNIT_MS)?, UNIT_MS, 1.0, f64::MAX)?;
        Self::parse(text)
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<T, D::Error> {
        let parsed = match Value::deserialize(deserializer)? {
            Value::Null => T::NULL.ok_or(DurationError::Syntax(String::new())),
            Value::String(text) => Self::parse(&text),
            other => Self::parse(&other.to_string()),
        };
        parsed.map_err(D::Error::custom)
    }

    pub(crate) fn serialize<S: Serializer>(value: &T, serializer: S) -> Result<S::Ok, S::Error>
    where
        T: Serialize,
    {
        value.serialize(serializer)
    }
}

impl<T: DurationValue, const UNIT_MS: u64> JsonSchema for DurationFormat<T, UNIT_MS> {
    fn inline_schema() -> bool {
        true
    }

    fn schema_name() -> Cow<'static, str> {
        "Duration".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({
            "type": [T::JSON_TYPE, "string"],
            "minimum": 0,
            "pattern": "^[0-9][0-9a-z. ]*$",
            UNIT_KEYWORD: UNIT_MS,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn converts_to_the_unit_of_the_field() {
        for text in ["0.3", "0.3s", "300ms", "0.005m"] {
            assert_eq!(Seconds::parse(text), Ok(0.3), "{text}");
        }
        assert_eq!(Millis::parse("1.001s"), Ok(1001_u64));
        assert_eq!(Minutes::parse("1h30m"), Ok(90.0));
        assert_eq!(Seconds::parse("30d"), Ok(Duration::from_hours(720)));
    }

    #[test]
    fn refuses_what_the_field_cannot_hold() {
        let error = |text| Millis::<u32>::parse_limit(text).unwrap_err();
        for text in ["", "s", "5x", "NaN", "inf", "1mo"] {
            assert!(matches!(error(text), DurationError::Syntax(_)), "{text}");
        }
        for text in ["-1", "-1s", "0", "50d", "1e300"] {
            assert!(matches!(error(text), DurationError::Range { .. }), "{text}");
        }
        for text in ["1.5", "1500us"] {
            assert!(
                matches!(error(text), DurationError::Fraction { .. }),
                "{text}"
            );
        }
        assert!(Seconds::<Duration>::parse("-1s").is_err());
        assert!(Seconds::<Duration>::parse("1e300").is_err());
    }
}
