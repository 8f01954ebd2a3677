//! Variables such as `{node}` in the commands and files of a scenario.
//!
//! Only a name in braces is a variable, so JSON and `${SHELL_VARIABLES}` need no escaping. Double
//! braces, as in `{{name}}`, produce the literal text `{name}`.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use regex::{Captures, Regex};

use super::layout::{Layout, ipv4_address};
use super::tables::NodeFile;
use super::{FILES_VARIABLE, Scenario};

/// Matches an escaped name (group 1), a shell variable, or a variable (group 2).
static PLACEHOLDER: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r"\{(\{[a-z_][a-z0-9_]*\})\}|\$\{|\{([a-z_][a-z0-9_]*)\}").expect("a valid regex")
});

/// The values of the variables for one host.
#[derive(Debug, Clone, Default)]
pub struct Variables(BTreeMap<String, String>);

impl Variables {
    /// Returns the variables of `host`. `project` is the path of the project directory.
    #[must_use]
    pub fn new(scenario: &Scenario, layout: &Layout, host: usize, project: &str) -> Self {
        let built_in = |host| Self::built_in(layout, host, project);
        let mut all = built_in(host).with(FILES_VARIABLE, "");
        for (name, each) in &scenario.each {
            let expand = |node| built_in(node).expand(&each.text);
            let pieces: Vec<String> = (0..layout.node_count).map(expand).collect();
            let separator = each.between.as_deref().unwrap_or(",");
            all.0.insert(name.clone(), pieces.join(separator));
        }
        all
    }

    /// Sets a variable.
    #[must_use]
    pub fn with(mut self, name: &str, value: &str) -> Self {
        self.0.insert(name.to_owned(), value.to_owned());
        self
    }

    /// Returns the variables that do not come from `[each]`.
    pub(super) fn built_in(layout: &Layout, host: usize, project: &str) -> Self {
        let address = |host| ipv4_address(host).to_string();
        let nodes = (0..layout.node_count).map(|node| (layout.ids[node].clone(), address(node)));
        let own = [("address", address(host)), ("project", project.to_owned())];
        let own = own.map(|(name, value)| (name.to_owned(), value));
        let identity = Self::of_host(&layout.ids[host], host).0;
        Self(nodes.chain(own).chain(identity).collect())
    }

    /// Returns `{node}` and `{number}`, which depend neither on the network nor on the machine.
    pub(super) fn of_host(name: &str, host: usize) -> Self {
        let all = [
            ("node", name.to_owned()),
            ("number", (host + 1).to_string()),
        ];
        Self(all.map(|(name, value)| (name.to_owned(), value)).into())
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
        variable_names(text).find(|name| !self.0.contains_key(*name))
    }
}

/// Iterates over the names of the variables in `text`.
pub(super) fn variable_names(text: &str) -> impl Iterator<Item = &str> {
    let names = PLACEHOLDER.captures_iter(text).filter_map(|it| it.get(2));
    names.map(|name| name.as_str())
}

/// A string of a scenario in which variables are expanded, with its table and its key.
pub(super) type Template<'a> = (String, &'static str, &'a str);

impl Scenario {
    /// Returns the path and the contents of each file that `host` starts with.
    #[must_use]
    pub fn files_on(&self, layout: &Layout, host: usize, project: &str) -> Vec<(String, String)> {
        let variables = Variables::new(self, layout, host, project);
        let files = self
            .files
            .iter()
            .filter(|file| file.on.contains(&layout.ids[host]) && !self.is_shipped(&file.path));
        let expand = |file: &NodeFile| {
            let text = variables.expand(&file.text).repeat(file.times);
            (variables.expand(&file.path), text)
        };
        files.map(expand).collect()
    }

    /// Returns whether any command or file contains a variable for which `matches` holds.
    #[must_use]
    pub fn uses_variable(&self, matches: impl Fn(&str) -> bool) -> bool {
        let each = self.each.values().map(|it| it.text.as_str());
        let texts = self.templates().into_iter().map(|(_, _, text)| text);
        texts.chain(each).flat_map(variable_names).any(matches)
    }

    /// Returns the strings in which all variables are expanded.
    pub(super) fn templates(&self) -> Vec<Template<'_>> {
        let mut all: Vec<(String, &'static str, Vec<&String>)> = Vec::new();
        for (index, process) in self.processes.iter().enumerate() {
            let table = || format!("process.{index}");
            all.push((table(), "command", process.command.iter().collect()));
            all.push((table(), "build", process.build.iter().collect()));
            all.push((table(), "env", process.env.values().collect()));
        }
        for (index, step) in self.prepare.iter().enumerate() {
            all.push((
                format!("prepare.{index}"),
                "command",
                step.command.iter().collect(),
            ));
        }
        for (index, file) in self.files.iter().enumerate() {
            all.push((format!("file.{index}"), "path", vec![&file.path]));
            all.push((format!("file.{index}"), "text", vec![&file.text]));
        }
        if let Some(adapter) = &self.adapter {
            all.push((
                "adapter".into(),
                "command",
                adapter.command.iter().collect(),
            ));
            all.push(("adapter".into(), "env", adapter.env.values().collect()));
        }
        let all = all.into_iter().flat_map(|(table, key, texts)| {
            (texts.into_iter()).map(move |text| (table.clone(), key, text.as_str()))
        });
        all.collect()
    }
}
