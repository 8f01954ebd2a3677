//! The requirements that a malformed response fails to meet.

use std::fmt;

use serde::{Deserialize, Serialize};

/// A requirement on a response. It is displayed as a phrase that completes "expected ...".
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[expect(missing_docs, reason = "the variants describe their fields")]
pub enum Expected {
    /// A body that the JSON parser accepts. Holds the parser's error.
    ParsableBody(String),
    /// This message type.
    Type(String),
    /// This field, with any value.
    Field(String),
    /// A field with a value of this shape.
    FieldShape { field: String, shape: Shape },
    /// A result of this shape.
    Result(Shape),
    /// A field that matches a pattern of the workload, which `expected` puts into words.
    FieldPattern { field: String, expected: String },
    /// A body that matches one of these patterns of the workload.
    AnyPattern(Vec<String>),
    /// This key, which the request named.
    RequestedKey(String),
}

/// The shape of a value in a response.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Shape {
    /// A JSON array.
    List,
    /// A JSON object.
    Object,
    /// An integer.
    Integer,
    /// An integer below 2^62.
    Timestamp,
    /// Any number.
    Number,
    /// `true` or `false`.
    Boolean,
    /// One of these strings.
    OneOf(Vec<String>),
    /// An object whose values are integers.
    IntegerPerKey,
    /// An object whose values are lists of `[offset, message]`.
    MessagesPerKey,
    /// The integer balances of all accounts.
    Balances,
    /// The micro-operations of a transaction.
    MicroOps,
    /// A list of objects with `value` and `clock`.
    Siblings,
}

impl Shape {
    /// Returns the requirement that `field` has this shape.
    #[must_use]
    pub fn in_field(self, field: &str) -> Expected {
        Expected::FieldShape {
            field: field.to_owned(),
            shape: self,
        }
    }
}

impl fmt::Display for Expected {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::ParsableBody(error) => write!(f, "a body that can be parsed ({error})"),
            Self::Type(kind) => write!(f, "a response of type `{kind}`"),
            Self::Field(field) => write!(f, "a field `{field}`"),
            Self::FieldShape { field, shape } => write!(f, "{shape} in `{field}`"),
            Self::Result(shape) => shape.fmt(f),
            Self::FieldPattern { field, expected } => write!(f, "{expected} in `{field}`"),
            Self::AnyPattern(patterns) => f.write_str(&patterns.join(" or ")),
            Self::RequestedKey(key) => write!(f, "the requested key, {key:?}"),
        }
    }
}

impl fmt::Display for Shape {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::List => "a list",
            Self::Object => "an object",
            Self::Integer => "an integer",
            Self::Timestamp => "an integer below 2^62",
            Self::Number => "a number",
            Self::Boolean => "true or false",
            Self::OneOf(values) => return write!(f, "\"{}\"", values.join("\" or \"")),
            Self::IntegerPerKey => "an integer for each key",
            Self::MessagesPerKey => {
                "a list of [offset, message] with non-negative integer offsets for each key"
            }
            Self::Balances => "an integer balance for each account",
            Self::MicroOps => "a list of [function, key, value]",
            Self::Siblings => "a list of objects with `value` and `clock`",
        })
    }
}
