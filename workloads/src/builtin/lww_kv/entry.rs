//! Entries of the store: values with the timestamps of their writes, as nodes report them.

use std::cmp::Ordering;
use std::fmt;

use protocol::{Body, number};
use serde_json::{Number, Value};

/// A timestamp that is compared by numeric value. Nodes may use any unit, or a logical clock.
#[derive(Debug, Clone)]
pub(super) struct Timestamp(pub(super) Number);

impl Timestamp {
    /// Returns the timestamp in `value`, or `None` if it is missing or not a number.
    pub(super) fn from_json(value: Option<&Value>) -> Option<Self> {
        value?.as_number().cloned().map(Self)
    }
}

impl Ord for Timestamp {
    fn cmp(&self, other: &Self) -> Ordering {
        // Fast path: the same entry is compared many times, and is usually in the same notation.
        if self.0 == other.0 {
            return Ordering::Equal;
        }
        number::compare(&self.0, &other.0)
    }
}

impl PartialOrd for Timestamp {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for Timestamp {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for Timestamp {}

impl fmt::Display for Timestamp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// A value with its timestamp and any extra fields that a node stores with it.
#[derive(Debug, Clone)]
pub(super) struct Entry {
    /// The fields as they appear in messages: `value`, `ts` and any others.
    pub(super) fields: Body,
    /// The parsed `ts` field.
    pub(super) ts: Timestamp,
}

impl Entry {
    /// Creates an entry with only a value and a timestamp.
    pub(super) fn new(value: &str, ts: u64) -> Self {
        let mut fields = Body::new();
        fields.insert("value".to_owned(), value.into());
        fields.insert("ts".to_owned(), ts.into());
        Self {
            fields,
            ts: Timestamp(ts.into()),
        }
    }

    /// Creates an entry from message fields. Returns `None` if `ts` is missing or not a number.
    pub(super) fn from_fields(fields: &Body) -> Option<Self> {
        Some(Self {
            ts: Timestamp::from_json(fields.get("ts"))?,
            fields: fields.clone(),
        })
    }

    /// Like [`Entry::from_fields`], for JSON that may not be an object.
    pub(super) fn from_json(json: &Value) -> Option<Self> {
        json.as_object().and_then(Self::from_fields)
    }

    /// Returns the `value` field, or null if it is missing.
    pub(super) fn value(&self) -> &Value {
        self.fields.get("value").unwrap_or(&Value::Null)
    }

    /// Returns `true` if `other` has the same value and timestamp. Extra fields are ignored.
    pub(super) fn is_same_write(&self, other: &Self) -> bool {
        self.ts == other.ts && number::json_eq(self.value(), other.value())
    }
}

impl fmt::Display for Entry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} (ts {})", self.value(), self.ts)
    }
}
