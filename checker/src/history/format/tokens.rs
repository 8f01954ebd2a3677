//! Parsed values that are not interned yet. Parsing and interning run on different threads.

use std::borrow::Cow;
use std::ops::Range;

use serde_json::{Error, Value};

use super::field::Extra;
use crate::history::{MicroFunction, MicroOp, Val, ValueTable};

/// One step in building a value. Tokens are in postfix order: a collection follows its elements.
#[derive(Debug)]
pub(super) enum Token<'a> {
    /// A value that needs no interning: null, a boolean or a small integer.
    Inline(Val),
    /// JSON text.
    Json(Cow<'a, str>),
    /// An EDN keyword, with its leading colon.
    Keyword(&'a str),
    /// A list of small integers, as a range of `Tokens::integers`.
    Integers(Range<u32>),
    /// A transaction that needs no interning, as a range of `Tokens::micro_ops`.
    MicroOps(Range<u32>),
    /// A list of the last N values.
    List(u32),
    /// A set of the last N values.
    Set(u32),
    /// A map of the last N values, which alternate between keys and values.
    Map(u32),
}

/// The tokens of a batch of events.
#[derive(Debug, Default)]
pub(super) struct Tokens<'a> {
    pub(super) all: Vec<Token<'a>>,
    pub(super) integers: Vec<Val>,
    pub(super) micro_ops: Vec<MicroOp>,
    pub(super) extras: Vec<ExtraField<'a>>,
}

/// A field that an event does not use, with its value.
#[derive(Debug)]
pub(super) struct ExtraField<'a> {
    pub(super) name: Cow<'a, str>,
    pub(super) meaning: Extra,
    pub(super) value: FieldValue<'a>,
}

/// The value of one field of an event.
#[derive(Debug, Clone, Copy)]
pub(super) enum FieldValue<'a> {
    /// A value that needs no interning.
    Inline(Val),
    /// JSON text.
    Json(&'a str),
    /// The tokens from the first index up to the second.
    Tokens(u32, u32),
}

impl FieldValue<'_> {
    pub(super) const NULL: Self = Self::Inline(Val::NULL);

    pub(super) fn is_null(self) -> bool {
        matches!(self, Self::Inline(Val::NULL) | Self::Json("null"))
    }
}

impl<'a> Tokens<'a> {
    pub(super) fn clear(&mut self) {
        self.all.clear();
        self.integers.clear();
        self.micro_ops.clear();
        self.extras.clear();
    }

    #[inline(always)]
    pub(super) fn push_extra(&mut self, name: Cow<'a, str>, meaning: Extra, value: FieldValue<'a>) {
        self.extras.push(ExtraField {
            name,
            meaning,
            value,
        });
    }

    /// Returns the text of a keyword, or of a string without escapes.
    pub(super) fn as_name(&self, field: FieldValue<'a>) -> Option<&str> {
        match field {
            FieldValue::Inline(_) => None,
            FieldValue::Json(json) => serde_json::from_str(json).ok(),
            FieldValue::Tokens(start, end) => match &self.all[start as usize..end as usize] {
                [Token::Json(json)] => serde_json::from_str(json).ok(),
                [Token::Keyword(keyword)] => keyword.strip_prefix(':'),
                _ => None,
            },
        }
    }

    /// Returns the text of a value that is neither inline nor a collection of EDN.
    pub(super) fn as_json(&self, field: FieldValue<'a>) -> Option<&str> {
        match field {
            FieldValue::Inline(_) => None,
            FieldValue::Json(json) => Some(json),
            FieldValue::Tokens(start, end) => match &self.all[start as usize..end as usize] {
                [Token::Json(json)] => Some(json),
                _ => None,
            },
        }
    }

