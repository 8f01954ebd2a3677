//! Variables and their conditions: `{n}`, `{n+1}`, `{-n}`, `{n*}`, `{n: 1..5}`, `{_: > n}`.

use std::cmp::Ordering::{self, Equal, Greater, Less};
use std::sync::LazyLock;

use checker::json_integer;
use regex::Regex;
use serde_json::Value;
use smol_str::SmolStr;

use super::bindings::{Bindings, VarName, compare_values};
use super::error::PatternError;

/// The wildcard variable, which matches any value without capturing it.
pub(super) const ANONYMOUS: &str = "_";

/// A variable that stands for an entire JSON value, rather than a part of a string.
#[derive(Debug, Clone)]
pub(crate) struct Variable {
    /// The source text, including the braces.
    pub(super) source: SmolStr,
    pub(crate) name: VarName,
    /// Whether this is a `{name*}` variable, which collects one value per element of the enclosing
    /// list.
    pub(super) is_repeated: bool,
    /// The value in the message is `sign * value + offset`.
    sign: i128,
    offset: i128,
    conditions: Vec<Condition>,
}

#[derive(Debug, Clone)]
enum Condition {
    /// A type predicate, and an example value that satisfies it.
    Type(fn(&Value) -> bool, Value),
    Regex(Regex),
    /// The allowed results of comparing the value with the operand.
    Comparison(&'static [Option<Ordering>], Operand),
}

#[derive(Debug, Clone)]
enum Operand {
    Number(Value),
    Variable(VarName),
}

const AT_LEAST: &[Option<Ordering>] = &[Some(Greater), Some(Equal)];
const AT_MOST: &[Option<Ordering>] = &[Some(Less), Some(Equal)];
const COMPARISONS: [(&str, &[Option<Ordering>]); 5] = [
    (">=", AT_LEAST),
    ("<=", AT_MOST),
    (">", &[Some(Greater)]),
    ("<", &[Some(Less)]),
    ("!=", &[Some(Greater), Some(Less), None]),
];

static VARIABLE_REGEX: LazyLock<Regex> = LazyLock::new(|| {
    let form = r"^\{(-)?([a-z_][a-z0-9_]*)(\*|[+-][0-9]{1,9})?(?::([^{}]*| */.*/ *))?\}$";
    Regex::new(form).expect("the regex is valid")
});

impl PartialEq for Variable {
    fn eq(&self, other: &Self) -> bool {
        self.source == other.source
    }
}

impl Variable {
    /// Parses `text` as a variable. Returns `None` unless the entire string is a single variable.
    ///
    /// # Errors
    ///
    /// Fails if a condition is invalid.
    pub(super) fn parse(text: &str) -> Result<Option<Self>, PatternError> {
        let Some(parts) = text
            .starts_with('{')
            .then(|| VARIABLE_REGEX.captures(text))
            .flatten()
        else {
            return Ok(None);
        };

        let part = |n| parts.get(n).map_or("", |part| part.as_str().trim());
        Ok(Some(Self {
            source: text.into(),
            name: part(2).into(),
            is_repeated: part(3) == "*",
            sign: if part(1) == "-" { -1 } else { 1 },
            offset: part(3).parse().unwrap_or(0),
            conditions: parse_conditions(text, part(4))?,
        }))
    }

    /// Returns whether the variable has no sign or offset.
    pub(super) fn is_plain(&self) -> bool {
        (self.sign, self.offset) == (1, 0)
    }

    /// Returns whether the variable restricts the values that it matches.
    pub(crate) fn has_conditions(&self) -> bool {
        !self.conditions.is_empty()
    }

    /// Applies the sign and offset to produce the value for a message. Returns null if arithmetic
    /// is needed but `value` is not an integer.
    pub(super) fn encode(&self, value: &Value) -> Value {
        if self.is_plain() {
            return value.clone();
        }
        let encoded =
            json_integer(value).and_then(|n| n.checked_mul(self.sign)?.checked_add(self.offset));
        encoded.map_or(Value::Null, Value::from)
    }

