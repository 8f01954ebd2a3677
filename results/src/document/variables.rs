//! The recorded form of environment variables, and their differences between two runs.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

const PREFIX: &str = "(not recorded";

/// Stands for the value of a variable that may be a secret.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct WithheldValue<'a> {
    /// Missing if the user has no key.
    pub fingerprint: Option<ValueFingerprint<'a>>,
}

/// A keyed hash of a value. Without the key, nobody can test a guess against it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ValueFingerprint<'a> {
    /// Identifies the key. Hashes under different keys cannot be compared.
    pub key_id: &'a str,
    /// The hash of the variable's name and value.
    pub hash: &'a str,
}

impl<'a> WithheldValue<'a> {
    /// Returns `None` if `text` is the value itself.
    #[must_use]
    pub fn parse(text: &'a str) -> Option<Self> {
        let details = text.strip_prefix(PREFIX)?.strip_suffix(')')?;
        let fields = details.strip_prefix(", key ");
        let fields = fields.and_then(|fields| fields.split_once(", hash "));
        Some(Self {
            fingerprint: fields.map(|(key_id, hash)| ValueFingerprint { key_id, hash }),
        })
    }
}

impl fmt::Display for WithheldValue<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.fingerprint {
            Some(ValueFingerprint { key_id, hash }) => {
                write!(f, "{PREFIX}, key {key_id}, hash {hash})")
            }
            None => write!(f, "{PREFIX})"),
        }
    }
}

/// Describes each variable that differs, as a sentence without a final period.
pub(super) fn describe_changes(
    old: &BTreeMap<String, String>,
    new: &BTreeMap<String, String>,
) -> Vec<String> {
    let mut changes = Vec::new();
    for name in BTreeSet::from_iter(old.keys().chain(new.keys())) {
        let change = match (old.get(name), new.get(name)) {
            (Some(before), Some(after)) if before != after => describe_change(before, after),
            (Some(_), None) => "is no longer set".to_owned(),
            (None, Some(after)) if WithheldValue::parse(after).is_some() => "is now set".to_owned(),
            (None, Some(after)) => format!("is now set to `{after}`"),
            _ => continue,
        };
        changes.push(format!("the variable {name} {change}"));
    }
    changes
}

fn describe_change(before: &str, after: &str) -> String {
    let withheld = [before, after].map(WithheldValue::parse);
    if withheld == [None, None] {
        return format!("changed from `{before}` to `{after}`");
    }

    match withheld.map(|value| value?.fingerprint) {
        [Some(old), Some(new)] if old.key_id == new.key_id => "has another value".to_owned(),
        _ => "may have another value".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn withheld(key_id: &str, hash: &str) -> String {
        let fingerprint = Some(ValueFingerprint { key_id, hash });
        WithheldValue { fingerprint }.to_string()
    }

    #[test]
    fn withheld_values_are_compared_only_under_one_key() {
        let old = BTreeMap::from([("A".to_owned(), withheld("k", "1"))]);
        for (value, expected) in [
            (withheld("k", "1"), ""),
            (withheld("k", "2"), "the variable A has another value"),
            (withheld("l", "2"), "the variable A may have another value"),
            ("secret".to_owned(), "the variable A may have another value"),
        ] {
            let new = BTreeMap::from([("A".to_owned(), value)]);
            assert_eq!(describe_changes(&old, &new).concat(), expected);
        }
    }
}
