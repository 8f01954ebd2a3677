//! Helpers for sentences.

use std::cmp::Ordering;

/// "a", "a and b", "a, b and c".
#[must_use]
pub fn listed(items: &[String]) -> String {
    match items {
        [] => String::new(),
        [only] => only.clone(),
        [most @ .., last] => format!("{} and {last}", most.join(", ")),
    }
}

/// "once", "twice", "3 times".
#[must_use]
pub(crate) fn often(count: usize) -> String {
    match count {
        1 => "once".to_owned(),
        2 => "twice".to_owned(),
        _ => format!("{count} times"),
    }
}

/// "1 operation", "2 operations", for nouns with a regular plural.
#[must_use]
pub(crate) fn counted(count: usize, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}

/// Natural order of names: `n2` before `n10`.
#[must_use]
pub(crate) fn natural_order(a: &str, b: &str) -> Ordering {
    a.len().cmp(&b.len()).then_with(|| a.cmp(b))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lists_read_as_sentences() {
        let list = |items: &[&str]| {
            let items: Vec<String> = items.iter().map(|s| (*s).to_owned()).collect();
            listed(&items)
        };
        assert_eq!(list(&["a"]), "a");
        assert_eq!(list(&["a", "b"]), "a and b");
        assert_eq!(list(&["a", "b", "c"]), "a, b and c");
    }

    #[test]
    fn only_one_is_singular() {
        assert_eq!(
            [0, 1, 2].map(|n| counted(n, "add")),
            ["0 adds", "1 add", "2 adds"]
        );
    }

    #[test]
    fn n2_comes_before_n10() {
        assert_eq!(natural_order("n2", "n10"), Ordering::Less);
        assert_eq!(natural_order("n2", "n1"), Ordering::Greater);
    }
}
