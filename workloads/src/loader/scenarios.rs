//! Loads scenarios, and extends them with further tables.
//!
//! The text of a loaded scenario is self-contained: its `[embedded]` table holds the workload file.
//! A run directory therefore needs only that text for a replay.

use std::error::Error;
use std::sync::{Arc, OnceLock};

use toml::{Table, Value};

use super::FileLoader;
use super::registry::scenario_of_built_in_workload;
use crate::options::{RunOptions, UnknownNameError};
use crate::syntax::toml_file::FileErrors;
use crate::workload::Workload;
use crate::workload::scenario::{BUILT_IN, BuiltInScenario, Scenario};

/// A function that resolves a scenario or a workload by name or path. Its error lists the known
/// names or describes the problems in the file.
pub type ScenarioResolver<'a> = &'a dyn Fn(&str) -> Result<Arc<Scenario>, Box<dyn Error>>;

/// The reason why the options of a run select no scenario.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum LoadError {
    /// The options have no file, and no built-in workload has the name.
    #[error(transparent)]
    UnknownWorkload(#[from] UnknownNameError),
    /// The scenario or workload file has errors.
    #[error(transparent)]
    InvalidFile(FileErrors),
}

/// Returns whether `text` is a scenario file.
#[must_use]
pub fn is_scenario_file(text: &str) -> bool {
    let (sections, _) = toml::de::DeTable::parse_recoverable(text);
    let has = |name: &str| sections.get_ref().contains_key(name);
    has("scenario") || has("process")
}

/// Returns the scenario that `options` selects.
///
/// # Errors
///
/// Fails if the name is unknown or the file is invalid.
pub fn resolve_scenario(options: &RunOptions) -> Result<&Scenario, LoadError> {
    let Some(text) = &options.workload_text else {
        return Ok(scenario_of_built_in_workload(&options.workload)?);
    };
    text.get_or_parse(|| load_scenario(&options.workload, text))
        .map_err(LoadError::InvalidFile)
}

/// Returns the workload of the scenario that `options` selects.
///
/// # Errors
///
/// See [`resolve_scenario`].
pub fn resolve_workload(options: &RunOptions) -> Result<&Arc<Workload>, LoadError> {
    Ok(&resolve_scenario(options)?.workload)
}

/// Returns the built-in scenario with this name, or else that of the built-in workload.
///
/// # Errors
///
/// Fails if there is neither.
pub fn scenario_by_name(name: &str) -> Result<&'static Arc<Scenario>, UnknownNameError> {
    static PARSED: [OnceLock<Arc<Scenario>>; BUILT_IN.len()] = [const { OnceLock::new() }; _];

    match BUILT_IN.iter().position(|built_in| built_in.name == name) {
        Some(index) => Ok(PARSED[index].get_or_init(|| parse_built_in(&BUILT_IN[index]))),
        None => scenario_of_built_in_workload(name),
    }
}

/// The [`ScenarioResolver`] for a file that may name only built-in scenarios and workloads.
///
/// # Errors
///
/// See [`scenario_by_name`].
pub fn resolve_built_in(name: &str) -> Result<Arc<Scenario>, Box<dyn Error>> {
    Ok(Arc::clone(scenario_by_name(name)?))
}

/// Parses a built-in scenario, with its workload and the files of its adapter embedded.
fn parse_built_in(built_in: &BuiltInScenario) -> Arc<Scenario> {
    let mut embedded = Table::new();
    let mut adapter_files = Table::new();
    for &(file_name, text) in built_in.files {
        if super::is_toml_name(file_name) {
            embedded.insert("workload".to_owned(), text.into());
        } else {
            adapter_files.insert(file_name.to_owned(), text.into());
        }
    }
    if !adapter_files.is_empty() {
        embedded.insert("files".to_owned(), adapter_files.into());
    }

    let name = built_in.name;
    load_scenario(name, &with_embedded(built_in.text, embedded))
        .unwrap_or_else(|errors| panic!("the built-in scenario {name} is invalid: {errors}"))
}

