//! Parses workload files. Built-in and user-defined workloads use the same TOML format.
//!
//! ```text
//! my.toml ─┬─► [op.*]        operations: requests, and the outcome of each response
//!          ├─► model, level  guarantees
//!          └─► [rule.*]      rules over messages
//! ```

mod availability;
mod checks;
mod file_loader;
mod programs;
pub(crate) mod raw;
pub(crate) mod registry;
mod requirements;
pub(crate) mod scenarios;
#[cfg(test)]
mod tests;

use std::sync::Arc;

use serde_json::Value;

use crate::builtin::{anti_entropy, kafka, lww_kv, txn, vector_kv, versions};
use crate::client::generator::GeneratorFactory;
use crate::client::operations::Operations;
use crate::fault::Fault;
use crate::options::{Concurrency, RunOptions};
use crate::syntax::toml_file::{FileErrors, TomlFile, single_line, strict_schema};
use crate::workload::variant::VariantTables;
use crate::workload::{Bug, COMMON_CHECKS, Workload, variant};
use raw::WorkloadFile;

pub use crate::workload::WorkloadResolver;
pub use file_loader::FileLoader;
pub use programs::{NamedProgram, find_programs};
pub use scenarios::{ScenarioResolver, is_scenario_file};

/// The generators that are written in Rust, by the names that the `clients` key uses.
const CUSTOM_GENERATORS: [(&str, GeneratorFactory); 4] = [
    ("kafka", kafka::GENERATOR),
    ("lww-kv", lww_kv::GENERATOR),
    ("vector-kv", vector_kv::GENERATOR),
    ("anti-entropy", anti_entropy::GENERATOR),
];

/// Returns whether `text` is a workload file, rather than a suite or a scenario.
#[must_use]
pub fn is_workload_file(text: &str) -> bool {
    let (sections, _) = toml::de::DeTable::parse_recoverable(text);
    let has = |name: &str| sections.get_ref().contains_key(name);
    let is_other_format = has("suite") || has("scenario") || has("process");
    (has("workload") || has("op")) && !is_other_format
}

/// Returns whether `text` is a suite file.
#[must_use]
pub fn is_suite_file(text: &str) -> bool {
    let (sections, _) = toml::de::DeTable::parse_recoverable(text);
    sections.get_ref().contains_key("suite")
}

/// Returns whether `name` ends in `.toml`, in any case.
#[must_use]
pub fn is_toml_name(name: &str) -> bool {
    name.rsplit_once('.')
        .is_some_and(|(_, extension)| extension.eq_ignore_ascii_case("toml"))
}

/// Returns the JSON Schema of workload files, for use in editors.
#[must_use]
pub fn schema() -> Value {
    strict_schema::<WorkloadFile>()
}

/// Parses and validates a workload file.
///
/// # Errors
///
/// Returns all errors in the file, in line order.
pub(crate) fn parse(name: &str, text: &str) -> Result<Workload, FileErrors> {
    TomlFile::parse(text, |file, raw: WorkloadFile| {
        let header = &raw.workload;
        let base = match &header.extends {
            Some(base_name) => resolve_base(file, base_name),
            None => None,
        };
        let mut workload = match base {
            Some(base) => extend_base(file, base, &raw),
            None => build_standalone(file, name, &raw),
        };

        workload.name = single_line(name);
        workload.text = text.to_owned();
        if let Some(title) = &header.title {
            workload.title = single_line(title);
        }
        if let Some(doc) = &header.doc {
            workload.doc = single_line(doc);
        }
        if let Some(faults) = &header.faults {
            workload.faults.clone_from(faults);
        }
        if header.node_counts.is_some() || file.cursor("options").contains_key("node_count") {
            workload.node_counts.clone_from(&header.node_counts);
        }
        apply_tables(file, &raw, &mut workload);

        if workload.is_http() {
            validate_http(file, &workload);
        }
        if !file.has_errors() {
            let cursor = &mut file.cursor("options");
            if !raw.options.workload.is_empty() {
                cursor.reject_keys(&["workload"], "[options]");
            }
            workload.reject_ignored_options(cursor);
        }
        workload
    })
}

/// Applies the tables that have the same meaning with and without `extends`.
fn apply_tables(file: &mut TomlFile<'_>, raw: &WorkloadFile, workload: &mut Workload) {
    checks::apply_raft_table(file, raw, workload);
    checks::add_rules(file, raw, &mut workload.checks);

    workload.availability = raw
        .availability
        .apply(&mut file.cursor("availability"), &workload.availability);
    workload.options = raw
        .options
        .clone()
        .resolve(&mut file.cursor("options"), &workload.options);

    add_bugs(file, raw, workload);
    requirements::add_requirements(file, raw, workload);

    let bugs: Vec<&str> = workload.bugs.iter().map(|bug| bug.name.as_str()).collect();
    workload.variants = variant::resolve(file, raw.variant.clone(), &bugs, &[]);
}

