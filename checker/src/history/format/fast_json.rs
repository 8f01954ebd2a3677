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
use crate::history::origin::is_dequeue;

/// The largest number of decimal digits that always fits in a [`Val`].
const MAX_DIGITS: usize = 18;
/// The deepest nesting of arrays that this parser accepts.
const MAX_DEPTH: u8 = 8;

/// Parses the decimal integer at the start of `bytes`, and returns it with its length. Returns
/// `None` if it has a leading zero or too many digits.
#[inline(always)]
pub(super) fn parse_small_integer(bytes: &[u8]) -> Option<(Val, usize)> {
    let is_negative = bytes.first() == Some(&b'-');
    let start = if is_negative { 1 } else { 0 };

    let mut magnitude = 0_i64;
    let mut end = start;
    while let Some(digit @ b'0'..=b'9') = bytes.get(end) {
        magnitude = magnitude
            .wrapping_mul(10)
            .wrapping_add(i64::from(digit - b'0'));
        end += 1;
    }

    let is_supported = match end - start {
        1 => !is_negative || magnitude != 0,
        2..=MAX_DIGITS => bytes[start] != b'0',
        _ => false,
    };
    if !is_supported {
        return None;
    }

    let integer = if is_negative { -magnitude } else { magnitude };
    Val::from_integer(integer).map(|value| (value, end))
}

/// Parses an event, or returns `None` if the line needs the general JSON parser.
pub(super) fn parse_line_fast<'a>(
    text: &'a str,
    tokens: &mut Tokens<'a>,
) -> Option<ParsedEvent<'a>> {
    let mut cursor = Cursor { rest: text };
    let mut fields = Fields::default();
    cursor.expect("{")?;
    loop {
        cursor.parse_field(&mut fields, tokens)?;
        if !cursor.eat(",") {
            break;
        }
        cursor.eat(" ");
    }
    cursor.expect("}")?;

    // Only the general parser reads the reason why a dequeue failed.
    let needs_error = fields.kind == Some(EventKind::Fail) && fields.f.is_some_and(is_dequeue);
    if needs_error || !cursor.rest.is_empty() {
        return None;
    }

    let process = fields.process?;
    let kind = fields.kind?;
    Some(ParsedEvent {
        process: Some(FieldValue::Inline(process)),
        kind,
        f: fields.f.map(Cow::Borrowed),
        key: fields.key.unwrap_or(FieldValue::NULL),
        value: fields.value.unwrap_or(FieldValue::NULL),
        time: fields.time,
        index: fields.index,
        node: fields.node.unwrap_or(FieldValue::NULL),
        is_final: fields.is_final.unwrap_or(false),
        commit_ts: FieldValue::NULL,
        seeks_to_beginning: false,
        rebalance_log: FieldValue::NULL,
        error: None,
        interval: None,
    })
}

/// The fields of a line that have been parsed so far.
#[derive(Default)]
struct Fields<'a> {
    process: Option<Val>,
    kind: Option<EventKind>,
    f: Option<&'a str>,
    key: Option<FieldValue<'a>>,
    value: Option<FieldValue<'a>>,
    time: Option<u64>,
    node: Option<FieldValue<'a>>,
    is_final: Option<bool>,
    index: Option<i64>,
}

/// Sets a field. Returns `None` for a duplicate, which is an error that `serde_json` reports.
#[inline(always)]
fn set_once<T>(field: &mut Option<T>, value: T) -> Option<()> {
    if field.is_some() {
        return None;
    }
    *field = Some(value);
    Some(())
}

/// The unparsed remainder of a line.
struct Cursor<'a> {
    rest: &'a str,
}

// The methods are inlined because a function call per token would be slow.
impl<'a> Cursor<'a> {
    /// Consumes `token` if the input starts with it. Returns whether it did.
    #[inline(always)]
    fn eat(&mut self, token: &str) -> bool {
        let Some(rest) = self.rest.strip_prefix(token) else {
            return false;
        };
        self.rest = rest;
        true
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

    /// Parses a name and its value into `fields`.
    #[inline(always)]
    fn parse_field(&mut self, fields: &mut Fields<'a>, tokens: &mut Tokens<'a>) -> Option<()> {
        if self.eat_field_name("\"process\":") {
            set_once(&mut fields.process, self.parse_integer()?)
        } else if self.eat_field_name("\"type\":") {
            set_once(&mut fields.kind, self.parse_kind()?)
        } else if self.eat_field_name("\"f\":") {
            set_once(&mut fields.f, self.parse_string()?)
        } else if self.eat_field_name("\"key\":") {
            set_once(&mut fields.key, self.parse_value(tokens)?)
        } else if self.eat_field_name("\"value\":") {
            set_once(&mut fields.value, self.parse_value(tokens)?)
        } else if self.eat_field_name("\"time\":") {
            let time = self.parse_integer()?.as_integer()?;
            set_once(&mut fields.time, u64::try_from(time).ok()?)
        } else if self.eat_field_name("\"node\":") {
            set_once(&mut fields.node, self.parse_value(tokens)?)
        } else if self.eat_field_name("\"final\":") {
            self.expect("true")?;
            set_once(&mut fields.is_final, true)
        } else if self.eat_field_name("\"index\":") {
            set_once(&mut fields.index, self.parse_integer()?.as_integer()?)
        } else {
            self.skip_field(tokens)
        }
    }

    /// Skips a name and its value. Returns `None` if the general parser may use the field.
    #[inline(always)]
    fn skip_field(&mut self, tokens: &mut Tokens<'a>) -> Option<()> {
        let name = self.parse_string()?;

        let may_be_used = matches!(name, "final?" | "commit_ts" | "commit-ts" | "commitTs")
            || matches!(
                name,
                "seek-to-beginning?" | "rebalance-log" | "start" | "call"
            )
            || name.starts_with(|first: char| first.is_ascii_uppercase());

        if may_be_used {
            return None;
        }

        self.expect(":")?;
        self.eat(" ");
        self.parse_value(tokens)?;
        Some(())
    }

    #[inline(always)]
    fn parse_integer(&mut self) -> Option<Val> {
        let (integer, length) = parse_small_integer(self.rest.as_bytes())?;
        self.rest = self.rest.get(length..)?;
        Some(integer)
    }

    /// Parses a string without escapes and returns its contents.
    #[inline(always)]
    fn parse_string(&mut self) -> Option<&'a str> {
        self.expect("\"")?;
        let end = self
            .rest
            .bytes()
            .position(|byte| matches!(byte, b'"' | b'\\' | 0..b' '))?;
        let (text, rest) = self.rest.split_at_checked(end)?;
        self.rest = rest.strip_prefix('"')?;
        Some(text)
    }

