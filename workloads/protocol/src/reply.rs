//! Lenient accessors for the responses that clients receive.
//!
//! JSON libraries encode the same value in different ways. Go and C++ write an empty list as
//! `null`. An integer that passed through a `double` becomes `3.0`. Go's `omitempty` and Protocol
//! Buffers omit empty fields.
//!
//! All of these are accepted. The [`FieldEncoding`] of each field is recorded, because stricter
//! clients reject some of them. A quoted number is not accepted as a number.

use std::cell::RefCell;

use serde_json::Value;
use smol_str::SmolStr;

use crate::expected::{Expected, Shape};
use crate::{Body, number};

/// The code of the error `crash`.
const CRASH_CODE: i64 = 13;

/// The way a node encoded a field of a response.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum FieldEncoding {
    /// The encoding that the protocol specifies.
    Canonical,
    /// `null` instead of an empty list or object.
    Null,
    /// An integer written as a float, such as `3.0`. Also applies to a list that contains a float.
    Float,
    /// The field was omitted, which is correct only if its value is empty, zero or `false`.
    Omitted,
}

/// The body of a response to a client request. The typed accessors record how each field was
/// encoded.
#[derive(Debug, Clone, PartialEq)]
pub struct Reply {
    /// The complete body, including `in_reply_to` and any extra fields.
    pub body: Body,
    encodings: RefCell<Vec<(SmolStr, FieldEncoding)>>,
}

impl Reply {
    /// Wraps a parsed response body.
    #[must_use]
    pub fn new(body: Body) -> Self {
        Self {
            body,
            encodings: RefCell::default(),
        }
    }

    /// Returns the `type` field, or an empty string if it is missing or not a string.
    #[must_use]
    pub fn kind(&self) -> &str {
        self.body
            .get("type")
            .and_then(Value::as_str)
            .unwrap_or_default()
    }

    /// Returns the code of an error response, or `None` for any other type of response.
    ///
    /// An error without a valid code is treated as 13 (`crash`, indefinite), because the request
    /// may or may not have taken effect.
    #[must_use]
    pub fn error_code(&self) -> Option<i64> {
        if self.kind() != "error" {
            return None;
        }
        let code = self.body.get("code").and_then(parse_error_code);
        Some(code.unwrap_or(CRASH_CODE))
    }

    /// Returns the value of `field` without conversion, and without recording its encoding.
    #[must_use]
    pub fn get(&self, field: &str) -> Option<&Value> {
        self.body.get(field)
    }

    /// Returns the list in `field`. A missing or `null` field counts as an empty list.
    ///
    /// # Errors
    ///
    /// If the field has another type, returns the expected shape.
    pub fn get_list(&self, field: &str) -> Result<&[Value], Expected> {
        let value = self.body.get(field);
        let encoding = match value {
            Some(Value::Array(items)) if items.iter().any(number::is_float) => FieldEncoding::Float,
            Some(Value::Array(_)) => FieldEncoding::Canonical,
            Some(Value::Null) => FieldEncoding::Null,
            None => FieldEncoding::Omitted,
            Some(_) => return Err(Shape::List.in_field(field)),
        };
        self.record_encoding(field, encoding);

        match value {
            Some(Value::Array(items)) => Ok(items),
            _ => Ok(&[]),
        }
    }

