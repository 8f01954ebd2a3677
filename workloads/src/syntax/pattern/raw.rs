//! Parses patterns in TOML files and reports errors at their keys.

use std::collections::BTreeSet;

use serde_json::{Map, Value};

use super::bindings::VarName;
use super::syntax::Pattern;
use crate::syntax::toml_file::TableCursor;

/// Returns the elements of an array, or any other value as a one-element slice.
pub(crate) fn one_or_many(value: &Value) -> &[Value] {
    match value {
        Value::Array(items) => items,
        single => std::slice::from_ref(single),
    }
}

/// Parses a message written as a TOML table or as a JSON string.
pub(crate) fn parse_message(
    cursor: &mut TableCursor<'_, '_>,
    key: &str,
    value: &Value,
) -> Map<String, Value> {
    let parsed = match value {
        Value::Object(fields) => Ok(fields.clone()),
        Value::String(text) if text.trim_start().starts_with('{') => {
            serde_json::from_str(text).map_err(|error| format!("invalid JSON: {error}"))
        }
        _ => Err(format!(
            "expected a message, such as {key} = {{ type = \"read\" }}"
        )),
    };
    cursor.ok_or_report(key, parsed).unwrap_or_default()
}

/// Parses a message as a pattern. On failure, reports the error and returns an empty pattern.
pub(crate) fn parse_pattern(
    cursor: &mut TableCursor<'_, '_>,
    key: &str,
    message: Map<String, Value>,
) -> Pattern {
    cursor
        .ok_or_report(key, Pattern::parse(&message.into()))
        .unwrap_or(Pattern::Map(Vec::new()))
}

/// Parses the template of an outgoing message, which must not contain wildcards or conditions.
pub(crate) fn parse_template(
    cursor: &mut TableCursor<'_, '_>,
    key: &str,
    value: &Value,
) -> Pattern {
    let message = parse_message(cursor, key, value);
    let template = parse_pattern(cursor, key, message);
    if template.has_wildcards() {
        let error = "an outgoing message cannot contain conditions or \"{_}\": use a variable \
                     such as \"{n}\" and add draw.n = \"1..9\"";
        cursor.error(key, error);
    }
    template
}

/// Reports an error if `pattern` compares against a variable that is not yet bound. Adds the
/// pattern's variables to `bound`.
pub(crate) fn validate_operands(
    cursor: &mut TableCursor<'_, '_>,
    key: &str,
    pattern: &Pattern,
    bound: &mut BTreeSet<VarName>,
) {
    if let Some(name) = pattern.first_unbound_operand(bound) {
        let error = format!(
            "`{name}` is compared before it is bound: bind it with a plain \"{{{name}}}\" in this \
             same message or its request. To compare values across messages, give the rule a \
             `script` (see `splitbrain new python exercise`)"
        );
        cursor.error(key, error);
    }
}
