//! Bounds the texts of a result, any of which may quote a program.

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

use crate::json;

/// The size of a result, as JSON, up to which all of its texts stay whole.
const MAX_BYTES: usize = 64 << 10;
/// The limits on each text of a larger result, in bytes. The first that suffices applies.
const TEXT_LIMITS: [usize; 2] = [4096, 512];
/// The number of entries that a list or a table of such a result keeps.
const MAX_ENTRIES: usize = 1000;
/// The fields that the user's own paths and settings fill. They are useless in part.
const OWN_FIELDS: [&str; 4] = ["bin", "options", "replay", "run_dir"];
/// The fields of an anomaly that can hold any JSON value of a program.
const VALUE_FIELDS: [&str; 2] = ["element", "key"];

/// Shortens the longest texts of `result` if it is large. Takes time linear in its size.
#[must_use]
pub fn with_bounded_texts<T: Serialize + DeserializeOwned>(mut result: T) -> T {
    for limit in TEXT_LIMITS {
        if json::to_line(&result).is_ok_and(|line| line.len() <= MAX_BYTES) {
            break;
        }
        let Ok(mut value) = json::to_value(&result) else {
            break;
        };
        shorten_all(&mut value, limit);
        result = serde_json::from_slice(value.to_string().as_bytes()).unwrap_or(result);
    }
    result
}

fn shorten_all(value: &mut Value, limit: usize) {
    match value {
        Value::String(text) => shorten(text, limit),
        Value::Array(items) => {
            items.truncate(MAX_ENTRIES);
            for item in items {
                shorten_all(item, limit);
            }
        }
        Value::Object(fields) => {
            for (mut name, mut field) in std::mem::take(fields).into_iter().take(MAX_ENTRIES) {
                let is_value = VALUE_FIELDS.contains(&name.as_str()) && !field.is_string();
                if is_value && field.to_string().len() > limit {
                    field = field.to_string().into();
                }
                if !OWN_FIELDS.contains(&name.as_str()) {
                    shorten_all(&mut field, limit);
                }
                shorten(&mut name, limit);
                fields.insert(name, field);
            }
        }
        Value::Null | Value::Bool(_) | Value::Number(_) => {}
    }
}

/// Removes the middle of a text. The cause is at its start, and the advice at its end.
fn shorten(text: &mut String, limit: usize) {
    if text.len() > limit {
        let start = text.floor_char_boundary(limit / 2);
        let end = text.ceil_char_boundary(text.len() - limit / 2);
        text.replace_range(start..end, "…");
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn bounds_texts_names_and_values_but_not_commands() {
        let long = format!("cause {} advice", "é".repeat(MAX_BYTES));
        let command = "x".repeat(5000);

        let bounded = with_bounded_texts(json!({
            "notes": [long], "counts": {&long: 1}, "element": vec![0; MAX_BYTES], "replay": command,
        }));

        assert!(bounded.to_string().len() < MAX_BYTES);
        assert_eq!(bounded["replay"], command);
        let note = bounded["notes"][0].as_str().unwrap();
        assert!(note.starts_with("cause é") && note.ends_with("é advice"));
    }
}
