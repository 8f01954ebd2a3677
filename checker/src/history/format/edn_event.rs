//! Parses a single event in Jepsen's EDN format.

use std::borrow::Cow;

use super::edn_lexer::{Lexeme, Lexer, Result, SyntaxError, UNMATCHED};
use super::edn_value::{MISSING_VALUE, decode_utf8};
use super::event::{NEMESIS, ParsedEvent};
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
    let (mut event, mut kind) = (ParsedEvent::default(), None);
    loop {
        if parse_common_field(lexer, &mut event, &mut kind) {
            continue;
        }
        let name = match lexer.next()? {
            Lexeme::Close(b'}') => break,
            Lexeme::Atom(name) => name,
            other => lexer.skip_rest(other).map(|()| &[][..])?,
        };
        let value_start = lexer.at;
        match (name, lexer.next()?) {
            (_, Lexeme::Close(b'}')) => return Err(MISSING_VALUE),
            (_, Lexeme::Close(_)) => return Err(UNMATCHED),
            (b":process", Lexeme::Atom(b":nemesis")) => {
                event.process = Some(FieldValue::Json(NEMESIS));
            }
            (b":process", first) => event.process = Some(lexer.value(first, tokens)?),
            (b":type", Lexeme::Atom(name)) => kind = parse_kind(name),
            (b":f", Lexeme::Atom(name) | Lexeme::Text(name)) if name != b"nil" => {
                let name = name.strip_prefix(b":").unwrap_or(name);
                event.f = Some(Cow::Borrowed(decode_utf8(name)?));
            }
            (b":time", first) => event.time = parse_time(lexer.value(first, tokens)?)?,
            (b":index", Lexeme::Atom(text)) => {
                event.index = str::from_utf8(text).ok().and_then(|it| it.parse().ok());
            }
            (b":value", first) => event.value = lexer.value(first, tokens)?,
            (b":key", first) => event.key = lexer.value(first, tokens)?,
            (b":node", first) => event.node = lexer.value(first, tokens)?,
            (b":commit-ts", first) => event.commit_ts = lexer.value(first, tokens)?,
            (b":final" | b":final?", Lexeme::Atom(b"true")) => event.is_final = true,
            (b":error", first) => {
                lexer.skip_rest(first)?;
                event.error = Some(&lexer.input[value_start..lexer.at]);
            }
            (_, first) => lexer.skip_rest(first)?,
        }
    }
    match (kind, event.process) {
        (Some(kind), _) => event.kind = kind,
        (None, Some(FieldValue::Json(NEMESIS) | FieldValue::Inline(Val::NULL))) => {}
        (None, _) => return Err(BAD_TYPE),
    }
    Ok(event)
}

/// Parses the next field if it is one that every event has, in the form that Jepsen prints. This
/// halves the time for a typical event. Otherwise, consumes nothing and returns `false`.
#[inline(always)]
fn parse_common_field(
    lexer: &mut Lexer<'_>,
    event: &mut ParsedEvent<'_>,
    kind: &mut Option<EventKind>,
) -> bool {
    let start = lexer.at;
    lexer.eat(b", ");
    let parsed = if lexer.eat(b":index ") {
        lexer
            .eat_integer()
            .map(|index| event.index = index.as_integer())
    } else if lexer.eat(b":time ") {
        let time = lexer
            .eat_integer()
            .and_then(|it| u64::try_from(it.as_integer()?).ok());
        time.map(|time| event.time = Some(time))
    } else if lexer.eat(b":process ") {
        lexer
            .eat_integer()
            .map(|process| event.process = Some(FieldValue::Inline(process)))
    } else if lexer.eat(b":type :invoke,") || lexer.eat(b":type :ok,") {
        // The comma shows that the keyword has ended, and belongs to the next field.
        lexer.at -= 1;
        *kind = Some(if lexer.input[lexer.at - 1] == b'k' {
            EventKind::Ok
        } else {
            EventKind::Invoke
        });
        Some(())
    } else {
        None
    };
    lexer.at = if parsed.is_some() { lexer.at } else { start };
    parsed.is_some()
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

fn parse_time(field: FieldValue<'_>) -> Result<Option<u64>> {
    let FieldValue::Inline(value) = field else {
        return Err(BAD_TIME);
    };
    match value.as_integer() {
        Some(time_ns @ 0..) => Ok(Some(time_ns.cast_unsigned())),
        // `jepsen.history` writes -1 for an unknown time.
        Some(-1) => Ok(None),
        None if value == Val::NULL => Ok(None),
        _ => Err(BAD_TIME),
    }
}
