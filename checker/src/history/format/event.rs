//! A parsed line of JSON or EDN. It holds either an event, or a whole operation with its client,
//! function, input, output, start and end.

use std::borrow::Cow;
use std::ops::Range;

use super::field::Extra;
use super::tokens::{ExtraField, FieldValue, Tokens};
use crate::formatting::truncate;
use crate::history::EventKind;
use crate::history::ignored::{MAX_NAME_CHARS, is_about_outcome};
use crate::history::origin::{is_dequeue, means_empty};

/// The `process` of the events that record faults.
pub(super) const NEMESIS: &str = r#""nemesis""#;

/// The largest integer that JavaScript represents exactly.
const MAX_SAFE_INTEGER: u64 = (1 << 53) - 1;

/// A parsed event whose values are not interned yet.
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
    /// Whether the line has a `type`. If not, `kind` is `Info`.
    pub(super) has_type: bool,
    pub(super) is_edn: bool,
    /// The other fields, as a range of `Tokens::extras`.
    pub(super) extras: Range<usize>,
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
            has_type: false,
            is_edn: false,
            extras: 0..0,
        }
    }
}

impl ParsedEvent<'_> {
    /// Returns whether this is a completion at the largest time, which is how users of Porcupine
    /// record a timeout.
    pub(super) fn never_completes(&self) -> bool {
        let is_largest = |time| time >= i64::MAX.cast_unsigned() || time == MAX_SAFE_INTEGER;
        self.kind == EventKind::Ok && self.time.is_some_and(is_largest)
    }

    /// Returns whether this is a dequeue that failed for a reason other than an empty queue.
    pub(super) fn is_unavailable(&self) -> bool {
        let Some(error) = self.error else {
            return false;
        };
        let is_failed_dequeue =
            self.kind == EventKind::Fail && self.f.as_deref().is_some_and(is_dequeue);
        is_failed_dequeue && !means_empty(&String::from_utf8_lossy(error))
    }

    /// Calls `ignore` with the name of each field that the line does not use. `is_interval` is
    /// whether it holds a whole operation.
    #[inline]
    pub(super) fn for_each_unused_field(
        &self,
        extras: &[ExtraField<'_>],
        is_interval: bool,
        mut ignore: impl FnMut(&str),
    ) {
        let has_failed = self.has_type && matches!(self.kind, EventKind::Fail | EventKind::Info);
        for extra in extras {
            let is_used = match extra.meaning {
                // Like `error`, Jepsen's `exception` only gives the reason for the type.
                Extra::Unknown => has_failed && extra.name == "exception",
                Extra::Client => is_interval && self.process.is_none(),
                Extra::Function => is_interval && self.f.is_none(),
                Extra::Input | Extra::Output | Extra::Start | Extra::End => is_interval,
            };
            if !is_used {
                ignore(&extra.name);
            }
        }

        if self.error.is_some_and(is_error) && self.has_type && !has_failed {
            ignore("error");
        }
        if is_interval && self.time.is_some() {
            ignore("time");
        }
        let has = |meaning| extras.iter().any(|extra| extra.meaning == meaning);
        if is_interval && !self.value.is_null() && has(Extra::Input) && has(Extra::Output) {
            ignore("value");
        }
    }
}

/// Returns whether a line with these fields may hold a whole operation.
#[inline]
pub(super) fn has_start(extras: &[ExtraField<'_>]) -> bool {
    extras
        .iter()
        .any(|extra| extra.meaning == Extra::Start && !extra.value.is_null())
}

/// A whole operation, as its invocation and the fields in which its completion differs.
pub(super) struct Interval<'a> {
    pub(super) invocation: ParsedEvent<'a>,
    pub(super) outcome: EventKind,
    pub(super) output: FieldValue<'a>,
    pub(super) end: Option<u64>,
}

/// The reason why a line is not a valid operation.
pub(super) enum IntervalError {
    MissingField(&'static str),
    DuplicateField(String),
    UnreadOutcome(String),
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
            Self::DuplicateField(name) => write!(
                f,
                "`{name}` means the same as an earlier field of this operation. Remove or rename \
                 one of them."
            ),
            Self::UnreadOutcome(name) => write!(
                f,
                "This operation has no `type`, and its field {name:?} may hold the outcome. Set \
                 `type` to `ok`, to `fail` if it had no effect, or to `info` if that is unknown."
            ),
            Self::BadTime(name) => write!(
                f,
                "`{name}` must be a non-negative integer, such as the nanoseconds of a monotonic \
                 clock."
            ),
        }
    }
}

impl ExtraField<'_> {
    /// Returns whether this unknown field may say how its operation ended.
    fn may_hold_outcome(&self, tokens: &Tokens<'_>) -> bool {
        !self.value.is_null() && is_about_outcome(&self.name, tokens.as_name(self.value))
    }
}

impl<'a> Interval<'a> {
    /// Returns the operation on `line`.
    #[inline]
    pub(super) fn new(
        line: &'a ParsedEvent<'a>,
        tokens: &'a Tokens<'a>,
    ) -> Result<Self, IntervalError> {
        let mut values = [None; Extra::Unknown as usize];
        for extra in &tokens.extras[line.extras.clone()] {
            match values.get_mut(extra.meaning as usize) {
                Some(Some(_)) => return Err(IntervalError::DuplicateField(extra.name.to_string())),
                Some(value) => *value = Some(&extra.value),
                None if !line.has_type && extra.may_hold_outcome(tokens) => {
                    let name = truncate(&extra.name, MAX_NAME_CHARS);
                    return Err(IntervalError::UnreadOutcome(name));
                }
                None => {}
            }
        }
        let field = |meaning: Extra| values[meaning as usize].copied();

        let client = field(Extra::Client).filter(|client| !client.is_null());
        let Some(process) = line.process.or(client) else {
            return Err(IntervalError::MissingField("client"));
        };
        let long_function = field(Extra::Function).and_then(|name| tokens.as_name(name));
        let Some(function) = line.f.as_deref().or(long_function) else {
            return Err(IntervalError::MissingField("f"));
        };
        let start = parse_time("start", field(Extra::Start), tokens)?;
        let end = parse_time("end", field(Extra::End), tokens)?;

        let has_output = field(Extra::Output).is_some_and(|output| !output.is_null());
        let outcome = match line.has_type.then_some(line.kind) {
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
            f: Some(Cow::Borrowed(function)),
            value: field(Extra::Input).unwrap_or(line.value),
            time: start,
            extras: 0..0,
            ..*line
        };
        Ok(Self {
            invocation,
            outcome,
            output: field(Extra::Output).unwrap_or(line.value),
            end,
        })
    }
}

/// Returns whether the source text of an `error` field reports an error.
fn is_error(text: &[u8]) -> bool {
    !matches!(text.trim_ascii(), b"nil" | b"null" | b"false" | b"\"\"")
}

#[inline(always)]
fn parse_time(
    name: &'static str,
    field: Option<FieldValue<'_>>,
    tokens: &Tokens<'_>,
) -> Result<Option<u64>, IntervalError> {
    let time = match field.filter(|field| !field.is_null()) {
        None => return Ok(None),
        Some(FieldValue::Inline(value)) => value.as_integer().and_then(|time| time.try_into().ok()),
        Some(field) => tokens.as_json(field).and_then(|text| text.parse().ok()),
    };
    time.map(Some).ok_or(IntervalError::BadTime(name))
}
