//! Converts EDN forms to JSON values.
//!
//! Lists and vectors become arrays, sets become sorted arrays, and maps become objects. Keywords
//! become strings that start with a colon, symbols with an apostrophe, and characters with a
//! backslash. Ratios and `##NaN` become strings, and a tagged element an object with the tag as
//! its key.

use std::borrow::Cow;

use serde_json::Value;
use serde_json::value::RawValue;

use super::edn_lexer::{Lexeme, Lexer, Result, SyntaxError, TOO_DEEP, UNMATCHED, is_closing};
use super::fast_json::parse_small_integer;
use super::tokens::{FieldValue, Token, Tokens};
use crate::history::Val;
use crate::history::value::MAX_DEPTH;

/// The error for a map with an odd number of forms.
pub(super) const MISSING_VALUE: SyntaxError =
    SyntaxError::Invalid("This map has a key without a value.");

impl<'a> Lexer<'a> {
    /// Parses the form that starts with `first`.
    #[inline]
    pub(super) fn value(
        &mut self,
        first: Lexeme<'a>,
        tokens: &mut Tokens<'a>,
    ) -> Result<FieldValue<'a>> {
        if let Lexeme::Atom(atom) = first
            && let Some(value) = inline_value(atom)
        {
            return Ok(FieldValue::Inline(value));
        }
        let start = tokens.all.len();
        self.push_form(first, tokens, MAX_DEPTH)?;
        Ok(tokens.field_since(start))
    }

    fn push_form(
        &mut self,
        first: Lexeme<'a>,
        tokens: &mut Tokens<'a>,
        max_depth: u8,
    ) -> Result<()> {
        let token = match first {
            Lexeme::Atom(atom) => match inline_value(atom) {
                Some(value) => Token::Inline(value),
                None => atom_token(decode_utf8(atom)?),
            },
            Lexeme::Text(text) => string_token(&unescape(decode_utf8(text)?)),
            Lexeme::Close(_) => return Err(UNMATCHED),
            Lexeme::Tag(tag) => {
                let inner_depth = max_depth.checked_sub(1).ok_or(TOO_DEEP)?;
                self.push_tagged(decode_utf8(tag)?, tokens, inner_depth)?
            }
            Lexeme::Open(open) => {
                if open == b'[' && self.push_integer_vector(tokens) {
                    return Ok(());
                }
                let item_depth = max_depth.checked_sub(1).ok_or(TOO_DEEP)?;
                let count = self.push_items(open, tokens, item_depth)?;
                match open {
                    b'{' if count % 2 == 1 => return Err(MISSING_VALUE),
                    b'{' => Token::Map(count),
                    b'#' => Token::Set(count),
                    _ => Token::List(count),
                }
            }
        };
        tokens.all.push(token);
        Ok(())
    }

    /// Parses the form after `tag`, and returns the token that completes its value.
    #[inline(never)]
    fn push_tagged(
        &mut self,
        tag: &str,
        tokens: &mut Tokens<'a>,
        max_depth: u8,
    ) -> Result<Token<'a>> {
        let first = self.next()?;
        if let Some(namespace) = tag.strip_prefix("#:")
            && first == Lexeme::Open(b'{')
        {
            return self.push_namespaced_map(namespace, tokens, max_depth);
        }

        tokens.all.push(string_token(tag));
        match first {
            Lexeme::Text(text) if let Some(canonical) = canonical_text(tag, decode_utf8(text)?) => {
                tokens.all.push(string_token(&canonical));
            }
            _ => self.push_form(first, tokens, max_depth)?,
        }
        Ok(Token::Map(2))
    }

    /// Parses the rest of `#:namespace{`, whose keys are in that namespace unless they name one.
    fn push_namespaced_map(
        &mut self,
        namespace: &str,
        tokens: &mut Tokens<'a>,
        max_depth: u8,
    ) -> Result<Token<'a>> {
        let mut count = 0;
        loop {
            let first = self.next()?;
            match first {
                Lexeme::Close(b'}') if count % 2 == 1 => return Err(MISSING_VALUE),
                Lexeme::Close(b'}') => return Ok(Token::Map(count)),
                Lexeme::Atom(atom)
                    if count % 2 == 0
                        && inline_value(atom).is_none()
                        && let Some(key) = qualify(decode_utf8(atom)?, namespace) =>
                {
                    tokens.all.push(string_token(&key));
                }
                _ => self.push_form(first, tokens, max_depth)?,
            }
            count += 1;
        }
    }

    /// Parses the rest of the collection that starts with `open`, and returns its number of forms.
    #[inline(always)]
    fn push_items(&mut self, open: u8, tokens: &mut Tokens<'a>, max_depth: u8) -> Result<u32> {
        let mut count = 0;
        loop {
            self.eat(b" ");
            if let Some(integer) = self.eat_integer() {
                tokens.all.push(Token::Inline(integer));
            } else {
                match self.next()? {
                    Lexeme::Close(close) if is_closing(open, close) => return Ok(count),
                    item => self.push_form(item, tokens, max_depth)?,
                }
            }
            count += 1;
        }
    }

    /// Parses the rest of a vector if it holds only small integers, as most long vectors do.
    /// Otherwise, consumes nothing and returns `false`.
    fn push_integer_vector(&mut self, tokens: &mut Tokens<'a>) -> bool {
        let start = tokens.integers.len();
        let mut rest = &self.input[self.offset..];
        while let Some((integer, length)) = parse_small_integer(rest) {
            tokens.integers.push(integer);
            match &rest[length..] {
                [b' ', after @ ..] => rest = after,
                [b']', after @ ..] => {
                    self.offset = self.input.len() - after.len();
                    tokens.push_integers_since(start);
                    return true;
                }
                _ => break,
            }
        }
        tokens.integers.truncate(start);

        let is_empty = self.eat(b"]");
        if is_empty {
            tokens.push_integers_since(start);
        }
        is_empty
    }
}

