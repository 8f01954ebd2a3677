//! A fast parser for the common form of JSON event lines. It takes about a third of the time of
//! `serde_json`.
//!
//! Anything else falls back to `serde_json`: string escapes, numbers other than small integers,
//! objects, extra whitespace and errors. Both parsers produce the same event for any line that this
//! one accepts.

use std::borrow::Cow;

use super::event::ParsedEvent;
use super::tokens::{FieldValue, Token, Tokens};
use crate::history::Val;
use crate::history::event_kind::EventKind;

/// The largest number of decimal digits that always fits in a [`Val`].
const MAX_DIGITS: usize = 18;
/// The deepest nesting of arrays that this parser accepts.
const MAX_DEPTH: u8 = 8;

/// Parses the decimal integer at the start of `bytes`, and returns it with its length. Returns
/// `None` if it has a leading zero or too many digits.
#[inline(always)]
pub(super) fn parse_small_integer(bytes: &[u8]) -> Option<(Val, usize)> {
    let sign_len = usize::from(bytes.first() == Some(&b'-'));
    let (mut integer, mut end) = (0_i64, sign_len);
    while let Some(digit @ b'0'..=b'9') = bytes.get(end) {
        integer = integer
            .wrapping_mul(10)
            .wrapping_add(i64::from(digit - b'0'));
        end += 1;
    }
    let is_supported = match end - sign_len {
        1 => sign_len == 0 || integer != 0,
        2..=MAX_DIGITS => bytes[sign_len] != b'0',
        _ => false,
    };
    let integer = if sign_len == 1 {
        integer.wrapping_neg()
    } else {
        integer
    };
    Some((Val::from_integer(integer).filter(|_| is_supported)?, end))
}

/// Parses an event, or returns `None` if the line needs the general JSON parser.
pub(super) fn parse_line_fast<'a>(
    text: &'a str,
    tokens: &mut Tokens<'a>,
) -> Option<ParsedEvent<'a>> {
    let mut cursor = Cursor(text);
    let (mut process, mut kind, mut f, mut time) = (None, None, None, None);
    let (mut key, mut value) = (None, None);
    let (mut node, mut is_final, mut index) = (None, None, None);
    cursor.expect("{")?;
    loop {
        // A duplicate field is an error. Fall back so that `serde_json` reports it.
        let is_first = if cursor.eat_field_name("\"process\":") {
            process.replace(cursor.parse_integer()?).is_none()
        } else if cursor.eat_field_name("\"type\":") {
            kind.replace(cursor.parse_kind()?).is_none()
        } else if cursor.eat_field_name("\"f\":") {
            f.replace(cursor.parse_string()?).is_none()
        } else if cursor.eat_field_name("\"key\":") {
            key.replace(cursor.parse_value(tokens)?).is_none()
        } else if cursor.eat_field_name("\"value\":") {
            value.replace(cursor.parse_value(tokens)?).is_none()
        } else if cursor.eat_field_name("\"time\":") {
            time.replace(u64::try_from(cursor.parse_integer()?.as_integer()?).ok()?)
                .is_none()
        } else if cursor.eat_field_name("\"node\":") {
            node.replace(cursor.parse_value(tokens)?).is_none()
        } else if cursor.eat_field_name("\"final\":") {
            is_final.replace(cursor.expect("true")?).is_none()
        } else if cursor.eat_field_name("\"index\":") {
            index
                .replace(cursor.parse_integer()?.as_integer()?)
                .is_none()
        } else {
            let name = cursor.parse_string()?;
            let is_ignored = !matches!(name, "final?" | "commit_ts" | "commit-ts" | "commitTs")
                && !name.starts_with(|it: char| it.is_ascii_uppercase());
            cursor.expect(":")?;
            cursor.eat(" ");
            cursor.parse_value(tokens)?;
            is_ignored
        };
        if !is_first {
            return None;
        }
        if !cursor.eat(",") {
            break;
        }
        cursor.eat(" ");
    }
    cursor.expect("}")?;
    let null = FieldValue::NULL;
    // Only the general parser reads the reason why a dequeue failed.
    let needs_error = kind == Some(EventKind::Fail) && f == Some("dequeue");
    (cursor.0.is_empty() && !needs_error).then_some(ParsedEvent {
        process: Some(FieldValue::Inline(process?)),
        kind: kind?,
        f: f.map(Cow::Borrowed),
        key: key.unwrap_or(null),
        value: value.unwrap_or(null),
        time,
        index,
        node: node.unwrap_or(null),
        is_final: is_final.is_some(),
        commit_ts: null,
        error: None,
    })
}

/// The unparsed remainder of a line.
struct Cursor<'a>(&'a str);

// The methods are inlined because a function call per token would be slow.
impl<'a> Cursor<'a> {
    /// Consumes `token` if the input starts with it. Returns whether it did.
    #[inline(always)]
    fn eat(&mut self, token: &str) -> bool {
        let rest = self.0.strip_prefix(token);
        self.0 = rest.unwrap_or(self.0);
        rest.is_some()
    }

