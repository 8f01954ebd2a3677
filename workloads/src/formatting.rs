//! Helpers for user-visible text.

use std::fmt::Display;

/// Formats a count with a regular noun: "1 read", "2 reads".
pub(crate) fn pluralize(count: impl Display, noun: &str) -> String {
    let count = count.to_string();
    format!("{count} {noun}{}", if count == "1" { "" } else { "s" })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_one_is_singular() {
        let texts = [0, 1, 11].map(|count| pluralize(count, "read"));
        assert_eq!(texts, ["0 reads", "1 read", "11 reads"]);
    }
}
