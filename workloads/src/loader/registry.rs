//! The built-in workloads, and the loading of a workload from its file.

use std::sync::{Arc, OnceLock};

use super::scenarios::scenario_of;
use crate::loader;
use crate::options::UnknownNameError;
use crate::syntax::toml_file::FileErrors;
use crate::workload::Workload;
use crate::workload::scenario::Scenario;

macro_rules! files {
    ($($name:literal,)+) => {
        /// The name and file contents of each built-in workload, in display order.
        const FILES: &[(&str, &str)] = &[$(
            ($name, include_str!(concat!("../../files/", $name, ".toml"))),
        )+];
    };
}

files! {
    "echo",
    "unique-ids",
    "broadcast",
    "g-set",
    "g-counter",
    "pn-counter",
    "lin-kv",
    "raft",
    "kafka",
    "txn-list-append",
    "txn-rw-register",
    "bank",
    "lww-kv",
    "vector-kv",
    "anti-entropy",
    "quorum-kv",
    "seq-kv",
    "lww-kv-service",
    "lin-tso",
    "lamport-clock",
    "heartbeats",
    "leader-election",
    "lock",
    "lease",
    "two-phase-commit",
    "saga",
    "replicated-log",
    "or-set",
    "ack-queue",
    "hash-ring",
    "rate-limiter",
}

/// Returns the names of all built-in workloads.
pub fn workload_names() -> impl Iterator<Item = &'static str> + Clone {
    FILES.iter().map(|(name, _)| *name)
}

/// Returns all built-in workloads.
pub fn built_in_workloads() -> impl Iterator<Item = &'static Arc<Workload>> {
    (0..FILES.len()).map(|index| &parsed_file(index).workload)
}

/// Returns the names of the `[bug.NAME]` tables in the file of the built-in workload `name`.
///
/// Reference nodes call this, so it does not load the workload. That would make system calls that
/// depend on the machine, and each of them advances virtual time.
pub fn built_in_bug_names(name: &str) -> impl Iterator<Item = &'static str> + Clone {
    let text = FILES
        .iter()
        .find(|(other, _)| *other == name)
        .map_or("", |(_, text)| *text);
    text.lines()
        .filter_map(|line| line.strip_prefix("[bug.")?.strip_suffix(']'))
}

/// Resolves an alias of a built-in workload. Returns any other name unchanged.
#[must_use]
pub fn canonical_workload_name(name: &str) -> &str {
    match name {
        "counter" => "g-counter",
        other => other,
    }
}

/// Returns the built-in workload with this name or alias.
///
/// # Errors
///
/// Fails if there is no such workload.
pub fn workload_by_name(name: &str) -> Result<&'static Arc<Workload>, UnknownNameError> {
    Ok(&scenario_of_built_in_workload(name)?.workload)
}

/// Returns the scenario of identical nodes that run the built-in workload with this name or alias.
pub(super) fn scenario_of_built_in_workload(
    name: &str,
) -> Result<&'static Arc<Scenario>, UnknownNameError> {
    let name = canonical_workload_name(name);
    match workload_names().position(|known| known == name) {
        Some(index) => Ok(parsed_file(index)),
        None => Err(UnknownNameError::new("workload", name, workload_names())),
    }
}

/// Returns the scenario of the workload `FILES[index]`, which is parsed on first use.
fn parsed_file(index: usize) -> &'static Arc<Scenario> {
    static PARSED: [OnceLock<Arc<Scenario>>; FILES.len()] = [const { OnceLock::new() }; _];

    let (name, text) = FILES[index];
    PARSED[index].get_or_init(|| match load_workload(name, text) {
        Ok(workload) => scenario_of(&workload),
        Err(errors) => panic!("the built-in workload {name} is invalid: {errors}"),
    })
}

/// Parses the workload file at `path`, whose contents are `text`.
///
/// # Errors
///
/// Returns all errors in the file, in line order.
pub fn load_workload(path: &str, text: &str) -> Result<Arc<Workload>, FileErrors> {
    let file_name = path.rsplit('/').next().unwrap_or(path);
    let mut workload = loader::parse(file_name.trim_end_matches(".toml"), text)?;
    if workload.base.is_none() {
        workload.base = workload_names().find(|name| *name == path);
    }
    workload.options.workload = path.to_owned();

    if !FILES.contains(&(path, text)) {
        workload.options.workload_text = Some(text.to_owned().into());
        // Runs with these options then need not parse the file again. They get a copy of the
        // workload, because it would never be freed if it owned itself.
        workload.options = scenario_of(&Arc::new(workload.clone())).run_options();
    }
    Ok(Arc::new(workload))
}
