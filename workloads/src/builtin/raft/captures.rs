//! Extracts Raft's fields from a message, with a pattern of the `[raft]` table.
//!
//! This differs from ordinary matching in two ways. A missing field equals zero, because encoders
//! such as Protobuf omit zero values. Values also stay unparsed, because entries and snapshots can
//! be large.

use protocol::RawValue;

use crate::rules::RawFields;
use crate::syntax::pattern::Pattern;

/// The JSON values that a missing field is equal to.
const ZERO_VALUES: [&str; 3] = ["0", "false", "\"\""];

/// The names and values of the variables of a pattern. Missing fields are left out.
pub(super) struct Captures<'a>(Vec<(&'a str, &'a RawValue)>);

impl<'a> Captures<'a> {
    /// Matches `object`. Returns `None` if a constant or a condition does not match.
    pub(super) fn from_match(pattern: &'a Pattern, object: &RawFields<'a>) -> Option<Self> {
        let mut captures = Self(Vec::new());
        let is_match = captures.match_object(pattern, object);
        is_match.then_some(captures)
    }

    fn match_object(&mut self, pattern: &'a Pattern, object: &RawFields<'a>) -> bool {
        for (key, field) in pattern.fields() {
            let is_match = self.match_field(field, object.get_raw(key));
            if !is_match {
                return false;
            }
        }
        true
    }

    fn match_field(&mut self, field: &'a Pattern, value: Option<&'a RawValue>) -> bool {
        match field {
            Pattern::Map(_) => {
                let object = value.map(RawFields::from_body).unwrap_or_default();
                self.match_object(field, &object)
            }
            Pattern::Variable(variable) if !variable.has_conditions() => {
                if let Some(value) = value {
                    self.0.push((&variable.name, value));
                }
                true
            }
            _ => match value.map(RawValue::get) {
                None | Some("null") => ZERO_VALUES.iter().any(|zero| field.is_raw_match(zero)),
                Some(json) => field.is_raw_match(json),
            },
        }
    }

    /// Returns the value of `variable`, unless it is null.
    pub(super) fn get(&self, variable: &str) -> Option<&'a RawValue> {
        let (_, value) = self.0.iter().find(|(name, _)| *name == variable)?;
        (value.get() != "null").then_some(value)
    }

    /// Returns whether the field of `variable` exists, even if it is null.
    pub(super) fn contains(&self, variable: &str) -> bool {
        self.0.iter().any(|(name, _)| *name == variable)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn fields_match_constants_and_conditions() {
        for (field, body, expected) in [
            (json!("{_: 1..2}"), r#"{"f":2}"#, true),
            (json!("{_: 1..2}"), r#"{"f":3}"#, false),
            (json!("{_: 1..2}"), "{}", false),
            (json!("{_: 0..2}"), "{}", true),
            (json!("{_: /^(a|b)$/}"), r#"{"f":"b"}"#, true),
            (json!("{_: /^(a|b)$/}"), r#"{"f":"c"}"#, false),
            (json!(false), r#"{"f":null}"#, true),
            (json!(true), r#"{"f":null}"#, false),
            (json!(3), r#"{"f":3}"#, true),
            (json!("3"), r#"{"f":3}"#, false),
            (json!("a\"b"), r#"{"f":"a\"b"}"#, true),
        ] {
            let pattern = Pattern::parse(&json!({"f": field})).unwrap();
            let body: &RawValue = serde_json::from_str(body).unwrap();
            let captures = Captures::from_match(&pattern, &RawFields::from_body(body));
            assert_eq!(captures.is_some(), expected, "{field} {body}");
        }
    }
}
