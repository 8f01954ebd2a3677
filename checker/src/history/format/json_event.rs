//! Parses a single line of a JSON Lines history with `serde_json`.

use std::borrow::Cow;

use serde::Deserialize;
use serde_json::Error;
use serde_json::value::RawValue;

use crate::history::Val;
use crate::history::event_kind::EventKind;

/// An event parsed from one line, before its values are interned.
pub(super) struct JsonEvent<'a> {
    pub(super) process: FieldValue<'a>,
    pub(super) kind: EventKind,
    pub(super) f: Cow<'a, str>,
    pub(super) key: FieldValue<'a>,
    pub(super) value: FieldValue<'a>,
    pub(super) time: Option<u64>,
    pub(super) node: FieldValue<'a>,
    pub(super) is_final: bool,
}

/// The value of a field in a `JsonEvent`.
#[derive(Clone, Copy)]
pub(super) enum FieldValue<'a> {
    /// A value that needs no interning: null or a small integer.
    Inline(Val),
    /// JSON text that still has to be interned.
    Json(&'a str),
}

/// The deserialized form of an event.
#[derive(Deserialize)]
#[serde(expecting = "a JSON object")]
struct RawEvent<'a> {
    #[serde(borrow)]
    process: &'a RawValue,
    #[serde(rename = "type")]
    kind: EventKind,
    #[serde(borrow)]
    f: Cow<'a, str>,
    #[serde(borrow, default = "null")]
    key: &'a RawValue,
    #[serde(borrow, default = "null")]
    value: &'a RawValue,
    #[serde(default)]
    time: Option<u64>,
    // Other tools may use `node` and `final` for their own purposes, so accept any value.
    #[serde(borrow, default = "null")]
    node: &'a RawValue,
    #[serde(borrow, default = "null", rename = "final")]
    is_final: &'a RawValue,
}

/// Returns the default value for a missing field.
fn null<'a>() -> &'a RawValue {
    RawValue::NULL
}

impl<'a> From<RawEvent<'a>> for JsonEvent<'a> {
    fn from(raw: RawEvent<'a>) -> Self {
        Self {
            process: FieldValue::Json(raw.process.get()),
            kind: raw.kind,
            f: raw.f,
            key: FieldValue::Json(raw.key.get()),
            value: FieldValue::Json(raw.value.get()),
            time: raw.time,
            node: FieldValue::Json(raw.node.get()),
            is_final: raw.is_final.get() == "true",
        }
    }
}

/// Parses an event with the general JSON parser. `text` holds the same bytes if they are already
/// known to be UTF-8.
pub(super) fn parse_line<'a>(
    bytes: &'a [u8],
    text: Option<&'a str>,
) -> Result<JsonEvent<'a>, Error> {
    let line: RawEvent<'a> = match text {
        Some(text) => serde_json::from_str(text),
        None => serde_json::from_slice(bytes),
    }?;
    Ok(line.into())
}
