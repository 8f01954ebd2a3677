//! Parses a single event in Jepsen's EDN format.

use std::borrow::Cow;

use super::edn_lexer::{Lexeme, Lexer, Result, SyntaxError, UNMATCHED};
use super::edn_value::{MISSING_VALUE, decode_utf8};
use super::event::{NEMESIS, ParsedEvent, has_start};
use super::field::{Extra, Field};
use super::tokens::{FieldValue, Tokens};
use crate::history::{EventKind, Val};

const BAD_TYPE: SyntaxError =
    SyntaxError::Invalid("The :type of an event must be :invoke, :ok, :fail or :info.");
const BAD_TIME: SyntaxError =
    SyntaxError::Invalid("The :time must be a non-negative integer (nanoseconds).");

/// Parses the rest of an event map, after its opening brace. Fields that the checker does not use
/// are skipped without being decoded.
pub(super) fn parse_event<'a>(
    lexer: &mut Lexer<'a>,
    tokens: &mut Tokens<'a>,
) -> Result<ParsedEvent<'a>> {
    let mut event = ParsedEvent::default();
    let mut kind = None;
    let first_extra = tokens.extras.len();
    loop {
        if parse_common_field(lexer, &mut event, &mut kind) {
            continue;
        }

        let Some(name) = parse_field_name(lexer)? else {
            break;
        };
        let value_start = lexer.offset;
        match (name, lexer.next()?) {
            (_, Lexeme::Close(b'}')) => return Err(MISSING_VALUE),
            (_, Lexeme::Close(_)) => return Err(UNMATCHED),
            (b":process", Lexeme::Atom(b":nemesis")) => {
                event.process = Some(FieldValue::Json(NEMESIS));
            }
            (b":process", first) => event.process = Some(lexer.value(first, tokens)?),
            (b":type", Lexeme::Atom(keyword)) if parse_kind(keyword).is_some() => {
                kind = parse_kind(keyword);
            }
            (b":f", Lexeme::Atom(text) | Lexeme::Text(text)) if text != b"nil" => {
                let function = text.strip_prefix(b":").unwrap_or(text);
                event.f = Some(Cow::Borrowed(decode_utf8(function)?));
            }
            (b":time", first) => event.time = parse_time(lexer.value(first, tokens)?, tokens)?,
            (b":index", Lexeme::Atom(text)) => {
                event.index = str::from_utf8(text)
                    .ok()
                    .and_then(|digits| digits.parse().ok());
            }
            (b":value", first) => event.value = lexer.value(first, tokens)?,
            (b":key", first) => event.key = lexer.value(first, tokens)?,
            (b":node", first) => event.node = lexer.value(first, tokens)?,
            (b":commit-ts", first) => event.commit_ts = lexer.value(first, tokens)?,
            (b":final" | b":final?", Lexeme::Atom(b"true")) => event.is_final = true,
            (b":seek-to-beginning?", Lexeme::Atom(b"true")) => event.seeks_to_beginning = true,
            (b":rebalance-log", first) => event.rebalance_log = lexer.value(first, tokens)?,
            (b":error", first) => {
                lexer.skip_rest(first)?;
                event.error = Some(&lexer.input[value_start..lexer.offset]);
            }
            (b":final" | b":final?" | b":seek-to-beginning?", Lexeme::Atom(b"false" | b"nil")) => {}
            (_, first) => parse_extra(name, first, kind.is_some(), lexer, tokens)?,
        }
    }
    event.extras = first_extra..tokens.extras.len();
    event.has_type = kind.is_some();
    event.is_edn = true;

    // Only the events of clients need a type.
    match (kind, event.process) {
        (Some(kind), _) => event.kind = kind,
        (None, Some(FieldValue::Json(NEMESIS) | FieldValue::Inline(Val::NULL))) => {}
        (None, _) if has_start(&tokens.extras[first_extra..]) => {}
        (None, _) => return Err(BAD_TYPE),
    }
    Ok(event)
}

