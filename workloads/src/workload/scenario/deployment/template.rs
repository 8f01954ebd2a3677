//! Variables such as `{node}` in the commands and files of a server scenario.
//!
//! Only a name in braces is a variable, so JSON and `${SHELL_VARIABLES}` need no escaping. Double
//! braces, as in `{{name}}`, produce the literal text `{name}`.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use regex::{Captures, Regex};

use super::Deployment;

/// Matches an escaped name (group 1), a shell variable, or a variable (group 2).
static PLACEHOLDER: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r"\{(\{[a-z_][a-z0-9_]*\})\}|\$\{|\{([a-z_][a-z0-9_]*)\}").expect("a valid regex")
});

/// The values of the variables for one node.
#[derive(Debug, Clone)]
pub struct Variables(BTreeMap<String, String>);

impl Variables {
    /// Returns the variables of the node with the index `node`. `addresses` has the IP address of
    /// every node.
    #[must_use]
    pub fn new(deployment: &Deployment, addresses: &[String], node: usize) -> Self {
        let mut all = Self::built_in(addresses, node);
        for (name, each) in &deployment.each {
            let expand = |node| Self::built_in(addresses, node).expand(&each.text);
            let pieces: Vec<String> = (0..addresses.len()).map(expand).collect();
            let separator = each.between.as_deref().unwrap_or(",");
            all.0.insert(name.clone(), pieces.join(separator));
        }
        all
    }

    /// Returns the variables that do not come from `[each]`.
    pub(super) fn built_in(addresses: &[String], node: usize) -> Self {
        let own = [
            ("node", format!("n{node}")),
            ("address", addresses[node].clone()),
            ("number", (node + 1).to_string()),
        ];
        let others = (0..).map(|i| format!("n{i}")).zip(addresses.to_vec());
        let own = own.map(|(name, value)| (name.to_owned(), value));
        Self(others.chain(own).collect())
    }

    /// Replaces the variables in `text`. An unknown variable is left as it is.
    #[must_use]
    pub fn expand(&self, text: &str) -> String {
        let replace = |found: &Captures<'_>| {
            let value = found.get(2).and_then(|name| self.0.get(name.as_str()));
            let literal = found.get(1).map_or(&found[0], |escaped| escaped.as_str());
            value.map_or(literal, String::as_str).to_owned()
        };
        PLACEHOLDER.replace_all(text, replace).into_owned()
    }

    pub(super) fn names(&self) -> impl Iterator<Item = &str> {
        self.0.keys().map(String::as_str)
    }

    /// Returns the first variable in `text` that has no value.
    pub(super) fn find_unknown<'t>(&self, text: &'t str) -> Option<&'t str> {
        let names = PLACEHOLDER.captures_iter(text).filter_map(|it| it.get(2));
        names
            .map(|name| name.as_str())
            .find(|name| !self.0.contains_key(*name))
    }
}
