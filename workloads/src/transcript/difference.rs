//! The fields in which a line differs from what was expected.

use std::fmt;

use serde::Serialize;

use crate::pattern::Field;

/// One field in which a line differs from what was expected.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Difference {
    /// Where: `body.value`; empty for the whole line.
    pub path: String,
    /// What was expected, as JSON.
    pub expected: String,
    /// What was there, as JSON; nothing if the field was missing.
    pub got: Option<String>,
}

impl fmt::Display for Difference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let path = if self.path.is_empty() {
            "the line"
        } else {
            &self.path
        };
        match &self.got {
            Some(got) => write!(f, "{path}: expected {}, got {got}", self.expected),
            None => write!(f, "{path}: expected {}, but it is missing", self.expected),
        }
    }
}

/// Every expected field that is missing or different.
pub(super) fn differences(fields: &[Field]) -> Vec<Difference> {
    let wrong = fields.iter().filter(|field| !field.fits).cloned();
    wrong
        .map(
            |Field {
                 path,
                 expected,
                 got,
                 ..
             }| Difference {
                path,
                expected,
                got,
            },
        )
        .collect()
}

#[cfg(test)]
mod tests {
    use super::super::{Actual, Case};
    use super::*;
    use crate::pattern::Known;

    fn differ(expected: &str, actual: &str, strict: bool) -> Vec<String> {
        let case = Case::parse("", expected).expect("a case");
        differences(&case.expected[0].compare(&Actual::new(actual), strict, &Known::default()))
            .iter()
            .map(ToString::to_string)
            .collect()
    }

    #[test]
    fn a_difference_says_where_and_what() {
        let expected = r#"{"dest":"c1","body":{"type":"read_ok","value":5,"ts":1.5}}"#;
        let actual = r#"{"dest":"c1","body":{"type":"read_ok","value":3},"src":"n1"}"#;
        assert_eq!(
            differ(expected, actual, false),
            [
                "body.ts: expected 1.5, but it is missing",
                "body.value: expected 5, got 3"
            ]
        );
    }

    #[test]
    fn numbers_count_by_value_and_lists_as_a_whole() {
        assert!(differ(r#"{"a":[1,2]}"#, r#"{"a":[1.0,2e0],"b":1}"#, false).is_empty());
        assert_eq!(
            differ(r#"{"a":[1]}"#, r#"{"a":[1,2]}"#, false),
            ["a: expected [1], got [1,2]"]
        );
        // Inside a list nothing may be added either.
        let more = differ(r#"{"a":[{"x":1}]}"#, r#"{"a":[{"x":1,"y":2}]}"#, false);
        assert_eq!(more.len(), 1);
    }

    #[test]
    fn a_msg_id_counts_only_when_strict() {
        let expected = r#"{"body":{"in_reply_to":1,"msg_id":0}}"#;
        let actual = r#"{"body":{"in_reply_to":1,"msg_id":7}}"#;
        assert!(differ(expected, actual, false).is_empty());
        assert_eq!(
            differ(expected, actual, true),
            ["body.msg_id: expected 0, got 7"]
        );
        // A body without an envelope is a body, too.
        assert!(
            differ(
                r#"{"in_reply_to":1,"msg_id":0}"#,
                r#"{"in_reply_to":1}"#,
                false
            )
            .is_empty()
        );
        // So is one that answers nothing.
        let (expected, actual) = (r#"{"body":{"msg_id":0}}"#, r#"{"body":{"msg_id":1}}"#);
        assert!(differ(expected, actual, false).is_empty());
        assert_eq!(differ(expected, actual, true).len(), 1);
    }

    #[test]
    fn a_bare_body_is_looked_for_in_an_envelope() {
        let expected = r#"{"type":"read_ok","value":5}"#;
        let message = |value: u8| {
            format!(r#"{{"src":"n1","dest":"c1","body":{{"type":"read_ok","value":{value}}}}}"#)
        };
        assert!(differ(expected, &message(5), true).is_empty());
        assert_eq!(
            differ(expected, &message(3), false),
            ["value: expected 5, got 3"]
        );
        // What is no message may have a field `body` of its own.
        let page = r#"{"status":200,"body":{"status":404}}"#;
        assert!(differ(r#"{"status":200}"#, page, false).is_empty());
    }

    #[test]
    fn an_object_is_not_contained_in_anything_else() {
        assert_eq!(differ("{}", "[]", false), ["the line: expected {}, got []"]);
        assert_eq!(
            differ(r#"{"body":{}}"#, r#"{"body":null}"#, false),
            ["body: expected {}, got null"]
        );
    }
}
