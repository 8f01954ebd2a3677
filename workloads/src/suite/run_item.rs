//! Parses an item of kind `run`, which may extend its scenario with tables of its own.

use std::collections::BTreeMap;
use std::sync::Arc;

use schemars::JsonSchema;
use serde::Deserialize;
use toml::Table;

use super::RunItem;
use crate::loader::registry::workload_by_name;
use crate::loader::scenarios::{
    ScenarioResolver, extend_scenario, load_scenario, nested, scenario_of,
};
use crate::options::RunOptions;
use crate::rules::RawRule;
use crate::syntax::toml_file::{TableCursor, TomlFile};
use crate::workload::Workload;
use crate::workload::scenario::{
    COMMAND_NAME, Client, RawCheck, RawFault, RawRequest, Redirect, Scenario, Scope,
};

/// The tables that an item adds to its scenario.
const SCENARIO_TABLES: [&str; 6] = ["request", "fault", "check", "client", "call", "rule"];

/// The keys of an item that are neither options nor tables of its scenario.
const ITEM_KEYS: [&str; 16] = [
    "id",
    "title",
    "points",
    "program",
    "visibility",
    "kind",
    "seeds",
    "expect",
    "scenario",
    "workload",
    "available",
    "may_avoid_links",
    "command",
    "dir",
    "files",
    "tests",
];

#[derive(Deserialize, JsonSchema)]
#[expect(
    dead_code,
    reason = "the tables define the schema, and are copied to the scenario as TOML"
)]
pub(super) struct RawRun {
    #[serde(flatten)]
    run: RunItem,
    /// The name of a built-in scenario, or the path to a scenario file relative to this file. If
    /// `workload` is also set, it replaces the scenario's own.
    scenario: Option<String>,
    /// The test command of the submission's project, in place of a workload or a scenario.
    #[schemars(length(min = 1), extend("examples" = [["go", "test", "-race"]]))]
    command: Option<Vec<String>>,
    /// The directory of the submission in which `command` runs. Defaults to its top.
    dir: Option<String>,
    /// The points for each test of `command`, by name. Each test runs on its own, and becomes an
    /// item with the ID `ITEM-TEST`.
    #[serde(default)]
    pub(super) tests: BTreeMap<String, u16>,
    /// The nodes that must keep completing requests during the scheduled faults.
    #[serde(default)]
    available: Vec<String>,
    /// Whether a correct program may leave the link of a scheduled fault unused.
    #[serde(default)]
    may_avoid_links: bool,
    /// The requests to send instead of the random operations of the workload.
    #[serde(default)]
    request: Vec<RawRequest>,
    /// Faults to schedule, in addition to those of the scenario.
    #[serde(default)]
    fault: Vec<RawFault>,
    /// Final checks, in addition to those of the scenario.
    #[serde(default)]
    check: Vec<RawCheck>,
    /// Clients, in addition to those of the scenario.
    #[serde(default)]
    client: Vec<Client>,
    /// Redirected links, in addition to those of the scenario.
    #[serde(default)]
    call: Vec<Redirect>,
    /// Message rules to check in addition to the workload's rules.
    #[serde(default)]
    rule: BTreeMap<String, RawRule>,
}

impl RawRun {
    /// Loads and extends the scenario of the item at `path`, and validates its options. Omitted
    /// options take the scenario's defaults. `default_workload` is the one in `[suite]`. `test` is
    /// one of `tests`.
    pub(super) fn resolve(
        &self,
        test: Option<&str>,
        file: &mut TomlFile<'_>,
        path: &str,
        default_workload: Option<&Arc<Workload>>,
        find: ScenarioResolver<'_>,
    ) -> RunItem {
        for (name, rule) in &self.rule {
            let cursor = &mut file.cursor(&format!("{path}.rule.{name}"));
            if rule.parse_script(cursor, name).is_none() {
                rule.parse(cursor, name);
            }
        }
        let is_valid = !file.has_errors();

        let cursor = &mut file.cursor(path);
        let workload = if cursor.contains_key("workload") {
            find_workload(cursor, &self.run.options.workload, find)
        } else {
            default_workload.cloned()
        };
        let base = match &self.command {
            Some(command) => self.command_scenario(cursor, command, test),
            None => self.find_scenario(cursor, workload.as_ref(), find),
        };
        let replacement = if self.scenario.is_some() {
            workload.as_ref()
        } else {
            None
        };
        let scenario = match base {
            Some(base) if is_valid => extend(cursor, base, replacement),
            unchanged => unchanged,
        };

        let mut run = self.run.clone();
        let defaults = scenario
            .as_ref()
            .map(Scenario::run_options)
            .unwrap_or_default();
        run.options = run.options.resolve(cursor, &defaults);
        run.options.workload = defaults.workload;

        if let Some(scenario) = scenario {
            if let Err(error) = scenario.workload.validate_check_names(&run.options.without) {
                cursor.error("without", error.to_string());
            }
            if is_valid {
                scenario.reject_ignored_options(cursor, &run.options, Scope::Run);
            }
            if run.options.rounds.is_some() && run.options.validate().is_ok() {
                run.plan_search(&scenario, &|key| cursor.contains_key(key));
            }
        }
        run
    }

