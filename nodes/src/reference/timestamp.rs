//! Timestamps for last-writer-wins registers, in seconds since the Unix epoch with six decimal
//! places.
//!
//! An `f64` can still distinguish microseconds at this magnitude, so clients may parse timestamps
//! as floats.

use protocol::number;
use serde_json::Number;

const MICROS_PER_SEC: i128 = 1_000_000;

/// Converts nanoseconds since the Unix epoch to a timestamp.
pub(super) fn from_nanos(wall_ns: u64) -> Number {
    from_micros(i128::from(wall_ns) / 1000)
}

/// Returns a timestamp greater than `known`: the wall-clock time if that is greater, and otherwise
/// the successor of `known`. Returns `None` if no greater number can be represented.
pub(super) fn next_after(known: Option<&Number>, wall_ns: u64) -> Option<Number> {
    let now = from_nanos(wall_ns);
    match known {
        Some(known) if number::compare(&now, known).is_le() => successor(known),
        _ => Some(now),
    }
}

/// Returns a number slightly greater than `known`, which must not be negative.
fn successor(known: &Number) -> Option<Number> {
    if let Some(micros) = floor_micros(known.as_str()) {
        return micros.checked_add(1).map(from_micros);
    }

    // The number has an exponent or is too large for `i128`, so try the next two floats.
    let mut float = known.as_f64()?;
    for _ in 0..2 {
        float = float.next_up();
        let next = Number::from_f64(float)?;
        if number::compare(&next, known).is_gt() {
            return Some(next);
        }
    }
    None
}

/// Parses a decimal number of seconds without an exponent into microseconds, rounding down.
fn floor_micros(text: &str) -> Option<i128> {
    let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
    let seconds: i128 = whole.parse().ok()?;
    if !fraction.bytes().all(|byte| byte.is_ascii_digit()) {
        return None;
    }

    // Pad or truncate the fraction to six digits.
    let digits: String = fraction.chars().chain("000000".chars()).take(6).collect();
    let micros: i128 = digits.parse().ok()?;
    seconds.checked_mul(MICROS_PER_SEC)?.checked_add(micros)
}

fn from_micros(micros: i128) -> Number {
    let text = format!("{}.{:06}", micros / MICROS_PER_SEC, micros % MICROS_PER_SEC);
    // The string is always a valid JSON number.
    serde_json::from_str(&text).unwrap_or_else(|_| Number::from(0))
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn next(known: &str) -> Option<String> {
        let known: Number = serde_json::from_str(known).expect("the input is a JSON number");
        let wall_ns = 1_704_067_200_123_456_789;
        next_after(Some(&known), wall_ns).map(|timestamp| timestamp.to_string())
    }

    #[test]
    fn uses_wall_clock_unless_known_timestamp_is_ahead() {
        assert_eq!(next("1.5").as_deref(), Some("1704067200.123456"));
        let same = next("1704067200.123456");
        assert_eq!(same.as_deref(), Some("1704067200.123457"));
        let finer = next("1704067200.1234567");
        assert_eq!(finer.as_deref(), Some("1704067200.123457"));
        assert_eq!(next("9999999999").as_deref(), Some("9999999999.000001"));
    }

    #[test]
    fn number_beyond_f64_range_has_no_successor() {
        assert!(next("1e400").is_none());
        assert!(next("1e300").is_some());
    }

    proptest! {
        #[test]
        fn next_timestamp_is_always_greater(
            whole in 0u64..,
            fraction in "[0-9]{1,20}",
            power in 0u32..40,
        ) {
            for text in [format!("{whole}.{fraction}"), format!("{whole}.{fraction}e{power}")] {
                let known: Number = serde_json::from_str(&text).expect("a number");
                let next = next_after(Some(&known), 0).expect("far from the limit");
                prop_assert!(number::compare(&next, &known).is_gt(), "{} {}", known, next);
            }
        }
    }
}
