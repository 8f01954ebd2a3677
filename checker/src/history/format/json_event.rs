//! Parses a single line of a JSON Lines history with `serde_json`.

use std::borrow::Cow;

use serde::de::Error as _;
use serde::{Deserialize, Deserializer};
use serde_json::Error;
use serde_json::value::RawValue;

use super::event::{IntervalFields, ParsedEvent};
use super::tokens::FieldValue;
use crate::history::event_kind::EventKind;

/// The deserialized form of an event. Names may be capitalized, as Go writes fields without a tag.
#[derive(Deserialize)]
#[serde(expecting = "a JSON object")]
struct RawEvent<'a> {
    #[serde(borrow, default, deserialize_with = "present", alias = "Process")]
    process: Option<&'a RawValue>,
    #[serde(rename = "type", alias = "Type")]
    kind: Option<EventKind>,
    #[serde(borrow, alias = "F")]
    f: Option<Cow<'a, str>>,
    #[serde(borrow, default = "null", alias = "Key")]
    key: &'a RawValue,
    #[serde(borrow, default = "null", alias = "Value")]
    value: &'a RawValue,
    #[serde(default, alias = "Time")]
    time: Option<u64>,
    // Other tools may use `node` and `final` for their own purposes, so accept any value.
    #[serde(borrow, default = "null", alias = "Node")]
    node: &'a RawValue,
    #[serde(
        borrow,
        default = "null",
        rename = "final",
        alias = "final?",
        alias = "Final"
    )]
    is_final: &'a RawValue,
    #[serde(
        borrow,
        default = "null",
        alias = "commit-ts",
        alias = "commitTs",
        alias = "CommitTs"
    )]
    commit_ts: &'a RawValue,
    #[serde(rename = "seek-to-beginning?")]
    seeks_to_beginning: Option<bool>,
    #[serde(borrow, default = "null", rename = "rebalance-log")]
    rebalance_log: &'a RawValue,
    #[serde(borrow, alias = "Index")]
    index: Option<&'a RawValue>,
    #[serde(borrow, alias = "Error")]
    error: Option<&'a RawValue>,
    #[serde(borrow, alias = "Client", alias = "client_id", alias = "ClientId")]
    client: Option<&'a RawValue>,
    #[serde(borrow, alias = "Function")]
    function: Option<&'a RawValue>,
    #[serde(borrow, default, deserialize_with = "present", alias = "Input")]
    input: Option<&'a RawValue>,
    #[serde(
        borrow,
        default,
        deserialize_with = "present",
        alias = "Output",
        alias = "result",
        alias = "Result"
    )]
    output: Option<&'a RawValue>,
    #[serde(borrow, alias = "Start", alias = "call", alias = "Call")]
    start: Option<&'a RawValue>,
    #[serde(borrow, alias = "End", alias = "return", alias = "Return")]
    end: Option<&'a RawValue>,
}

/// Deserializes a field that is present, even if it is null.
fn present<'a, D: Deserializer<'a>>(field: D) -> Result<Option<&'a RawValue>, D::Error> {
    Deserialize::deserialize(field).map(Some)
}

/// Returns the default value for a missing field.
fn null<'a>() -> &'a RawValue {
    RawValue::NULL
}

impl<'a> RawEvent<'a> {
    /// Returns the fields of a whole operation, if the line has a start.
    fn interval(&self) -> Option<Box<IntervalFields<'a>>> {
        let to_field = |raw: &'a RawValue| FieldValue::Json(raw.get());
        let start = self.start?;
        Some(Box::new(IntervalFields {
            client: self.client.map(to_field),
            function: self
                .function
                .and_then(|name| serde_json::from_str(name.get()).ok()),
            input: self.input.map(to_field),
            output: self.output.map(to_field),
            start: Some(to_field(start)),
            end: self.end.map(to_field),
            outcome: self.kind,
        }))
    }
}

impl<'a> From<RawEvent<'a>> for ParsedEvent<'a> {
    fn from(raw: RawEvent<'a>) -> Self {
        Self {
            process: raw.process.map(|process| FieldValue::Json(process.get())),
            kind: raw.kind.unwrap_or(EventKind::Info),
            interval: raw.interval(),
            f: raw.f,
            key: FieldValue::Json(raw.key.get()),
            value: FieldValue::Json(raw.value.get()),
            time: raw.time,
            index: raw.index.and_then(|index| index.get().parse().ok()),
            node: FieldValue::Json(raw.node.get()),
            is_final: raw.is_final.get().trim_matches('"') == "true",
            commit_ts: FieldValue::Json(raw.commit_ts.get()),
            seeks_to_beginning: raw.seeks_to_beginning == Some(true),
            rebalance_log: FieldValue::Json(raw.rebalance_log.get()),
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
        Some(text) => serde_json::from_str(text)?,
        None => serde_json::from_slice(bytes)?,
    };
    if line.kind.is_none() && line.start.is_none() {
        return Err(Error::missing_field("type"));
    }
    Ok(line.into())
}