#[inline]
fn inline_value(atom: &[u8]) -> Option<Val> {
    match atom {
        b"nil" => Some(Val::NULL),
        b"true" => Some(Val::TRUE),
        b"false" => Some(Val::FALSE),
        _ => {
            let (integer, length) = parse_small_integer(atom)?;
            (length == atom.len()).then_some(integer)
        }
    }
}

pub(super) fn decode_utf8(bytes: &[u8]) -> Result<&str> {
    let error = SyntaxError::Invalid("Invalid UTF-8. A history must be UTF-8 text.");
    std::str::from_utf8(bytes).map_err(|_| error)
}

fn atom_token(atom: &str) -> Token<'_> {
    if atom.starts_with(':') {
        return Token::Keyword(atom);
    }

    // `N` marks a big integer and `M` a big decimal.
    let number = atom.strip_suffix(['N', 'M']).unwrap_or(atom);
    let number = number.strip_prefix('+').unwrap_or(number);
    let is_number = number.starts_with(|first: char| first == '-' || first.is_ascii_digit())
        && serde_json::from_str::<&RawValue>(number).is_ok();
    if is_number {
        return Token::Json(number.into());
    }

    match atom.strip_prefix('\\') {
        Some(name) if let Some(character) = named_character(name) => {
            string_token(&format!("\\{character}"))
        }
        _ if is_symbol(atom) => string_token(&format!("'{atom}")),
        _ => string_token(atom),
    }
}

fn is_symbol(atom: &str) -> bool {
    let unsigned = atom.trim_start_matches(['+', '-']);
    !unsigned.starts_with(|first: char| first.is_ascii_digit() || "#:\\".contains(first))
}

/// Returns the string for the key `atom` of a namespaced map, if it is a keyword or a symbol.
fn qualify(atom: &str, namespace: &str) -> Option<String> {
    let (mark, name) = match atom.strip_prefix(':') {
        Some(name) => (':', name),
        None => is_symbol(atom).then_some(('\'', atom))?,
    };
    Some(match name.split_once('/') {
        Some(("_", name)) => format!("{mark}{name}"),
        Some(_) => format!("{mark}{name}"),
        None => format!("{mark}{namespace}/{name}"),
    })
}

/// Returns the one spelling of an instant or a UUID.
fn canonical_text(tag: &str, text: &str) -> Option<String> {
    match tag {
        "#inst" => Some(text.parse::<jiff::Timestamp>().ok()?.to_string()),
        "#uuid" => Some(text.to_ascii_lowercase()),
        _ => None,
    }
}

/// Returns the character that Clojure writes as a backslash and `name`.
fn named_character(name: &str) -> Option<char> {
    let from_digits = |digits, radix| char::from_u32(u32::from_str_radix(digits, radix).ok()?);
    match name {
        "backspace" => Some('\u{8}'),
        "formfeed" => Some('\u{c}'),
        "newline" => Some('\n'),
        "return" => Some('\r'),
        "space" => Some(' '),
        "tab" => Some('\t'),
        _ => match name.split_at_checked(1)? {
            ("o", digits) => from_digits(digits, 8),
            ("u", digits) => from_digits(digits, 16),
            _ => None,
        },
    }
}

fn string_token<'a>(text: &str) -> Token<'a> {
    Token::Json(Value::from(text).to_string().into())
}

/// Resolves the escapes in a string. An unknown escape is kept, as in a regular expression.
fn unescape(text: &str) -> Cow<'_, str> {
    if !text.contains('\\') {
        return text.into();
    }

    // Clojure and JSON have the same escapes, but JSON forbids literal control characters.
    let mut json = String::from('"');
    for character in text.chars() {
        if character < ' ' {
            json += &format!("\\u{:04x}", u32::from(character));
        } else {
            json.push(character);
        }
    }
    json.push('"');

    match serde_json::from_str(&json) {
        Ok(unescaped) => Cow::Owned(unescaped),
        Err(_) => Cow::Borrowed(text),
    }
}
