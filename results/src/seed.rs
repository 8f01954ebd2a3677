//! Formats seeds for people. Documents always store them in hexadecimal.

use std::sync::OnceLock;

/// If no seed was given, seeds below this are shown in decimal: a person probably chose them.
const MIN_HEXADECIMAL: u64 = 1_000_000;

/// Number of leading digits of a git hash that make up the seed.
const HASH_DIGITS: usize = 16;

static GIVEN: OnceLock<String> = OnceLock::new();

/// Records the argument of `--seed` for this process. Only the first call has an effect.
pub fn set_given(text: &str) {
    GIVEN.get_or_init(|| text.to_owned());
}

/// Returns the argument of `--seed`, to pass it on to a worker process.
#[must_use]
pub fn given() -> Option<String> {
    GIVEN.get().cloned()
}

/// Formats a seed, such as `0x2a` from a document, in the notation that `--seed` was given in.
/// `--seed` accepts the result.
#[must_use]
pub fn display(seed: &impl ToString) -> String {
    display_like(&seed.to_string(), GIVEN.get().map(String::as_str))
}

fn display_like(seed: &str, given: Option<&str>) -> String {
    let hexadecimal = |digits: &str| u64::from_str_radix(digits, 16).ok();
    let Some(number) = seed.strip_prefix("0x").and_then(hexadecimal) else {
        return seed.to_owned();
    };
    let is_decimal = match given {
        None => number < MIN_HEXADECIMAL,
        Some(text) => {
            let is_hash = text.len() == 40;
            let hash = text.get(..HASH_DIGITS).filter(|_| is_hash);
            let digits = text.strip_prefix("0x").or(hash);
            if digits.and_then(hexadecimal) == Some(number) {
                return text.to_owned();
            }
            digits.is_none()
        }
    };
    match is_decimal {
        true => number.to_string(),
        false => seed.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_seed_is_shown_as_it_was_given() {
        let hash = "00000000000000ff00000000000000000000dead";
        for (seed, given) in [
            ("0x7", "7"),
            ("0x7", "0x7"),
            ("0x2a", "0x2A"),
            ("0xffffffff", "4294967295"),
            ("0xff", hash),
        ] {
            assert_eq!(display_like(seed, Some(given)), given);
        }
    }

    #[test]
    fn later_seeds_of_a_series_keep_the_notation() {
        assert_eq!(display_like("0xa", Some("9")), "10");
        assert_eq!(display_like("0xa", Some("0x9")), "0xa");
    }

    #[test]
    fn without_a_given_seed_only_small_seeds_are_decimal() {
        assert_eq!(display_like("0x2a", None), "42");
        assert_eq!(display_like("0x11a6fde3", None), "0x11a6fde3");
        assert_eq!(display_like("", None), "");
    }
}
