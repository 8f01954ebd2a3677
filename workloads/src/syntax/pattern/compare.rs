//! Matches responses against patterns and reports the fields that differ.

use serde_json::Value;

use super::bindings::{Bindings, OwnedBindings};
use super::syntax::Pattern;

/// The result of comparing one leaf field of a pattern with the actual value.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct FieldComparison {
    /// The dotted path, such as `body.value`. Empty for the root value.
    pub(crate) path: String,
    /// The pattern of the field, in the notation of workload files.
    pub(crate) pattern: String,
    /// The names and the values of the variables that the pattern depends on.
    pub(crate) bound: Vec<(String, String)>,
    pub(crate) actual: Option<String>,
    pub(crate) is_match: bool,
}

impl FieldComparison {
    /// Describes the pattern with the values of its variables.
    pub(crate) fn expected(&self) -> String {
        let values = self.bound.iter();
        let values = values.map(|(name, value)| format!(" ({name} is {value})"));
        self.pattern.clone() + &values.collect::<String>()
    }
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
        if let (Self::Map(all), Some(Value::Object(values))) = (self, value)
            && all.len() == self.fields().count()
        {
            for (name, field) in self.fields() {
                let dot = if path.is_empty() { "" } else { "." };
                field.compare_at(
                    &format!("{path}{dot}{name}"),
                    values.get(name),
                    bindings,
                    results,
                );
            }
            return;
        }
        let (mut pattern, mut bound) = (self.to_example(bindings).to_string(), Vec::new());
        if let Self::Variable(variable) = self {
            let names = [variable.name.as_str()]
                .into_iter()
                .chain(variable.operands());
            let with_value = |name: &str| Some((name.to_owned(), bindings.get(name)?.to_string()));
            (pattern, bound) = (
                variable.source.to_string(),
                names.filter_map(with_value).collect(),
            );
        }
        let matched = value.and_then(|value| self.first_match(value, bindings));
        results.push(FieldComparison {
            path: path.to_owned(),
            pattern,
            bound,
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
        let matched = self.first_match(value, bindings);
        matched.or_else(|| {
            self.relax_missing_elements(value, bindings)
                .first_match(value, bindings)
        })
    }

    fn relax_missing_elements(&self, value: &Value, bindings: &OwnedBindings) -> Self {
        let has_unbound =
            |part: &Self| part.variables().iter().any(|name| !bindings.contains(name));
        match (self, value) {
            _ if !has_unbound(self) || self.is_match(value, bindings) => self.clone(),
            (Self::Element(item), Value::Array(values)) if item.list_variables().is_empty() => {
                match values
                    .iter()
                    .all(|value| item.is_match(value, &Bindings::default()))
                {
                    true => Self::Literal(value.clone()),
                    false => self.clone(),
                }
            }
            (Self::Map(fields), Value::Object(values)) => {
                let fields = fields.iter().filter_map(|(name, field)| {
                    let field = match values.get(name.fill(bindings).as_str()?) {
                        Some(value) => field.relax_missing_elements(value, bindings),
                        None if name.as_str().is_none()
                            && (!has_unbound(name) || values.is_empty()) =>
                        {
                            return None;
                        }
                        None => field.clone(),
                    };
                    Some((name.clone(), field))
                });
                Self::Map(fields.collect())
            }
            _ => self.clone(),
        }
    }

    /// Returns how specific the pattern is, as the counts `[fixed values, variables with
    /// conditions, all parts]`. If several patterns match a response, the one with the
    /// lexicographically greatest counts wins.
    pub(crate) fn specificity(&self, bindings: &OwnedBindings) -> [usize; 3] {
        let [mut fixed, mut names, mut conditions, mut parts] = [0; 4];
        self.visit(&mut |part| {
            parts += 1;
            match part {
                Self::Literal(_) => fixed += 1,
                Self::Variable(variable) if bindings.contains(&variable.name) => fixed += 1,
                Self::Variable(variable) if variable.has_conditions() => conditions += 1,
                _ => names += part.fields().count(),
            }
        });
        [fixed - names, conditions, parts]
    }
}
