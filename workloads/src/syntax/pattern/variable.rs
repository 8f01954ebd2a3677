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
    /// A type predicate, an example value that satisfies it, and a noun for such values.
    Type(fn(&Value) -> bool, Value, &'static str),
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
        if !text.starts_with('{') {
            return Ok(None);
        }
        let Some(captures) = VARIABLE_REGEX.captures(text) else {
            return Ok(None);
        };

        let group = |index| captures.get(index).map_or("", |part| part.as_str().trim());
        let sign = group(1);
        let name = group(2);
        let suffix = group(3);
        let conditions = group(4);
        Ok(Some(Self {
            source: text.into(),
            name: name.into(),
            is_repeated: suffix == "*",
            sign: if sign == "-" { -1 } else { 1 },
            offset: suffix.parse().unwrap_or(0),
            conditions: parse_conditions(text, conditions)?,
        }))
    }

    /// Returns whether the variable has no sign or offset.
    pub(super) fn is_plain(&self) -> bool {
        self.sign == 1 && self.offset == 0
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
        json_integer(value)
            .and_then(|number| number.checked_mul(self.sign))
            .and_then(|number| number.checked_add(self.offset))
            .map_or(Value::Null, Value::from)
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
            Condition::Type(test, ..) => test(value),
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

    /// Returns the bound value as JSON, or else the conditions in words.
    pub(super) fn describe(&self, bindings: &Bindings<'_>) -> String {
        if let Some(value) = bindings.get(&self.name) {
            return self.encode(value).to_string();
        }

        let mut noun = if self.has_conditions() {
            "a value"
        } else {
            "any value"
        };
        let mut limits = Vec::new();
        for condition in &self.conditions {
            match condition {
                Condition::Type(_, _, type_noun) => noun = type_noun,
                Condition::Regex(regex) => return format!("a string that matches /{regex}/"),
                Condition::Comparison(orders, operand) => {
                    limits.push(describe_comparison(orders, operand, bindings));
                }
            }
        }
        if limits.is_empty() {
            return noun.to_owned();
        }
        format!("{noun} that is {}", limits.join(" and "))
    }

    /// Returns a value that satisfies the conditions, if one can be derived from them.
    pub(crate) fn example_value(&self) -> Option<Value> {
        for condition in &self.conditions {
            let candidate = match condition {
                Condition::Type(_, example, _) => example,
                Condition::Comparison(_, Operand::Number(limit)) => limit,
                _ => continue,
            };
            if self.accepts(candidate, &Bindings::default()) {
                return Some(candidate.clone());
            }
        }
        None
    }
}

fn describe_comparison(
    orders: &[Option<Ordering>],
    operand: &Operand,
    bindings: &Bindings<'_>,
) -> String {
    let relation = match orders {
        AT_LEAST => "at least",
        AT_MOST => "at most",
        [Some(Greater)] => "greater than",
        [Some(Less)] => "less than",
        _ => "not",
    };
    match operand {
        Operand::Number(number) => format!("{relation} {number}"),
        Operand::Variable(name) => match bindings.get(name) {
            Some(value) => format!("{relation} {value}"),
            None => format!("{relation} {name}"),
        },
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
    if let Some((low, high)) = text.split_once("..") {
        let at_least = Condition::Comparison(AT_LEAST, parse_operand(low)?);
        let at_most = Condition::Comparison(AT_MOST, parse_operand(high)?);
        return Some(vec![at_least, at_most]);
    }

    let condition = match text {
        "any" => Condition::Type(|_| true, 3.into(), "any value"),
        "int" => Condition::Type(
            |value| json_integer(value).is_some(),
            3.into(),
            "an integer",
        ),
        "number" => Condition::Type(Value::is_number, 3.into(), "a number"),
        "text" => Condition::Type(Value::is_string, "a".into(), "a string"),
        "bool" => Condition::Type(Value::is_boolean, true.into(), "true or false"),
        "list" => Condition::Type(Value::is_array, Value::Array(Vec::new()), "a list"),
        _ => parse_comparison(text)?,
    };
    Some(vec![condition])
}

/// Parses an operator with its operand, such as `>= n`.
fn parse_comparison(text: &str) -> Option<Condition> {
    for (operator, orders) in COMPARISONS {
        if let Some(rest) = text.strip_prefix(operator)
            && let Some(operand) = parse_operand(rest)
        {
            return Some(Condition::Comparison(orders, operand));
        }
    }
    None
}

/// Parses a number or the name of a variable.
fn parse_operand(text: &str) -> Option<Operand> {
    let text = text.trim();
    if let Ok(number) = text.parse() {
        return Some(Operand::Number(Value::Number(number)));
    }

    let is_name = !text.is_empty() && text.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
    is_name.then(|| Operand::Variable(text.into()))
}
