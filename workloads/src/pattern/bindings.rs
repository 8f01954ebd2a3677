//! The values of variables.

use std::borrow::Cow;
use std::cmp::Ordering;
use std::collections::BTreeSet;

use protocol::number;
use serde_json::Value;

/// The name of a variable. Names live as long as the process, which reads few files.
pub(crate) type Name = &'static str;

/// A stack of variables. Matching borrows their values from the message.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct Bindings<'a>(pub(super) Vec<(Name, Cow<'a, Value>)>);

/// Bindings that own their values.
pub(crate) type Known = Bindings<'static>;

impl<'a> Bindings<'a> {
    /// These values, with room for those of a message.
    pub(crate) fn borrowing(values: impl IntoIterator<Item = (Name, &'a Value)>) -> Self {
        let mut all = Vec::with_capacity(8);
        all.extend(
            values
                .into_iter()
                .map(|(name, value)| (name, Cow::Borrowed(value))),
        );
        Self(all)
    }

    pub(crate) fn get(&self, name: &str) -> Option<&Value> {
        let found = self.0.iter().find(|(other, _)| *other == name);
        found.map(|(_, value)| &**value)
    }

    /// The value of a variable; null if it is unbound.
    pub(crate) fn value(&self, name: &str) -> &Value {
        self.get(name).unwrap_or(&Value::Null)
    }

    pub(crate) fn has(&self, name: &str) -> bool {
        self.get(name).is_some()
    }

    pub(crate) fn set(&mut self, name: Name, value: Value) {
        self.retain(|other, _| other != name);
        self.0.push((name, Cow::Owned(value)));
    }

    pub(crate) fn retain(&mut self, keeps: impl Fn(Name, &Value) -> bool) {
        self.0.retain(|(name, value)| keeps(name, value));
    }

    /// Adds those variables that are not bound here.
    pub(crate) fn inherit(&mut self, mut others: Self) {
        others.retain(|name, _| !self.has(name));
        self.0.extend(others.0);
    }

    pub(crate) fn into_known(self) -> Known {
        let all = self.0.into_iter();
        all.map(|(name, value)| (name, value.into_owned()))
            .collect()
    }

    /// Turns these variables back into integers, where they were taken out of a text.
    pub(crate) fn restore_numbers(&mut self, names: &BTreeSet<Name>) {
        fn restore(value: &mut Value) {
            if let Value::Array(items) = value {
                items.iter_mut().for_each(restore);
            } else if let Some(text) = value.as_str()
                && let Some(number) = text.parse::<i64>().ok().filter(|n| n.to_string() == text)
            {
                *value = number.into();
            }
        }
        for (_, value) in self.0.iter_mut().filter(|(name, _)| names.contains(name)) {
            restore(value.to_mut());
        }
    }
}

impl FromIterator<(Name, Value)> for Known {
    fn from_iter<T: IntoIterator<Item = (Name, Value)>>(values: T) -> Self {
        let values = values.into_iter();
        Self(
            values
                .map(|(name, value)| (name, Cow::Owned(value)))
                .collect(),
        )
    }
}

/// A value as a part of a text.
pub(crate) fn text_of(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        other => other.to_string(),
    }
}

/// Orders numbers by size, and texts and lists lexicographically. Other pairs have no order.
pub(crate) fn order(a: &Value, b: &Value) -> Option<Ordering> {
    match (a, b) {
        (Value::Number(a), Value::Number(b)) => Some(number::compare(a, b)),
        (Value::String(a), Value::String(b)) => Some(a.cmp(b)),
        (Value::Array(a), Value::Array(b)) => {
            let mut orders = a.iter().zip(b).map(|(a, b)| order(a, b));
            let first = orders.find(|order| *order != Some(Ordering::Equal));
            first.unwrap_or(Some(a.len().cmp(&b.len())))
        }
        _ => number::same(a, b).then_some(Ordering::Equal),
    }
}
