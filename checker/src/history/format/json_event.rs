//! Parses a single line of a JSON Lines history with `serde_json`.

use std::borrow::Cow;

use serde::{Deserialize, Deserializer};
use serde_json::Error;
use serde_json::value::RawValue;

use super::event::ParsedEvent;
use super::tokens::FieldValue;
use crate::history::event_kind::EventKind;

/// The deserialized form of an event.
#[derive(Deserialize)]
#[serde(expecting = "a JSON object")]
struct RawEvent<'a> {
    #[serde(borrow, default, deserialize_with = "present")]
    process: Option<&'a RawValue>,
    #[serde(rename = "type")]
    kind: EventKind,
    #[serde(borrow)]
    f: Option<Cow<'a, str>>,
    #[serde(borrow, default = "null")]
    key: &'a RawValue,
    #[serde(borrow, default = "null")]
    value: &'a RawValue,
    #[serde(default)]
    time: Option<u64>,
    // Other tools may use `node` and `final` for their own purposes, so accept any value.
    #[serde(borrow, default = "null")]
    node: &'a RawValue,
    #[serde(borrow, default = "null", rename = "final", alias = "final?")]
    is_final: &'a RawValue,
    #[serde(borrow, default = "null", alias = "commit-ts")]
    commit_ts: &'a RawValue,
    #[serde(borrow)]
    error: Option<&'a RawValue>,
}

/// Deserializes a field that is present, even if it is null.
fn present<'a, D: Deserializer<'a>>(field: D) -> Result<Option<&'a RawValue>, D::Error> {
    Deserialize::deserialize(field).map(Some)
}

/// Returns the default value for a missing field.
fn null<'a>() -> &'a RawValue {
    RawValue::NULL
}

impl<'a> From<RawEvent<'a>> for ParsedEvent<'a> {
    fn from(raw: RawEvent<'a>) -> Self {
        Self {
            process: raw.process.map(|process| FieldValue::Json(process.get())),
            kind: raw.kind,
            f: raw.f,
            key: FieldValue::Json(raw.key.get()),
            value: FieldValue::Json(raw.value.get()),
            time: raw.time,
            node: FieldValue::Json(raw.node.get()),
            is_final: raw.is_final.get() == "true",
            commit_ts: FieldValue::Json(raw.commit_ts.get()),
            error: raw.error.map(|error| error.get().as_bytes()),
        }
    }
}

/// Parses an event with the general JSON parser. `text` holds the same bytes if they are already
/// known to be UTF-8.
pub(super) fn parse_line<'a>(
    bytes: &'a [u8],
    text: Option<&'a str>,
) -> Result<ParsedEvent<'a>, Error> {
    let line: RawEvent<'a> = match text {
        Some(text) => serde_json::from_str(text),
        None => serde_json::from_slice(bytes),
    }?;
    Ok(line.into())
}
