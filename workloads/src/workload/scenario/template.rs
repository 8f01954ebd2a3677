//! Variables such as `{node}` in the commands and files of a scenario.
//!
//! Only a name in braces is a variable, so JSON and `${SHELL_VARIABLES}` need no escaping. Double
//! braces, as in `{{name}}`, produce the literal text `{name}`.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use regex::{Captures, Regex};

use super::layout::Layout;
use super::{FILES_VARIABLE, Scenario};

/// The group of [`PLACEHOLDER`] that has an escaped name, with one pair of its braces.
const ESCAPED_GROUP: usize = 1;
/// The group of [`PLACEHOLDER`] that has the name of a variable.
const NAME_GROUP: usize = 2;

/// Matches an escaped name, a shell variable, or a variable.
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
        let mut variables = Self::built_in(layout, host, project).with(FILES_VARIABLE, "");
        for (name, table) in &scenario.each {
            let pieces: Vec<String> = (0..layout.node_count)
                .map(|node| Self::built_in(layout, node, project).expand(&table.text))
                .collect();
            let separator = table.between.as_deref().unwrap_or(",");
            variables.0.insert(name.clone(), pieces.join(separator));
        }
        variables
    }

    /// Sets a variable.
    #[must_use]
    pub fn with(mut self, name: &str, value: &str) -> Self {
        self.0.insert(name.to_owned(), value.to_owned());
        self
    }

    /// Adds `{dir}`, the working directory of a process, unless the scenario has that name itself.
    #[must_use]
    pub fn with_dir(mut self, dir: &str) -> Self {
        self.0.entry("dir".to_owned()).or_insert(dir.to_owned());
        self
    }

    /// Returns the variables that do not come from `[each]`.
    pub(super) fn built_in(layout: &Layout, host: usize, project: &str) -> Self {
        let mut variables = Self::of_host(&layout.ids[host], host)
            .with("address", &layout.ipv4_address(host).to_string())
            .with("project", project);

        if let Some(port) = layout.ports_on(host).next() {
            variables = variables.with("port", &port.to_string());
        }

        // The name of a node stands for its address, unless it is one of the names above.
        for node in 0..layout.node_count {
            let name = layout.ids[node].clone();
            let address = layout.ipv4_address(node).to_string();
            variables.0.entry(name).or_insert(address);
        }
        variables
    }

    /// Returns `{node}` and `{number}`, which depend neither on the network nor on the machine.
    pub(super) fn of_host(name: &str, host: usize) -> Self {
        let number = (host + 1).to_string();
        Self::default().with("node", name).with("number", &number)
    }

    /// Replaces the variables in `text`. An unknown variable is left as it is.
    #[must_use]
    pub fn expand(&self, text: &str) -> String {
        let replace = |captures: &Captures<'_>| {
            if let Some(escaped) = captures.get(ESCAPED_GROUP) {
                escaped.as_str().to_owned()
            } else if let Some(name) = captures.get(NAME_GROUP)
                && let Some(value) = self.0.get(name.as_str())
            {
                value.clone()
            } else {
                captures[0].to_owned()
            }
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

/// Returns the template that expands to `text`.
#[must_use]
pub fn escape_variables(text: &str) -> String {
    let escape = |captures: &Captures<'_>| {
        if captures.get(NAME_GROUP).is_some() || captures.get(ESCAPED_GROUP).is_some() {
            format!("{{{}}}", &captures[0])
        } else {
            captures[0].to_owned()
        }
    };
    PLACEHOLDER.replace_all(text, escape).into_owned()
}

/// Iterates over the names of the variables in `text`.
pub(super) fn variable_names(text: &str) -> impl Iterator<Item = &str> {
    PLACEHOLDER
        .captures_iter(text)
        .filter_map(|captures| captures.get(NAME_GROUP))
        .map(|name| name.as_str())
}

/// A string of a scenario in which variables are expanded, with its table and its key.
pub(super) struct Template<'a> {
    /// The path of the table, such as `process.0`.
    pub(super) table: String,
    pub(super) key: &'static str,
    pub(super) text: &'a str,
}

impl Scenario {
    /// Returns the path and the contents of each file that `host` starts with.
    #[must_use]
    pub fn files_on(&self, layout: &Layout, host: usize, project: &str) -> Vec<(String, String)> {
        let variables = Variables::new(self, layout, host, project);
        let mut files = Vec::new();
        for file in &self.files {
            if file.on.contains(&layout.ids[host]) && !self.is_shipped(&file.path) {
                let text = variables.expand(&file.text).repeat(file.times);
                files.push((variables.expand(&file.path), text));
            }
        }
        files
    }

    /// Returns whether any command or file contains a variable for which `matches` holds.
    #[must_use]
    pub fn uses_variable(&self, matches: impl Fn(&str) -> bool) -> bool {
        let has_match = |text: &str| variable_names(text).any(&matches);
        let templates = self.templates();
        templates.iter().any(|template| has_match(template.text))
            || self.each.values().any(|table| has_match(&table.text))
    }

    /// Returns the strings in which all variables are expanded.
    pub(super) fn templates<'a>(&'a self) -> Vec<Template<'a>> {
        let mut templates = Vec::new();
        let mut add = |table: &str, key, text: &'a str| {
            let table = table.to_owned();
            templates.push(Template { table, key, text });
        };

        for (index, process) in self.processes.iter().enumerate() {
            let table = format!("process.{index}");
            for word in &process.command {
                add(&table, "command", word);
            }
            for word in &process.upgrade {
                add(&table, "upgrade", word);
            }
            for word in &process.build {
                add(&table, "build", word);
            }
            for value in process.env.values() {
                add(&table, "env", value);
            }
        }

        for (index, step) in self.prepare.iter().enumerate() {
            let table = format!("prepare.{index}");
            for word in &step.command {
                add(&table, "command", word);
            }
        }

        for (index, file) in self.files.iter().enumerate() {
            let table = format!("file.{index}");
            add(&table, "path", &file.path);
            add(&table, "text", &file.text);
        }

        if let Some(adapter) = &self.adapter {
            for word in &adapter.command {
                add("adapter", "command", word);
            }
            for value in adapter.env.values() {
                add("adapter", "env", value);
            }
        }
        templates
    }
}
