//! An element of a set: any JSON value, with a total order.

use std::borrow::Cow;
use std::cmp::Ordering;

use protocol::number;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// A JSON value with a total order: first numbers, by value, then all others, by their text.
/// Elements are equal if their texts are.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(untagged, from = "Value")]
pub(crate) enum Element {
    /// The usual one, which is compared and copied without its text.
    Whole(u64),
    Other(Box<Value>),
}

impl From<Value> for Element {
    fn from(value: Value) -> Self {
        let whole = value.as_u64().map(Self::Whole);
        whole.unwrap_or_else(|| Self::Other(Box::new(value)))
    }
}

impl Element {
    pub(crate) fn value(&self) -> Cow<'_, Value> {
        match self {
            Self::Whole(number) => Cow::Owned((*number).into()),
            Self::Other(value) => Cow::Borrowed(value),
        }
    }
}

/// Compares values by their texts, which gives the same order on all nodes.
pub(crate) fn by_text(a: &Value, b: &Value) -> Ordering {
    a.to_string().cmp(&b.to_string())
}

impl Ord for Element {
    fn cmp(&self, other: &Self) -> Ordering {
        if let (Self::Whole(a), Self::Whole(b)) = (self, other) {
            return a.cmp(b);
        }
        match (&*self.value(), &*other.value()) {
            (Value::Number(a), Value::Number(b)) => {
                number::compare(a, b).then_with(|| a.as_str().cmp(b.as_str()))
            }
            (Value::Number(_), _) => Ordering::Less,
            (_, Value::Number(_)) => Ordering::Greater,
            (a, b) => by_text(a, b),
        }
    }
}

impl PartialOrd for Element {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for Element {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for Element {}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    #[test]
    fn numbers_come_first_and_by_value() {
        let text = r#"["b",10,9,"a",null,9.0,18446744073709551617,9]"#;
        let set: BTreeSet<Element> = serde_json::from_str(text).expect("elements");
        assert_eq!(
            serde_json::to_string(&set).expect("elements"),
            r#"[9,9.0,10,18446744073709551617,"a","b",null]"#
        );
    }
}
