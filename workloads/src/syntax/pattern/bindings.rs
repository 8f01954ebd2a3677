//! Variable bindings, and helpers for formatting and comparing their values.

use std::borrow::Cow;
use std::cmp::Ordering;
use std::collections::BTreeSet;

use protocol::number;
use serde_json::Value;
use smol_str::SmolStr;

/// The name of a variable. Matching copies names, which a `SmolStr` does without allocating.
pub(crate) type VarName = SmolStr;

/// A stack of variables and their values. During matching, values are borrowed from the message.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct Bindings<'a>(pub(super) Vec<(VarName, Cow<'a, Value>)>);

/// Bindings that own their values.
pub(crate) type OwnedBindings = Bindings<'static>;

impl<'a> Bindings<'a> {
    /// Creates bindings that borrow `values`, with spare capacity for variables captured later.
    pub(crate) fn from_borrowed(values: impl IntoIterator<Item = (&'a str, &'a Value)>) -> Self {
        let mut all = Vec::with_capacity(8);
        all.extend(
            values
                .into_iter()
                .map(|(name, value)| (name.into(), Cow::Borrowed(value))),
        );
        Self(all)
    }

    /// Returns the value of a variable, or `None` if it is unbound.
    pub(crate) fn get(&self, name: &str) -> Option<&Value> {
        let found = self.0.iter().find(|(other, _)| *other == name);
        found.map(|(_, value)| &**value)
    }

    /// Returns the value of a variable, or null if it is unbound.
    pub(crate) fn get_or_null(&self, name: &str) -> &Value {
        self.get(name).unwrap_or(&Value::Null)
    }

    /// Returns whether the variable is bound.
    pub(crate) fn contains(&self, name: &str) -> bool {
        self.get(name).is_some()
    }

    /// Binds a variable, replacing any previous value.
    pub(crate) fn set(&mut self, name: &str, value: Value) {
        self.retain(|other, _| other != name);
        self.0.push((name.into(), Cow::Owned(value)));
    }

    /// Keeps only the variables for which `keep` returns true.
    pub(crate) fn retain(&mut self, keep: impl Fn(&str, &Value) -> bool) {
        self.0.retain(|(name, value)| keep(name, value));
    }

    /// Adds the variables of `others` that are not already bound.
    pub(crate) fn inherit(&mut self, mut others: Self) {
        others.retain(|name, _| !self.contains(name));
        self.0.extend(others.0);
    }

    /// Converts to owned bindings by cloning the borrowed values.
    pub(crate) fn into_owned(self) -> OwnedBindings {
        let owned = self
            .0
            .into_iter()
            .map(|(name, value)| (name, Cow::Owned(value.into_owned())));
        Bindings(owned.collect())
    }

    /// Converts the named variables back to integers if they were captured from inside a string.
    pub(crate) fn restore_numbers(&mut self, names: &BTreeSet<VarName>) {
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

impl<'n> FromIterator<(&'n str, Value)> for OwnedBindings {
    fn from_iter<T: IntoIterator<Item = (&'n str, Value)>>(values: T) -> Self {
        let values = values.into_iter();
        Self(
            values
                .map(|(name, value)| (name.into(), Cow::Owned(value)))
                .collect(),
        )
    }
}

/// Formats a value for interpolation into a string. Strings are unquoted, and other values are
/// JSON.
pub(crate) fn to_plain_string(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        other => other.to_string(),
    }
}

/// Compares numbers numerically, and strings and arrays lexicographically. Other values are either
/// equal or unordered (`None`).
pub(crate) fn compare_values(a: &Value, b: &Value) -> Option<Ordering> {
    match (a, b) {
        (Value::Number(a), Value::Number(b)) => Some(number::compare(a, b)),
        (Value::String(a), Value::String(b)) => Some(a.cmp(b)),
        (Value::Array(a), Value::Array(b)) => {
            let mut orders = a.iter().zip(b).map(|(a, b)| compare_values(a, b));
            let first = orders.find(|order| *order != Some(Ordering::Equal));
            first.unwrap_or(Some(a.len().cmp(&b.len())))
        }
        _ => number::json_eq(a, b).then_some(Ordering::Equal),
    }
}
