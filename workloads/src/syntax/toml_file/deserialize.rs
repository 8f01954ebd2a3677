//! Deserializes a TOML document that already matches the schema of its type.
//!
//! This module exists to save compile time. The deserializer of the `toml` crate can present a
//! table, an array, a date or a span to any struct, so the compiler generates the derived code of
//! each struct four times. After validation, a struct is always a table, and one copy is enough.
//! All other values are left to `toml`, and errors have the same messages and positions.

use std::fmt::Display;
use std::ops::Range;

use serde::de::value::StrDeserializer;
use serde::de::{DeserializeSeed, Deserializer, MapAccess, SeqAccess, Visitor};
use toml::de::{DeValue, ValueDeserializer};

use super::SpannedValue;

/// A value that its type rejects although the schema allows it, such as too large an integer.
#[derive(Debug, thiserror::Error)]
#[error("{message}")]
pub(super) struct Error {
    pub(super) message: String,
    /// The byte range of the innermost value that is known to contain the error.
    pub(super) span: Option<Range<usize>>,
}

impl Error {
    /// Locates the error at `value`, unless it already has a more precise position.
    fn within(mut self, value: &SpannedValue<'_>) -> Self {
        self.span.get_or_insert(value.span());
        self
    }

    /// Returns the error for a type whose schema allows more than its `Deserialize` does.
    fn wrong_type(value: &SpannedValue<'_>, expected: &str) -> Self {
        let actual = value.get_ref().type_str();
        Self {
            message: format!("invalid type: {actual}, expected {expected}"),
            span: Some(value.span()),
        }
    }
}

impl serde::de::Error for Error {
    fn custom<T: Display>(message: T) -> Self {
        Self {
            message: message.to_string(),
            span: None,
        }
    }
}

impl From<toml::de::Error> for Error {
    fn from(error: toml::de::Error) -> Self {
        Self {
            message: error.message().to_owned(),
            span: error.span(),
        }
    }
}

/// A deserializer for a value that matches its schema.
pub(super) struct ValidValue<'de>(pub(super) &'de SpannedValue<'de>);

impl<'de> Deserializer<'de> for ValidValue<'de> {
    type Error = Error;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        ValueDeserializer::from(self.0.clone())
            .deserialize_any(visitor)
            .map_err(Error::from)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        name: &'static str,
        variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        ValueDeserializer::from(self.0.clone())
            .deserialize_enum(name, variants, visitor)
            .map_err(Error::from)
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        // TOML has no null, so a value that is present is always `Some`.
        visitor.visit_some(self)
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        _name: &'static str,
        visitor: V,
    ) -> Result<V::Value, Error> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _name: &'static str,
        _fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        self.deserialize_map(visitor)
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        let DeValue::Table(table) = self.0.get_ref() else {
            return Err(Error::wrong_type(self.0, "a table"));
        };
        let access = TableAccess {
            entries: table.iter(),
            value: None,
        };
        visitor
            .visit_map(access)
            .map_err(|error| error.within(self.0))
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        let DeValue::Array(items) = self.0.get_ref() else {
            return Err(Error::wrong_type(self.0, "a list"));
        };
        visitor
            .visit_seq(ArrayAccess(items.iter()))
            .map_err(|error| error.within(self.0))
    }

    serde::forward_to_deserialize_any! {
        bool u8 u16 u32 u64 u128 i8 i16 i32 i64 i128 f32 f64 char str string bytes byte_buf
        unit unit_struct tuple tuple_struct identifier ignored_any
    }
}

/// The remaining entries of a table.
struct TableAccess<'de> {
    entries: toml::map::Iter<'de, toml::Spanned<toml::de::DeString<'de>>, SpannedValue<'de>>,
    /// The value of the key that was read last.
    value: Option<&'de SpannedValue<'de>>,
}

impl<'de> MapAccess<'de> for TableAccess<'de> {
    type Error = Error;

    fn next_key_seed<S: DeserializeSeed<'de>>(
        &mut self,
        seed: S,
    ) -> Result<Option<S::Value>, Error> {
        let Some((key, value)) = self.entries.next() else {
            return Ok(None);
        };
        self.value = Some(value);
        seed.deserialize(StrDeserializer::new(key.get_ref()))
            .map(Some)
    }

    fn next_value_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<S::Value, Error> {
        let value = self.value.expect("serde reads a key before its value");
        seed.deserialize(ValidValue(value))
            .map_err(|error| error.within(value))
    }
}

/// The remaining elements of an array.
struct ArrayAccess<'de>(std::slice::Iter<'de, SpannedValue<'de>>);

impl<'de> SeqAccess<'de> for ArrayAccess<'de> {
    type Error = Error;

    fn next_element_seed<S: DeserializeSeed<'de>>(
        &mut self,
        seed: S,
    ) -> Result<Option<S::Value>, Error> {
        match self.0.next() {
            Some(item) => seed.deserialize(ValidValue(item)).map(Some),
            None => Ok(None),
        }
    }
}

#[cfg(test)]
mod tests {
    use serde::Deserialize;
    use serde_json::Value;
    use toml::Spanned;
    use toml::de::DeTable;

    use super::*;
    use crate::options::{Concurrency, Topology};

    #[derive(Debug, Default, PartialEq, Deserialize)]
    #[serde(default)]
    struct File {
        ports: Vec<u16>,
        clients: Option<Concurrency>,
        topology: Option<Topology>,
        body: Value,
        item: Vec<Item>,
    }

    #[derive(Debug, PartialEq, Deserialize)]
    struct Item {
        #[serde(flatten)]
        file: File,
    }

    #[test]
    fn values_and_errors_agree_with_the_toml_crate() {
        for text in [
            "ports = [1, 0x10]\nclients = '2n'\ntopology = 'line'",
            "body = { day = 2000-01-01, list = [1.5, true] }",
            "[[item]]\nports = [1]\n[[item]]\nclients = 3",
            "ports = [1, 65536]",
            "clients = 'many'",
            "topology = 'star'",
            "[[item]]\n[[item]]\nports = [65536]",
        ] {
            let table = DeTable::parse(text).expect(text);
            let root = Spanned::new(table.span(), DeValue::Table(table.into_inner()));

            let actual = File::deserialize(ValidValue(&root));
            let expected = File::deserialize(ValueDeserializer::from(root.clone()));
            match (actual, expected) {
                (Ok(actual), Ok(expected)) => assert_eq!(actual, expected),
                (Err(actual), Err(expected)) => {
                    assert_eq!(actual.message, expected.message());
                    assert_eq!(actual.span, expected.span(), "{text}");
                }
                different => panic!("{text}: {different:?}"),
            }
        }
    }
}
