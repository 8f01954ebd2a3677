//! Canonicalizes JSON strings that may contain lone surrogates. JavaScript can split a string in
//! the middle of a surrogate pair and write `"\ud83d"`. That is valid JSON, but a Rust string
//! cannot hold it.

use serde_json::{Error, Value};

/// The length of a Unicode escape such as `\ud83d`.
const ESCAPE_LEN: usize = 6;

/// Canonicalizes a JSON string literal, keeping lone surrogates as lowercase escapes.
pub(super) fn canonical_string(json: &str) -> Result<String, Error> {
    let mut text = String::from('"');
    let mut start = 1;
    for surrogate in find_lone_surrogates(json) {
        push_segment(&mut text, &json[start..surrogate])?;
        start = surrogate + ESCAPE_LEN;
        text += &json[surrogate..start].to_lowercase();
    }

    let closing_quote = json.len() - 1;
    push_segment(&mut text, &json[start..closing_quote])?;
    text.push('"');
    Ok(text)
}

/// Appends the canonical form of a part of a string literal that has no lone surrogates.
fn push_segment(text: &mut String, segment: &str) -> Result<(), Error> {
    let string: Value = serde_json::from_str(&format!("\"{segment}\""))?;
    let literal = string.to_string();
    text.push_str(&literal[1..literal.len() - 1]);
    Ok(())
}

/// Returns the byte offsets of all unpaired surrogate escapes.
fn find_lone_surrogates(json: &str) -> Vec<usize> {
    let mut lone_surrogates = Vec::new();
    let mut offset = 0;
    while let Some(gap) = json.get(offset..).and_then(|rest| rest.find('\\')) {
        offset += gap;
        let first = parse_surrogate(json, offset);
        let second = parse_surrogate(json, offset + ESCAPE_LEN);
        match (first, second) {
            (Some(Surrogate::High), Some(Surrogate::Low)) => offset += 2 * ESCAPE_LEN,
            (Some(_), _) => {
                lone_surrogates.push(offset);
                offset += ESCAPE_LEN;
            }
            // Any other escape is at least two characters long.
            (None, _) => offset += 2,
        }
    }
    lone_surrogates
}

enum Surrogate {
    High,
    Low,
}

fn parse_surrogate(json: &str, offset: usize) -> Option<Surrogate> {
    let digits = json.get(offset..offset + ESCAPE_LEN)?.strip_prefix("\\u")?;
    match u16::from_str_radix(digits, 16) {
        Ok(0xd800..0xdc00) => Some(Surrogate::High),
        Ok(0xdc00..0xe000) => Some(Surrogate::Low),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use crate::history::ValueTable;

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
