//! Exact comparison of JSON numbers, regardless of notation or magnitude.
//!
//! JSON numbers are stored as strings (serde_json's `arbitrary_precision`), so that a timestamp or
//! a 128-bit ID passes through unchanged. Comparing those strings would be wrong, because `1`,
//! `1.0` and `1e0` are the same number.

use std::cmp::Ordering;

use serde_json::{Map, Number, Value};

/// Compares two numbers exactly by value, in time linear in the number of digits.
#[must_use]
pub fn compare(left: &Number, right: &Number) -> Ordering {
    if let Some(left) = left.as_i128()
        && let Some(right) = right.as_i128()
    {
        return left.cmp(&right);
    }
    Decimal::parse(left.as_str()).compare(&Decimal::parse(right.as_str()))
}

/// Converts a JSON number to `u64` if it is a non-negative integer in any notation, such as `3`,
/// `3.0` or `3e0`.
#[must_use]
pub fn to_u64(value: &Value) -> Option<u64> {
    let number = value.as_number()?;
    number
        .as_u64()
        .or_else(|| Decimal::parse(number.as_str()).to_u64())
}

/// Like [`to_u64`], for an integer that may be negative.
#[must_use]
pub fn to_i64(value: &Value) -> Option<i64> {
    let number = value.as_number()?;
    number.as_i64().or_else(|| {
        let mut decimal = Decimal::parse(number.as_str());
        let is_negative = std::mem::take(&mut decimal.negative);
        let magnitude = i64::try_from(decimal.to_u64()?).ok()?;
        Some(if is_negative { -magnitude } else { magnitude })
    })
}

/// Returns `true` if `value` is a number written with a decimal point or an exponent, such as
/// `3.0`.
#[must_use]
pub fn is_float(value: &Value) -> bool {
    value
        .as_number()
        .is_some_and(|number| number.as_str().contains(['.', 'e', 'E']))
}

/// Returns `true` if two JSON values are deeply equal. Numbers are compared by value, and the order
/// of object fields is ignored.
#[must_use]
pub fn json_eq(left: &Value, right: &Value) -> bool {
    match (left, right) {
        (Value::Number(left), Value::Number(right)) => compare(left, right).is_eq(),
        (Value::Array(left), Value::Array(right)) => arrays_eq(left, right),
        (Value::Object(left), Value::Object(right)) => objects_eq(left, right),
        _ => left == right,
    }
}

/// Compares two arrays item by item with [`json_eq`].
fn arrays_eq(left: &[Value], right: &[Value]) -> bool {
    if left.len() != right.len() {
        return false;
    }
    left.iter()
        .zip(right)
        .all(|(item, other)| json_eq(item, other))
}

/// Compares two objects field by field with [`json_eq`].
fn objects_eq(left: &Map<String, Value>, right: &Map<String, Value>) -> bool {
    if left.len() != right.len() {
        return false;
    }
    left.iter()
        .all(|(key, value)| right.get(key).is_some_and(|other| json_eq(value, other)))
}

/// A normalized decimal number with the magnitude `0.digits * 10^exponent`. `digits` has no leading
/// or trailing zeros, and is empty for zero.
struct Decimal {
    negative: bool,
    digits: Vec<u8>,
    exponent: i64,
}

impl Decimal {
    /// The only representation of zero, which has no sign.
    const ZERO: Self = Self {
        negative: false,
        digits: Vec::new(),
        exponent: 0,
    };

    fn parse(text: &str) -> Self {
        let negative = text.starts_with('-');
        let magnitude = text.strip_prefix('-').unwrap_or(text);
        let (mantissa, power) = match magnitude.split_once(['e', 'E']) {
            Some((mantissa, power)) => (mantissa, parse_exponent(power)),
            None => (magnitude, 0),
        };
        let (integer, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));

        let mut digits: Vec<u8> = integer.bytes().chain(fraction.bytes()).collect();
        let leading_zeros = digits.iter().take_while(|digit| **digit == b'0').count();
        digits.drain(..leading_zeros);
        while digits.last() == Some(&b'0') {
            digits.pop();
        }
        if digits.is_empty() {
            return Self::ZERO;
        }

