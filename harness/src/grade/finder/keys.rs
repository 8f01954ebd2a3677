//! Validates the keys under which a project's own file names its programs.

use std::collections::BTreeMap;

use workloads::options::unknown_name_message;
use workloads::suite::{BUILT_IN, Item, Suite};
use workloads::workload_names;

/// Returns the error for a key of `patterns` that names no item, workload or suite.
pub(super) fn describe_unknown_key(
    patterns: &BTreeMap<String, String>,
    suite: &Suite,
) -> Option<String> {
    let known_keys = program_keys(suite, |_| true);
    let key = patterns
        .keys()
        .find(|key| !known_keys.contains(&key.as_str()))?;
    let visible_keys = program_keys(suite, |item| !item.is_hidden());
    Some(unknown_name_message("item", key, visible_keys.into_iter()))
}

/// Returns the keys under which a project's own file may name a program.
fn program_keys(suite: &Suite, includes: fn(&Item) -> bool) -> Vec<&str> {
    let mut keys: Vec<&str> = Vec::new();
    for name in workload_names() {
        keys.push(name);
    }
    keys.extend(BUILT_IN.iter().map(|built_in| built_in.name));
    for item in suite.items.iter().filter(|item| includes(item)) {
        keys.extend([&item.id, suite.workload_name(item), &suite.name]);
    }
    keys.extend(suite.challenges.ids());
    keys
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hint_for_an_unknown_key_names_no_hidden_item() {
        let mut suite = workloads::suite::built_in("counter")
            .unwrap()
            .parse()
            .unwrap();
        let patterns = BTreeMap::from([("basic-ad".to_owned(), "node.py".to_owned())]);
        let names_item = |suite: &Suite| {
            let message = describe_unknown_key(&patterns, suite).unwrap();
            message.contains("basic-add")
        };
        assert!(names_item(&suite));

        suite.items[0].visibility = Some("hidden".to_owned());

        assert!(!names_item(&suite));
    }
}