/// Parses the value of a field that an event does not use.
#[inline(never)]
fn parse_extra<'a>(
    name: &'a [u8],
    first: Lexeme<'a>,
    has_type: bool,
    lexer: &mut Lexer<'a>,
    tokens: &mut Tokens<'a>,
) -> Result<()> {
    let name = String::from_utf8_lossy(name.strip_prefix(b":").unwrap_or(name));
    let meaning = match Field::from_name(&name) {
        Field::Extra(meaning) => meaning,
        _ => Extra::Unknown,
    };
    // An unknown field may hold an outcome or a time, neither of which is a collection.
    let first = match meaning {
        Extra::Unknown => lexer.skip_tags(first)?,
        _ => first,
    };
    if meaning != Extra::Unknown || matches!(first, Lexeme::Atom(_) | Lexeme::Text(_)) {
        let offset = lexer.offset;
        match lexer.value(first, tokens) {
            Ok(value) => {
                tokens.push_extra(name, meaning, value);
                return Ok(());
            }
            // An event may use the field for another purpose.
            Err(_) if has_type => lexer.offset = offset,
            Err(error) => return Err(error),
        }
    }
    tokens.push_extra(name, Extra::Unknown, FieldValue::NULL);
    lexer.skip_rest(first)
}

/// Parses the next key of a map, or returns `None` at its end.
#[inline(always)]
fn parse_field_name<'a>(lexer: &mut Lexer<'a>) -> Result<Option<&'a [u8]>> {
    let start = lexer.offset;
    match lexer.next()? {
        Lexeme::Close(b'}') => Ok(None),
        Lexeme::Atom(name) => Ok(Some(name)),
        other => {
            // No field that the checker uses has a string or a collection as its key.
            lexer.skip_rest(other)?;
            let text = &lexer.input[start..lexer.offset];
            Ok(Some(text.strip_prefix(b",").unwrap_or(text).trim_ascii()))
        }
    }
}

/// Parses the next field if it is one that every event has, in the form that Jepsen prints. This
/// halves the time for a typical event. Otherwise, consumes nothing and returns `false`.
#[inline(always)]
fn parse_common_field(
    lexer: &mut Lexer<'_>,
    event: &mut ParsedEvent<'_>,
    kind: &mut Option<EventKind>,
) -> bool {
    let start = lexer.offset;
    lexer.eat(b", ");

    if lexer.eat(b":index ") {
        if let Some(index) = lexer.eat_integer() {
            event.index = index.as_integer();
            return true;
        }
    } else if lexer.eat(b":time ") {
        if let Some(time_ns @ 0..) = lexer.eat_integer().and_then(Val::as_integer) {
            event.time = Some(time_ns.cast_unsigned());
            return true;
        }
    } else if lexer.eat(b":process ") {
        if let Some(process) = lexer.eat_integer() {
            event.process = Some(FieldValue::Inline(process));
            return true;
        }
    } else if lexer.eat(b":type :invoke,") {
        // The comma shows that the keyword has ended, and belongs to the next field.
        lexer.offset -= 1;
        *kind = Some(EventKind::Invoke);
        return true;
    } else if lexer.eat(b":type :ok,") {
        lexer.offset -= 1;
        *kind = Some(EventKind::Ok);
        return true;
    }

    lexer.offset = start;
    false
}

fn parse_kind(keyword: &[u8]) -> Option<EventKind> {
    match keyword {
        b":invoke" => Some(EventKind::Invoke),
        b":ok" => Some(EventKind::Ok),
        b":fail" => Some(EventKind::Fail),
        b":info" => Some(EventKind::Info),
        _ => None,
    }
}

fn parse_time(field: FieldValue<'_>, tokens: &Tokens<'_>) -> Result<Option<u64>> {
    let FieldValue::Inline(value) = field else {
        let time_ns = tokens.as_json(field).and_then(|text| text.parse().ok());
        return time_ns.map(Some).ok_or(BAD_TIME);
    };
    match value.as_integer() {
        Some(time_ns @ 0..) => Ok(Some(time_ns.cast_unsigned())),
        // `jepsen.history` writes -1 for an unknown time.
        Some(-1) => Ok(None),
        None if value == Val::NULL => Ok(None),
        _ => Err(BAD_TIME),
    }
}
