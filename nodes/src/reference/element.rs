//! An element of a set: any JSON value, with a total order.

use std::borrow::Cow;
use std::cmp::Ordering;

use protocol::number;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// A JSON value with a total order. Numbers come first and are ordered by value. All other values
/// are ordered by their JSON text. Two elements are equal if their JSON texts are equal.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(untagged, from = "Value")]
pub(crate) enum Element {
    /// A non-negative integer. This common case is compared and cloned without allocation.
    Whole(u64),
    Other(Box<Value>),
}

impl From<Value> for Element {
    fn from(value: Value) -> Self {
        match value.as_u64() {
            Some(integer) => Self::Whole(integer),
            None => Self::Other(Box::new(value)),
        }
    }
}

impl Element {
    /// Returns the element as a JSON value.
    pub(crate) fn to_value(&self) -> Cow<'_, Value> {
        match self {
            Self::Whole(number) => Cow::Owned((*number).into()),
            Self::Other(value) => Cow::Borrowed(value),
        }
    }
}

/// Compares values by their JSON text, which gives the same order on all nodes.
pub(crate) fn compare_by_json(left: &Value, right: &Value) -> Ordering {
    left.to_string().cmp(&right.to_string())
}

impl Ord for Element {
    fn cmp(&self, other: &Self) -> Ordering {
        if let Self::Whole(left) = self
            && let Self::Whole(right) = other
        {
            return left.cmp(right);
        }

        match (&*self.to_value(), &*other.to_value()) {
            (Value::Number(left), Value::Number(right)) => {
                number::compare(left, right).then_with(|| left.as_str().cmp(right.as_str()))
            }
            (Value::Number(_), _) => Ordering::Less,
            (_, Value::Number(_)) => Ordering::Greater,
            (left, right) => compare_by_json(left, right),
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
    fn numbers_sort_first_and_by_value() {
        let text = r#"["b",10,9,"a",null,9.0,18446744073709551617,9]"#;
        let set: BTreeSet<Element> = serde_json::from_str(text).expect("elements");
        assert_eq!(
            serde_json::to_string(&set).expect("elements"),
            r#"[9,9.0,10,18446744073709551617,"a","b",null]"#
        );
    }
}
