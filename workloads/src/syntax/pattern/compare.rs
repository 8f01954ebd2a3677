//! Matches responses against patterns and reports the fields that differ.

use serde_json::{Map, Value};

use super::bindings::{Bindings, OwnedBindings};
use super::syntax::Pattern;

/// The result of comparing one leaf field of a pattern with the actual value.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct FieldComparison {
    /// The dotted path, such as `body.value`. Empty for the root value.
    pub(crate) path: String,
    /// The matching values, in words or plain JSON.
    pub(crate) expected: String,
    pub(crate) actual: Option<String>,
    pub(crate) is_match: bool,
    /// The missing and unexpected elements of a list, such as `lacks 3`.
    pub(crate) list_difference: Option<String>,
}

/// A measure of how specific a pattern is. If several patterns match a response, the greatest wins.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Specificity {
    /// The number of literals and bound variables.
    fixed_values: usize,
    /// The number of unbound variables with conditions.
    conditions: usize,
    /// The number of all parts.
    parts: usize,
}

impl Pattern {
    /// Compares `value` with the pattern and returns one result for each leaf field.
    pub(crate) fn compare(&self, value: &Value, bindings: &OwnedBindings) -> Vec<FieldComparison> {
        let mut results = Vec::new();
        self.compare_at("", Some(value), &mut bindings.clone(), &mut results);
        results
    }

    fn compare_at(
        &self,
        path: &str,
        value: Option<&Value>,
        bindings: &mut OwnedBindings,
        results: &mut Vec<FieldComparison>,
    ) {
        // An object with variables in its keys is compared as a whole.
        if let Self::Map(fields) = self
            && let Some(Value::Object(values)) = value
            && fields.iter().all(|(name, _)| name.as_str().is_some())
        {
            let dot = if path.is_empty() { "" } else { "." };
            for (name, field) in self.fields() {
                let field_path = format!("{path}{dot}{name}");
                field.compare_at(&field_path, values.get(name), bindings, results);
            }
            return;
        }

        let matched = value.and_then(|value| self.first_match(value, bindings));
        results.push(FieldComparison {
            path: path.to_owned(),
            expected: self.describe(bindings),
            list_difference: value
                .filter(|_| matched.is_none())
                .and_then(|value| self.describe_list_difference(value, bindings)),
            actual: value.map(Value::to_string),
            is_match: matched.is_some(),
        });
        if let Some(matched) = matched {
            *bindings = matched;
        }
    }

    /// Matches a response and returns the resulting bindings.
    ///
    /// A list or map may lack the requested element if its other elements have the right shape. The
    /// variables of the missing element then stay unbound.
    pub(crate) fn match_response(
        &self,
        value: &Value,
        bindings: &OwnedBindings,
    ) -> Option<OwnedBindings> {
        if let Some(matched) = self.first_match(value, bindings) {
            return Some(matched);
        }
        self.relax_missing_elements(value, bindings)
            .first_match(value, bindings)
    }

    /// Returns a copy of the pattern that does not require the elements that `value` lacks.
    fn relax_missing_elements(&self, value: &Value, bindings: &OwnedBindings) -> Self {
        if !self.has_unbound_variable(bindings) || self.is_match(value, bindings) {
            return self.clone();
        }

        match (self, value) {
            (Self::Element(item), Value::Array(elements)) if item.list_variables().is_empty() => {
                let has_right_shape = elements
                    .iter()
                    .all(|element| item.is_match(element, &Bindings::default()));
                if has_right_shape {
                    Self::Literal(value.clone())
                } else {
                    self.clone()
                }
            }
            (Self::Map(fields), Value::Object(values)) => {
                Self::relax_fields(fields, values, bindings)
            }
            _ => self.clone(),
        }
    }

    /// Relaxes each field of an object, and drops the missing fields whose keys have variables.
    fn relax_fields(
        fields: &[(Self, Self)],
        values: &Map<String, Value>,
        bindings: &OwnedBindings,
    ) -> Self {
        let mut relaxed = Vec::new();
        for (name, field) in fields {
            let Value::String(key) = name.fill(bindings) else {
                continue;
            };
            if let Some(value) = values.get(&key) {
                relaxed.push((name.clone(), field.relax_missing_elements(value, bindings)));
                continue;
            }

            // A key with an unbound variable may still match one of the other entries.
            let is_literal = name.as_str().is_some();
            if is_literal || (name.has_unbound_variable(bindings) && !values.is_empty()) {
                relaxed.push((name.clone(), field.clone()));
            }
        }
        Self::Map(relaxed)
    }

    fn has_unbound_variable(&self, bindings: &OwnedBindings) -> bool {
        self.variables().iter().any(|name| !bindings.contains(name))
    }

    /// Returns how specific the pattern is, given the variables that are already bound.
    pub(crate) fn specificity(&self, bindings: &OwnedBindings) -> Specificity {
        let mut fixed = 0;
        let mut literal_keys = 0;
        let mut conditions = 0;
        let mut parts = 0;
        self.visit(&mut |part| {
            parts += 1;
            match part {
                Self::Literal(_) => fixed += 1,
                Self::Variable(variable) if bindings.contains(&variable.name) => fixed += 1,
                Self::Variable(variable) if variable.has_conditions() => conditions += 1,
                _ => literal_keys += part.fields().count(),
            }
        });

        Specificity {
            // The keys of objects are also visited as literals.
            fixed_values: fixed - literal_keys,
            conditions,
            parts,
        }
    }
}
