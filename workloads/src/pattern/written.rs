//! Patterns in TOML files.

use std::collections::BTreeSet;

use serde_json::{Map, Value};

use super::bindings::Name;
use super::syntax::Pattern;
use crate::toml_file::At;

/// One value, or a list of them.
pub(crate) fn several(value: &Value) -> &[Value] {
    match value {
        Value::Array(all) => all,
        one => std::slice::from_ref(one),
    }
}

/// A message in TOML, or in JSON as a text.
pub(crate) fn message(at: &mut At<'_, '_>, key: &str, value: &Value) -> Map<String, Value> {
    let read = match value {
        Value::Object(fields) => Ok(fields.clone()),
        Value::String(text) if text.trim_start().starts_with('{') => {
            serde_json::from_str(text).map_err(|error| format!("invalid JSON: {error}"))
        }
        _ => Err(format!(
            "expected a message, such as {key} = {{ type = \"read\" }}"
        )),
    };
    read.map_err(|error| at.error(key, error))
        .unwrap_or_default()
}

/// The pattern of a message.
pub(crate) fn pattern(at: &mut At<'_, '_>, key: &str, message: Map<String, Value>) -> Pattern {
    let pattern = Pattern::parse(&message.into()).map_err(|error| at.error(key, error));
    pattern.unwrap_or(Pattern::Map(Vec::new()))
}

/// The pattern of a message that is sent.
pub(crate) fn template(at: &mut At<'_, '_>, key: &str, value: &Value) -> Pattern {
    let message = message(at, key, value);
    let template = pattern(at, key, message);
    if template.is_open() {
        let error = "an outgoing message cannot contain conditions or \"{_}\": use a variable \
                     such as \"{n}\" and add draw.n = \"1..9\"";
        at.error(key, error);
    }
    template
}

/// A value can only be compared with a variable that is bound before it.
pub(crate) fn check_operands(
    at: &mut At<'_, '_>,
    key: &str,
    pattern: &Pattern,
    bound: &mut BTreeSet<Name>,
) {
    if let Some(name) = pattern.free_operand(bound) {
        let error = format!(
            "`{name}` is compared before it is bound: bind it with a plain \"{{{name}}}\" in this \
             message or its request"
        );
        at.error(key, error);
    }
}
