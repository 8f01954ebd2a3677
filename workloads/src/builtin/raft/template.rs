//! Templates that recognize a program's messages and extract Raft's fields from them.
//!
//! The syntax is a subset of message patterns, but matching differs in two ways. A missing field
//! equals zero, because encoders such as Protobuf omit zero values. Values also stay unparsed,
//! because entries and snapshots can be large.

use protocol::RawValue;
use serde_json::{Map, Value};

use crate::options::unknown_name_message;
use crate::rules::RawFields;

/// The JSON values that a missing field is equal to.
const ZERO_VALUES: [&str; 3] = ["0", "false", "\"\""];

#[derive(Debug)]
enum Field {
    /// The JSON of each allowed value.
    Constant(Vec<String>),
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
                Value::Array(all) if all.iter().all(is_constant) => {
                    Field::Constant(all.iter().map(Value::to_string).collect())
                }
                _ if is_constant(value) => Field::Constant(vec![value.to_string()]),
                Value::String(text) => {
                    let name = text.trim_matches(['{', '}']);
                    let known = variables.iter().copied();
                    let unknown = || unknown_name_message("variable", name, known.clone());
                    let found = known.clone().find(|other| *other == name);
                    Field::Variable(found.ok_or_else(|| (text.clone(), unknown()))?)
                }
                _ => {
                    let error = format!(
                        "`{key}`: expected a constant, a list of constants, a table or a variable \
                         such as \"{{{}}}\". Describe a log entry with the key `entry`",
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

    /// Returns whether the template has a constant, without which it matches every object.
    pub(super) fn has_constant(&self) -> bool {
        self.0.iter().any(|(_, field)| match field {
            Field::Constant(_) => true,
            Field::Variable(_) => false,
            Field::Object(inner) => inner.has_constant(),
        })
    }

    /// Returns whether the template uses `variable`.
    pub(super) fn has(&self, variable: &str) -> bool {
        self.0.iter().any(|(_, field)| match field {
            Field::Constant(_) => false,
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

    /// Returns the values of the variables, or `None` if a constant does not match.
    pub(super) fn capture<'a>(&self, object: &RawFields<'a>) -> Option<Captures<'a>> {
        let mut captures = Captures::default();
        self.capture_into(object, &mut captures).then_some(captures)
    }

    fn capture_into<'a>(&self, object: &RawFields<'a>, captures: &mut Captures<'a>) -> bool {
        self.0.iter().all(|(key, field)| {
            let value = object.get_raw(key);
            match field {
                Field::Constant(allowed) => allowed.iter().any(|constant| match value {
                    Some(value) => value.get() == constant,
                    None => ZERO_VALUES.contains(&constant.as_str()),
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