/// Returns the scenario of identical nodes that run `workload`.
#[must_use]
pub fn scenario_of(workload: &Arc<Workload>) -> Arc<Scenario> {
    Arc::new(Scenario::from_workload(Arc::clone(workload)))
}

/// Parses the self-contained scenario, or the workload, whose file at `path` contains `text`.
///
/// # Errors
///
/// Returns all errors in the file, in line order.
pub fn load_scenario(path: &str, text: &str) -> Result<Arc<Scenario>, FileErrors> {
    FileLoader::default().load_scenario(path, text)
}

/// Returns `base` with additional `tables`, and with `replacement` in place of its workload if
/// that is given. Arrays of tables are appended to, and other values are replaced.
///
/// # Errors
///
/// Returns the errors in the result.
pub fn extend_scenario(
    base: &Scenario,
    replacement: Option<&Arc<Workload>>,
    tables: Table,
) -> Result<Arc<Scenario>, FileErrors> {
    let mut root: Table = match &base.text {
        Some(text) => text.parse().expect("the scenario has been parsed"),
        None => {
            let name = base.name.replace(|c: char| !c.is_ascii_alphanumeric(), "-");
            nested("scenario", "name", name.into())
        }
    };
    let workload = replacement.unwrap_or(&base.original_workload);
    if replacement.is_some() || base.text.is_none() {
        set_workload(&mut root, workload);
    }
    merge(&mut root, tables);

    FileLoader::with_workload(Arc::clone(workload))
        .load_scenario(&base.options.workload, &root.to_string())
}

/// Makes the scenario document `root` name `workload`, and embeds it unless it is built in.
fn set_workload(root: &mut Table, workload: &Workload) {
    if let Some(Value::Table(embedded)) = root.get_mut("embedded") {
        embedded.remove("workload");
    }

    let name = workload.options.workload.as_str();
    merge(root, nested("scenario", "workload", name.into()));
    if let Some(text) = workload.options.workload_text.as_deref() {
        merge(root, nested("embedded", "workload", text.into()));
    }
}

/// Returns a document with only the key `table.key`.
pub(crate) fn nested(table: &str, key: &str, value: Value) -> Table {
    table_with(table, table_with(key, value).into())
}

/// Returns a table with a single key.
fn table_with(key: &str, value: Value) -> Table {
    let mut table = Table::new();
    table.insert(key.to_owned(), value);
    table
}

fn merge(base: &mut Table, additions: Table) {
    for (key, value) in additions {
        match (base.get_mut(&key), value) {
            (Some(Value::Table(table)), Value::Table(added)) => merge(table, added),
            (Some(Value::Array(items)), Value::Array(added))
                if items.iter().any(Value::is_table) =>
            {
                items.extend(added);
            }
            (_, value) => {
                base.insert(key, value);
            }
        }
    }
}

/// Returns the `[embedded]` table for `workload`, which is empty if the workload is built in.
pub(super) fn embed(workload: &Workload) -> Table {
    match workload.options.workload_text.as_deref() {
        Some(text) => table_with("workload", text.into()),
        None => Table::new(),
    }
}

/// Appends an `[embedded]` table unless it is empty. The comments and lines of `text` are kept.
pub(super) fn with_embedded(text: &str, embedded: Table) -> String {
    if embedded.is_empty() {
        return text.to_owned();
    }
    let addition = table_with("embedded", embedded.into());
    format!("{text}\n{addition}")
}

/// Returns the text of the workload file that a scenario embeds, if any.
pub(super) fn embedded_workload(text: &str) -> Option<String> {
    let (sections, _) = toml::de::DeTable::parse_recoverable(text);
    let embedded = sections.get_ref().get("embedded")?;
    let workload = embedded.get_ref().get("workload")?;
    workload.get_ref().as_str().map(str::to_owned)
}
