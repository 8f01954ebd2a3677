//! Histories in Jepsen's EDN: a map for each event, in sequence or in one vector.

use super::edn::{TOO_DEEP, at_end, take};
use super::mistake::quoted;
use super::value::LEVELS;
use super::{History, HistoryBuilder, LONGEST_BYTES, Read, ReadError, Values};

/// Reads a history in blocks of any size, form by form.
///
/// Events without a process are skipped; those of `:nemesis` record when faults were active. Tagged
/// values are read without their tags, keywords as texts with a colon, and sets as sorted lists.
///
/// Takes time in proportion to the bytes, and memory for the operations and one form.
#[derive(Debug, Default)]
pub struct EdnForms {
    builder: HistoryBuilder,
    /// The incomplete form, without blanks and comments before it.
    form: Vec<u8>,
    /// The line in which it began.
    form_line: u32,
    /// Number of complete lines.
    lines: u32,
    inside: Inside,
    /// Number of open brackets, including that of a vector around all forms.
    open: usize,
    wrap: Wrap,
    error: Option<ReadError>,
}

/// The lexical context of a byte.
#[derive(Debug, Default, Clone, Copy)]
enum Inside {
    #[default]
    Code,
    Comment,
    Text,
    /// After a backslash in a text.
    Escape,
    /// After a backslash elsewhere: `\[` is a character.
    Letter,
}

/// Whether there is one vector around all forms.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
enum Wrap {
    #[default]
    Unknown,
    None,
    Open,
    /// What follows is ignored.
    Closed,
}

impl EdnForms {
    /// Takes the next bytes. What follows an error is ignored.
    pub fn feed(&mut self, block: &[u8]) {
        for byte in block {
            if self.has_ended() {
                return;
            }
            self.take_byte(*byte);
            self.lines += u32::from(*byte == b'\n');
        }
    }

    /// Whether the rest of the input is ignored.
    pub(super) fn has_ended(&self) -> bool {
        self.error.is_some() || self.wrap == Wrap::Closed
    }

    /// The interned values so far, to add others.
    pub fn values(&mut self) -> &mut Values {
        self.builder.values()
    }

    /// The history so far.
    #[must_use]
    pub fn so_far(&self) -> &History {
        self.builder.so_far()
    }

    /// The history, and the error that ended it, if there was one.
    #[must_use]
    pub fn finish(mut self) -> Read {
        if !self.has_ended() {
            self.end_form();
        }
        if !self.has_ended() && (self.wrap == Wrap::Open || !self.form.is_empty()) {
            self.fail(at_end());
        }
        (self.builder.finish(), self.error)
    }

    fn take_byte(&mut self, byte: u8) {
        self.inside = match (self.inside, byte) {
            (Inside::Comment, b'\n') | (Inside::Text, b'"') | (Inside::Letter, _) => Inside::Code,
            (Inside::Text, b'\\') => Inside::Escape,
            (Inside::Escape, _) => Inside::Text,
            (Inside::Code, _) => return self.take_code(byte),
            (inside, _) => inside,
        };
        self.keep(byte);
    }

    fn take_code(&mut self, byte: u8) {
        let is_outside = self.open == usize::from(self.wrap == Wrap::Open);
        match byte {
            b'"' => self.inside = Inside::Text,
            b';' => self.inside = Inside::Comment,
            b'\\' => self.inside = Inside::Letter,
            b'[' | b'(' if self.wrap == Wrap::Unknown && self.form.is_empty() => {
                self.wrap = Wrap::Open;
                self.open = 1;
                return;
            }
            b'[' | b'(' | b'{' => {
                self.open += 1;
                if self.open > usize::from(LEVELS) + 2 {
                    return self.fail(TOO_DEEP.to_owned());
                }
            }
            b']' | b')' if is_outside && self.wrap == Wrap::Open && self.form.is_empty() => {
                self.wrap = Wrap::Closed;
                return;
            }
            b']' | b')' | b'}' => {
                self.keep(byte);
                self.open = self.open.saturating_sub(1);
                if self.open <= usize::from(self.wrap == Wrap::Open) {
                    self.end_form();
                }
                return;
            }
            // A line that is not a map is an error. Only the value of a tag may follow in the next
            // line.
            b'\n' if is_outside && !self.form.starts_with(b"#") => return self.end_form(),
            _ => {}
        }
        self.keep(byte);
    }

    /// Adds a byte to the form, unless it is a blank or a comment before one.
    fn keep(&mut self, byte: u8) {
        if self.form.is_empty() {
            let is_comment = matches!(self.inside, Inside::Comment);
            if is_comment || byte.is_ascii_whitespace() || byte == b',' {
                return;
            }
            self.form_line = self.lines + 1;
            if self.wrap == Wrap::Unknown {
                self.wrap = Wrap::None;
            }
        }
        self.form.push(byte);
        if self.form.len() > LONGEST_BYTES {
            self.fail("This event is longer than the limit of 256 MB.".to_owned());
        }
    }

    fn end_form(&mut self) {
        if self.form.is_empty() {
            return;
        }
        match take(&mut self.builder, self.form_line, &self.form) {
            Ok(true) => self.form.clear(),
            // A discarded form is kept, as part of the one that follows.
            Ok(false) => {}
            Err(error) => self.error = Some(error),
        }
    }

    fn fail(&mut self, what: String) {
        let line = self.form.split(|byte| *byte == b'\n').next();
        self.error = Some(ReadError {
            line: if self.form.is_empty() {
                self.lines + 1
            } else {
                self.form_line
            },
            column: None,
            quote: quoted(line.unwrap_or_default()),
            what,
        });
    }
}

/// Reads a whole history, as [`EdnForms`] does.
#[must_use]
pub fn read_edn(bytes: &[u8]) -> Read {
    let mut forms = EdnForms::default();
    forms.feed(bytes);
    forms.finish()
}
