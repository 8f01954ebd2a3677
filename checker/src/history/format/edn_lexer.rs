//! Splits EDN into lexemes. It also accepts the other forms that Clojure prints, such as regular
//! expressions, vars, metadata and `#object[...]`, because Jepsen's histories contain them.

use super::fast_json::parse_small_integer;
use crate::history::Val;

/// A lexeme. Metadata, quotes and discarded forms never become lexemes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Lexeme<'a> {
    /// An opening bracket: `[`, `(`, `{`, or `#` for a set.
    Open(u8),
    /// A closing bracket.
    Close(u8),
    /// A number, keyword, symbol or character.
    Atom(&'a [u8]),
    /// The contents of a string or regular expression, with their escapes.
    Text(&'a [u8]),
    /// A tag such as `#inst`, a record name or the namespace of a map. It starts the next form.
    Tag(&'a [u8]),
}

/// The reason why parsing stopped.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum SyntaxError {
    /// The input ends in the middle of a form.
    Incomplete,
    /// The input just before the lexer's position is invalid.
    Invalid(&'static str),
}

pub(super) type Result<T> = std::result::Result<T, SyntaxError>;

/// The error for a closing bracket that does not match the opening one.
pub(super) const UNMATCHED: SyntaxError = SyntaxError::Invalid("Unmatched closing bracket.");

/// The error for a form that exceeds a nesting limit.
pub(super) const TOO_DEEP: SyntaxError =
    SyntaxError::Invalid("Lists and maps are nested more than 127 levels deep.");
/// The deepest nesting in a form that is skipped. It is generous, because exceptions can be deep.
const MAX_SKIPPED_DEPTH: usize = 10_000;

/// For each byte, whether it ends an atom.
static IS_DELIMITER: [bool; 256] = {
    let delimiters = b" \t\r\n\x0c,;\"()[]{}";
    let mut table = [false; 256];
    let mut index = 0;
    while index < delimiters.len() {
        table[delimiters[index] as usize] = true;
        index += 1;
    }
    table
};

/// A position in a block of input.
pub(super) struct Lexer<'a> {
    pub(super) input: &'a [u8],
    pub(super) offset: usize,
}

impl<'a> Lexer<'a> {
    /// Skips whitespace, commas and comments, and returns the next byte without consuming it.
    #[inline(always)]
    pub(super) fn peek(&mut self) -> Result<u8> {
        loop {
            match *self.input.get(self.offset).ok_or(SyntaxError::Incomplete)? {
                b' ' | b',' | b'\n' | b'\t' | b'\r' | b'\x0c' => self.offset += 1,
                b';' => {
                    let length = memchr::memchr(b'\n', &self.input[self.offset..]);
                    self.offset += length.ok_or(SyntaxError::Incomplete)?;
                }
                byte => return Ok(byte),
            }
        }
    }

    /// Returns the next lexeme, after skipping discarded forms (`#_`) and metadata (`^`).
    #[inline(always)]
    pub(super) fn next(&mut self) -> Result<Lexeme<'a>> {
        let byte = self.peek()?;
        match byte {
            b':' | b'0'..=b'9' | b'a'..=b'z' => self.atom(self.offset, self.offset + 1),
            b'[' | b'{' => {
                self.offset += 1;
                Ok(Lexeme::Open(byte))
            }
            b']' | b'}' => {
                self.offset += 1;
                Ok(Lexeme::Close(byte))
            }
            _ => self.next_uncommon(),
        }
    }

    /// Consumes `text` if the input continues with it.
    #[inline(always)]
    pub(super) fn eat(&mut self, text: &[u8]) -> bool {
        let is_match = self.input[self.offset..].starts_with(text);
        if is_match {
            self.offset += text.len();
        }
        is_match
    }

    /// Consumes the next form if it is a small integer, with no whitespace before it.
    #[inline(always)]
    pub(super) fn eat_integer(&mut self) -> Option<Val> {
        let rest = &self.input[self.offset..];
        let (integer, length) = parse_small_integer(rest)?;
        let next_byte = *rest.get(length)?;
        if !IS_DELIMITER[usize::from(next_byte)] {
            return None;
        }
        self.offset += length;
        Some(integer)
    }

    #[inline(never)]
    fn next_uncommon(&mut self) -> Result<Lexeme<'a>> {
        let mut forms_to_skip = 0_usize;
        loop {
            match self.next_or_discard()? {
                Some(lexeme) if forms_to_skip == 0 => return Ok(lexeme),
                Some(Lexeme::Tag(_)) => {}
                Some(lexeme) => {
                    self.skip_rest(lexeme)?;
                    forms_to_skip -= 1;
                }
                None => forms_to_skip += 1,
            }
        }
    }

    /// Returns the first lexeme from `first` on that is not a tag.
    #[inline]
    pub(super) fn skip_tags(&mut self, mut first: Lexeme<'a>) -> Result<Lexeme<'a>> {
        while let Lexeme::Tag(_) = first {
            first = self.next()?;
        }
        Ok(first)
    }

    /// Skips the rest of the form that starts with `first`. This only counts brackets, so it
    /// accepts collections that Clojure prints but cannot read.
    #[inline]
    pub(super) fn skip_rest(&mut self, first: Lexeme<'a>) -> Result<()> {
        let mut depth = match self.skip_tags(first)? {
            Lexeme::Open(_) => 1_usize,
            Lexeme::Close(_) => return Err(UNMATCHED),
            _ => 0,
        };
        while depth > 0 {
            match self.next_or_discard()? {
                Some(Lexeme::Open(_)) if depth == MAX_SKIPPED_DEPTH => return Err(TOO_DEEP),
                Some(Lexeme::Open(_)) => depth += 1,
                Some(Lexeme::Close(_)) => depth -= 1,
                _ => {}
            }
        }
        Ok(())
    }

    /// Returns the next lexeme, or `None` for a marker that hides the form after it.
    #[inline]
    fn next_or_discard(&mut self) -> Result<Option<Lexeme<'a>>> {
        loop {
            let byte = self.peek()?;
            self.offset += 1;
            let lexeme = match byte {
                b'[' | b'(' | b'{' => Lexeme::Open(byte),
                b']' | b')' | b'}' => Lexeme::Close(byte),
                b'"' => self.text()?,
                b'^' => return Ok(None),
                b'\'' | b'@' | b'`' | b'~' => continue,
                // The character after the backslash may be a delimiter, as in `\[`.
                b'\\' => self.atom(self.offset - 1, self.offset + 1)?,
                b'#' => {
                    let second = *self.input.get(self.offset).ok_or(SyntaxError::Incomplete)?;
                    self.offset += 1;
                    match second {
                        b'{' => Lexeme::Open(b'#'),
                        b'(' => Lexeme::Open(b'('),
                        b'"' => self.text()?,
                        b'<' => self.unreadable()?,
                        b'_' | b'^' => return Ok(None),
                        b'\'' | b'=' => continue,
                        // `##NaN` is a number, and a lone `#` stands for a form that is too deep.
                        _ if second == b'#' || IS_DELIMITER[usize::from(second)] => {
                            self.atom(self.offset - 2, self.offset - 1)?
                        }
                        _ => {
                            let start = self.offset - 2;
                            self.atom(start, self.offset)?;
                            Lexeme::Tag(&self.input[start..self.offset])
                        }
                    }
                }
                _ => self.atom(self.offset - 1, self.offset)?,
            };
            return Ok(Some(lexeme));
        }
    }

    /// Consumes the atom that starts at `start` and ends at the first delimiter from `from` on.
    #[inline(always)]
    fn atom(&mut self, start: usize, from: usize) -> Result<Lexeme<'a>> {
        let rest = self.input.get(from..).unwrap_or_default();
        let length = rest
            .iter()
            .position(|byte| IS_DELIMITER[usize::from(*byte)]);
        self.offset = from + length.ok_or(SyntaxError::Incomplete)?;
        Ok(Lexeme::Atom(&self.input[start..self.offset]))
    }

    /// Consumes a string, after its opening quote.
    fn text(&mut self) -> Result<Lexeme<'a>> {
        let start = self.offset;
        loop {
            let rest = self.input.get(self.offset..).unwrap_or_default();
            let length = memchr::memchr2(b'"', b'\\', rest).ok_or(SyntaxError::Incomplete)?;
            self.offset += length + 1;
            if rest[length] == b'"' {
                return Ok(Lexeme::Text(&self.input[start..self.offset - 1]));
            }
            // Skip the escaped character.
            self.offset += 1;
        }
    }

    /// Consumes `#<Class text>`, which is how Clojure printed Java objects before version 1.7.
    fn unreadable(&mut self) -> Result<Lexeme<'a>> {
        let start = self.offset - 2;
        let mut depth = 1_usize;
        for pair in self.input[self.offset - 1..].windows(2) {
            self.offset += 1;
            match pair {
                // An arrow is not a closing bracket.
                b"->" | b"=>" => {}
                [_, b'<'] => depth += 1,
                [_, b'>'] => depth -= 1,
                _ => {}
            }
            if depth == 0 {
                return Ok(Lexeme::Atom(&self.input[start..self.offset]));
            }
        }
        Err(SyntaxError::Incomplete)
    }
}

/// Returns whether `close` is the bracket that closes `open`.
pub(super) fn is_closing(open: u8, close: u8) -> bool {
    matches!(
        (open, close),
        (b'[', b']') | (b'(', b')') | (b'{' | b'#', b'}')
    )
}
