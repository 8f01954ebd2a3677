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
        let mut stack = Vec::with_capacity(8);
        for (name, value) in values {
            stack.push((name.into(), Cow::Borrowed(value)));
        }
        Self(stack)
    }

    /// Returns the value of a variable, or `None` if it is unbound.
    pub(crate) fn get(&self, name: &str) -> Option<&Value> {
        let (_, value) = self.0.iter().find(|(other, _)| *other == name)?;
        Some(value)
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
        for (name, value) in &mut self.0 {
            if names.contains(name) {
                restore_number(value.to_mut());
            }
        }
    }
}

/// Converts a string that is the canonical spelling of an integer, or each such string in a list.
fn restore_number(value: &mut Value) {
    if let Value::Array(items) = value {
        for item in items {
            restore_number(item);
        }
    } else if let Some(text) = value.as_str()
        && let Ok(number) = text.parse::<i64>()
        && number.to_string() == text
    {
        *value = number.into();
    }
}

impl<'n> FromIterator<(&'n str, Value)> for OwnedBindings {
    fn from_iter<T: IntoIterator<Item = (&'n str, Value)>>(values: T) -> Self {
        let stack = values
            .into_iter()
            .map(|(name, value)| (name.into(), Cow::Owned(value)))
            .collect();
        Self(stack)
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
pub(crate) fn compare_values(left: &Value, right: &Value) -> Option<Ordering> {
    match (left, right) {
        (Value::Number(left), Value::Number(right)) => Some(number::compare(left, right)),
        (Value::String(left), Value::String(right)) => Some(left.cmp(right)),
        (Value::Array(left), Value::Array(right)) => {
            for (left_item, right_item) in left.iter().zip(right) {
                let order = compare_values(left_item, right_item)?;
                if order != Ordering::Equal {
                    return Some(order);
                }
            }
            Some(left.len().cmp(&right.len()))
        }
        _ => number::json_eq(left, right).then_some(Ordering::Equal),
    }
}
