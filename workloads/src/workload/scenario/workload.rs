//! Validation of the `[workload]` and `[[client]]` tables of a scenario.

use super::Scenario;
use super::names::validate_process_name;
use crate::options::{Concurrency, RunOptions};
use crate::syntax::toml_file::{TableCursor, TomlFile};
use crate::workload::scenario::register::{ClientSetup, NAME, Settings};
use crate::workload::{CheckKind, Workload};

/// Validates a scenario that has no workload: it must have checks, and no `[workload]` or
/// `[[client]]` tables. Always returns `None`.
pub(super) fn validate_without_workload(file: &mut TomlFile<'_>) -> Option<Settings> {
    let root = file.cursor("");
    let [workload, client, check] =
        ["workload", "client", "check"].map(|key| root.contains_key(key));
    let head = &mut file.cursor("scenario");
    if workload || client {
        let message = format!("clients need a workload: add workload = \"{NAME}\"");
        head.error("workload", message);
    }
    if !check {
        let message = "nothing to check: add a [[check]] or a `workload`";
        head.error("workload", message);
    }
    None
}

/// Validates the workload settings and the clients, and fills in their defaults.
pub(super) fn resolve_workload(
    file: &mut TomlFile<'_>,
    mut settings: Settings,
    mut clients: Vec<ClientSetup>,
    scenario: &Scenario,
) -> Settings {
    if scenario.template.is_none() {
        settings.mapping.validate(file);
    }
    let root = file.cursor("");
    let has_faults = root.contains_key("cut") || root.contains_key("fault");
    let at = &mut file.cursor("workload");
    if has_faults && !at.contains_key("availability") {
        settings.availability = 0.0;
    }
    for name in &settings.may_refuse {
        validate_process_name(at, "may_refuse", name, scenario);
    }
    for i in 0..clients.len() {
        let at = &mut file.cursor(&format!("client.{i}"));
        let (earlier, rest) = clients.split_at_mut(i);
        validate_client(at, &rest[0], earlier, scenario);
        if !at.contains_key("reads") {
            rest[0].reads = settings.read_share;
        }
    }
    if clients.is_empty() {
        let background = scenario.servers().filter(|process| process.ports > 0);
        let background: Vec<String> = background.map(|process| process.name.clone()).collect();
        clients = match scenario.template {
            // These workloads bind client `i` to node `i` modulo the number of nodes.
            Some(_) => settings.clients_per_node(&background),
            None => settings.default_clients(&background),
        };
    }
    let any_client = |predicate: fn(&ClientSetup) -> bool| clients.iter().any(predicate);
    if clients.is_empty() {
        let message = "clients have no process to connect to: set ports = 1 on a process, or list \
                       it in the `to` of a [[client]]";
        file.cursor("scenario").error("workload", message);
    } else if scenario.template.is_none()
        && !(any_client(|client| client.reads > 0.0) && any_client(|client| client.reads < 1.0))
    {
        let message = "the workload needs both reads and writes: check `to` and `reads` in \
                       [[client]]";
        file.cursor("scenario").error("workload", message);
    }
    settings.clients = clients;
    settings
}

/// Returns the options of a run that `[options]` and flags do not change.
pub(super) fn default_options(file: &mut TomlFile<'_>, scenario: &Scenario) -> RunOptions {
    let node_count = scenario.servers().count().max(1);
    let mut options = match scenario.template {
        Some(workload) => workload.options.clone(),
        None => RunOptions {
            rate: 0.0,
            time_limit: 10.0,
            ..RunOptions::default()
        },
    };
    (options.node_count, options.workload_text) = (node_count, None);
    let Some(settings) = &scenario.workload else {
        return options;
    };
    if scenario.template.is_none() || file.cursor("").contains_key("client") {
        options.concurrency = Concurrency::Total(settings.clients.len().max(1));
    }
    let at = file.cursor("workload");
    let is_set = |key| scenario.template.is_none() || at.contains_key(key);
    if is_set("rate") {
        options.rate = settings.rate;
    }
    if is_set("time_limit_s") {
        options.time_limit = settings.time_limit_s;
    }
    if is_set("timeout_ms") {
        options.timeout = settings.timeout_ms;
    }
    if is_set("keys") {
        options.key_count = usize::try_from(settings.keys).ok();
    }
    options
}

/// Applies a workload file, and returns it if it has its own operations and checks.
///
/// A file that only describes a store of registers supplies the request mappings and the
/// consistency level of `quorum-kv`, unless the scenario overrides them.
pub(super) fn apply_workload_file(
    file: &mut TomlFile<'_>,
    settings: &mut Settings,
    workload: &'static Workload,
) -> Option<&'static Workload> {
    if !workload.is_http() {
        let error = "this workload does not use HTTP (its requests have no `path`): run it with \
                     `splitbrain test`";
        file.cursor("scenario").error("workload", error);
        return None;
    }
    if !workload.is_register_api() {
        let mut at = file.cursor("workload");
        for key in [
            "level",
            "read_share",
            "availability",
            "may_refuse",
            "write",
            "read",
        ] {
            if at.contains_key(key) {
                at.error(
                    key,
                    format!("`{key}` applies only to {NAME}: use the workload file"),
                );
            }
        }
        return Some(workload);
    }
    let at = file.cursor("workload");
    for op in workload
        .operations
        .ops
        .iter()
        .filter(|op| !at.contains_key(op.f))
    {
        match op.f {
            "write" => settings.mapping.write = op.exchange.clone(),
            _ => settings.mapping.read = op.exchange.clone(),
        }
    }
    if let (CheckKind::Guarantee(spec), false) =
        (&workload.checks[0].kind, at.contains_key("level"))
    {
        settings.level = spec.guarantee.level;
    }
    None
}

fn validate_client(
    at: &mut TableCursor<'_, '_>,
    client: &ClientSetup,
    earlier: &[ClientSetup],
    scenario: &Scenario,
) {
    let name = &client.name;
    if earlier.iter().any(|other| other.name == *name) || scenario.process(name).is_some() {
        let message = format!("duplicate client or process name `{name}`");
        at.error("name", message);
    }
    for to in &client.to {
        validate_process_name(at, "to", to, scenario);
        if scenario.process(to).is_some_and(|p| !p.is_background) {
            let message = format!("clients cannot connect to foreground process `{to}`");
            at.error("to", message);
        }
    }
}