    /// Returns the entries of the object in `field`. A missing or `null` field counts as an empty
    /// object.
    ///
    /// # Errors
    ///
    /// If the field has another type, returns the expected shape.
    pub fn get_map(
        &self,
        field: &str,
    ) -> Result<impl Iterator<Item = (&String, &Value)> + use<'_>, Expected> {
        let (encoding, entries) = match self.body.get(field) {
            Some(Value::Object(entries)) => (FieldEncoding::Canonical, Some(entries)),
            Some(Value::Null) => (FieldEncoding::Null, None),
            None => (FieldEncoding::Omitted, None),
            Some(_) => return Err(Shape::Object.in_field(field)),
        };
        self.record_encoding(field, encoding);
        Ok(entries.into_iter().flatten())
    }

    /// Returns the integer in `field`, converted by `convert`. A missing field counts as zero.
    ///
    /// # Errors
    ///
    /// If the conversion fails, returns the expected shape.
    pub fn get_integer<T: Default>(
        &self,
        field: &str,
        convert: impl FnOnce(&Value) -> Option<T>,
    ) -> Result<T, Expected> {
        let Some(value) = self.body.get(field) else {
            self.record_encoding(field, FieldEncoding::Omitted);
            return Ok(T::default());
        };
        let integer = convert(value).ok_or_else(|| Shape::Integer.in_field(field))?;

        let encoding = if number::is_float(value) {
            FieldEncoding::Float
        } else {
            FieldEncoding::Canonical
        };
        self.record_encoding(field, encoding);
        Ok(integer)
    }

    /// Returns the boolean in `field`. A missing field counts as `false`.
    ///
    /// # Errors
    ///
    /// If the field has another type, returns the expected shape.
    pub fn get_bool(&self, field: &str) -> Result<bool, Expected> {
        let (encoding, value) = match self.body.get(field) {
            None => (FieldEncoding::Omitted, false),
            Some(Value::Bool(value)) => (FieldEncoding::Canonical, *value),
            Some(_) => return Err(Shape::Boolean.in_field(field)),
        };
        self.record_encoding(field, encoding);
        Ok(value)
    }

    fn record_encoding(&self, field: &str, encoding: FieldEncoding) {
        self.encodings.borrow_mut().push((field.into(), encoding));
    }

    /// Returns the name and the encoding of each field that was read with a typed accessor.
    #[must_use]
    pub fn into_encodings(self) -> Vec<(SmolStr, FieldEncoding)> {
        self.encodings.into_inner()
    }
}

/// Converts an error code to an integer. Also accepts notations such as `20.0`.
fn parse_error_code(code: &Value) -> Option<i64> {
    if let Some(integer) = code.as_i64() {
        return Some(integer);
    }
    let integer = number::to_u64(code)?;
    i64::try_from(integer).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn reply(text: &str) -> Reply {
        Reply::new(serde_json::from_str(text).expect("valid JSON"))
    }

    #[test]
    fn an_error_without_a_code_is_indefinite() {
        for (code, expected) in [("20", 20), ("20.0", 20), ("\"20\"", 13), ("null", 13)] {
            let error = format!(r#"{{"type":"error","code":{code}}}"#);
            assert_eq!(reply(&error).error_code(), Some(expected), "{code}");
        }
        assert_eq!(reply(r#"{"type":"add_ok"}"#).error_code(), None);
    }

    /// Reads a field `x` whose JSON is `text`, and returns its value and encoding. An empty `text`
    /// omits the field.
    fn read_field<T>(
        text: &str,
        read: impl FnOnce(&Reply) -> Result<T, Expected>,
    ) -> Result<(T, FieldEncoding), Expected> {
        let body = match text {
            "" => "{}".to_owned(),
            text => format!(r#"{{"x":{text}}}"#),
        };
        let reply = reply(&body);
        let value = read(&reply)?;

        let encodings = reply.into_encodings();
        assert_eq!(encodings.len(), 1, "{text}");
        let (_, encoding) = encodings[0];
        Ok((value, encoding))
    }

    #[test]
    fn accepts_lenient_list_encodings() {
        let length = |text: &str| read_field(text, |reply| Ok(reply.get_list("x")?.len()));
        assert_eq!(length("[1,2]"), Ok((2, FieldEncoding::Canonical)));
        assert_eq!(length("[1,2.0]"), Ok((2, FieldEncoding::Float)));
        assert_eq!(length("null"), Ok((0, FieldEncoding::Null)));
        assert_eq!(length(""), Ok((0, FieldEncoding::Omitted)));
        for text in ["{}", "\"\"", "0", "false"] {
            assert_eq!(length(text), Err(Shape::List.in_field("x")), "{text}");
        }
    }

    #[test]
    fn accepts_lenient_integer_and_bool_encodings() {
        let integer = |text: &str| read_field(text, |reply| reply.get_integer("x", number::to_u64));
        assert_eq!(integer("3"), Ok((3, FieldEncoding::Canonical)));
        assert_eq!(integer("3.0"), Ok((3, FieldEncoding::Float)));
        assert_eq!(integer("1e3"), Ok((1000, FieldEncoding::Float)));
        assert_eq!(integer(""), Ok((0, FieldEncoding::Omitted)));
        for text in ["\"3\"", "3.5", "null", "[]"] {
            assert_eq!(integer(text), Err(Shape::Integer.in_field("x")));
        }

        let boolean = |text: &str| read_field(text, |reply| reply.get_bool("x"));
        assert_eq!(boolean("true"), Ok((true, FieldEncoding::Canonical)));
        assert_eq!(boolean(""), Ok((false, FieldEncoding::Omitted)));
        assert!(boolean("1").is_err());
        assert!(boolean("null").is_err());
    }
}
