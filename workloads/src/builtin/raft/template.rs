//! Templates that recognize a program's messages and extract Raft's fields from them.
//!
//! The syntax is a subset of message patterns, but matching differs in two ways. A missing field
//! equals zero, because encoders such as Protobuf omit zero values. Values also stay unparsed,
//! because entries and snapshots can be large.

use std::collections::BTreeSet;

use protocol::RawValue;
use serde_json::{Map, Value};

use crate::options::unknown_name_message;
use crate::rules::RawFields;
use crate::syntax::pattern::{Bindings, Pattern};

/// The JSON values that a missing field is equal to.
const ZERO_VALUES: [&str; 3] = ["0", "false", "\"\""];

#[derive(Debug)]
enum Field {
    /// The JSON of the only allowed value.
    Constant(String),
    /// A wildcard with conditions, such as `"{_: 1..2}"`.
    Condition(Pattern),
    Variable(&'static str),
    Object(Template),
}

/// The expected fields of a JSON object, with constants first.
#[derive(Debug, Default)]
pub(super) struct Template(Vec<(String, Field)>);

/// The values of the variables of a template. Missing fields are left out.
#[derive(Default)]
pub(super) struct Captures<'a>(Vec<(&'static str, &'a RawValue)>);

impl<'a> Captures<'a> {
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

impl Template {
    /// Parses a template that may use `variables`.
    ///
    /// # Errors
    ///
    /// Returns the invalid part of the template and a message about it.
    pub(super) fn parse(
        object: &Map<String, Value>,
        variables: &[&'static str],
    ) -> Result<Self, (String, String)> {
        let is_constant = |value: &Value| match value {
            Value::String(text) => !text.starts_with('{'),
            _ => value.is_number() || value.is_boolean(),
        };
        let mut fields = Vec::new();
        for (key, value) in object {
            let field = match value {
                Value::Object(inner) => Field::Object(Self::parse(inner, variables)?),
                _ if is_constant(value) => Field::Constant(value.to_string()),
                Value::String(text) if text.starts_with("{_:") => {
                    Field::Condition(parse_condition(value).map_err(|error| (text.clone(), error))?)
                }
                Value::String(text) => {
                    let name = text.trim_matches(['{', '}']);
                    let known = variables.iter().copied();
                    let unknown = || unknown_name_message("variable", name, known.clone());
                    let found = known.clone().find(|other| *other == name);
                    Field::Variable(found.ok_or_else(|| (text.clone(), unknown()))?)
                }
                _ => {
                    let error = format!(
                        "`{key}`: expected a constant, a table or a variable such as \"{{{}}}\". To \
                         allow several values, use a condition such as \"{{_: 1..2}}\". Describe a \
                         log entry with the key `entry`",
                        variables[0]
                    );
                    return Err((key.clone(), error));
                }
            };
            fields.push((key.clone(), field));
        }
        fields.sort_by_key(|(_, field)| !matches!(field, Field::Constant(_)));
        Ok(Self(fields))
    }

    /// Returns whether the template has a constant or a condition. If not, it matches every object.
    pub(super) fn has_constant(&self) -> bool {
        self.0.iter().any(|(_, field)| match field {
            Field::Constant(_) | Field::Condition(_) => true,
            Field::Variable(_) => false,
            Field::Object(inner) => inner.has_constant(),
        })
    }

    /// Returns whether the template uses `variable`.
    pub(super) fn has(&self, variable: &str) -> bool {
        self.0.iter().any(|(_, field)| match field {
            Field::Constant(_) | Field::Condition(_) => false,
            Field::Variable(name) => *name == variable,
            Field::Object(inner) => inner.has(variable),
        })
    }

    /// Returns the dotted path of the field that holds `variable`.
    pub(super) fn path(&self, variable: &str) -> Option<String> {
        self.0.iter().find_map(|(key, field)| match field {
            Field::Variable(name) if *name == variable => Some(key.clone()),
            Field::Object(inner) => Some(format!("{key}.{}", inner.path(variable)?)),
            _ => None,
        })
    }

    /// Returns the values of the variables, or `None` if a constant or a condition does not match.
    pub(super) fn capture<'a>(&self, object: &RawFields<'a>) -> Option<Captures<'a>> {
        let mut captures = Captures::default();
        self.capture_into(object, &mut captures).then_some(captures)
    }

    fn capture_into<'a>(&self, object: &RawFields<'a>, captures: &mut Captures<'a>) -> bool {
        self.0.iter().all(|(key, field)| {
            let value = object.get_raw(key);
            let is = |is_allowed: &dyn Fn(&str) -> bool| match value.map(RawValue::get) {
                None | Some("null") => ZERO_VALUES.into_iter().any(is_allowed),
                Some(json) => is_allowed(json),
            };
            match field {
                Field::Constant(constant) => is(&|json| json == constant),
                Field::Condition(pattern) => is(&|json| {
                    let value = serde_json::from_str(json);
                    value.is_ok_and(|value| pattern.is_match(&value, &Bindings::default()))
                }),
                Field::Variable(name) => {
                    captures.0.extend(value.map(|value| (*name, value)));
                    true
                }
                Field::Object(inner) => {
                    let object = value.map(RawFields::from_body).unwrap_or_default();
                    inner.capture_into(&object, captures)
                }
            }
        })
    }
}

/// Parses a wildcard with conditions, which must not refer to variables.
fn parse_condition(value: &Value) -> Result<Pattern, String> {
    let pattern = Pattern::parse(value)?;
    let has_operand = pattern
        .first_unbound_operand(&mut BTreeSet::new())
        .is_some();
    match pattern {
        Pattern::Variable(ref it) if it.has_conditions() && !has_operand => Ok(pattern),
        _ => Err(format!(
            "invalid condition {value}: expected one without variables, such as \"{{_: 1..2}}\""
        )),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn parse(field: &Value) -> Result<Template, (String, String)> {
        Template::parse(&Map::from_iter([("f".into(), field.clone())]), &["term"])
    }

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
        ] {
            let body: &RawValue = serde_json::from_str(body).unwrap();
            let captures = parse(&field).unwrap().capture(&RawFields::from_body(body));
            assert_eq!(captures.is_some(), expected, "{field} {body}");
        }
    }

    #[test]
    fn lists_and_invalid_conditions_are_rejected() {
        for field in [
            json!([1, 2]),
            json!("{_: > term}"),
            json!("{_: 1 or 2}"),
            json!("{_: 1..2"),
            json!("{_:}"),
        ] {
            assert!(parse(&field).is_err(), "{field}");
        }
    }
}