    /// Reverses the sign and offset of an integer in a message.
    pub(super) fn decode(&self, value: &Value) -> Option<Value> {
        let number = json_integer(value)?.checked_sub(self.offset)?;
        Some(number.checked_mul(self.sign)?.into())
    }

    /// Returns the variables that this one is compared with.
    pub(super) fn operands(&self) -> impl Iterator<Item = &str> {
        self.conditions
            .iter()
            .filter_map(|condition| match condition {
                Condition::Comparison(_, Operand::Variable(name)) => Some(name.as_str()),
                _ => None,
            })
    }

    /// Returns whether `value` satisfies all conditions. A comparison with an unbound variable
    /// always passes.
    pub(super) fn accepts(&self, value: &Value, bindings: &Bindings<'_>) -> bool {
        self.conditions.iter().all(|condition| match condition {
            Condition::Type(test, _) => test(value),
            Condition::Regex(regex) => value.as_str().is_some_and(|text| regex.is_match(text)),
            Condition::Comparison(orders, operand) => {
                let operand = match operand {
                    Operand::Number(number) => Some(number),
                    Operand::Variable(name) => bindings.get(name),
                };
                operand.is_none_or(|operand| orders.contains(&compare_values(value, operand)))
            }
        })
    }

    /// Returns a value that satisfies the conditions, if one can be derived from them.
    pub(crate) fn example_value(&self) -> Option<Value> {
        let mut candidates =
            self.conditions
                .iter()
                .filter_map(|condition| match condition {
                    Condition::Type(_, value)
                    | Condition::Comparison(_, Operand::Number(value)) => Some(value),
                    _ => None,
                });
        candidates
            .find(|value| self.accepts(value, &Bindings::default()))
            .cloned()
    }
}

/// Parses `text`, which is the part of `variable` after the colon.
fn parse_conditions(variable: &str, text: &str) -> Result<Vec<Condition>, PatternError> {
    if let Some(rest) = text.strip_prefix('/')
        && let Some(regex) = rest.strip_suffix('/')
    {
        let regex = Regex::new(regex).map_err(|error| {
            let message = error.to_string();
            let reason = message.rsplit("error: ").next().unwrap_or_default();
            PatternError::InvalidRegex {
                variable: variable.to_owned(),
                regex: text.to_owned(),
                reason: reason.to_owned(),
            }
        })?;
        return Ok(vec![Condition::Regex(regex)]);
    }

    let mut conditions = Vec::new();
    for part in text.split_terminator(',').map(str::trim) {
        let Some(parsed) = parse_condition(part) else {
            return Err(PatternError::InvalidCondition {
                variable: variable.to_owned(),
                condition: part.to_owned(),
            });
        };
        conditions.extend(parsed);
    }
    Ok(conditions)
}

/// Parses one condition. A range becomes two comparisons.
fn parse_condition(text: &str) -> Option<Vec<Condition>> {
    let parse_comparison = |orders, text: &str| {
        let text = text.trim();
        let is_name =
            !text.is_empty() && text.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
        let operand = match text.parse() {
            Ok(number) => Operand::Number(Value::Number(number)),
            Err(_) => is_name.then_some(Operand::Variable(text.into()))?,
        };
        Some(Condition::Comparison(orders, operand))
    };
    if let Some((low, high)) = text.split_once("..") {
        return Some(vec![
            parse_comparison(AT_LEAST, low)?,
            parse_comparison(AT_MOST, high)?,
        ]);
    }
    Some(vec![match text {
        "any" => Condition::Type(|_| true, 3.into()),
        "int" => Condition::Type(|value| json_integer(value).is_some(), 3.into()),
        "number" => Condition::Type(Value::is_number, 3.into()),
        "text" => Condition::Type(Value::is_string, "a".into()),
        "bool" => Condition::Type(Value::is_boolean, true.into()),
        "list" => Condition::Type(Value::is_array, Value::Array(Vec::new())),
        _ => {
            let mut all = COMPARISONS.iter();
            all.find_map(|(sign, orders)| parse_comparison(orders, text.strip_prefix(sign)?))?
        }
    }])
}
