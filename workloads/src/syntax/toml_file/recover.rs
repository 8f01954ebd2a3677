//! Error recovery: reports the invalid parts of a file and keeps the rest, so that validation can
//! continue.

use std::ops::Range;

use serde_json::Value;
use toml::Spanned;
use toml::de::{DeArray, DeInteger, DeTable, DeValue};

use super::validate::{describe_mismatch, list_of, matches_schema, table_variants};
use super::{SpannedValue, TomlFile};
use crate::options::{MAELSTROM_LEVEL_KEY, canonical_key};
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
                    let entry_path = format!("{path}.{}", key.get_ref());
                    let entry_path = entry_path.trim_start_matches('.');
                    let entry_schema = &schema["additionalProperties"];
                    if let Some(value) = self.recover(entry_path, entry_schema, value) {
                        valid.insert(key, value);
                    }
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
                for item in items {
                    if let Some(item) = self.recover(path, &schema["items"], item) {
                        valid.push(item);
                    }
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
        mut table: DeTable<'a>,
        span: Range<usize>,
    ) -> Option<SpannedValue<'a>> {
        let errors_before = self.errors.len();
        let schema = self.select_variant(path, variants, &table, &span)?;
        let known = &schema["properties"];
        rename_maelstrom_key(known, &mut table);

        let mut valid = placeholder_table(schema);
        for key in valid.keys().map(Spanned::get_ref) {
            if !table.contains_key(key.as_ref()) {
                self.error(span.clone(), missing_key_message(key, &known[key.as_ref()]));
            }
        }

        for (key, value) in table {
            let name = key.get_ref().as_ref();
            let Some(entry_schema) = known.get(name) else {
                self.error(key.span(), unknown_key_message(name, path, known));
                continue;
            };
            let entry_path = format!("{path}.{name}");
            let recovered = self.recover(entry_path.trim_start_matches('.'), entry_schema, value);
            if let Some(value) = recovered {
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

        let known = variants.iter().copied().filter_map(kind_of);
        let Some(given) = table.get("kind") else {
            let expected = known.collect::<Vec<_>>().join(" or ");
            let message = format!("missing key `kind`: expected {expected}");
            self.error(span.clone(), message);
            return None;
        };

        let kind = given.get_ref().as_str().unwrap_or_default();
        for variant in variants {
            if kind_of(variant) == Some(kind) {
                return Some(variant);
            }
        }
        let message = unknown_name_message(&format!("{path} kind"), kind, known);
        self.error(given.span(), message);
        None
    }
}

/// Gives Maelstrom's key for the level its documented name, which is all that later steps see.
fn rename_maelstrom_key(properties: &Value, table: &mut DeTable<'_>) {
    let name = canonical_key(MAELSTROM_LEVEL_KEY);
    if properties.get(name).is_none() || table.contains_key(name) {
        return;
    }
    if let Some((key, value)) = table.remove_entry(MAELSTROM_LEVEL_KEY) {
        table.insert(Spanned::new(key.span(), name.into()), value);
    }
}

/// Returns the value of the `kind` key that selects this variant of a table.
fn kind_of(variant: &Value) -> Option<&str> {
    variant["properties"]["kind"]["const"].as_str()
}

/// Returns a table with a placeholder value for each required key.
fn placeholder_table(schema: &Value) -> DeTable<'static> {
    let mut table = DeTable::new();
    for key in list_of(schema, "required").iter().filter_map(Value::as_str) {
        let value = placeholder(&schema["properties"][key]);
        table.insert(
            Spanned::new(0..0, key.to_owned().into()),
            Spanned::new(0..0, value),
        );
    }
    table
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
    let example = &schema["examples"][0];
    if !table_variants(schema).is_empty() {
        format!("missing table [{key}]")
    } else if !table_variants(&schema["items"]).is_empty() {
        format!("missing table [[{key}]]")
    } else if example.is_null() {
        let description = schema["description"].as_str().unwrap_or_default();
        format!("missing key `{key}`: {description}")
    } else {
        format!("missing key `{key}`: for example, {key} = {example}")
    }
}

fn unknown_key_message(name: &str, path: &str, properties: &Value) -> String {
    let location = match properties["kind"]["const"].as_str() {
        Some(kind) => format!("in [[{path}]] of kind \"{kind}\""),
        None if path.is_empty() => "at the top level".to_owned(),
        None => format!("in [{path}]"),
    };

    let known: Vec<&str> = match properties {
        Value::Object(schemas) => schemas.keys().map(String::as_str).collect(),
        _ => Vec::new(),
    };
    let hint = match similar_names(&name.replace('-', "_"), &known).first() {
        Some(near) => format!("did you mean `{near}`?"),
        None => format!("expected one of {}", known.join(", ")),
    };
    format!("unknown key `{name}` {location}: {hint}")
}
