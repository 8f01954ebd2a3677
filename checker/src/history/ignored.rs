//! The fields of a file that no check uses. Tools add fields of their own, so these are no errors.

use crate::formatting::truncate;

/// The number of fields that a report names.
pub(super) const MAX_FIELDS: usize = 16;
pub(super) const MAX_NAME_CHARS: usize = 40;

/// The words for the outcome of an operation, whether they name a field or are its value.
const OUTCOME_WORDS: [&str; 21] = [
    "abort",
    "aborted",
    "acked",
    "code",
    "committed",
    "crashed",
    "err",
    "error",
    "exception",
    "fail",
    "failed",
    "failure",
    "indeterminate",
    "ok",
    "outcome",
    "status",
    "succeeded",
    "success",
    "successful",
    "timedout",
    "timeout",
];

/// Returns whether the last word of a field's `name`, or its `text`, is about an outcome.
pub(super) fn is_about_outcome(name: &str, text: Option<&str>) -> bool {
    let is_outcome = |word: &str| {
        OUTCOME_WORDS
            .iter()
            .any(|known| known.eq_ignore_ascii_case(word))
    };
    let name = name.trim_end_matches('?');
    let last_part = name.rsplit(['_', '-', ' ']).next().unwrap_or(name);
    let last_capital = name.rfind(|c: char| c.is_ascii_uppercase()).unwrap_or(0);
    is_outcome(last_part) || is_outcome(&name[last_capital..]) || text.is_some_and(is_outcome)
}

/// The fields that the reader has ignored.
#[derive(Debug, Clone, Default)]
pub(crate) struct IgnoredFields {
    /// Each name, with the first line on which it was ignored.
    fields: Vec<(Box<str>, u32)>,
    /// Whether Jepsen or Splitbrain recorded the history. Both log more than a check needs, so
    /// nothing is reported.
    pub(crate) are_expected: bool,
}

impl IgnoredFields {
    pub(super) fn insert(&mut self, name: &str, line: u32) {
        let is_new = self.fields.iter().all(|(known, _)| **known != *name);
        if is_new && self.fields.len() <= MAX_FIELDS {
            self.fields.push((name.into(), line));
        }
    }

    /// Returns a note for each field.
    pub(crate) fn notes(&self) -> Vec<String> {
        let mut notes = Vec::new();
        if self.are_expected {
            return notes;
        }
        for (name, line) in self.fields.iter().take(MAX_FIELDS) {
            let name = truncate(name, MAX_NAME_CHARS);
            let mut note = format!("The field {name:?} was ignored, first on line {line}.");
            if let Some(advice) = advice(&name.to_lowercase()) {
                note += &format!(" {advice}");
            }
            notes.push(note);
        }
        if self.fields.len() > MAX_FIELDS {
            notes.push("Further fields were ignored too.".to_owned());
        }
        notes
    }
}

fn advice(name: &str) -> Option<&'static str> {
    Some(match name {
        "key" => "An invocation needs the same `key` as its completion.",
        "k" | "object" => "The field `key` selects an object.",
        "ts" | "timestamp" => "Times belong in `time`, or in `start` and `end`.",
        "last" | "final" => "A final read has `final` set to true.",
        _ if is_about_outcome(name, None) => {
            "Set `type` to `fail` if the operation had no effect, or to `info` if that is unknown."
        }
        "arg" | "args" | "in" | "input" | "out" | "output" | "result" | "val" | "value" => {
            "An event has a `value`, and a whole operation has an `input` and an `output`."
        }
        _ => return None,
    })
}
