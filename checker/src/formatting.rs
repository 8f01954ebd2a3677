//! Helpers for formatting lists and counts in messages, and for sorting names.

use std::cmp::Ordering;

/// Joins items into an English list: "a", "a and b", or "a, b and c".
#[must_use]
pub fn format_list(items: &[String]) -> String {
    match items {
        [] => String::new(),
        [only] => only.clone(),
        [most @ .., last] => format!("{} and {last}", most.join(", ")),
    }
}

/// Formats a number of occurrences: "once", "twice", or "3 times".
#[must_use]
pub(crate) fn format_times(count: usize) -> String {
    match count {
        1 => "once".to_owned(),
        2 => "twice".to_owned(),
        _ => format!("{count} times"),
    }
}

/// Formats a count with a noun that has a regular plural: "1 operation", "2 operations".
#[must_use]
pub(crate) fn pluralize(count: usize, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}

/// Compares names by length and then lexicographically, so that `n2` sorts before `n10`.
#[must_use]
pub(crate) fn natural_cmp(a: &str, b: &str) -> Ordering {
    a.len().cmp(&b.len()).then_with(|| a.cmp(b))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn formats_english_lists() {
        let list = |items: &[&str]| {
            let items: Vec<String> = items.iter().map(|s| (*s).to_owned()).collect();
            format_list(&items)
        };
        assert_eq!(list(&["a"]), "a");
        assert_eq!(list(&["a", "b"]), "a and b");
        assert_eq!(list(&["a", "b", "c"]), "a, b and c");
    }

    #[test]
    fn only_one_is_singular() {
        assert_eq!(
            [0, 1, 2].map(|n| pluralize(n, "add")),
            ["0 adds", "1 add", "2 adds"]
        );
    }

    #[test]
    fn sorts_n2_before_n10() {
        assert_eq!(natural_cmp("n2", "n10"), Ordering::Less);
        assert_eq!(natural_cmp("n2", "n1"), Ordering::Greater);
    }
}
