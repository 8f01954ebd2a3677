//! Replies to clients, read field by field as plain programs write them.
//!
//! Languages spell the same thing differently. An empty list of Go is `null`, and so is one of C++
//! to which nothing was added; a whole number that went through a `double` is `3.0`; `omitempty`
//! and Protocol Buffers leave out what is empty. All of these are taken, and each field remembers
//! its [`Spelling`], because stricter readers refuse some. A number in quotes stays a text.

use std::cell::RefCell;

use serde_json::Value;

use crate::{Body, number};

/// How a program spelt a field.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Spelling {
    /// As the protocol has it.
    Plain,
    /// `null` for an empty list.
    Null,
    /// `3.0` for 3, also in a list.
    Decimal,
    /// Not at all, which is right for something empty only.
    LeftOut,
}

/// What a client received in answer to its request.
#[derive(Debug, Clone, PartialEq)]
pub struct Reply {
    /// The whole body, also `in_reply_to` and whatever else the node put there.
    pub body: Body,
    read: RefCell<Vec<(&'static str, Spelling)>>,
}

impl Reply {
    /// A reply with this body, of which nothing was read.
    #[must_use]
    pub fn new(body: Body) -> Self {
        Self {
            body,
            read: RefCell::default(),
        }
    }

    /// The reply's type; empty when the field is missing or not a string.
    #[must_use]
    pub fn kind(&self) -> &str {
        self.body
            .get("type")
            .and_then(Value::as_str)
            .unwrap_or_default()
    }

    /// The code of an error reply: `None` for other types, 13 (crash, indefinite) when an error
    /// has no usable code, because nothing can then be said about whether the request took effect.
    #[must_use]
    pub fn error_code(&self) -> Option<i64> {
        let code = || {
            let code = self.body.get("code")?;
            code.as_i64()
                .or_else(|| number::whole(code)?.try_into().ok())
        };
        (self.kind() == "error").then(|| code().unwrap_or(13))
    }

    /// A field of the reply as it stands there.
    #[must_use]
    pub fn get(&self, field: &str) -> Option<&Value> {
        self.body.get(field)
    }

    /// A list; `null` and nothing at all are empty ones.
    ///
    /// # Errors
    /// What was expected instead, to be read after "expected ".
    pub fn list(&self, field: &'static str) -> Result<&[Value], String> {
        let (spelling, items) = match self.body.get(field) {
            Some(Value::Array(items)) if items.iter().any(number::has_point) => {
                (Spelling::Decimal, &items[..])
            }
            Some(Value::Array(items)) => (Spelling::Plain, &items[..]),
            Some(Value::Null) => (Spelling::Null, &[][..]),
            None => (Spelling::LeftOut, &[][..]),
            Some(_) => return Err(format!("a list in `{field}`")),
        };
        self.note(field, spelling);
        Ok(items)
    }

    /// The entries of an object; `null` and nothing at all have none.
    ///
    /// # Errors
    /// What was expected instead, to be read after "expected ".
    pub fn map(
        &self,
        field: &'static str,
    ) -> Result<impl Iterator<Item = (&String, &Value)>, String> {
        let (spelling, entries) = match self.body.get(field) {
            Some(Value::Object(entries)) => (Spelling::Plain, Some(entries)),
            Some(Value::Null) => (Spelling::Null, None),
            None => (Spelling::LeftOut, None),
            Some(_) => return Err(format!("an object in `{field}`")),
        };
        self.note(field, spelling);
        Ok(entries.into_iter().flatten())
    }

    /// A whole number, read by its value; nothing at all is 0.
    ///
    /// # Errors
    /// What was expected instead, to be read after "expected ".
    pub fn whole<T: Default>(
        &self,
        field: &'static str,
        read: impl FnOnce(&Value) -> Option<T>,
    ) -> Result<T, String> {
        let (spelling, number) = match self.body.get(field) {
            None => (Spelling::LeftOut, Some(T::default())),
            Some(value) if number::has_point(value) => (Spelling::Decimal, read(value)),
            Some(value) => (Spelling::Plain, read(value)),
        };
        let number = number.ok_or_else(|| format!("a whole number in `{field}`"))?;
        self.note(field, spelling);
        Ok(number)
    }

    /// A truth value; nothing at all is `false`.
    ///
    /// # Errors
    /// What was expected instead, to be read after "expected ".
    pub fn truth(&self, field: &'static str) -> Result<bool, String> {
        let (spelling, truth) = match self.body.get(field) {
            None => (Spelling::LeftOut, false),
            Some(Value::Bool(truth)) => (Spelling::Plain, *truth),
            Some(_) => return Err(format!("true or false in `{field}`")),
        };
        self.note(field, spelling);
        Ok(truth)
    }

    fn note(&self, field: &'static str, spelling: Spelling) {
        self.read.borrow_mut().push((field, spelling));
    }

    /// The fields that were read, and how each was spelt.
    #[must_use]
    pub fn spellings(self) -> Vec<(&'static str, Spelling)> {
        self.read.into_inner()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn reply(text: &str) -> Reply {
        Reply::new(serde_json::from_str(text).expect("json"))
    }

    #[test]
    fn an_error_without_a_code_is_indefinite() {
        for (code, read) in [("20", 20), ("20.0", 20), ("\"20\"", 13), ("null", 13)] {
            let error = format!(r#"{{"type":"error","code":{code}}}"#);
            assert_eq!(reply(&error).error_code(), Some(read), "{code}");
        }
        assert_eq!(reply(r#"{"type":"add_ok"}"#).error_code(), None);
    }

    /// What a field of this text is read as, and how it was spelt.
    fn spelt<T>(
        text: &str,
        read: impl FnOnce(&Reply) -> Result<T, String>,
    ) -> Result<(T, Spelling), String> {
        let body = match text {
            "" => "{}".to_owned(),
            text => format!(r#"{{"x":{text}}}"#),
        };
        let reply = reply(&body);
        let value = read(&reply)?;
        let spellings = reply.spellings();
        assert_eq!(spellings.len(), 1, "{text}");
        Ok((value, spellings[0].1))
    }

    #[test]
    fn lists_as_languages_write_them() {
        let length = |text: &str| spelt(text, |reply| Ok(reply.list("x")?.len()));
        assert_eq!(length("[1,2]"), Ok((2, Spelling::Plain)));
        assert_eq!(length("[1,2.0]"), Ok((2, Spelling::Decimal)));
        assert_eq!(length("null"), Ok((0, Spelling::Null)));
        assert_eq!(length(""), Ok((0, Spelling::LeftOut)));
        for text in ["{}", "\"\"", "0", "false"] {
            assert_eq!(length(text), Err("a list in `x`".to_owned()), "{text}");
        }
    }

    #[test]
    fn numbers_and_truths_as_languages_write_them() {
        let whole = |text: &str| spelt(text, |reply| reply.whole("x", number::whole));
        assert_eq!(whole("3"), Ok((3, Spelling::Plain)));
        assert_eq!(whole("3.0"), Ok((3, Spelling::Decimal)));
        assert_eq!(whole("1e3"), Ok((1000, Spelling::Decimal)));
        assert_eq!(whole(""), Ok((0, Spelling::LeftOut)));
        for text in ["\"3\"", "3.5", "null", "[]"] {
            assert_eq!(whole(text), Err("a whole number in `x`".to_owned()));
        }
        let truth = |text: &str| spelt(text, |reply| reply.truth("x"));
        assert_eq!(truth("true"), Ok((true, Spelling::Plain)));
        assert_eq!(truth(""), Ok((false, Spelling::LeftOut)));
        assert!(truth("1").is_err() && truth("null").is_err());
    }
}
