//! Loads scenarios, and extends them with further tables.
//!
//! The text of a loaded scenario is self-contained: its `[embedded]` table holds the workload file.
//! A run directory therefore needs only that text for a replay.

use std::sync::{Mutex, PoisonError};

use toml::{Table, Value};

use super::registry::{load_workload, workload_by_name};
use crate::options::RunOptions;
use crate::syntax::toml_file::FileErrors;
use crate::workload::scenario::{self, Scenario};
use crate::workload::{Workload, WorkloadResolver};

/// A function that resolves a scenario or a workload by name or path. Its error lists the known
/// names or describes the problems in the file.
pub type ScenarioResolver<'a> = &'a dyn Fn(&str) -> Result<&'static Scenario, String>;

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
pub fn resolve_scenario(options: &RunOptions) -> Result<&'static Scenario, String> {
    match &options.workload_text {
        Some(text) => load_scenario(&options.workload, text).map_err(|errors| errors.to_string()),
        None => workload_by_name(&options.workload).map(scenario_of),
    }
}

/// Returns the workload of the scenario that `options` selects.
///
/// # Errors
///
/// See [`resolve_scenario`].
pub fn resolve_workload(options: &RunOptions) -> Result<&'static Workload, String> {
    resolve_scenario(options).map(|scenario| scenario.workload)
}

/// Returns the built-in scenario with this name, or else that of the built-in workload.
///
/// # Errors
///
/// Returns a message that suggests similar workloads if there is neither.
pub fn scenario_by_name(name: &str) -> Result<&'static Scenario, String> {
    let Some(built_in) = scenario::built_in(name) else {
        return workload_by_name(name).map(scenario_of);
    };
    let (workloads, files): (Vec<_>, Vec<_>) = built_in
        .files
        .iter()
        .partition(|it| it.0.ends_with(".toml"));
    let files = Table::from_iter(
        files
            .iter()
            .map(|&&(name, text): &&(&str, &str)| (name.to_owned(), text.into())),
    );
    let mut embedded = Table::from_iter(
        workloads
            .iter()
            .map(|it| ("workload".to_owned(), it.1.into())),
    );
    embedded.extend((!files.is_empty()).then(|| ("files".to_owned(), files.into())));
    load_scenario(name, &with_embedded(built_in.text, embedded)).map_err(|it| it.to_string())
}

/// Returns the scenario of identical nodes that run `workload`.
#[must_use]
pub fn scenario_of(workload: &'static Workload) -> &'static Scenario {
    let found = find_cached(|it| it.text.is_none() && std::ptr::eq(it.workload, workload));
    found.unwrap_or_else(|| add_to_cache(Scenario::from_workload(workload)))
}

/// Parses the self-contained scenario, or the workload, whose file at `path` contains `text`. The
/// result is cached for the life of the process.
///
/// # Errors
///
/// Returns all errors in the file, in line order.
pub fn load_scenario(path: &str, text: &str) -> Result<&'static Scenario, FileErrors> {
    let is_same = |it: &Scenario| {
        it.options.workload == path && it.options.workload_text.as_deref() == Some(text)
    };
    if let Some(cached) = find_cached(is_same) {
        return Ok(cached);
    } else if !is_scenario_file(text) {
        return load_workload(path, text).map(scenario_of);
    }
    let mut scenario = scenario::parse(text, &|name| match embedded_workload(text) {
        Some(file) => load_workload(name, &file).map_err(|errors| errors.to_string()),
        None => workload_by_name(name),
    })?;
    scenario.options.workload = path.to_owned();
    scenario.options.workload_text = Some(text.into());
    Ok(add_to_cache(scenario))
}

