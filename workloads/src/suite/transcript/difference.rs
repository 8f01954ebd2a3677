//! Field-level differences between an actual and an expected line.

use std::fmt;

use checker::formatting::shorten_values;
use serde::Serialize;

use crate::syntax::pattern::FieldComparison;

/// A field in which an actual line differs from the expected line.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Difference {
    /// The dotted path of the field, such as `body.value`. Empty for the whole line.
    pub path: String,
    /// The expected value, in words or plain JSON.
    pub expected: String,
    /// The actual value as JSON, or `None` if the field is missing.
    pub got: Option<String>,
    /// The missing and unexpected elements of a list, such as `lacks 3`.
    pub list_difference: Option<String>,
}

impl fmt::Display for Difference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let field = match self.path.trim_start_matches("body.") {
            "" => "the line".to_owned(),
            path => format!("`{path}`"),
        };
        let text = match (&self.list_difference, &self.got) {
            (Some(difference), _) => format!("{field} {difference}"),
            (None, Some(got)) => format!("{field} is {got}, expected {}", self.expected),
            (None, None) => format!("{field} is missing, expected {}", self.expected),
        };
        f.write_str(&shorten_values(&text))
    }
}

/// Returns a difference for each expected field that is missing or does not match.
pub(super) fn differences(fields: &[FieldComparison]) -> Vec<Difference> {
    fields
        .iter()
        .filter(|field| !field.is_match)
        .map(|field| Difference {
            path: field.path.clone(),
            expected: field.expected.clone(),
            list_difference: field.list_difference.clone(),
            got: field.actual.clone(),
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::super::{ActualLine, Case};
    use super::*;
    use crate::syntax::pattern::OwnedBindings;

    fn diff(expected: &str, actual: &str, strict: bool) -> Vec<String> {
        let case = Case::parse("", expected).expect("the case is valid");
        let line = ActualLine::new(actual);
        let fields = case.expected[0].compare(&line, strict, &OwnedBindings::default());
        differences(&fields)
            .iter()
            .map(ToString::to_string)
            .collect()
    }

    #[test]
    fn difference_has_path_and_values() {
        let expected = r#"{"dest":"c1","body":{"type":"read_ok","value":5,"ts":1.5}}"#;
        let actual = r#"{"dest":"c1","body":{"type":"read_ok","value":3},"src":"n1"}"#;
        insta::assert_snapshot!(diff(expected, actual, false).join("\n"), @"
        `ts` is missing, expected 1.5
        `value` is 3, expected 5
        ");
    }

    #[test]
    fn numbers_compare_by_value_and_lists_exactly() {
        assert!(diff(r#"{"a":[1,2]}"#, r#"{"a":[1.0,2e0],"b":1}"#, false).is_empty());
        assert_eq!(
            diff(r#"{"a":[1]}"#, r#"{"a":[1,2]}"#, false),
            ["`a` must not include 2"]
        );
        assert!(diff(r#"{"a":[{"x":1}]}"#, r#"{"a":[{"x":1,"y":2}]}"#, false).is_empty());
        assert_eq!(
            diff(r#"{"a":[{"x":1}]}"#, r#"{"a":[{"x":1},{"x":2}]}"#, false),
            [r#"`a` must not include {"x":2}"#]
        );
    }

    #[test]
    fn msg_id_is_compared_only_when_strict() {
        let expected = r#"{"body":{"in_reply_to":1,"msg_id":0}}"#;
        let actual = r#"{"body":{"in_reply_to":1,"msg_id":7}}"#;
        assert!(diff(expected, actual, false).is_empty());
        assert_eq!(diff(expected, actual, true), ["`msg_id` is 7, expected 0"]);

        // The same holds for a body without an envelope.
        let expected = r#"{"in_reply_to":1,"msg_id":0}"#;
        let actual = r#"{"in_reply_to":1}"#;
        assert!(diff(expected, actual, false).is_empty());

        // It also holds for a message that is not a response.
        let expected = r#"{"body":{"msg_id":0}}"#;
        let actual = r#"{"body":{"msg_id":1}}"#;
        assert!(diff(expected, actual, false).is_empty());
        assert_eq!(diff(expected, actual, true).len(), 1);
    }

    #[test]
    fn bare_body_matches_inside_envelope() {
        let expected = r#"{"type":"read_ok","value":5}"#;
        let message = |value: u8| {
            format!(r#"{{"src":"n1","dest":"c1","body":{{"type":"read_ok","value":{value}}}}}"#)
        };
        assert!(diff(expected, &message(5), true).is_empty());
        assert_eq!(
            diff(expected, &message(3), false),
            ["`value` is 3, expected 5"]
        );
        // A line that is not a message may have its own `body` field.
        let page = r#"{"status":200,"body":{"status":404}}"#;
        assert!(diff(r#"{"status":200}"#, page, false).is_empty());
    }

    #[test]
    fn object_does_not_match_other_types() {
        insta::assert_snapshot!(
            diff("{}", "[]", false).join("\n"),
            @"the line is [], expected {...}"
        );
        insta::assert_snapshot!(
            diff(r#"{"body":{}}"#, r#"{"body":null}"#, false).join("\n"),
            @"`body` is null, expected {...}"
        );
    }
}
