//! Formats seeds for display. Documents always store them in hexadecimal.

use std::sync::OnceLock;

/// Without `--seed`, seeds below this value are shown in decimal, because a person probably chose
/// them.
const MIN_HEX_SEED: u64 = 1_000_000;

/// Number of leading hex digits that make up the seed when `--seed` is a git commit hash.
const HASH_DIGITS: usize = 16;

static CLI_ARG: OnceLock<String> = OnceLock::new();

/// Records the argument of `--seed` for this process. Only the first call has an effect.
pub fn set_cli_arg(text: &str) {
    CLI_ARG.get_or_init(|| text.to_owned());
}

/// Returns the argument of `--seed`, so that it can be passed on to a worker process.
#[must_use]
pub fn cli_arg() -> Option<String> {
    CLI_ARG.get().cloned()
}

/// Formats a seed, such as `0x2a` from a document, in the same notation as the `--seed` argument.
/// The result is a valid `--seed` argument.
#[must_use]
pub fn display(seed: &impl ToString) -> String {
    display_like(&seed.to_string(), CLI_ARG.get().map(String::as_str))
}

fn display_like(seed: &str, cli_arg: Option<&str>) -> String {
    let Some(number) = seed.strip_prefix("0x").and_then(parse_hex) else {
        return seed.to_owned();
    };

    match cli_arg {
        None if number < MIN_HEX_SEED => number.to_string(),
        None => seed.to_owned(),
        Some(argument) => match hex_digits(argument) {
            Some(digits) if parse_hex(digits) == Some(number) => argument.to_owned(),
            Some(_) => seed.to_owned(),
            None => number.to_string(),
        },
    }
}

/// Returns the hex digits of the seed in a `--seed` argument, or `None` if it is decimal.
fn hex_digits(argument: &str) -> Option<&str> {
    const COMMIT_HASH_LENGTH: usize = 40;

    if let Some(digits) = argument.strip_prefix("0x") {
        Some(digits)
    } else if argument.len() == COMMIT_HASH_LENGTH {
        argument.get(..HASH_DIGITS)
    } else {
        None
    }
}

fn parse_hex(digits: &str) -> Option<u64> {
    u64::from_str_radix(digits, 16).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn seed_from_cli_is_shown_verbatim() {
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
    fn small_seeds_default_to_decimal() {
        assert_eq!(display_like("0x2a", None), "42");
        assert_eq!(display_like("0x11a6fde3", None), "0x11a6fde3");
        assert_eq!(display_like("", None), "");
    }
}