/// Like [`load_scenario`], for a file that may refer to a workload file, which `find` loads.
///
/// # Errors
///
/// Returns all errors in the file, in line order.
pub fn load_scenario_with(
    path: &str,
    text: &str,
    find: WorkloadResolver<'_>,
) -> Result<&'static Scenario, FileErrors> {
    if embedded_workload(text).is_some() {
        return load_scenario(path, text);
    }
    let workload = scenario::parse(text, find)?.workload;
    load_scenario(path, &with_embedded(text, embed(workload)))
}

/// Returns `base` with additional `tables`, and with `workload` in place of its own if that is
/// given. Arrays of tables are appended to, and other values are replaced.
///
/// # Errors
///
/// Returns the message of the first error in the result.
pub fn extend_scenario(
    base: &Scenario,
    workload: Option<&Workload>,
    tables: Table,
) -> Result<&'static Scenario, String> {
    let mut root = match &base.text {
        Some(text) => text.parse::<Table>().map_err(|error| error.to_string())?,
        None => nested(
            "scenario",
            "name",
            base.name
                .replace(|c: char| !c.is_ascii_alphanumeric(), "-")
                .into(),
        ),
    };
    if let Some(workload) = workload.or(base.text.is_none().then_some(base.workload)) {
        if let Some(Value::Table(embedded)) = root.get_mut("embedded") {
            embedded.remove("workload");
        }
        merge(
            &mut root,
            nested(
                "scenario",
                "workload",
                workload.options.workload.as_str().into(),
            ),
        );
        let embedded = Some(embed(workload)).filter(|it| !it.is_empty());
        merge(
            &mut root,
            Table::from_iter(embedded.map(|it| ("embedded".to_owned(), it.into()))),
        );
    }
    merge(&mut root, tables);
    let extended = load_scenario(&base.options.workload, &root.to_string());
    extended.map_err(|mut all| all.errors.swap_remove(0).message)
}

/// Returns a document with only the key `table.key`.
pub(crate) fn nested(table: &str, key: &str, value: Value) -> Table {
    let inner = Table::from_iter([(key.to_owned(), value)]);
    Table::from_iter([(table.to_owned(), inner.into())])
}

fn merge(base: &mut Table, additions: Table) {
    for (key, value) in additions {
        match (base.get_mut(&key), value) {
            (Some(Value::Table(own)), Value::Table(more)) => merge(own, more),
            (Some(Value::Array(own)), Value::Array(more)) if own.iter().any(Value::is_table) => {
                own.extend(more);
            }
            (_, value) => drop(base.insert(key, value)),
        }
    }
}

/// Returns the `[embedded]` table for `workload`, which is empty if the workload is built in.
fn embed(workload: &Workload) -> Table {
    let text = workload.options.workload_text.as_deref();
    Table::from_iter(text.map(|text| ("workload".to_owned(), text.into())))
}

/// Appends an `[embedded]` table unless it is empty. The comments and lines of `text` are kept.
fn with_embedded(text: &str, embedded: Table) -> String {
    match embedded.is_empty() {
        true => text.to_owned(),
        false => format!(
            "{text}\n{}",
            Table::from_iter([("embedded".to_owned(), embedded.into())])
        ),
    }
}

fn embedded_workload(text: &str) -> Option<String> {
    let (sections, _) = toml::de::DeTable::parse_recoverable(text);
    let value = sections
        .get_ref()
        .get("embedded")?
        .get_ref()
        .get("workload")?;
    value.get_ref().as_str().map(str::to_owned)
}

static CACHE: Mutex<Vec<&'static Scenario>> = Mutex::new(Vec::new());

fn find_cached(matches: impl Fn(&Scenario) -> bool) -> Option<&'static Scenario> {
    let cache = CACHE.lock().unwrap_or_else(PoisonError::into_inner);
    cache.iter().copied().find(|it| matches(it))
}

fn add_to_cache(scenario: Scenario) -> &'static Scenario {
    let scenario = &*Box::leak(Box::new(scenario));
    CACHE
        .lock()
        .unwrap_or_else(PoisonError::into_inner)
        .push(scenario);
    scenario
}
