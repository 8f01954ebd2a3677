//! The variables of a case: which texts are notation, and which values an output gives them.
//!
//! Braces can also be data. A text that the input has, and that no earlier answer has told, is
//! sent and expected as it stands.

use std::collections::BTreeSet;

use serde_json::Value;

use super::expected::{Actual, Expected, body_of};
use crate::pattern::{Known, Name, Pattern};

/// Maximum number of assignments of variables that are tried.
const MAX_TRIES: u32 = 2000;

/// What is notation in a case.
#[derive(Debug, Clone, Default)]
pub struct Notation {
    names: BTreeSet<Name>,
    /// Texts in the input that only look like it.
    data: BTreeSet<String>,
}

/// All texts in a value.
pub(super) fn texts(value: &Value) -> Vec<&str> {
    match value {
        Value::String(text) => vec![text],
        Value::Array(items) => items.iter().flat_map(texts).collect(),
        Value::Object(fields) => fields.values().flat_map(texts).collect(),
        _ => Vec::new(),
    }
}

fn names(text: &str) -> BTreeSet<Name> {
    Pattern::parse(&text.into())
        .map(|pattern| pattern.variables())
        .unwrap_or_default()
}

impl Notation {
    pub(super) fn of(input: &[String], output: &[String]) -> Self {
        let json = |line: &String| {
            serde_json::from_str(line).unwrap_or_else(|_| Value::from(line.as_str()))
        };
        let [input, output] =
            [input, output].map(|lines| lines.iter().map(json).collect::<Vec<Value>>());
        let sent: Vec<&str> = input.iter().flat_map(texts).collect();
        let mut notation = Self::default();
        for line in &output {
            let request = input.iter().position(|request| answers(line, request));
            for text in texts(line) {
                let Ok(Pattern::Variable(variable)) = Pattern::parse(&text.into()) else {
                    continue;
                };
                let has_it = |line: &Value| texts(line).iter().any(|other| other.contains(text));
                let is_told = input.iter().position(has_it).is_none_or(|first| {
                    request.is_some_and(|request| request < first)
                        || body_of(&input[first])["in_reply_to"] == text
                });
                notation.names.extend(is_told.then_some(variable.name));
            }
        }
        let data = sent
            .into_iter()
            .filter(|text| names(text).is_disjoint(&notation.names));
        notation.data = data.map(str::to_owned).collect();
        notation
    }

    /// Whether a value stands for nothing but itself. Such a list is compared as a whole.
    pub(super) fn is_literal(&self, value: &Value) -> bool {
        let is_notation = |text: &str| {
            let is_open = Pattern::is_list_mark(text)
                || ["{_}", "{_:", "{_*"]
                    .iter()
                    .any(|start| text.starts_with(start));
            !self.data.contains(text) && (is_open || !names(text).is_disjoint(&self.names))
        };
        !value.is_object() && !texts(value).into_iter().any(is_notation)
    }

    /// The template of a line of input, if it has variables.
    pub(super) fn template(&self, line: &str) -> Option<Pattern> {
        let value = serde_json::from_str(line).ok()?;
        let template = Pattern::parse_except(&value, &|part| self.is_literal(part)).ok()?;
        (!template.variables().is_empty()).then_some(template)
    }
}

/// Whether a line is the answer to a request.
pub(super) fn answers(line: &Value, request: &Value) -> bool {
    let is_to_sender = line
        .get("dest")
        .zip(request.get("src"))
        .is_none_or(|(dest, src)| dest == src);
    is_to_sender
        && body_of(line)
            .get("in_reply_to")
            .is_some_and(|id| *id == body_of(request)["msg_id"])
}

/// The values that each expected line takes from the first line that fits it.
pub(super) fn first_values(expected: &[Expected], lines: &[Actual], strict: bool) -> Known {
    let (mut known, mut left) = (Known::default(), lines.iter().collect::<Vec<_>>());
    for one in expected.iter().filter(|one| !one.variables().is_empty()) {
        if let Some(at) = left.iter().position(|line| one.fits(line, strict, &known)) {
            known = one.ways(left.remove(at), strict, &known).swap_remove(0);
        }
    }
    known
}

/// The search gave up.
pub(super) struct TooMany;

/// Searches, by backtracking, for values with which an output is `accepted`.
pub(super) fn solve(
    expected: &[Expected],
    lines: &[Actual],
    strict: bool,
    accepted: impl Fn(&Known) -> bool,
) -> Result<Option<Known>, TooMany> {
    let can_come = |one: &Expected| {
        lines
            .iter()
            .any(|line| one.fits(line, strict, &Known::default()))
    };
    if !expected.iter().all(can_come) {
        return Ok(None);
    }
    let binding: Vec<&Expected> = expected
        .iter()
        .filter(|one| !one.variables().is_empty())
        .collect();
    let mut stack = vec![(0, Known::default())];
    for _ in 0..MAX_TRIES {
        let Some((depth, known)) = stack.pop() else {
            return Ok(None);
        };
        match binding.get(depth) {
            Some(one) => {
                let mut ways: Vec<Known> = lines
                    .iter()
                    .flat_map(|line| one.ways(line, strict, &known))
                    .collect();
                ways.dedup();
                stack.extend(ways.into_iter().rev().map(|known| (depth + 1, known)));
            }
            None if accepted(&known) => return Ok(Some(known)),
            None => {}
        }
    }
    Err(TooMany)
}
