//! What an answer tells, and where it differs from a pattern.

use serde_json::Value;

use super::bindings::{Bindings, Known};
use super::syntax::Pattern;

/// A field of a pattern that is no object, and what stands in its place.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Field {
    /// `body.value`; empty for the whole value.
    pub(crate) path: String,
    pub(crate) expected: String,
    pub(crate) got: Option<String>,
    pub(crate) fits: bool,
}

impl Pattern {
    /// Compares a value field by field.
    pub(crate) fn compare(&self, value: &Value, known: &Known) -> Vec<Field> {
        let mut found = Vec::new();
        self.compare_at("", Some(value), &mut known.clone(), &mut found);
        found
    }

    fn compare_at(
        &self,
        path: &str,
        value: Option<&Value>,
        known: &mut Known,
        found: &mut Vec<Field>,
    ) {
        if let (Self::Map(all), Some(Value::Object(values))) = (self, value)
            && all.len() == self.fields().count()
        {
            for (name, field) in self.fields() {
                let dot = if path.is_empty() { "" } else { "." };
                field.compare_at(
                    &format!("{path}{dot}{name}"),
                    values.get(name),
                    known,
                    found,
                );
            }
            return;
        }
        let mut expected = self.example(known).to_string();
        if let Self::Variable(variable) = self {
            let names = [variable.name].into_iter().chain(variable.operands());
            let values =
                names.filter_map(|name| Some(format!(" ({name} is {})", known.get(name)?)));
            expected = variable.written.to_owned() + &values.collect::<String>();
        }
        let told = value.and_then(|value| self.first_match(value, known));
        found.push(Field {
            path: path.to_owned(),
            expected,
            got: value.map(Value::to_string),
            fits: told.is_some(),
        });
        if let Some(told) = told {
            *known = told;
        }
    }

    /// The bindings that an answer gives. A list or a map may lack the element that was asked for,
    /// if its other elements have the right shape: then the variables in it stay unbound.
    pub(crate) fn understand(&self, value: &Value, known: &Known) -> Option<Known> {
        let told = self.first_match(value, known);
        told.or_else(|| self.without_absent(value, known).first_match(value, known))
    }

    fn without_absent(&self, value: &Value, known: &Known) -> Self {
        let asks = |part: &Self| part.variables().iter().any(|name| !known.has(name));
        match (self, value) {
            _ if !asks(self) || self.fits(value, known) => self.clone(),
            (Self::Element(item), Value::Array(values)) if item.lists().is_empty() => {
                match values
                    .iter()
                    .all(|value| item.fits(value, &Bindings::default()))
                {
                    true => Self::Is(value.clone()),
                    false => self.clone(),
                }
            }
            (Self::Map(fields), Value::Object(values)) => {
                let fields = fields.iter().filter_map(|(name, field)| {
                    let field = match values.get(name.fill(known).as_str()?) {
                        Some(value) => field.without_absent(value, known),
                        None if name.as_str().is_none() && (!asks(name) || values.is_empty()) => {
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

    /// How much it demands: its numbers of fixed values, of conditions, and of parts. Of several
    /// patterns that match an answer, the most demanding one counts.
    pub(crate) fn weight(&self, known: &Known) -> [usize; 3] {
        let [mut fixed, mut names, mut conditions, mut parts] = [0; 4];
        self.visit(&mut |part| {
            parts += 1;
            match part {
                Self::Is(_) => fixed += 1,
                Self::Variable(variable) if known.has(variable.name) => fixed += 1,
                Self::Variable(variable) if variable.has_conditions() => conditions += 1,
                _ => names += part.fields().count(),
            }
        });
        [fixed - names, conditions, parts]
    }
}