    /// Returns the value that consists of all tokens from index `start` on.
    pub(super) fn field_since(&self, start: usize) -> FieldValue<'a> {
        FieldValue::Tokens(start as u32, self.all.len() as u32)
    }

    /// Adds the list of all integers from index `start` on.
    pub(super) fn push_integers_since(&mut self, start: usize) {
        let range = start as u32..self.integers.len() as u32;
        self.all.push(Token::Integers(range));
    }

    /// Interns a field.
    ///
    /// # Errors
    ///
    /// Fails if JSON text is nested too deeply.
    #[inline]
    pub(super) fn intern(
        &self,
        field: FieldValue<'_>,
        values: &mut ValueTable,
    ) -> Result<Val, Error> {
        match field {
            FieldValue::Inline(value) => Ok(value),
            FieldValue::Json(json) => values.intern_json(json),
            FieldValue::Tokens(start, end) => {
                self.intern_tokens(&self.all[start as usize..end as usize], values)
            }
        }
    }

    #[inline]
    fn intern_tokens(&self, tokens: &[Token<'_>], values: &mut ValueTable) -> Result<Val, Error> {
        match tokens {
            [Token::Inline(value)] => Ok(*value),
            [Token::Json(json)] => values.intern_json(json),
            [Token::Keyword(name)] => Ok(values.intern_str(name)),
            [Token::Integers(Range { start, end })] => {
                Ok(values.intern_list(&self.integers[*start as usize..*end as usize]))
            }
            [Token::MicroOps(Range { start, end })] => {
                let micro_ops = &self.micro_ops[*start as usize..*end as usize];
                Ok(intern_as_lists(micro_ops, values))
            }
            // Jepsen's `[key nil]`, which needs no stack.
            [Token::Inline(key), Token::Inline(value), Token::List(2)] => {
                Ok(values.intern_list([*key, *value]))
            }
            _ => self.intern_collection(tokens, values),
        }
    }

    fn intern_collection(
        &self,
        tokens: &[Token<'_>],
        values: &mut ValueTable,
    ) -> Result<Val, Error> {
        let mut stack = Vec::with_capacity(tokens.len());
        for token in tokens {
            let (Token::List(count) | Token::Set(count) | Token::Map(count)) = token else {
                stack.push(self.intern_tokens(std::slice::from_ref(token), values)?);
                continue;
            };

            let start = stack.len() - *count as usize;
            let items = &mut stack[start..];
            if matches!(token, Token::Set(_)) {
                items.sort_unstable();
            }
            let value = match token {
                Token::Map(_) => intern_map(items, values),
                _ => values.intern_list(items),
            };
            stack.truncate(start);
            stack.push(value);
        }
        debug_assert_eq!(stack.len(), 1);
        Ok(stack.pop().unwrap_or_default())
    }

    /// Replaces the contents of `micro_ops` with those of `field`. Returns `None` unless the field
    /// is a transaction whose keys and values are single tokens, as almost all are.
    pub(super) fn read_micro_ops(
        &self,
        field: FieldValue<'_>,
        values: &mut ValueTable,
        micro_ops: &mut Vec<MicroOp>,
    ) -> Option<()> {
        let FieldValue::Tokens(start, end) = field else {
            return None;
        };
        let tokens = &self.all[start as usize..end as usize];
        micro_ops.clear();
        if let [Token::MicroOps(Range { start, end })] = tokens {
            micro_ops.extend_from_slice(&self.micro_ops[*start as usize..*end as usize]);
            return Some(());
        }

        // Each micro-operation has four tokens, and the list of all of them follows.
        let (chunks, remainder) = tokens.as_chunks::<4>();
        let [Token::List(count)] = remainder else {
            return None;
        };

        for chunk in chunks {
            let [name, key, value, Token::List(3)] = chunk else {
                return None;
            };
            let function = match name {
                Token::Json(json) => MicroFunction::from_json(json)?,
                Token::Keyword(keyword) => MicroFunction::from_name(&keyword[1..])?,
                _ => return None,
            };
            micro_ops.push(MicroOp {
                function,
                key: self.intern_single(key, values)?,
                value: self.intern_single(value, values)?,
            });
        }
        (chunks.len() == *count as usize).then_some(())
    }

    /// Interns a token, unless it is a collection of the tokens before it.
    #[inline]
    fn intern_single(&self, token: &Token<'_>, values: &mut ValueTable) -> Option<Val> {
        match token {
            Token::Inline(value) => Some(*value),
            Token::List(_) | Token::Set(_) | Token::Map(_) => None,
            _ => self.intern_tokens(std::slice::from_ref(token), values).ok(),
        }
    }
}

/// Interns a value that looks like a transaction, but belongs to another function.
#[cold]
fn intern_as_lists(micro_ops: &[MicroOp], values: &mut ValueTable) -> Val {
    let mut items = Vec::with_capacity(micro_ops.len());
    for op in micro_ops {
        let function = values.intern_str(op.function.as_str());
        items.push(values.intern_list([function, op.key, op.value]));
    }
    values.intern_list(items)
}

/// Interns an EDN map as a JSON object. A key that is not a string is replaced by its JSON text.
fn intern_map(keys_and_values: &[Val], values: &mut ValueTable) -> Val {
    let to_field = |[key, value]: &[Val; 2]| {
        let json = values.to_json(*key);
        let name = match serde_json::from_str(&json) {
            Ok(Value::String(name)) => name,
            _ => json,
        };
        (name, *value)
    };
    let (pairs, _) = keys_and_values.as_chunks();
    let fields = pairs.iter().map(to_field).collect();
    values.intern_object(&fields)
}
