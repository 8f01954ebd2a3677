//! Validates TOML values against a JSON Schema. Supports only the keywords that the schemas of this
//! crate use.

use regex::Regex;
use serde_json::Value;
use toml::de::{DeInteger, DeValue};

use crate::options::duration::{self, DurationError, UNIT_KEYWORD};
use crate::options::unknown_name_message;

/// Returns the schema of each variant of a table. A plain table has one variant, and a schema that
/// is not a table has none.
pub(super) fn table_variants(schema: &Value) -> Vec<&Value> {
    match schema["oneOf"].as_array() {
        Some(variants) => variants.iter().flat_map(table_variants).collect(),
        None if schema.get("properties").is_some() => vec![schema],
        None => Vec::new(),
    }
}

/// Returns whether `value` satisfies `schema`. Does not descend into arrays or tables.
pub(super) fn matches_schema(schema: &Value, value: &DeValue<'_>) -> bool {
    if let Some(alternatives) = schema["anyOf"].as_array().or(schema["oneOf"].as_array()) {
        return alternatives
            .iter()
            .any(|alternative| matches_schema(alternative, value));
    }

    if schema.get(UNIT_KEYWORD).is_some() {
        return validate_duration(schema, value).is_ok();
    }

    let allows_type = |name: &str| schema["type"].as_str().is_none_or(|known| known == name);
    let min = schema["minimum"].as_f64().unwrap_or(f64::MIN);
    let max = schema["maximum"].as_f64().unwrap_or(f64::MAX);
    let is_in_range = |number: f64| (min..=max).contains(&number);
    match value {
        DeValue::String(text) => allows_type("string") && allows_string(schema, text),
        DeValue::Integer(integer) => {
            let allows_integer = allows_type("integer") || allows_type("number");
            allows_integer && integer_to_f64(integer).is_some_and(is_in_range)
        }
        DeValue::Float(float) => {
            allows_type("number") && float.as_str().parse().is_ok_and(is_in_range)
        }
        DeValue::Boolean(_) => allows_type("boolean"),
        DeValue::Array(items) => {
            allows_type("array") && !(items.is_empty() && schema["minItems"] == 1)
        }
        DeValue::Table(_) => allows_type("object"),
        DeValue::Datetime(_) => false,
    }
}

fn validate_duration(schema: &Value, value: &DeValue<'_>) -> Result<(), DurationError> {
    let text = match value {
        DeValue::String(text) => text.to_string(),
        DeValue::Integer(integer) => integer_to_f64(integer).unwrap_or(f64::INFINITY).to_string(),
        DeValue::Float(float) => float.as_str().to_owned(),
        other => return Err(DurationError::Syntax(other.type_str().to_owned())),
    };
    duration::validate(&text, schema)
}

/// Returns whether `text` satisfies the `pattern`, `enum` and `const` keywords of `schema`.
fn allows_string(schema: &Value, text: &str) -> bool {
    let matches_pattern = match schema["pattern"].as_str() {
        Some(pattern) => Regex::new(pattern).is_ok_and(|regex| regex.is_match(text)),
        None => true,
    };
    let allowed = enum_values(schema);
    matches_pattern && (allowed.is_empty() || allowed.contains(&text))
}

/// Returns the schema of one value, for a key that takes a list too, as in a campaign's run.
fn single_value(schema: &Value) -> &Value {
    match list_of(schema, "anyOf").first() {
        Some(single) if *single == schema["items"] => single,
        _ => schema,
    }
}

/// Returns the list under a `keyword` of `schema`. It is empty if the keyword is absent.
pub(super) fn list_of<'a>(schema: &'a Value, keyword: &str) -> &'a [Value] {
    match &schema[keyword] {
        Value::Array(items) => items,
        _ => &[],
    }
}

fn integer_to_f64(integer: &DeInteger<'_>) -> Option<f64> {
    let number = i128::from_str_radix(integer.as_str(), integer.radix()).ok()?;
    Some(number as f64)
}

/// Returns the strings that a schema allows through `enum` or `const`.
fn enum_values(schema: &Value) -> Vec<&str> {
    let mut values: Vec<&Value> = list_of(schema, "enum").iter().collect();
    for variant in list_of(schema, "oneOf") {
        values.push(&variant["const"]);
    }
    values.push(&schema["const"]);
    values.into_iter().filter_map(Value::as_str).collect()
}

/// Returns the error message for a value that does not satisfy `schema`.
pub(super) fn describe_mismatch(schema: &Value, value: &DeValue<'_>) -> String {
    let single = single_value(schema);
    if single.get(UNIT_KEYWORD).is_some()
        && let Err(error) = validate_duration(single, value)
    {
        return error.to_string();
    }

    let allowed = enum_values(schema);
    if let Some(text) = value.as_str()
        && !allowed.is_empty()
    {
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

    let example = &schema["examples"][0];
    let detail = match (schema["minimum"].as_f64(), schema["maximum"].as_f64()) {
        (Some(min), Some(max)) => format!(" from {min} to {max}"),
        (Some(min), None) => format!(" of at least {min}"),
        (None, _) if example.is_null() => String::new(),
        (None, _) => format!(" such as {example}"),
    };
    format!("expected {expected_type}{detail}")
}
