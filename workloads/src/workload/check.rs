//! The definitions of a workload's checks.

use std::collections::BTreeMap;
use std::sync::Arc;

use checker::history::ValueTable;
use checker::{Guarantee, Settings};
use serde_json::Value;

use super::COMMON_CHECKS;
use crate::monitor::{MonitorFactory, MonitorSettings};
use crate::rules::{RawRule, Rule, ScriptRule};
use crate::syntax::toml_file::{TomlFile, single_line};

/// The definition of one check of a workload.
#[derive(Debug, Clone)]
pub struct CheckDef {
    /// The name used in results.
    pub name: String,
    /// A description of the property that it checks.
    pub doc: String,
    pub(crate) kind: CheckKind,
}

impl CheckDef {
    pub(crate) fn from_rule(name: &str, rule: Rule) -> Self {
        Self {
            name: single_line(name),
            doc: single_line(&format!("{}.", rule.title)),
            kind: CheckKind::Rule(Arc::new(rule)),
        }
    }

    /// Appends a check for each `[rule.NAME]` table to `checks`.
    pub(crate) fn add_rules(
        file: &mut TomlFile<'_>,
        rules: &BTreeMap<String, RawRule>,
        checks: &mut Vec<Self>,
    ) {
        for (name, rule) in file.tables_in_order("rule", rules) {
            let cursor = &mut file.cursor(&format!("rule.{name}"));
            if COMMON_CHECKS.contains(&name) || checks.iter().any(|check| check.name == name) {
                let error = format!("a check named `{name}` already exists: rename this rule");
                cursor.error("", error);
            }
            if let Some(rule) = rule.parse_script(cursor, name) {
                checks.push(Self {
                    name: single_line(name),
                    doc: single_line(&format!("{}.", rule.title)),
                    kind: CheckKind::Script(rule),
                });
            } else if let Some(rule) = rule.parse(cursor, name) {
                checks.push(Self::from_rule(name, rule));
            }
        }
    }

    /// Returns the path of the user's program that implements the check, if there is one.
    #[must_use]
    pub fn program(&self) -> Option<&str> {
        match &self.kind {
            CheckKind::CustomModel(spec) => Some(&spec.path),
            CheckKind::Script(rule) => Some(rule.script.path()),
            _ => None,
        }
    }

    /// Returns the message patterns that the check refers to. Empty unless the check is a rule.
    #[must_use]
    pub fn message_patterns(&self) -> Vec<String> {
        match &self.kind {
            CheckKind::Rule(rule) => rule.format_patterns_with_roles(),
            _ => Vec::new(),
        }
    }
}

/// The implementation of a check.
#[derive(Debug, Clone)]
pub(crate) enum CheckKind {
    /// Checks the history against a guarantee, as `splitbrain check` does.
    Guarantee(GuaranteeSpec),
    /// Checks the history against a model that a program implements.
    CustomModel(CustomModelSpec),
    /// Runs a monitor, written in Rust, over all events.
    Monitor(MonitorFactory),
    /// Runs a monitor with settings from the workload file, such as a `[raft]` table.
    ConfiguredMonitor(Arc<dyn MonitorSettings>),
    /// Evaluates a message rule from the workload file.
    Rule(Arc<Rule>),
    /// Passes the whole run to a program.
    Script(ScriptRule),
}

/// A custom model, with the operations that it covers.
#[derive(Debug, Clone)]
pub struct CustomModelSpec {
    /// The path of the program.
    pub path: String,
    /// The functions that are checked, in the form of [`GuaranteeSpec::functions`].
    pub functions: Vec<(String, String)>,
}

/// A guarantee, with the operations that it covers and the parameters of its model.
#[derive(Debug, Clone)]
pub struct GuaranteeSpec {
    /// The model and the consistency level.
    pub guarantee: Guarantee,
    /// Pairs of a function name in the history and the model's name for it. Operations with other
    /// functions are not checked.
    pub functions: Vec<(String, String)>,
    /// The initial value of a register.
    pub(crate) initial: Value,
    /// The number of permits of a semaphore.
    pub(crate) permits: u32,
    /// The maximum number of values in a queue or stack.
    pub(crate) capacity: Option<u32>,
    /// Whether a priority queue returns its smallest value first.
    pub(crate) is_smallest_first: bool,
}

impl GuaranteeSpec {
    /// Returns the checker settings, interning the initial value in `values`.
    pub fn settings(&self, values: &mut ValueTable) -> Settings {
        let mut settings = Settings::default();
        settings.initial = values.intern(&self.initial);
        settings.permits = self.permits;
        settings.capacity = self.capacity;
        settings.is_smallest_first = self.is_smallest_first;
        settings
    }
}
