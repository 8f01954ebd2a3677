//! Validates TOML values against a JSON Schema. Supports only the keywords that the schemas of this
//! crate use.

use regex::Regex;
use serde_json::Value;
use toml::de::{DeInteger, DeValue};

use crate::options::unknown_name_message;

/// Returns the schema of each variant of a table. A plain table has one variant, and a schema that
/// is not a table has none.
pub(super) fn table_variants(schema: &Value) -> Vec<&Value> {
    match schema["oneOf"].as_array() {
        Some(variants) => variants.iter().flat_map(table_variants).collect(),
        None => schema
            .get("properties")
            .map(|_| schema)
            .into_iter()
            .collect(),
    }
}

/// Returns whether `value` satisfies `schema`. Does not descend into arrays or tables.
pub(super) fn matches_schema(schema: &Value, value: &DeValue<'_>) -> bool {
    if let Some(any) = schema["anyOf"].as_array().or(schema["oneOf"].as_array()) {
        return any.iter().any(|schema| matches_schema(schema, value));
    }
    let allows_type = |name: &str| schema["type"].as_str().is_none_or(|known| known == name);
    let is_in_range = |number: Option<f64>| {
        let (low, high) = bounds(schema);
        number.is_some_and(|n| (low.unwrap_or(f64::MIN)..=high.unwrap_or(f64::MAX)).contains(&n))
    };
    match value {
        DeValue::String(text) => {
            let allowed = enum_values(schema);
            let pattern = schema["pattern"].as_str().map(Regex::new);
            let is_match = pattern.is_none_or(|p| p.is_ok_and(|p| p.is_match(text)));
            allows_type("string")
                && is_match
                && (allowed.is_empty() || allowed.contains(&text.as_ref()))
        }
        DeValue::Integer(n) => {
            (allows_type("integer") || allows_type("number")) && is_in_range(integer_to_f64(n))
        }
        DeValue::Float(n) => allows_type("number") && is_in_range(n.as_str().parse().ok()),
        DeValue::Boolean(_) => allows_type("boolean"),
        DeValue::Array(items) => {
            allows_type("array") && !(items.is_empty() && schema["minItems"] == 1)
        }
        DeValue::Table(_) => allows_type("object"),
        DeValue::Datetime(_) => false,
    }
}

fn bounds(schema: &Value) -> (Option<f64>, Option<f64>) {
    (schema["minimum"].as_f64(), schema["maximum"].as_f64())
}

fn integer_to_f64(number: &DeInteger<'_>) -> Option<f64> {
    let number = i128::from_str_radix(number.as_str(), number.radix());
    number.ok().map(|number| number as f64)
}

/// Returns the strings that a schema allows through `enum` or `const`.
fn enum_values(schema: &Value) -> Vec<&str> {
    let list = |key: &str| schema[key].as_array().into_iter().flatten();
    let consts = list("oneOf").chain([schema]).map(|one| &one["const"]);
    list("enum")
        .chain(consts)
        .filter_map(Value::as_str)
        .collect()
}

/// Returns the error message for a value that does not satisfy `schema`.
pub(super) fn describe_mismatch(schema: &Value, value: &DeValue<'_>) -> String {
    let allowed = enum_values(schema);
    if let (Some(text), false) = (value.as_str(), allowed.is_empty()) {
        return unknown_name_message("value", text, allowed.into_iter());
    }
    let expected_type = match schema["type"].as_str() {
        Some("integer") => "an integer",
        Some("number") => "a number",
        Some("boolean") => "true or false",
        Some("array") if !table_variants(&schema["items"]).is_empty() => {
            "a table in [[double brackets]]"
        }
        Some("array") => "a list in brackets",
        Some("object") => "a table in [single brackets]",
        Some("string") if value.as_str().is_some() => "a string",
        Some("string") => "a quoted string",
        // The schema allows several types, which its description lists.
        _ => {
            let description = schema["description"].as_str().unwrap_or_default();
            return format!("invalid value. {description}");
        }
    };
    let detail = match (bounds(schema), &schema["examples"][0]) {
        ((Some(low), Some(high)), _) => format!(" from {low} to {high}"),
        ((Some(low), None), _) => format!(" of at least {low}"),
        (_, Value::Null) => String::new(),
        (_, example) => format!(" such as {example}"),
    };
    format!("expected {expected_type}{detail}")
}
