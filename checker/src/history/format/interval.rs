//! Lines that hold a whole operation: its client, function, input, output, start and end.

use std::borrow::Cow;

use super::event::ParsedEvent;
use super::tokens::FieldValue;
use crate::history::{EventKind, Val};

/// The fields that only a whole operation uses. An event may have them for other purposes.
#[derive(Clone, Default)]
pub(super) struct IntervalFields<'a> {
    pub(super) client: Option<FieldValue<'a>>,
    pub(super) function: Option<&'a str>,
    pub(super) input: Option<FieldValue<'a>>,
    pub(super) output: Option<FieldValue<'a>>,
    pub(super) start: Option<FieldValue<'a>>,
    pub(super) end: Option<FieldValue<'a>>,
    /// The `type` field.
    pub(super) outcome: Option<EventKind>,
}

/// The reason why a line is not a valid operation.
pub(super) enum IntervalError {
    MissingField(&'static str),
    BadTime(&'static str),
}

impl std::fmt::Display for IntervalError {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::MissingField(name) => write!(
                f,
                "This operation has no `{name}`. Expected the fields `client`, `f`, `input`, \
                 `output`, `start` and `end`. If the outcome is unknown, omit `output` and `end`."
            ),
            Self::BadTime(name) => write!(
                f,
                "`{name}` must be a non-negative integer, such as the nanoseconds of a monotonic \
                 clock."
            ),
        }
    }
}

impl<'a> IntervalFields<'a> {
    /// Returns the invocation and the completion of the operation on `line`.
    pub(super) fn to_events(
        &self,
        line: &ParsedEvent<'a>,
    ) -> Result<[ParsedEvent<'a>; 2], IntervalError> {
        let process = line
            .process
            .or(self.client)
            .ok_or(IntervalError::MissingField("client"))?;
        let function = line
            .f
            .clone()
            .or(self.function.map(Cow::Borrowed))
            .ok_or(IntervalError::MissingField("f"))?;
        let start = parse_time("start", self.start)?.ok_or(IntervalError::MissingField("start"))?;
        let end = parse_time("end", self.end)?;

        let has_output = self.output.is_some_and(|output| !is_null(output));
        let outcome = match self.outcome {
            Some(outcome) => outcome,
            None if line.error.is_some_and(is_error) => EventKind::Info,
            None if end.is_some() || has_output => EventKind::Ok,
            None => EventKind::Info,
        };
        if end.is_none() && outcome != EventKind::Info {
            return Err(IntervalError::MissingField("end"));
        }

        let invocation = ParsedEvent {
            process: Some(process),
            kind: EventKind::Invoke,
            f: Some(function),
            value: self.input.unwrap_or(line.value),
            time: Some(start),
            interval: None,
            ..*line
        };
        let completion = ParsedEvent {
            kind: outcome,
            value: self.output.unwrap_or(line.value),
            time: end,
            index: None,
            ..invocation.clone()
        };
        Ok([invocation, completion])
    }
}

fn is_null(field: FieldValue<'_>) -> bool {
    matches!(
        field,
        FieldValue::Inline(Val::NULL) | FieldValue::Json("null")
    )
}

/// Returns whether the source text of an `error` field reports an error.
fn is_error(text: &[u8]) -> bool {
    !matches!(text.trim_ascii(), b"nil" | b"null" | b"false" | b"\"\"")
}

fn parse_time(
    name: &'static str,
    field: Option<FieldValue<'_>>,
) -> Result<Option<u64>, IntervalError> {
    let time = match field.filter(|field| !is_null(*field)) {
        None => return Ok(None),
        Some(FieldValue::Inline(value)) => value.as_integer().and_then(|time| time.try_into().ok()),
        Some(FieldValue::Json(text)) => text.parse().ok(),
        Some(FieldValue::Tokens(..)) => None,
    };
    time.map(Some).ok_or(IntervalError::BadTime(name))
}