    #[inline(always)]
    fn expect(&mut self, token: &str) -> Option<()> {
        self.eat(token).then_some(())
    }

    #[inline(always)]
    fn eat_field_name(&mut self, name: &str) -> bool {
        let is_match = self.eat(name);
        if is_match {
            self.eat(" ");
        }
        is_match
    }

    #[inline(always)]
    fn parse_integer(&mut self) -> Option<Val> {
        let (integer, length) = parse_small_integer(self.0.as_bytes())?;
        self.0 = self.0.get(length..)?;
        Some(integer)
    }

    /// Parses a string without escapes and returns its contents.
    #[inline(always)]
    fn parse_string(&mut self) -> Option<&'a str> {
        self.expect("\"")?;
        let mut bytes = self.0.bytes();
        let end = bytes.position(|byte| matches!(byte, b'"' | b'\\' | 0..b' '))?;
        let (text, rest) = self.0.split_at_checked(end)?;
        self.0 = rest.strip_prefix('"')?;
        Some(text)
    }

    #[inline(always)]
    fn parse_kind(&mut self) -> Option<EventKind> {
        let kinds = [
            ("\"invoke\"", EventKind::Invoke),
            ("\"ok\"", EventKind::Ok),
            ("\"info\"", EventKind::Info),
            ("\"fail\"", EventKind::Fail),
        ];
        let mut kinds = kinds.into_iter();
        kinds.find_map(|(token, kind)| self.eat(token).then_some(kind))
    }

    #[inline(always)]
    fn parse_value(&mut self, tokens: &mut Tokens<'a>) -> Option<FieldValue<'a>> {
        if !self.eat("[") {
            return self.parse_scalar();
        }
        let start = tokens.all.len();
        self.push_array(tokens, MAX_DEPTH)?;
        Some(tokens.field_since(start))
    }

    #[inline(always)]
    fn parse_scalar(&mut self) -> Option<FieldValue<'a>> {
        if self.eat("null") {
            return Some(FieldValue::NULL);
        }
        if self.0.starts_with('"') {
            let from = self.0;
            let length = self.parse_string()?.len() + 2;
            return from.get(..length).map(FieldValue::Json);
        }
        self.parse_integer().map(FieldValue::Inline)
    }

    /// Parses the rest of an array, after its opening bracket.
    fn push_array(&mut self, tokens: &mut Tokens<'a>, max_depth: u8) -> Option<()> {
        if self.push_integer_array(tokens).is_some() {
            return Some(());
        }
        for count in 1.. {
            if self.eat("[") {
                self.push_array(tokens, max_depth.checked_sub(1)?)?;
            } else {
                tokens.all.push(match self.parse_scalar()? {
                    FieldValue::Inline(value) => Token::Inline(value),
                    FieldValue::Json(json) => Token::Json(json.into()),
                    FieldValue::Tokens(..) => return None,
                });
            }
            if !self.eat(",") {
                tokens.all.push(Token::List(count));
                break;
            }
            self.eat(" ");
        }
        self.expect("]")
    }

    /// Parses the rest of an array if it holds only integers. Otherwise, consumes nothing.
    fn push_integer_array(&mut self, tokens: &mut Tokens<'a>) -> Option<()> {
        let (start, mut rest) = (tokens.integers.len(), self.0.as_bytes());
        while let Some((integer, length)) = parse_small_integer(rest) {
            tokens.integers.push(integer);
            rest = &rest[length..];
            match rest {
                [b',', b' ', b'0'..=b'9', ..] => rest = &rest[2..],
                [b',', b'0'..=b'9', ..] => rest = &rest[1..],
                _ => break,
            }
        }
        let Some(after) = rest.strip_prefix(b"]") else {
            tokens.integers.truncate(start);
            return None;
        };
        self.0 = self.0.get(self.0.len() - after.len()..)?;
        tokens.push_integers_since(start);
        Some(())
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::history::ValueTable;
    use crate::history::format::json_event::parse_line;

    /// Returns the fields of an event in a comparable form, with interned values.
    fn comparable_fields(
        line: &ParsedEvent<'_>,
        tokens: &Tokens<'_>,
        values: &mut ValueTable,
    ) -> impl PartialEq + std::fmt::Debug + use<> {
        let mut intern = |field| {
            tokens
                .intern(field, values)
                .expect("the field is valid JSON")
        };
        let process = line.process.map(&mut intern);
        let (key, value) = (intern(line.key), intern(line.value));
        (
            process,
            line.kind,
            line.f.as_deref().map(str::to_owned),
            key,
            value,
            line.time,
        )
    }

    /// Returns whether the fast parser accepts `line`. If it does, asserts that `serde_json`
    /// produces the same event.
    fn fast_parser_accepts(line: &str) -> bool {
        let mut tokens = Tokens::default();
        let Some(fast) = parse_line_fast(line, &mut tokens) else {
            return false;
        };
        let general = parse_line(line.as_bytes(), Some(line));
        let general = general.unwrap_or_else(|error| panic!("{line}: {error}"));
        let mut values = ValueTable::default();
        assert_eq!(
            comparable_fields(&fast, &tokens, &mut values),
            comparable_fields(&general, &tokens, &mut values),
            "{line}"
        );
        true
    }

    #[test]
    fn accepts_typical_lines() {
        for line in [
            r#"{"index":0,"time":1250000,"process":0,"type":"invoke","f":"write","key":"x","value":3}"#,
            r#"{"process": 12, "type": "ok", "f": "read", "value": null, "node": "n1"}"#,
            r#"{"type":"info","f":"enqueue","value":-7,"process":999999999999999999}"#,
            r#"{"type":"fail","f":"add","value":"é","key":10,"process":-1}"#,
        ] {
            assert!(fast_parser_accepts(line), "{line}");
        }
    }

    #[test]
    fn falls_back_on_unusual_lines() {
        const LINE: &str = r#"{"process":3,"type":"ok","f":"read","key":1,"value":2,"time":5}"#;
        assert!(fast_parser_accepts(LINE));
        for (from, to) in [
            ("\"process\":3", "\"process\":3,\"process\":3"),
            ("\"type\":\"ok\"", "\"type\":\"ok\",\"type\":\"ok\""),
            ("\"f\":\"read\"", "\"f\":\"read\",\"f\":\"read\""),
            ("\"key\":1", "\"key\":1,\"key\":1"),
            ("\"value\":2", "\"value\":2,\"value\":2"),
            ("\"time\":5", "\"time\":5,\"time\":5"),
            ("\"time\":5", "\"time\":-5"),
            ("\"time\":5", "\"time\":-0"),
            ("\"time\":5", "\"time\":9223372036854775808000000000"),
            ("\"time\":5", "\"index\"5"),
            ("\"process\":3", "\"process\":9999999999999999999"),
            ("\"value\":2", "\"value\":9999999999999999999"),
            // This is 2^65 + 3.
            ("\"value\":2", "\"value\":36893488147419103235"),
            ("\"f\":\"read\"", "\"f\":\"re\\u0061d\""),
            ("\"value\":2", "\"value\":02"),
            ("\"value\":2", "\"value\":2.5"),
            ("\"value\":2", "\"value\":"),
            ("\"value\":2", "\"value\":\"a\\\"b\""),
            ("\"value\":2", "\"value\":\"a\tb\""),
            ("\"value\":2", "\"value\":\"a"),
            ("}", "}}"),
            ("}", ""),
        ] {
            let line = LINE.replace(from, to);
            assert!(line != LINE && !fast_parser_accepts(&line), "{line}");
        }
    }

    fn arb_value() -> impl Strategy<Value = String> {
        let usual = prop::sample::select(vec![
            "null",
            "true",
            "0",
            "-0",
            "-1",
            "007",
            "1.5",
            "1e3",
            "[1,2]",
            "[]",
            "[1,]",
            "[1, -2,3]",
            "[01]",
            "[1 2]",
            "[[\"r\",1,[2, 3]], [\"append\",null,[]]]",
            "{}",
            "\"\"",
            "\"a\\n\"",
            "\"é\"",
            "\"a",
            "",
            "\"invoke\"",
            "\"ok\"",
            "\"fail\"",
            "-",
            "999999999999999999",
            "9999999999999999999",
            "18446744073709551616",
        ]);
        prop_oneof![
            2 => usual.prop_map(str::to_owned),
            2 => any::<i32>().prop_map(|integer| integer.to_string()),
            2 => any::<u8>().prop_map(|integer| integer.to_string()),
        ]
    }

    fn arb_line() -> impl Strategy<Value = String> {
        let name = prop::sample::select(vec![
            "process",
            "type",
            "f",
            "key",
            "value",
            "time",
            "Key",
            "index",
            "processes",
            "",
        ]);
        let punctuation = |usual| {
            prop_oneof![29 => Just(usual), 1 => prop::sample::select(vec![
                " , ", " : ", ",, ", "", "\t", "}",
            ])]
        };
        let whitespace = prop::sample::select(vec!["", "", "", " ", " ", "  "]);
        let field = (
            name,
            punctuation(":"),
            whitespace.clone(),
            arb_value(),
            punctuation(","),
            whitespace,
        );
        let known = r#""process":3,"type":"ok","f":"read""#;
        let rest = prop::collection::vec(field, 0..4);
        (rest, any::<bool>(), punctuation("}")).prop_map(move |(fields, is_complete, end)| {
            let mut line = String::from("{");
            for (name, colon, before, value, comma, after) in fields {
                line += &format!("\"{name}\"{colon}{before}{value}{comma}{after}");
            }
            line + if is_complete { known } else { "\"a\":1" } + end
        })
    }

    proptest! {
        #[test]
        fn fast_parser_agrees_with_serde_json(line in arb_line()) {
            fast_parser_accepts(&line);
        }
    }
}
