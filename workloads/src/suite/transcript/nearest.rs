//! Finds the output line that was most likely meant to be a missing expected line.

use protocol::number::json_eq;
use serde_json::Value;

use super::difference::differences;
use super::expected::{ActualLine, ExpectedLine, LineMatcher, message_body, response_key};
use crate::syntax::pattern::OwnedBindings;

/// Maximum number of output lines that are considered, which bounds the cost of the search.
const MAX_LINES: usize = 500;

/// Returns, for each missing line, the index of the most similar unassigned line. Pairs are chosen
/// greedily by distance, and no line is used twice.
pub(super) fn find_nearest(
    missing: &[&ExpectedLine],
    unassigned: &[(usize, &ActualLine)],
    strict: bool,
) -> Vec<Option<usize>> {
    let mut pairs = Vec::new();
    for (i, expected) in missing.iter().enumerate() {
        for (line, actual) in unassigned.iter().take(MAX_LINES) {
            if let Some(distance) = distance(expected, actual, strict) {
                pairs.push((distance, i, *line));
            }
        }
    }
    pairs.sort_unstable();
    let mut found = vec![None; missing.len()];
    for (_, i, line) in pairs {
        if found[i].is_none() && !found.contains(&Some(line)) {
            found[i] = Some(line);
        }
    }
    found
}

/// Returns a sort key for how much the lines differ: whether they respond to different requests,
/// whether their types differ, and the number of differing fields (the scaled edit distance, for
/// text). Returns `None` if two messages differ in both request and type.
fn distance(
    expected: &ExpectedLine,
    actual: &ActualLine,
    strict: bool,
) -> Option<(bool, bool, usize)> {
    match (&expected.matcher, &actual.json) {
        (LineMatcher::Json(expected_json, _), Some(json)) => {
            let differences =
                differences(&expected.compare(actual, strict, &OwnedBindings::default())).len();
            let kind = |value| message_body(value).get("type").and_then(Value::as_str);
            let other_type = kind(expected_json) != kind(json);
            let other_request = match (response_key(expected_json), response_key(json)) {
                (Some(a), Some(b)) => !json_eq(a.0, b.0) || !json_eq(a.1, b.1),
                _ => false,
            };
            (!other_request || !other_type).then_some((other_request, other_type, differences))
        }
        (LineMatcher::Json(..), None) => Some((true, true, usize::MAX)),
        (LineMatcher::Text | LineMatcher::Regex(_), json) => {
            let similarity =
                strsim::normalized_levenshtein(&expected.text, &truncate(&actual.text));
            // The value is between 0 and 1000, so the cast cannot overflow.
            let dissimilarity = ((1.0 - similarity) * 1000.0) as usize;
            Some((json.is_some(), json.is_some(), dissimilarity))
        }
    }
}

/// Truncates a line, because edit distance takes time proportional to the product of the lengths.
fn truncate(text: &str) -> String {
    text.chars().take(200).collect()
}
