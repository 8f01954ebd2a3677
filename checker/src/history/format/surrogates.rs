//! Interns JSON values that contain lone surrogates. JavaScript can split a string in the middle of
//! a surrogate pair and write `"\ud83d"`. That is valid JSON, but a Rust string cannot hold it.

use std::collections::BTreeMap;

use serde_json::value::RawValue;
use serde_json::{Error, Value};

use crate::history::{Val, ValueTable};

/// The length of a Unicode escape such as `\ud83d`.
const ESCAPE_LEN: usize = 6;

impl ValueTable {
    /// Interns JSON that `serde_json` rejected with `error`, keeping lone surrogates as escapes.
    /// Arrays and objects are split recursively until `serde_json` can parse the parts.
    ///
    /// # Errors
    ///
    /// Returns `error` if `json` has no lone surrogate or `max_depth` is zero. Also fails if a
    /// nested value is invalid or too deep.
    pub(crate) fn intern_with_lone_surrogates(
        &mut self,
        json: &str,
        max_depth: u8,
        error: Error,
    ) -> Result<Val, Error> {
        let lone_surrogates = find_lone_surrogates(json);
        let child_depth = match max_depth.checked_sub(1) {
            Some(depth) if !lone_surrogates.is_empty() => depth,
            _ => return Err(error),
        };
        let mut intern = |item: &RawValue| self.intern_json_with_depth(item.get(), child_depth);
        if json.starts_with('[') {
            let items: Vec<&RawValue> = serde_json::from_str(json)?;
            let items = items.into_iter().map(intern);
            let items = items.collect::<Result<Vec<Val>, Error>>()?;
            return Ok(self.intern_list(items));
        }
        if json.starts_with('{') {
            let fields: BTreeMap<String, &RawValue> = serde_json::from_str(json)?;
            let fields = fields.into_iter().map(|(name, item)| {
                let item = intern(item)?;
                Ok((Value::from(name), item))
            });
            let fields = fields.collect::<Result<Vec<(Value, Val)>, Error>>()?;
            let fields = fields.iter();
            let fields = fields.map(|(name, item)| format!("{name}:{}", self.to_json(*item)));
            let fields: Vec<String> = fields.collect();
            return Ok(self.intern_canonical(&format!("{{{}}}", fields.join(","))));
        }
        Ok(self.intern_canonical(&canonicalize_string(json, &lone_surrogates)?))
    }
}

/// Canonicalizes a JSON string literal, keeping the lone surrogates at the given offsets as
/// lowercase escapes.
fn canonicalize_string(json: &str, lone_surrogates: &[usize]) -> Result<String, Error> {
    let (mut text, mut from) = (String::from("\""), 1);
    for surrogate in lone_surrogates.iter().copied().chain([json.len() - 1]) {
        let segment: Value = serde_json::from_str(&format!("\"{}\"", &json[from..surrogate]))?;
        let segment = segment.to_string();
        text += &segment[1..segment.len() - 1];
        from = json.len().min(surrogate + ESCAPE_LEN);
        text += &json[surrogate..from].to_lowercase();
    }
    Ok(text)
}

/// Returns the byte offsets of all unpaired surrogate escapes.
fn find_lone_surrogates(json: &str) -> Vec<usize> {
    let mut lone_surrogates = Vec::new();
    let mut at = 0;
    while let Some(found) = json.get(at..).and_then(|rest| rest.find('\\')) {
        at += found;
        at += match [at, at + ESCAPE_LEN].map(|at| parse_surrogate(json, at)) {
            [Some(Surrogate::High), Some(Surrogate::Low)] => 2 * ESCAPE_LEN,
            [Some(_), _] => {
                lone_surrogates.push(at);
                ESCAPE_LEN
            }
            // Any other escape is at least two characters long.
            [None, _] => 2,
        };
    }
    lone_surrogates
}

enum Surrogate {
    High,
    Low,
}

fn parse_surrogate(json: &str, at: usize) -> Option<Surrogate> {
    let digits = json.get(at..at + ESCAPE_LEN)?.strip_prefix("\\u")?;
    match u16::from_str_radix(digits, 16) {
        Ok(0xd800..0xdc00) => Some(Surrogate::High),
        Ok(0xdc00..0xe000) => Some(Surrogate::Low),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lone_surrogates_are_kept() {
        let mut values = ValueTable::default();
        let mut round_trip = |json: &str| {
            let value = values.intern_json(json).expect(json);
            values.to_json(value)
        };
        for (json, expected) in [
            (r#""\uD83D""#, r#""\ud83d""#),
            (r#""\ude00\ud83d""#, r#""\ude00\ud83d""#),
            (r#""a\u0062\"\ud83dé\n""#, r#""ab\"\ud83dé\n""#),
            (r#""\\ud83d""#, r#""\\ud83d""#),
            (r#""\ud83d\ude00""#, "\"\u{1f600}\""),
            (r#""\ud83d\ud83d\ude00""#, "\"\\ud83d\u{1f600}\""),
            (r#"[1.0, "\ud83d",[]]"#, r#"[1,"\ud83d",[]]"#),
            (
                r#"{"b":["\ud83d"], "a" : 1e0}"#,
                r#"{"a":1,"b":["\ud83d"]}"#,
            ),
        ] {
            assert_eq!(round_trip(json), expected);
            assert_eq!(round_trip(expected), expected);
        }
        assert_ne!(
            values.intern_json(r#""\ud83d""#).ok(),
            values.intern_json(r#""\ud83e""#).ok()
        );
    }

    #[test]
    fn rejects_excessive_nesting() {
        let mut values = ValueTable::default();
        for innermost in ["1", r#""\ud83d""#] {
            let mut nested = |levels: usize| {
                let json = format!("{}{innermost}{}", "[".repeat(levels), "]".repeat(levels));
                values.intern_json(&json).is_ok()
            };
            assert!(nested(100));
            assert!(!nested(300) && !nested(100_000), "{innermost}");
        }
        assert!(values.intern_json(r#"{"\ud83d":1}"#).is_err());
    }
}
