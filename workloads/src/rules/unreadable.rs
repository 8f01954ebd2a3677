//! Finds the messages of which it is unknown whether they match a pattern.

use serde_json::Value;

use super::message::{Fields, Message};
use super::rule::MessagePattern;
use crate::syntax::pattern::{Bindings, Pattern, match_all};

/// Returns whether [`find_reason`] can apply to `message`. This is a fast path.
pub(super) fn is_possible(message: &Message<'_>) -> bool {
    let has_gap = |fields: &Fields<'_>| {
        !fields.unreadable.is_empty() || fields.get("body").is_some_and(Value::is_string)
    };
    has_gap(&message.fields) || message.request.as_ref().is_some_and(has_gap)
}

/// Returns the reason why a field that one of `patterns` needs cannot be read. A pattern does not
/// count if its type or one of its literals rules out a match.
pub(super) fn find_reason<'m>(
    patterns: &[MessagePattern],
    message: &'m Message<'_>,
) -> Option<&'m str> {
    patterns
        .iter()
        .filter(|pattern| pattern.matches_type(message.kind))
        .find_map(|pattern| reason_for_pattern(pattern, message))
}

fn reason_for_pattern<'m>(pattern: &MessagePattern, message: &'m Message<'_>) -> Option<&'m str> {
    let parts = [
        (&pattern.fields, Some(&message.fields)),
        (&pattern.request, message.request.as_ref()),
    ];

    let mut found = None;
    for (expected_fields, actual_fields) in parts {
        for (name, expected) in expected_fields {
            let fields = actual_fields?;
            if let Some(reason) = reason_for_field(name, expected, fields) {
                found = Some(reason);
            } else if is_other_literal(expected, fields.get(name)) {
                return None;
            }
        }
    }
    found
}

fn reason_for_field<'f>(name: &str, expected: &Pattern, fields: &'f Fields<'_>) -> Option<&'f str> {
    if let Some((_, reason)) = fields.unreadable.iter().find(|(field, _)| *field == name) {
        return Some(reason);
    }

    // An HTTP body that is almost JSON, such as one with `NaN`, is recorded as a string.
    let text = fields
        .get(name)?
        .as_str()?
        .trim_start_matches(['\u{feff}', ' ', '\t', '\r', '\n']);
    let looks_like_json = match expected {
        Pattern::Map(_) => text.starts_with('{'),
        _ => expected.is_list() && text.starts_with('['),
    };
    (name == "body" && looks_like_json).then_some("the body cannot be parsed as JSON")
}

fn is_other_literal(expected: &Pattern, actual: Option<&Value>) -> bool {
    let pair = std::iter::once((expected, actual));
    matches!(expected, Pattern::Literal(_))
        && !match_all(pair, &mut Bindings::default(), &mut |_| true)
}