/// Adds the `[bug.NAME]` tables to a workload whose checks are complete.
fn add_bugs(file: &mut TomlFile<'_>, raw: &WorkloadFile, workload: &mut Workload) {
    for (name, bug) in file.tables_in_order("bug", &raw.bug) {
        if let Some(check) = &bug.fails
            && !COMMON_CHECKS.contains(&check.as_str())
            && let Err(error) = workload.validate_check_names(std::slice::from_ref(check))
        {
            file.cursor(&format!("bug.{name}"))
                .error("fails", error.to_string());
        }

        workload.bugs.push(Bug {
            node: workload.name.clone(),
            name: single_line(name),
            doc: single_line(&bug.doc),
            ..bug.clone()
        });
    }
}

/// Returns the workload that the file extends. Reports an error for each key that an extension
/// cannot override.
fn resolve_base(file: &mut TomlFile<'_>, base: &str) -> Option<&'static Arc<Workload>> {
    let fixed_tables: &[&str] = &["op", "draw", "domain"];
    let fixed_header_keys: &[&str] = &[
        "model",
        "level",
        "initial",
        "permits",
        "capacity",
        "smallest_first",
        "init",
        "setup",
        "clients",
    ];
    for (table, keys) in [("", fixed_tables), ("workload", fixed_header_keys)] {
        for key in keys {
            if file.cursor(table).contains_key(key) {
                let error = format!(
                    "cannot override `{key}` of {base}: `extends` can only add rules and options. \
                     To change it, edit a copy of the output of `splitbrain explain {base} \
                     --file`"
                );
                file.cursor(table).error(key, error);
            }
        }
    }

    file.cursor("workload")
        .ok_or_report("extends", registry::workload_by_name(base))
}

/// Returns a copy of `base` with the monitors of the extending file. These come first, because they
/// find the causes of the failures that the base checks report. A file that lists bugs has its own
/// reference program, so it does not inherit the bugs of `base`.
fn extend_base(file: &mut TomlFile<'_>, base: &Workload, raw: &WorkloadFile) -> Workload {
    let mut workload = base.clone();
    let mut monitors = Vec::new();
    checks::apply_check_tables(file, raw, &mut monitors);
    workload.checks.splice(..0, monitors);

    if !raw.bug.is_empty() {
        workload.bugs.clear();
    }
    workload
}

/// Builds a workload from the operations and guarantees of a file that has no `extends`.
fn build_standalone(file: &mut TomlFile<'_>, name: &str, raw: &WorkloadFile) -> Workload {
    let header = &raw.workload;
    let operations = Arc::new(Operations::parse(
        file,
        &header.common,
        &raw.op,
        &raw.draw,
        &raw.domain,
    ));

    let named_generator = match &header.clients {
        Some(clients) => file
            .cursor("workload")
            .lookup("clients", clients, &CUSTOM_GENERATORS),
        None => None,
    };
    let txn_generator = operations.models().into_iter().find_map(txn::generator_for);
    if txn_generator.is_some() && changes_txn_messages(file, raw) {
        let error = "transaction models support only Maelstrom's `txn` messages: remove the \
                     [op.NAME] tables";
        file.cursor("workload").error("model", error);
    }

    let mut checks = checks::build_checks(file, raw, &operations);
    if let Some(check) = versions::check_for(&operations) {
        checks.push(check);
    }

    Workload {
        name: String::new(),
        text: String::new(),
        title: single_line(name),
        doc: String::new(),
        // Use enough clients that requests often overlap, even with a single node.
        options: RunOptions {
            concurrency: match operations.peer_clients.len() {
                0 => Concurrency::PerNode(2),
                peer_count => Concurrency::Total(peer_count + 1),
            },
            rate: 50.0,
            time_limit: 10.0,
            ..RunOptions::default()
        },
        checks,
        bugs: Vec::new(),
        requirements: Vec::new(),
        variants: VariantTables::new(),
        availability: availability::default_rule(&operations),
        faults: Fault::defaults(),
        lists_faults: header.faults.is_some(),
        node_counts: None,
        base: None,
        operations,
        custom_generator: named_generator.or(txn_generator),
    }
}

/// Returns whether the file has operations other than `txn`, or its own messages for `txn`.
fn changes_txn_messages(file: &mut TomlFile<'_>, raw: &WorkloadFile) -> bool {
    if raw.op.keys().any(|name| name != "txn") {
        return true;
    }

    let cursor = file.cursor("op.txn");
    ["invoke", "ok", "fail", "info"]
        .iter()
        .any(|key| cursor.contains_key(key))
}

/// Validates an HTTP workload, whose operations must all use HTTP.
fn validate_http(file: &mut TomlFile<'_>, workload: &Workload) {
    for op in &workload.operations.ops {
        if !op.is_sent() || op.exchange.is_http() {
            continue;
        }
        let error = format!(
            "this workload uses HTTP, so `{}` needs an `invoke` with a `method` and a `path`",
            op.name
        );
        file.cursor(&format!("op.{}", op.name))
            .error("invoke", error);
    }
}
