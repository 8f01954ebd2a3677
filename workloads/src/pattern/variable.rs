//! Variables and their conditions: `{n}`, `{n+1}`, `{-n}`, `{n*}`, `{n: 1..5}`, `{_: > n}`.

use std::cmp::Ordering::{self, Equal, Greater, Less};
use std::sync::LazyLock;

use checker::integer;
use regex::Regex;
use serde_json::Value;

use super::bindings::{Bindings, Name, order};

/// The variable that matches any value and remembers none.
pub(super) const ANONYMOUS: &str = "_";

/// A variable that is a whole value.
#[derive(Debug, Clone)]
pub(crate) struct Variable {
    /// As it is written, with its braces.
    pub(super) written: &'static str,
    pub(crate) name: Name,
    /// Whether it binds the list of its values in all elements of the list around it.
    pub(super) is_each: bool,
    /// The message has `sign * value + offset`.
    sign: i128,
    offset: i128,
    conditions: Vec<Condition>,
}

#[derive(Debug, Clone)]
enum Condition {
    /// A test of the type, and a value that passes it.
    Type(fn(&Value) -> bool, Value),
    Matches(Regex),
    /// The orders that the value may have in relation to the operand.
    Compares(&'static [Option<Ordering>], Operand),
}

#[derive(Debug, Clone)]
enum Operand {
    Number(Value),
    Variable(Name),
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

static WHOLE: LazyLock<Regex> = LazyLock::new(|| {
    let form = r"^\{(-)?([a-z_][a-z0-9_]*)(\*|[+-][0-9]{1,9})?(?::([^{}]*| */.*/ *))?\}$";
    Regex::new(form).expect("a regular expression")
});

impl PartialEq for Variable {
    fn eq(&self, other: &Self) -> bool {
        self.written == other.written
    }
}

impl Variable {
    /// The variable that a whole text is, if it is one.
    ///
    /// # Errors
    /// What is wrong with its conditions.
    pub(super) fn parse(text: &str) -> Result<Option<Self>, String> {
        let Some(parts) = text
            .starts_with('{')
            .then(|| WHOLE.captures(text))
            .flatten()
        else {
            return Ok(None);
        };
        let written: &'static str = text.to_owned().leak();
        let part = |n| parts.get(n).map_or("", |part| written[part.range()].trim());
        Ok(Some(Self {
            written,
            name: part(2),
            is_each: part(3) == "*",
            sign: if part(1) == "-" { -1 } else { 1 },
            offset: part(3).parse().unwrap_or(0),
            conditions: conditions(part(4)).map_err(|error| format!("in \"{text}\", {error}"))?,
        }))
    }

    /// Whether the message has the value itself.
    pub(super) fn is_plain(&self) -> bool {
        (self.sign, self.offset) == (1, 0)
    }

    pub(crate) fn has_conditions(&self) -> bool {
        !self.conditions.is_empty()
    }

    /// What stands in a message for a value; null if arithmetic meets no integer.
    pub(super) fn encode(&self, value: &Value) -> Value {
        if self.is_plain() {
            return value.clone();
        }
        let encoded =
            integer(value).and_then(|n| n.checked_mul(self.sign)?.checked_add(self.offset));
        encoded.map_or(Value::Null, Value::from)
    }

    /// The value for which a number stands in a message.
    pub(super) fn decode(&self, value: &Value) -> Option<Value> {
        let number = integer(value)?.checked_sub(self.offset)?;
        Some(number.checked_mul(self.sign)?.into())
    }

    /// The variables that it is compared with.
    pub(super) fn operands(&self) -> impl Iterator<Item = Name> {
        self.conditions
            .iter()
            .filter_map(|condition| match condition {
                Condition::Compares(_, Operand::Variable(name)) => Some(*name),
                _ => None,
            })
    }

    /// Whether a value meets all conditions. An unbound operand excludes nothing.
    pub(super) fn allows(&self, value: &Value, known: &Bindings<'_>) -> bool {
        self.conditions.iter().all(|condition| match condition {
            Condition::Type(test, _) => test(value),
            Condition::Matches(regex) => value.as_str().is_some_and(|text| regex.is_match(text)),
            Condition::Compares(orders, operand) => {
                let operand = match operand {
                    Operand::Number(number) => Some(number),
                    Operand::Variable(name) => known.get(name),
                };
                operand.is_none_or(|operand| orders.contains(&order(value, operand)))
            }
        })
    }

    /// A value that it allows, where its conditions name one.
    pub(crate) fn sample(&self) -> Option<Value> {
        let mut named = self
            .conditions
            .iter()
            .filter_map(|condition| match condition {
                Condition::Type(_, value) | Condition::Compares(_, Operand::Number(value)) => {
                    Some(value)
                }
                _ => None,
            });
        named
            .find(|value| self.allows(value, &Bindings::default()))
            .cloned()
    }
}

fn conditions(text: &'static str) -> Result<Vec<Condition>, String> {
    if let Some(regex) = text
        .strip_prefix('/')
        .and_then(|rest| rest.strip_suffix('/'))
    {
        let regex = Regex::new(regex).map_err(|error| {
            let error = error.to_string();
            let why = error.rsplit("error: ").next().unwrap_or_default();
            format!("invalid regular expression {text}: {why}")
        })?;
        return Ok(vec![Condition::Matches(regex)]);
    }
    let mut all = Vec::new();
    for part in text.split_terminator(',').map(str::trim) {
        all.extend(condition(part).ok_or_else(|| {
            format!(
                "invalid condition `{part}`: expected 1..5, > 0, >= other, != other, /regex/, or \
                 one of any, int, number, text, bool, list"
            )
        })?);
    }
    Ok(all)
}

/// One condition; a range is two.
fn condition(text: &'static str) -> Option<Vec<Condition>> {
    let compares = |orders, text: &'static str| {
        let text = text.trim();
        let is_name =
            !text.is_empty() && text.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
        let operand = match text.parse() {
            Ok(number) => Operand::Number(Value::Number(number)),
            Err(_) => is_name.then_some(Operand::Variable(text))?,
        };
        Some(Condition::Compares(orders, operand))
    };
    if let Some((low, high)) = text.split_once("..") {
        return Some(vec![compares(AT_LEAST, low)?, compares(AT_MOST, high)?]);
    }
    Some(vec![match text {
        "any" => Condition::Type(|_| true, 3.into()),
        "int" => Condition::Type(|value| integer(value).is_some(), 3.into()),
        "number" => Condition::Type(Value::is_number, 3.into()),
        "text" => Condition::Type(Value::is_string, "a".into()),
        "bool" => Condition::Type(Value::is_boolean, true.into()),
        "list" => Condition::Type(Value::is_array, Value::Array(Vec::new())),
        _ => {
            let mut all = COMPARISONS.iter();
            all.find_map(|(sign, orders)| compares(orders, text.strip_prefix(sign)?))?
        }
    }])
}