    fn command_scenario(
        &self,
        cursor: &mut TableCursor<'_, '_>,
        command: &[String],
        test: Option<&str>,
    ) -> Option<Arc<Scenario>> {
        cursor.reject_keys(
            &["scenario", "workload", "program"],
            "an item with a `command`",
        );
        if test.is_some() {
            cursor.reject_keys(&["points"], "an item whose `tests` have the points");
        }
        for path in &self.run.files {
            cursor.validate_relative_path("files", path);
            if path.split('/').all(|part| matches!(part, "" | ".")) {
                cursor.error("files", "list the files and directories by name");
            }
        }

        let text = Scenario::text_for_command(command, self.dir.as_deref().unwrap_or("."), test);
        let result = load_scenario(COMMAND_NAME, &text);
        cursor.ok_or_report(
            "command",
            result.map_err(|invalid| invalid.errors[0].message.clone()),
        )
    }

    /// Returns the scenario that the item names, or else that of its `workload`.
    fn find_scenario(
        &self,
        cursor: &mut TableCursor<'_, '_>,
        workload: Option<&Arc<Workload>>,
        find: ScenarioResolver<'_>,
    ) -> Option<Arc<Scenario>> {
        cursor.reject_keys(&["dir", "files", "tests"], "an item without a `command`");
        if let Some(name) = &self.scenario {
            return cursor.ok_or_report("scenario", find(name));
        }

        if workload.is_none() && !cursor.contains_key("workload") {
            let message = "missing key `workload` or `scenario`: for example, workload = \"echo\"";
            cursor.error_if_first(message);
        }
        workload.map(scenario_of)
    }
}

/// Finds the workload that the key `workload` names. A built-in scenario may have the same name.
pub(super) fn find_workload(
    cursor: &mut TableCursor<'_, '_>,
    name: &str,
    find: ScenarioResolver<'_>,
) -> Option<Arc<Workload>> {
    if let Ok(workload) = workload_by_name(name) {
        return Some(Arc::clone(workload));
    }

    let message = match find(name) {
        Ok(scenario) if scenario.text.is_none() => return Some(Arc::clone(&scenario.workload)),
        Ok(_) => format!("{name} is a scenario: write scenario = \"{name}\" in an item"),
        Err(error) => error.to_string(),
    };
    cursor.error("workload", message);
    None
}

/// Returns `base` with the item's tables, so that the run directory records everything that the run
/// was checked against. The item's options are included, because the tables may depend on them.
fn extend(
    cursor: &mut TableCursor<'_, '_>,
    base: Arc<Scenario>,
    workload: Option<&Arc<Workload>>,
) -> Option<Arc<Scenario>> {
    let mut tables = Table::new();
    let mut options = Table::new();
    for (key, value) in cursor.to_table() {
        if key == "available" || key == "may_avoid_links" {
            tables.extend(nested("scenario", &key, value));
        } else if SCENARIO_TABLES.contains(&key.as_str()) {
            tables.insert(key, value);
        } else if !ITEM_KEYS.contains(&key.as_str())
            && !RunOptions::CHECK_ONLY_KEYS.contains(&key.as_str())
        {
            options.insert(key, value);
        }
    }
    if tables.is_empty() && workload.is_none() {
        return Some(base);
    }

    tables.insert("options".to_owned(), options.into());
    match extend_scenario(&base, workload, tables) {
        Ok(extended) => Some(extended),
        Err(invalid) => {
            cursor.error("", &invalid.errors[0].message);
            None
        }
    }
}
