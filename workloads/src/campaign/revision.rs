//! Brings the scenario of a recorded run up to date, and keeps what its campaign has added.

use std::collections::BTreeSet;
use std::sync::Arc;

use toml::{Table, Value};

use super::LONG_DEADLINE_S;
use crate::loader::scenarios::load_scenario;
use crate::syntax::toml_file::FileErrors;
use crate::workload::scenario::Scenario;

/// The tables from which a plan was generated. It keeps them, or it would be another plan.
const PLANNED_TABLES: [&str; 3] = ["fault", "request", "options"];

/// Today's version of a recorded scenario.
pub struct Revision {
    /// The scenario, with the recorded faults, requests and options.
    pub scenario: Arc<Scenario>,
    /// The names of the other tables that have changed, such as `[[process]]`.
    pub changes: Vec<String>,
}

impl Revision {
    /// Returns `None` if the two scenarios have the same programs, files and checks.
    ///
    /// # Errors
    ///
    /// Fails if the recorded faults, requests or options do not fit today's scenario.
    pub fn new(recorded: &Scenario, today: &Scenario) -> Result<Option<Self>, FileErrors> {
        let parse = |scenario: &Scenario| -> Table {
            let text = scenario.text.as_deref().unwrap_or_default();
            text.parse().expect("the scenario has been parsed")
        };
        let old = parse(recorded);
        let mut new = parse(today);
        for key in PLANNED_TABLES {
            new.remove(key);
            new.extend(old.get(key).map(|value| (key.to_owned(), value.clone())));
        }
        keep_long_deadlines(&old, &mut new);

        let mut keys = BTreeSet::from_iter(old.keys().chain(new.keys()));
        keys.retain(|&key| old.get(key) != new.get(key));
        if keys.is_empty() {
            return Ok(None);
        }

        let describe = |key: &String| match new.get(key).or(old.get(key)) {
            _ if key == "embedded" => "the files that it names".to_owned(),
            Some(Value::Array(_)) => format!("[[{key}]]"),
            _ => format!("[{key}]"),
        };
        Ok(Some(Self {
            changes: keys.into_iter().map(describe).collect(),
            scenario: load_scenario(&recorded.options.workload, &new.to_string())?,
        }))
    }
}

/// Gives each test without a timeout the long one that it had in the campaign.
fn keep_long_deadlines(old: &Table, new: &mut Table) {
    let deadline = Value::from(LONG_DEADLINE_S);
    let old_processes = old.get("process").and_then(Value::as_array);
    let new_processes = new.get_mut("process").and_then(Value::as_array_mut);
    let pairs = old_processes
        .into_iter()
        .flatten()
        .zip(new_processes.into_iter().flatten());
    for (old_process, new_process) in pairs {
        if old_process.get("timeout") == Some(&deadline)
            && let Some(table) = new_process.as_table_mut()
            && !table.contains_key("timeout_s")
        {
            table.entry("timeout").or_insert(deadline.clone());
        }
    }
}
