//! Canonical JSON serialization, in which equal values produce equal strings.
//!
//! Numbers are compared by value, whatever their notation and size: `120`, `120.0` and `12e1` all
//! become `120`. Fields of objects are sorted.

use std::fmt::Write;

use serde_json::Value;

/// Serializes a JSON value in canonical form. Two values produce the same string exactly when they
/// are equal.
#[must_use]
pub fn canonical_json(value: &Value) -> String {
    let mut text = String::new();
    write_value(&mut text, value);
    text
}

/// Returns the value of a JSON number that is an integer in any notation, such as `3`, `3.0` or
/// `3e0`. Returns `None` for any other value, or if the integer does not fit in an `i128`.
#[must_use]
pub fn json_integer(value: &Value) -> Option<i128> {
    let number = value.as_number()?;
    if let Some(plain) = number.as_i128() {
        return Some(plain);
    }
    let Decimal {
        negative,
        digits,
        power,
    } = Decimal::parse(&number.to_string());
    let zeros = usize::try_from(power).ok().filter(|zeros| *zeros <= 38)?;
    let magnitude: i128 = format!("{digits}{:0<zeros$}", "").parse().ok()?;
    Some(if negative { -magnitude } else { magnitude })
}

/// Returns the canonical form of a JSON number literal.
pub(super) fn canonical_number(json: &str) -> String {
    let mut text = String::new();
    Decimal::parse(json).write(&mut text);
    text
}

fn write_value(text: &mut String, value: &Value) {
    match value {
        Value::Number(number) => Decimal::parse(&number.to_string()).write(text),
        Value::Array(items) => write_list(text, "[]", items.iter(), write_value),
        Value::Object(fields) => {
            let mut fields: Vec<(&String, &Value)> = fields.iter().collect();
            fields.sort_unstable_by_key(|(name, _)| *name);
            write_list(text, "{}", fields.into_iter(), |text, (name, value)| {
                write_scalar(text, &Value::from(name.as_str()));
                text.push(':');
                write_value(text, value);
            });
        }
        Value::Null | Value::Bool(_) | Value::String(_) => write_scalar(text, value),
    }
}

fn write_list<T>(
    text: &mut String,
    brackets: &str,
    items: impl Iterator<Item = T>,
    write_item: impl Fn(&mut String, T),
) {
    let (open, close) = brackets.split_at(1);
    text.push_str(open);
    for (n, item) in items.enumerate() {
        if n > 0 {
            text.push(',');
        }
        write_item(text, item);
    }
    text.push_str(close);
}

fn write_scalar(text: &mut String, value: &Value) {
    // Writing into a string cannot fail.
    let _ = write!(text, "{value}");
}

/// The longest run of zeros that is written without an exponent.
const ZEROS: &str = "000000000000000000";

/// A decimal number as `digits` times ten to the `power`. `digits` has no leading or trailing
/// zeros, except that zero itself is `0`.
struct Decimal {
    negative: bool,
    digits: String,
    power: i64,
}

impl Decimal {
    fn parse(text: &str) -> Self {
        let (negative, text) = match text.strip_prefix('-') {
            Some(rest) => (true, rest),
            None => (false, text),
        };
        let (mantissa, exponent) = text.split_once(['e', 'E']).unwrap_or((text, "0"));
        let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
        let all = [whole, fraction].concat();
        let significant = all.trim_end_matches('0');
        let digits = significant.trim_start_matches('0');
        if digits.is_empty() {
            return Self {
                negative: false,
                digits: "0".to_owned(),
                power: 0,
            };
        }
        let zeros = all.len() - significant.len();
        Self {
            negative,
            digits: digits.to_owned(),
            power: parse_exponent(exponent)
                .saturating_sub(fraction.len() as i64)
                .saturating_add(zeros as i64),
        }
    }

    /// Writes the number in plain decimal notation, or with an exponent if that avoids a long run
    /// of zeros.
    fn write(&self, text: &mut String) {
        text.push_str(if self.negative { "-" } else { "" });
        let digits = self.digits.as_str();
        let before_point = self.power.saturating_add(digits.len() as i64);
        match (self.power, usize::try_from(before_point)) {
            (0, _) => text.push_str(digits),
            (1.., Ok(length)) if length - digits.len() <= ZEROS.len() => {
                text.push_str(digits);
                text.push_str(&ZEROS[..length - digits.len()]);
            }
            (..0, Ok(point @ 1..)) => {
                let (whole, fraction) = digits.split_at(point);
                text.extend([whole, ".", fraction]);
            }
            (..0, _) if before_point >= -(ZEROS.len() as i64) => {
                let missing = before_point.unsigned_abs() as usize;
                text.extend(["0.", &ZEROS[..missing], digits]);
            }
            (power, _) => {
                // Writing into a string cannot fail.
                let _ = write!(text, "{digits}e{power}");
            }
        }
    }
}

/// Parses an exponent, saturating at the bounds of `i64`.
fn parse_exponent(text: &str) -> i64 {
    let limit = if text.starts_with('-') {
        i64::MIN
    } else {
        i64::MAX
    };
    text.parse().unwrap_or(limit)
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn parse_json(text: &str) -> Value {
        serde_json::from_str(text).expect("the test input is valid JSON")
    }

    #[test]
    fn equal_values_serialize_identically() {
        for (text, expected) in [
            ("120", "120"),
            ("120.0", "120"),
            ("1.2E+2", "120"),
            ("-0.0", "0"),
            ("0.050", "0.05"),
            ("-15e-1", "-1.5"),
            ("0.5", "0.5"),
            ("1e18", "1000000000000000000"),
            ("1e19", "1e19"),
            ("12e-20", "0.00000000000000000012"),
            ("12e-21", "12e-21"),
            ("1e-99999999999999999999", "1e-9223372036854775808"),
            ("10e99999999999999999999", "1e9223372036854775807"),
            ("9007199254740993", "9007199254740993"),
            (
                r#"{"b":[1.0,null],"a":"\u0041"}"#,
                r#"{"a":"A","b":[1,null]}"#,
            ),
        ] {
            assert_eq!(canonical_json(&parse_json(text)), expected, "{text}");
        }
    }

    #[test]
    fn parses_integers_in_any_notation() {
        for (text, expected) in [
            ("3", Some(3)),
            ("3.0", Some(3)),
            ("-2e2", Some(-200)),
            ("0e99", Some(0)),
            ("9007199254740993.0", Some(9_007_199_254_740_993)),
            ("3.5", None),
            ("1e99", None),
            ("\"3\"", None),
            ("null", None),
        ] {
            assert_eq!(json_integer(&parse_json(text)), expected, "{text}");
        }
    }

    proptest! {
        #[test]
        fn integers_with_zero_fraction_round_trip(n: i64, zeros in 0usize..4) {
            let text = format!("{n}.{:0<zeros$}0", "");
            prop_assert_eq!(json_integer(&parse_json(&text)), Some(i128::from(n)));
            prop_assert_eq!(canonical_json(&parse_json(&text)), canonical_json(&n.into()));
        }
    }
}
