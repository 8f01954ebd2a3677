//! Finds an unknown field that may hold the times of the events, and disagrees with their order.
//!
//! Such a field has many names, so its values decide. Those of a clock grow during operations, and
//! never shrink within one process.

use rustc_hash::FxHashMap;

use super::ignored::{MAX_FIELDS, MAX_NAME_CHARS};
use super::{History, ReadError, Val};
use crate::formatting::truncate;

/// A value that may be a time.
#[derive(Debug, Clone, PartialEq, PartialOrd)]
pub(super) enum Reading {
    Number(f64),
    /// A date or a time of day, which sorts as text.
    Text(Box<str>),
}

impl Reading {
    pub(super) fn from_json(json: &str) -> Option<Self> {
        let text = json.trim_matches('"');
        if !text.starts_with(|first: char| first.is_ascii_digit()) {
            return None;
        }
        Some(match text.parse() {
            Ok(number) => Self::Number(number),
            // A fraction of a second may be missing before the zone.
            Err(_) => Self::Text(text.trim_end_matches('Z').into()),
        })
    }
}

/// The unknown fields of the events that have no time.
#[derive(Debug, Clone, Default)]
pub(super) struct OtherClocks {
    /// Each name, with its values so far, or `None` if they are not those of a clock.
    fields: Vec<(Box<str>, Option<Clock>)>,
}

#[derive(Debug, Clone, Default)]
struct Clock {
    latest_by_process: FxHashMap<Val, Reading>,
    latest_call: Option<Reading>,
    latest_return: Option<Reading>,
    has_advanced: bool,
    /// The first invocation that is earlier than a completion above it, or the reverse.
    inverted_line: Option<u32>,
}

impl OtherClocks {
    /// Records the field `name` of an invocation or a completion.
    pub(super) fn push(
        &mut self,
        name: &str,
        reading: impl FnOnce() -> Option<Reading>,
        process: Val,
        is_call: bool,
        line: u32,
    ) {
        let known = self.fields.iter().position(|(known, _)| **known == *name);
        let index = known.unwrap_or(self.fields.len());
        if known.is_none() && index < MAX_FIELDS {
            self.fields.push((name.into(), Some(Clock::default())));
        }
        if let Some((_, slot)) = self.fields.get_mut(index)
            && let Some(clock) = slot
            && reading()
                .and_then(|value| clock.push(value, process, is_call, line))
                .is_none()
        {
            *slot = None;
        }
    }
}

impl Clock {
    /// Returns `None` if the value has shrunk within its process.
    fn push(&mut self, reading: Reading, process: Val, is_call: bool, line: u32) -> Option<()> {
        if let Some(previous) = self.latest_by_process.insert(process, reading.clone()) {
            if reading < previous {
                return None;
            }
            self.has_advanced |= !is_call && previous < reading;
        }

        let (same_kind, other_kind) = if is_call {
            (&mut self.latest_call, &self.latest_return)
        } else {
            (&mut self.latest_return, &self.latest_call)
        };
        let reading = Some(reading);
        if reading < *other_kind {
            self.inverted_line.get_or_insert(line);
        }
        if reading > *same_kind {
            *same_kind = reading;
        }
        Some(())
    }

    /// Returns the line that contradicts the values, if those are of invocations and completions.
    fn contradicting_line(&self) -> Option<u32> {
        self.inverted_line
            .filter(|_| self.has_advanced && self.latest_call.is_some())
    }
}

impl History {
    /// Checks that no unknown field casts doubt on the order of the lines.
    ///
    /// # Errors
    ///
    /// Fails if a field may hold the times of the events, and puts them in another order.
    pub fn validate_line_order(&self) -> Result<(), ReadError> {
        for (name, clock) in &self.other_clocks.fields {
            if let Some(line) = clock.as_ref().and_then(Clock::contradicting_line) {
                let name = truncate(name, MAX_NAME_CHARS);
                return Err(ReadError {
                    line,
                    column: None,
                    excerpt: String::new(),
                    message: format!(
                        "The field {name:?} may hold the time, and disagrees with the order of \
                         the lines. If it does, rename it to `time`, and make it an integer."
                    ),
                });
            }
        }
        Ok(())
    }
}
