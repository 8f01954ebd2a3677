//! Whether a value is what its schema says. Of JSON Schema, this knows what types say here.

use regex::Regex;
use serde_json::Value;
use toml::de::{DeInteger, DeValue};

use crate::options::unknown;

/// The schemas of the kinds of a table: one, if there are no kinds, and none, if it is no table.
pub(super) fn kinds(schema: &Value) -> Vec<&Value> {
    match schema["oneOf"].as_array() {
        Some(several) => several.iter().flat_map(kinds).collect(),
        None => schema
            .get("properties")
            .map(|_| schema)
            .into_iter()
            .collect(),
    }
}

/// Whether a value is possible.
pub(super) fn fits(schema: &Value, value: &DeValue<'_>) -> bool {
    if let Some(any) = schema["anyOf"].as_array().or(schema["oneOf"].as_array()) {
        return any.iter().any(|schema| fits(schema, value));
    }
    let is = |name: &str| schema["type"].as_str().is_none_or(|known| known == name);
    let holds = |number: Option<f64>| {
        let (low, high) = bounds(schema);
        number.is_some_and(|n| (low.unwrap_or(f64::MIN)..=high.unwrap_or(f64::MAX)).contains(&n))
    };
    match value {
        DeValue::String(text) => {
            let words = words(schema);
            let pattern = schema["pattern"].as_str().map(Regex::new);
            let is_match = pattern.is_none_or(|p| p.is_ok_and(|p| p.is_match(text)));
            is("string") && is_match && (words.is_empty() || words.contains(&text.as_ref()))
        }
        DeValue::Integer(n) => (is("integer") || is("number")) && holds(whole(n)),
        DeValue::Float(n) => is("number") && holds(n.as_str().parse().ok()),
        DeValue::Boolean(_) => is("boolean"),
        DeValue::Array(items) => is("array") && !(items.is_empty() && schema["minItems"] == 1),
        DeValue::Table(_) => is("object"),
        DeValue::Datetime(_) => false,
    }
}

fn bounds(schema: &Value) -> (Option<f64>, Option<f64>) {
    (schema["minimum"].as_f64(), schema["maximum"].as_f64())
}

fn whole(number: &DeInteger<'_>) -> Option<f64> {
    let number = i128::from_str_radix(number.as_str(), number.radix());
    number.ok().map(|number| number as f64)
}

/// The words that a schema knows.
fn words(schema: &Value) -> Vec<&str> {
    let list = |key: &str| schema[key].as_array().into_iter().flatten();
    let consts = list("oneOf").chain([schema]).map(|one| &one["const"]);
    list("enum")
        .chain(consts)
        .filter_map(Value::as_str)
        .collect()
}

/// What is wrong with a value that is not possible.
pub(super) fn expected(schema: &Value, value: &DeValue<'_>) -> String {
    let words = words(schema);
    if let (Some(text), false) = (value.as_str(), words.is_empty()) {
        return unknown("value", text, words.into_iter());
    }
    let what = match schema["type"].as_str() {
        Some("integer") => "an integer",
        Some("number") => "a number",
        Some("boolean") => "true or false",
        Some("array") if !kinds(&schema["items"]).is_empty() => "a table in [[double brackets]]",
        Some("array") => "a list in brackets",
        Some("object") => "a table in [single brackets]",
        Some("string") if value.as_str().is_some() => "a string",
        Some("string") => "a quoted string",
        // Of several types: the documentation says which.
        _ => {
            let description = schema["description"].as_str().unwrap_or_default();
            return format!("invalid value. {description}");
        }
    };
    let more = match (bounds(schema), &schema["examples"][0]) {
        ((Some(low), Some(high)), _) => format!(" from {low} to {high}"),
        ((Some(low), None), _) => format!(" of at least {low}"),
        (_, Value::Null) => String::new(),
        (_, example) => format!(" such as {example}"),
    };
    format!("expected {what}{more}")
}
