//! A parsed line of JSON or EDN. It holds either an event, or a whole operation with its client,
//! function, input, output, start and end.

use std::borrow::Cow;

use super::tokens::FieldValue;
use crate::history::origin::{is_dequeue, means_empty};
use crate::history::{EventKind, Val};

/// The `process` of the events that record faults.
pub(super) const NEMESIS: &str = r#""nemesis""#;

/// A parsed event whose values are not interned yet.
#[derive(Clone)]
pub(super) struct ParsedEvent<'a> {
    pub(super) process: Option<FieldValue<'a>>,
    pub(super) kind: EventKind,
    pub(super) f: Option<Cow<'a, str>>,
    pub(super) key: FieldValue<'a>,
    pub(super) value: FieldValue<'a>,
    pub(super) time: Option<u64>,
    /// The number that the file gives to the event.
    pub(super) index: Option<i64>,
    pub(super) node: FieldValue<'a>,
    pub(super) is_final: bool,
    pub(super) commit_ts: FieldValue<'a>,
    pub(super) seeks_to_beginning: bool,
    pub(super) rebalance_log: FieldValue<'a>,
    /// The source text of the `error` field.
    pub(super) error: Option<&'a [u8]>,
    /// The further fields of a line that has a `start`.
    pub(super) interval: Option<Box<IntervalFields<'a>>>,
}

impl Default for ParsedEvent<'_> {
    fn default() -> Self {
        Self {
            process: None,
            kind: EventKind::Info,
            f: None,
            key: FieldValue::NULL,
            value: FieldValue::NULL,
            time: None,
            index: None,
            node: FieldValue::NULL,
            is_final: false,
            commit_ts: FieldValue::NULL,
            seeks_to_beginning: false,
            rebalance_log: FieldValue::NULL,
            error: None,
            interval: None,
        }
    }
}

impl ParsedEvent<'_> {
    /// Returns whether this is a dequeue that failed for a reason other than an empty queue.
    pub(super) fn is_unavailable(&self) -> bool {
        let Some(error) = self.error else {
            return false;
        };
        let is_failed_dequeue =
            self.kind == EventKind::Fail && self.f.as_deref().is_some_and(is_dequeue);
        is_failed_dequeue && !means_empty(&String::from_utf8_lossy(error))
    }
}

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
