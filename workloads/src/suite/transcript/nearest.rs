//! Finds the output line that was most likely meant to be a missing expected line.

use protocol::number::json_eq;
use serde_json::Value;

use super::difference::differences;
use super::expected::{ActualLine, ExpectedLine, message_body, response_key};
use crate::syntax::pattern::OwnedBindings;

/// Maximum numbers of output lines and of missing lines that are considered, which bound the cost
/// of the search.
const MAX_LINES: usize = 500;
const MAX_MISSING_LINES: usize = 50;

/// Maximum number of characters of a line that are compared as text. Edit distance takes time
/// proportional to the product of the lengths.
const MAX_COMPARED_CHARS: usize = 200;

/// A sort key for how much two lines differ. JSON and text differ in both request and type.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Distance {
    /// Whether the lines respond to different requests.
    request_differs: bool,
    type_differs: bool,
    /// The number of differing fields, or the scaled edit distance for text.
    differences: usize,
}

/// Returns, for each missing line, the index of the most similar unassigned line. Pairs are chosen
/// greedily by distance, and no line is used twice.
pub(super) fn find_nearest(
    missing: &[&ExpectedLine],
    unassigned: &[(usize, &ActualLine)],
    strict: bool,
) -> Vec<Option<usize>> {
    let mut pairs = Vec::new();
    for (missing_index, expected) in missing.iter().enumerate().take(MAX_MISSING_LINES) {
        for &(line, actual) in unassigned.iter().take(MAX_LINES) {
            if let Some(distance) = distance(expected, actual, strict) {
                pairs.push((distance, missing_index, line));
            }
        }
    }
    pairs.sort_unstable();

    let mut nearest = vec![None; missing.len()];
    for (_, missing_index, line) in pairs {
        if nearest[missing_index].is_none() && !nearest.contains(&Some(line)) {
            nearest[missing_index] = Some(line);
        }
    }
    nearest
}

/// Returns the distance of two lines, or `None` if two messages differ in both request and type.
fn distance(expected: &ExpectedLine, actual: &ActualLine, strict: bool) -> Option<Distance> {
    let Some(expected_json) = expected.json() else {
        return Some(text_distance(&expected.text, actual));
    };
    let Some(actual_json) = &actual.json else {
        return Some(Distance {
            request_differs: true,
            type_differs: true,
            differences: usize::MAX,
        });
    };

    let type_of = |message| message_body(message).get("type").and_then(Value::as_str);
    let type_differs = type_of(expected_json) != type_of(actual_json);
    let request_differs = match (response_key(expected_json), response_key(actual_json)) {
        (Some((expected_dest, expected_id)), Some((dest, id))) => {
            !json_eq(expected_dest, dest) || !json_eq(expected_id, id)
        }
        _ => false,
    };
    if request_differs && type_differs {
        return None;
    }

    let fields = expected.compare(actual, strict, &OwnedBindings::default());
    Some(Distance {
        request_differs,
        type_differs,
        differences: differences(&fields).len(),
    })
}

/// Returns the distance of `actual` from an expected text or regular expression.
fn text_distance(expected: &str, actual: &ActualLine) -> Distance {
    let prefix: String = actual.text.chars().take(MAX_COMPARED_CHARS).collect();
    let similarity = strsim::normalized_levenshtein(expected, &prefix);
    let is_json = actual.json.is_some();
    Distance {
        request_differs: is_json,
        type_differs: is_json,
        // The value is between 0 and 1000, so the cast cannot overflow.
        differences: ((1.0 - similarity) * 1000.0) as usize,
    }
}
