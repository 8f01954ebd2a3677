//! What can be read of a file, and what is wrong with the rest.

use std::ops::Range;

use serde_json::Value;
use toml::Spanned;
use toml::de::{DeArray, DeInteger, DeTable, DeValue};

use super::fits::{expected, fits, kinds};
use super::{Placed, TomlFile};
use crate::options::{nearest, unknown};

impl<'a> TomlFile<'a> {
    /// The sound part of a value. What its schema does not allow is named and left out.
    pub(super) fn sound(
        &mut self,
        path: &str,
        schema: &Value,
        value: Placed<'a>,
    ) -> Option<Placed<'a>> {
        let span = value.span();
        let sound = match value.into_inner() {
            DeValue::Table(table) if !kinds(schema).is_empty() => {
                return self.table(path, &kinds(schema), table, span);
            }
            // Tables by names of the author's own.
            DeValue::Table(table) if schema["additionalProperties"].is_object() => {
                let mut sound = DeTable::new();
                for (key, value) in table {
                    let path = format!("{path}.{}", key.get_ref());
                    let value = self.sound(&path, &schema["additionalProperties"], value);
                    value
                        .into_iter()
                        .for_each(|value| _ = sound.insert(key.clone(), value));
                }
                DeValue::Table(sound)
            }
            value if !fits(schema, &value) => {
                let key = path.rsplit('.').next().unwrap_or(path);
                self.error(span, format!("`{key}`: {}", expected(schema, &value)));
                return None;
            }
            DeValue::Array(items) => {
                let mut sound = DeArray::new();
                for item in items.iter().cloned() {
                    let item = self.sound(path, &schema["items"], item);
                    item.into_iter().for_each(|item| sound.push(item));
                }
                DeValue::Array(sound)
            }
            value => value,
        };
        Some(Spanned::new(span, sound))
    }

    /// The sound part of a table of one of these kinds. What it must have and has not is blank.
    fn table(
        &mut self,
        path: &str,
        kinds: &[&Value],
        table: DeTable<'a>,
        span: Range<usize>,
    ) -> Option<Placed<'a>> {
        let before = self.errors.len();
        let schema = self.kind(path, kinds, &table, &span)?;
        let known = &schema["properties"];
        let mut sound = blank_table(schema);
        for key in sound.keys().map(Spanned::get_ref) {
            if !table.contains_key(key.as_ref()) {
                self.error(span.clone(), missing(key, &known[key.as_ref()]));
            }
        }
        for (key, value) in table {
            let name = key.get_ref().as_ref();
            let Some(schema) = known.get(name) else {
                self.error(key.span(), unknown_key(name, path, known));
                continue;
            };
            let path = format!("{path}.{name}");
            if let Some(value) = self.sound(path.trim_start_matches('.'), schema, value) {
                sound.insert(key, value);
            }
        }
        // Whatever else is wrong with the table as a whole may come from that.
        let span = if self.errors.len() > before {
            0..0
        } else {
            span
        };
        Some(Spanned::new(span, DeValue::Table(sound)))
    }

    /// The schema of the kind that a table says it is.
    fn kind<'s>(
        &mut self,
        path: &str,
        kinds: &[&'s Value],
        table: &DeTable<'a>,
        span: &Range<usize>,
    ) -> Option<&'s Value> {
        if let [only] = kinds {
            return Some(only);
        }
        let word = |kind: &&'s Value| kind["properties"]["kind"]["const"].as_str();
        let given = table.get("kind");
        let text = given
            .and_then(|kind| kind.get_ref().as_str())
            .unwrap_or_default();
        let found = kinds.iter().find(|kind| word(kind) == Some(text));
        if found.is_none() {
            let words = kinds.iter().filter_map(word);
            let message = match given {
                Some(_) => unknown(&format!("{path} kind"), text, words),
                None => format!(
                    "missing key `kind`: expected {}",
                    words.collect::<Vec<_>>().join(" or ")
                ),
            };
            self.error(given.map_or(span.clone(), Spanned::span), message);
        }
        found.copied()
    }
}

/// A table with all that it must have, and nothing in it.
fn blank_table(schema: &Value) -> DeTable<'static> {
    let required = schema["required"].as_array().into_iter().flatten();
    let blank = required.filter_map(Value::as_str).map(|key| {
        let value = blank(&schema["properties"][key]);
        (
            Spanned::new(0..0, key.to_owned().into()),
            Spanned::new(0..0, value),
        )
    });
    blank.collect()
}

fn blank(schema: &Value) -> DeValue<'static> {
    match schema["type"].as_str() {
        Some("object") => DeValue::Table(blank_table(schema)),
        Some("array") => DeValue::Array(DeArray::new()),
        Some("string") => {
            let word = schema["const"].as_str().unwrap_or_default();
            DeValue::String(word.to_owned().into())
        }
        _ => DeValue::Integer(DeInteger::default()),
    }
}

fn missing(key: &str, schema: &Value) -> String {
    match &schema["examples"][0] {
        _ if !kinds(schema).is_empty() => format!("missing table [{key}]"),
        _ if !kinds(&schema["items"]).is_empty() => format!("missing table [[{key}]]"),
        Value::Null => format!(
            "missing key `{key}`: {}",
            schema["description"].as_str().unwrap_or_default()
        ),
        example => format!("missing key `{key}`: for example, {key} = {example}"),
    }
}

fn unknown_key(name: &str, path: &str, known: &Value) -> String {
    let what = match known["kind"]["const"].as_str() {
        Some(kind) => format!("in [[{path}]] of kind \"{kind}\""),
        None if path.is_empty() => "at the top level".to_owned(),
        None => format!("in [{path}]"),
    };
    let known = known.as_object().into_iter().flat_map(|known| known.keys());
    let known: Vec<&str> = known.map(String::as_str).collect();
    let hint = match nearest(&name.replace('-', "_"), &known).first() {
        Some(near) => format!("did you mean `{near}`?"),
        None => format!("expected one of {}", known.join(", ")),
    };
    format!("unknown key `{name}` {what}: {hint}")
}