    #[inline(always)]
    fn parse_kind(&mut self) -> Option<EventKind> {
        if self.eat("\"invoke\"") {
            Some(EventKind::Invoke)
        } else if self.eat("\"ok\"") {
            Some(EventKind::Ok)
        } else if self.eat("\"info\"") {
            Some(EventKind::Info)
        } else if self.eat("\"fail\"") {
            Some(EventKind::Fail)
        } else {
            None
        }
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
        if self.rest.starts_with('"') {
            let input = self.rest;
            let length_with_quotes = self.parse_string()?.len() + 2;
            return input.get(..length_with_quotes).map(FieldValue::Json);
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
                let token = match self.parse_scalar()? {
                    FieldValue::Inline(value) => Token::Inline(value),
                    FieldValue::Json(json) => Token::Json(json.into()),
                    FieldValue::Tokens(..) => return None,
                };
                tokens.all.push(token);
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
        let start = tokens.integers.len();
        let mut rest = self.rest.as_bytes();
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
        self.rest = self.rest.get(self.rest.len() - after.len()..)?;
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

    /// Returns whether the fast parser accepts `line`. If it does, asserts that `serde_json`
    /// produces the same event.
    fn fast_parser_accepts(line: &str) -> bool {
        let mut tokens = Tokens::default();
        let Some(fast) = parse_line_fast(line, &mut tokens) else {
            return false;
        };
        let general = parse_line(line.as_bytes(), Some(line))
            .unwrap_or_else(|error| panic!("{line}: {error}"));
        assert_eq!(fast.kind, general.kind, "{line}");
        assert_eq!(fast.f, general.f, "{line}");
        assert_eq!(fast.time, general.time, "{line}");

        let mut values = ValueTable::default();
        let mut intern = |field| {
            tokens
                .intern(field, &mut values)
                .expect("the field is valid JSON")
        };
        assert_eq!(
            fast.process.map(&mut intern),
            general.process.map(&mut intern),
            "{line}"
        );
        assert_eq!(intern(fast.key), intern(general.key), "{line}");
        assert_eq!(intern(fast.value), intern(general.value), "{line}");
        true
    }

    #[test]
    fn accepts_typical_lines() {
        for line in [
            concat!(
                r#"{"index":0,"time":1250000,"process":0,"type":"invoke","#,
                r#""f":"write","key":"x","value":3}"#
            ),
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

    /// Generates the `expected` punctuation, or rarely something else.
    fn arb_punctuation(expected: &'static str) -> impl Strategy<Value = &'static str> {
        let unusual = prop::sample::select(vec![" , ", " : ", ",, ", "", "\t", "}"]);
        prop_oneof![29 => Just(expected), 1 => unusual]
    }

    /// Generates a field and the comma after it.
    fn arb_field() -> impl Strategy<Value = String> {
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
        let whitespace = prop::sample::select(vec!["", "", "", " ", " ", "  "]);
        let parts = (
            name,
            arb_punctuation(":"),
            whitespace.clone(),
            arb_value(),
            arb_punctuation(","),
            whitespace,
        );
        parts.prop_map(|(name, colon, before, value, comma, after)| {
            format!("\"{name}\"{colon}{before}{value}{comma}{after}")
        })
    }

    fn arb_line() -> impl Strategy<Value = String> {
        let fields = prop::collection::vec(arb_field(), 0..4);
        (fields, any::<bool>(), arb_punctuation("}")).prop_map(|(fields, is_complete, end)| {
            let last_fields = if is_complete {
                r#""process":3,"type":"ok","f":"read""#
            } else {
                r#""a":1"#
            };
            format!("{{{}{last_fields}{end}", fields.concat())
        })
    }

    proptest! {
        #[test]
        fn fast_parser_agrees_with_serde_json(line in arb_line()) {
            fast_parser_accepts(&line);
        }
    }
}
