//! Reads workload files: exercises in TOML, those of teachers and those of Splitbrain alike.
//!
//! ```text
//! my.toml ─┬─► [op.*]        operations: requests, and what answers mean
//!          ├─► model, level  guarantees
//!          └─► [rule.*]      rules over messages
//! ```

mod availability;
mod checks;
mod requirements;
#[cfg(test)]
mod tests;
pub(crate) mod written;

use serde_json::Value;

use crate::generator::NewGenerator;
use crate::operations::Operations;
use crate::options::{Concurrency, RunOptions};
use crate::toml_file::{FileErrors, TomlFile, prose, schema_of};
use crate::variant::{self, VariantTables};
use crate::workload::{Bug, Workload};
use crate::{anti_entropy, kafka, lww_kv, txn, vector_kv};
use written::WorkloadFile;

/// Finds a workload by its name or file; the error says which there are, or what is wrong with it.
pub type Find<'a> = &'a dyn Fn(&str) -> Result<&'static Workload, String>;

/// Clients in Rust, by their names in files.
const CLIENTS: [(&str, NewGenerator); 4] = [
    ("kafka", kafka::CLIENTS),
    ("lww-kv", lww_kv::CLIENTS),
    ("vector-kv", vector_kv::CLIENTS),
    ("anti-entropy", anti_entropy::CLIENTS),
];

/// Whether a text is a workload file, and neither a suite nor a scenario.
#[must_use]
pub fn is_workload(text: &str) -> bool {
    let (sections, _) = toml::de::DeTable::parse_recoverable(text);
    let has = |name: &str| sections.get_ref().contains_key(name);
    (has("workload") || has("op")) && !["suite", "scenario", "process"].into_iter().any(has)
}

/// The JSON Schema of workload files, for editors.
#[must_use]
pub fn schema() -> Value {
    schema_of::<WorkloadFile>()
}

/// Reads a file; `find` has the workloads that it may extend.
pub(crate) fn read(name: &str, text: &str, find: Find<'_>) -> Result<Workload, FileErrors> {
    TomlFile::read(text, |file, written: WorkloadFile| {
        let head = &written.workload;
        let base = head
            .extends
            .as_ref()
            .and_then(|base| extended(file, base, find));
        let mut workload = match base {
            Some(base) => extension(file, base, &written),
            None => own(file, name, &written),
        };
        workload.name = prose(name);
        workload.text = text.to_owned().leak();
        workload.title = head.title.as_deref().map_or(workload.title, prose);
        workload.doc = head.doc.as_deref().map_or(workload.doc, prose);
        checks::add_rules(file, &written, &mut workload.checks);
        workload.availability = written
            .availability
            .apply(&mut file.at("availability"), &workload.availability);
        workload.options = written
            .options
            .clone()
            .read(&mut file.at("options"), &workload.options);
        for (name, bug) in file.in_order("bug", &written.bug) {
            let fails = bug
                .fails
                .clone()
                .filter(|check| !checks::COMMON.contains(&check.as_str()));
            if let Err(error) = workload.has_checks(fails.as_slice()) {
                file.at(&format!("bug.{name}")).error("fails", error);
            }
            let (node, name, doc) = (workload.name, prose(name), prose(&bug.doc).to_owned());
            workload.bugs.push(Bug {
                node,
                name,
                doc,
                ..bug.clone()
            });
        }
        requirements::add(file, &written, &mut workload);
        let bugs: Vec<&str> = workload.bugs.iter().map(|bug| bug.name).collect();
        workload.variants = variant::read(file, written.variant.clone(), &bugs, &[]);
        if workload.is_http() {
            check_http(file, &workload);
        }
        workload
    })
}

/// The workload that a file adds rules and options to.
fn extended(file: &mut TomlFile<'_>, base: &str, find: Find<'_>) -> Option<&'static Workload> {
    let fixed = [
        "model", "level", "initial", "permits", "init", "setup", "clients",
    ];
    for (table, keys) in [("", &["op", "draw"][..]), ("workload", &fixed)] {
        for key in keys {
            if file.at(table).has(key) {
                let error = format!(
                    "cannot override `{key}` of {base}: `extends` can only add rules and options. \
                     To change it, edit a copy of the output of `splitbrain explain {base} \
                     --file`"
                );
                file.at(table).error(key, error);
            }
        }
    }
    find(base)
        .map_err(|error| file.at("workload").error("extends", error))
        .ok()
}

/// A workload with the monitors of a file that extends it. They come first, because they find the
/// causes of what its checks find. A file that lists bugs has a program of its own.
fn extension(file: &mut TomlFile<'_>, base: &Workload, written: &WorkloadFile) -> Workload {
    let mut workload = base.clone();
    let mut monitors = Vec::new();
    checks::add_named(file, written, &mut monitors);
    workload.checks.splice(..0, monitors);
    workload.bugs.retain(|_| written.bug.is_empty());
    workload
}

/// The operations and guarantees of a file that extends nothing.
fn own(file: &mut TomlFile<'_>, name: &str, written: &WorkloadFile) -> Workload {
    let head = &written.workload;
    let operations = Operations::read(file, &head.common, &written.op, &written.draw);
    let clients = head.clients.as_ref();
    let clients = clients.and_then(|name| file.at("workload").choose("clients", name, &CLIENTS));
    let transactions = operations.models().into_iter().find_map(txn::clients_of);
    let is_changed = ["invoke", "ok", "fail", "info"].map(|key| file.at("op.txn").has(key));
    if transactions.is_some()
        && (written.op.keys().any(|name| name != "txn") || is_changed.contains(&true))
    {
        let error = "transaction models support only Maelstrom's `txn` messages: remove the \
                     [op.NAME] tables";
        file.at("workload").error("model", error);
    }
    Workload {
        name: "",
        text: "",
        title: prose(name),
        doc: "",
        // Requests meet each other often, also where there is one node.
        options: RunOptions {
            concurrency: match operations.players.len() {
                0 => Concurrency::PerNode(2),
                players => Concurrency::Total(players + 1),
            },
            rate: 50.0,
            time_limit: 10.0,
            ..RunOptions::default()
        },
        checks: checks::of_operations(file, written, &operations),
        bugs: Vec::new(),
        requirements: Vec::new(),
        variants: VariantTables::new(),
        availability: availability::default_rule(&operations),
        base: None,
        operations: Box::leak(Box::new(operations)),
        clients: clients.or(transactions),
    }
}

/// Clients of clusters write and read registers, and nothing else.
fn check_http(file: &mut TomlFile<'_>, workload: &Workload) {
    let ops = &workload.operations.ops;
    let has = |f| {
        let mut registers = ops
            .iter()
            .filter(|op| op.model.is_some_and(|model| model.has_levels()));
        registers.any(|op| op.f == f && op.exchange.is_http() && op.has_key())
    };
    if !(has("write") && has("read") && ops.len() == 2) || file.at("").has("rule") {
        let error = "an HTTP workload must use model = \"register\" and cannot have rules. It \
            needs an [op.write] and an [op.read], each with a `path` and a {key}";
        file.at(&format!("op.{}", ops[0].name))
            .error("invoke", error);
    }
}