        let exponent = power
            .saturating_add(integer.len() as i64)
            .saturating_sub(leading_zeros as i64);
        Self {
            negative,
            digits,
            exponent,
        }
    }

    /// Returns whether the number is zero.
    fn is_zero(&self) -> bool {
        self.digits.is_empty()
    }

    fn to_u64(&self) -> Option<u64> {
        if self.negative {
            return None;
        }

        // This is negative if the number has a fractional part.
        let trailing_zeros = self.exponent.checked_sub(self.digits.len() as i64)?;
        let power = u32::try_from(trailing_zeros).ok()?;
        let scale = 10u64.checked_pow(power)?;

        let mut significand: u64 = 0;
        for digit in &self.digits {
            let digit_value = u64::from(digit - b'0');
            significand = significand.checked_mul(10)?.checked_add(digit_value)?;
        }
        significand.checked_mul(scale)
    }

    fn compare(&self, other: &Self) -> Ordering {
        match (self.negative, other.negative) {
            (false, true) => Ordering::Greater,
            (true, false) => Ordering::Less,
            (false, false) => self.compare_magnitude(other),
            (true, true) => other.compare_magnitude(self),
        }
    }

    fn compare_magnitude(&self, other: &Self) -> Ordering {
        match (self.is_zero(), other.is_zero()) {
            (true, true) => return Ordering::Equal,
            (true, false) => return Ordering::Less,
            (false, true) => return Ordering::Greater,
            (false, false) => {}
        }

        // With equal exponents and no trailing zeros, lexicographic order is numeric order.
        self.exponent
            .cmp(&other.exponent)
            .then_with(|| self.digits.cmp(&other.digits))
    }
}

/// Parses an exponent, which saturates if it overflows `i64`. Such numbers do not occur in
/// practice.
fn parse_exponent(text: &str) -> i64 {
    let limit = if text.starts_with('-') {
        i64::MIN / 2
    } else {
        i64::MAX / 2
    };
    text.parse().unwrap_or(limit)
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn number(text: &str) -> Number {
        serde_json::from_str(text).expect("valid JSON number")
    }

    fn order(a: &str, b: &str) -> Ordering {
        compare(&number(a), &number(b))
    }

    #[test]
    fn equal_across_notations() {
        for (a, b) in [
            ("1", "1.0"),
            ("100", "1e2"),
            ("0", "-0.0"),
            ("1.50", "15e-1"),
        ] {
            assert_eq!(order(a, b), Ordering::Equal, "{a} {b}");
        }
    }

    #[test]
    fn exact_beyond_f64_precision() {
        assert_eq!(
            order("9007199254740993", "9007199254740992.0"),
            Ordering::Greater
        );
        let huge = "340282366920938463463374607431768211456";
        assert_eq!(
            order(huge, "340282366920938463463374607431768211457"),
            Ordering::Less
        );
        assert_eq!(
            order("1704067200.123", "1704067200.1230001"),
            Ordering::Less
        );
    }

    #[test]
    fn to_u64_accepts_any_integer_notation() {
        let parse_u64 = |text: &str| to_u64(&serde_json::from_str(text).expect("valid JSON"));
        assert_eq!(parse_u64("3"), Some(3));
        assert_eq!(parse_u64("3.0"), Some(3));
        assert_eq!(parse_u64("2e2"), Some(200));
        assert_eq!(parse_u64("9007199254740993.0"), Some(9_007_199_254_740_993));
        for text in ["3.5", "-1", "\"3\"", "null", "1e99"] {
            assert_eq!(parse_u64(text), None, "{text}");
        }
    }

    #[test]
    fn json_eq_is_deep() {
        let a: Value = serde_json::from_str(r#"{"a":[1,{"b":2.0}],"c":null}"#).expect("valid JSON");
        let b: Value = serde_json::from_str(r#"{"c":null,"a":[1.0,{"b":2}]}"#).expect("valid JSON");
        assert!(json_eq(&a, &b));
        assert!(!json_eq(&a, &Value::Null));
    }

    proptest! {
        #[test]
        fn agrees_with_integers(a: i64, b: i64) {
            prop_assert_eq!(order(&a.to_string(), &b.to_string()), a.cmp(&b));
            let decimals = order(&format!("{a}.0"), &format!("{b}e0"));
            prop_assert_eq!(decimals, a.cmp(&b));
        }

        #[test]
        fn agrees_with_floats(a in -1e9..1e9f64, b in -1e9..1e9f64) {
            let ordering = order(&format!("{a}"), &format!("{b}"));
            prop_assert_eq!(Some(ordering), a.partial_cmp(&b));
        }
    }
}
