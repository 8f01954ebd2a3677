//! Error recovery: reports the invalid parts of a file and keeps the rest, so that validation can
//! continue.

use std::ops::Range;

use serde_json::Value;
use toml::Spanned;
use toml::de::{DeArray, DeInteger, DeTable, DeValue};

use super::validate::{describe_mismatch, matches_schema, table_variants};
use super::{SpannedValue, TomlFile};
use crate::options::{similar_names, unknown_name_message};

impl<'a> TomlFile<'a> {
    /// Returns the valid part of `value`. Parts that `schema` does not allow are reported and
    /// removed.
    pub(super) fn recover(
        &mut self,
        path: &str,
        schema: &Value,
        value: SpannedValue<'a>,
    ) -> Option<SpannedValue<'a>> {
        let span = value.span();
        let valid = match value.into_inner() {
            DeValue::Table(table) if !table_variants(schema).is_empty() => {
                return self.recover_table(path, &table_variants(schema), table, span);
            }
            // A map whose keys the user chooses.
            DeValue::Table(table) if schema["additionalProperties"].is_object() => {
                let mut valid = DeTable::new();
                for (key, value) in table {
                    let path = format!("{path}.{}", key.get_ref());
                    let value = self.recover(&path, &schema["additionalProperties"], value);
                    value
                        .into_iter()
                        .for_each(|value| _ = valid.insert(key.clone(), value));
                }
                DeValue::Table(valid)
            }
            value if !matches_schema(schema, &value) => {
                let key = path.rsplit('.').next().unwrap_or(path);
                self.error(
                    span,
                    format!("`{key}`: {}", describe_mismatch(schema, &value)),
                );
                return None;
            }
            DeValue::Array(items) => {
                let mut valid = DeArray::new();
                for item in items.iter().cloned() {
                    let item = self.recover(path, &schema["items"], item);
                    item.into_iter().for_each(|item| valid.push(item));
                }
                DeValue::Array(valid)
            }
            value => value,
        };
        Some(Spanned::new(span, valid))
    }

    /// Returns the valid part of a table that must match one of `variants`. Required keys that are
    /// missing or invalid get placeholder values.
    fn recover_table(
        &mut self,
        path: &str,
        variants: &[&Value],
        table: DeTable<'a>,
        span: Range<usize>,
    ) -> Option<SpannedValue<'a>> {
        let errors_before = self.errors.len();
        let schema = self.select_variant(path, variants, &table, &span)?;
        let known = &schema["properties"];
        let mut valid = placeholder_table(schema);
        for key in valid.keys().map(Spanned::get_ref) {
            if !table.contains_key(key.as_ref()) {
                self.error(span.clone(), missing_key_message(key, &known[key.as_ref()]));
            }
        }
        for (key, value) in table {
            let name = key.get_ref().as_ref();
            let Some(schema) = known.get(name) else {
                self.error(key.span(), unknown_key_message(name, path, known));
                continue;
            };
            let path = format!("{path}.{name}");
            if let Some(value) = self.recover(path.trim_start_matches('.'), schema, value) {
                valid.insert(key, value);
            }
        }
        // An empty span suppresses later errors about the whole table, which may only be
        // consequences of the ones above.
        let span = if self.errors.len() > errors_before {
            0..0
        } else {
            span
        };
        Some(Spanned::new(span, DeValue::Table(valid)))
    }

    /// Returns the variant that the table's `kind` key selects. Reports an error if the key is
    /// missing or unknown.
    fn select_variant<'s>(
        &mut self,
        path: &str,
        variants: &[&'s Value],
        table: &DeTable<'a>,
        span: &Range<usize>,
    ) -> Option<&'s Value> {
        if let [only] = variants {
            return Some(only);
        }
        let tag = |kind: &&'s Value| kind["properties"]["kind"]["const"].as_str();
        let given = table.get("kind");
        let text = given
            .and_then(|kind| kind.get_ref().as_str())
            .unwrap_or_default();
        let found = variants.iter().find(|kind| tag(kind) == Some(text));
        if found.is_none() {
            let tags = variants.iter().filter_map(tag);
            let message = match given {
                Some(_) => unknown_name_message(&format!("{path} kind"), text, tags),
                None => format!(
                    "missing key `kind`: expected {}",
                    tags.collect::<Vec<_>>().join(" or ")
                ),
            };
            self.error(given.map_or(span.clone(), Spanned::span), message);
        }
        found.copied()
    }
}

/// Returns a table with a placeholder value for each required key.
fn placeholder_table(schema: &Value) -> DeTable<'static> {
    let required = schema["required"].as_array().into_iter().flatten();
    let entries = required.filter_map(Value::as_str).map(|key| {
        let value = placeholder(&schema["properties"][key]);
        (
            Spanned::new(0..0, key.to_owned().into()),
            Spanned::new(0..0, value),
        )
    });
    entries.collect()
}

fn placeholder(schema: &Value) -> DeValue<'static> {
    match schema["type"].as_str() {
        Some("object") => DeValue::Table(placeholder_table(schema)),
        Some("array") => DeValue::Array(DeArray::new()),
        Some("string") => {
            let constant = schema["const"].as_str().unwrap_or_default();
            DeValue::String(constant.to_owned().into())
        }
        _ => DeValue::Integer(DeInteger::default()),
    }
}

fn missing_key_message(key: &str, schema: &Value) -> String {
    match &schema["examples"][0] {
        _ if !table_variants(schema).is_empty() => format!("missing table [{key}]"),
        _ if !table_variants(&schema["items"]).is_empty() => format!("missing table [[{key}]]"),
        Value::Null => format!(
            "missing key `{key}`: {}",
            schema["description"].as_str().unwrap_or_default()
        ),
        example => format!("missing key `{key}`: for example, {key} = {example}"),
    }
}

fn unknown_key_message(name: &str, path: &str, known: &Value) -> String {
    let location = match known["kind"]["const"].as_str() {
        Some(kind) => format!("in [[{path}]] of kind \"{kind}\""),
        None if path.is_empty() => "at the top level".to_owned(),
        None => format!("in [{path}]"),
    };
    let known = known.as_object().into_iter().flat_map(|known| known.keys());
    let known: Vec<&str> = known.map(String::as_str).collect();
    let hint = match similar_names(&name.replace('-', "_"), &known).first() {
        Some(near) => format!("did you mean `{near}`?"),
        None => format!("expected one of {}", known.join(", ")),
    };
    format!("unknown key `{name}` {location}: {hint}")
}
