//! Parses a scenario from TOML.

use core::net::Ipv4Addr;
use std::collections::BTreeMap;
use std::sync::Arc;

use checker::report::AnomalyKind;
use schemars::JsonSchema;
use serde::Deserialize;

use super::checks::RawCheck;
use super::faults::RawFault;
use super::requests::RawRequest;
use super::tables::{
    Adapter, Client, JoinedText, NAME_PATTERN, NodeFile, PrepareStep, Process, Redirect,
};
use super::transport::Transport;
use super::{Check, Scenario, Scope, TaskPhase};
use crate::fault::Fault;
use crate::options::{RunOptions, unknown_name_message};
use crate::rules::RawRule;
use crate::syntax::toml_file::{FileErrors, TableCursor, TomlFile, single_line};
use crate::workload::{CheckDef, Workload, WorkloadResolver};

/// Maximum size of a `[[file]]` after its text has been repeated.
const MAX_FILE_BYTES: usize = 64 * 1024 * 1024;

/// A scenario file: processes, with a workload, scheduled faults and final checks.
#[derive(Deserialize, JsonSchema)]
#[schemars(title = "Splitbrain scenario", extend("allOf" = [{"anyOf": [
    {"required": ["check", "process"]},
    {"required": ["process"], "properties": {"process": {"contains": {"required": ["phase"]}}}},
    {"properties": {"scenario": {"required": ["workload"]}}},
]}]))]
pub(super) struct ScenarioFile {
    scenario: RawHeader,
    #[serde(default)]
    options: RawOptions,
    /// The programs to run. Without any, every node runs the program of --bin.
    #[serde(default)]
    process: Vec<Process>,
    /// Variables that list all nodes, such as the members of a cluster.
    #[serde(default)]
    each: BTreeMap<String, JoinedText>,
    #[serde(default)]
    file: Vec<NodeFile>,
    #[serde(default)]
    prepare: Vec<PrepareStep>,
    adapter: Option<Adapter>,
    #[serde(default)]
    client: Vec<Client>,
    #[serde(default)]
    call: Vec<Redirect>,
    /// The requests to send instead of the random operations of the workload.
    #[serde(default)]
    request: Vec<RawRequest>,
    #[serde(default)]
    fault: Vec<RawFault>,
    #[serde(default)]
    check: Vec<RawCheck>,
    /// Rules that messages must follow, in addition to those of the workload.
    #[serde(default)]
    rule: BTreeMap<String, RawRule>,
    /// The packages that must be installed, each with a command or an absolute path that it
    /// provides. If one is missing, the error names the package.
    #[serde(default)]
    packages: BTreeMap<String, String>,
    /// Text to add to the report of an anomaly, by the name of the anomaly. Use it to explain a
    /// known weakness of this configuration.
    #[serde(default)]
    explain: BTreeMap<String, String>,
    #[serde(default)]
    embedded: Embedded,
}

#[derive(Deserialize, JsonSchema)]
struct RawHeader {
    /// The scenario's name, used in tables and reports.
    #[schemars(regex(pattern = NAME_PATTERN), example = &"my-cluster")]
    name: String,
    /// A one-line description, shown in listings.
    title: Option<String>,
    /// A built-in workload, or the path to a workload file relative to this file.
    #[schemars(example = &"lin-kv")]
    workload: Option<String>,
    /// The way in which clients send their requests. Defaults to "adapter" if there is an
    /// `[adapter]`, to "http" if the workload's requests have a path, and to "stdio" otherwise.
    transport: Option<Transport>,
    /// The nodes that must keep completing requests during the scheduled faults.
    #[serde(default)]
    available: Vec<String>,
    /// Whether a correct program may leave the link of a `[[fault]]` unused. By default, such a
    /// fault has tested nothing.
    #[serde(default)]
    may_avoid_links: bool,
    /// The faults that correct programs must survive, in place of those of the workload. Rounds and
    /// campaigns draw from them.
    faults: Option<Vec<Fault>>,
    /// Directories to search for commands after PATH. One component may be `*`, as in
    /// "/usr/lib/postgresql/*/bin".
    #[serde(default)]
    path: Vec<String>,
}

/// Default run options, with the same keys as in suites. Command-line flags override them.
#[derive(Default, Deserialize, JsonSchema)]
struct RawOptions {
    /// The names of the nodes, in place of `node_count`.
    #[schemars(length(min = 1), inner(regex(pattern = NAME_PATTERN)))]
    nodes: Option<Vec<String>>,
    /// The IPv4 addresses of the nodes, in their order. Further hosts follow the highest one.
    #[serde(default)]
    addresses: Vec<String>,
    #[serde(flatten)]
    run: RunOptions,
}

/// Files that Splitbrain embeds in the copy of a scenario in a run directory.
#[derive(Default, Deserialize, JsonSchema)]
struct Embedded {
    /// The contents of the workload file.
    #[expect(dead_code, reason = "the loader reads it")]
    workload: Option<String>,
    /// The files of a built-in scenario's adapter, by name.
    #[serde(default)]
    files: BTreeMap<String, String>,
    /// The files that `files` keys list, by path.
    #[serde(default)]
    shipped: BTreeMap<String, String>,
    /// The paths in the `files` of an item. The project's own entries at these paths are left out.
    #[serde(default)]
    replaced: Vec<String>,
}

/// Parses and validates a scenario. `find` loads its workload.
///
/// # Errors
///
/// Returns all errors in the file, in line order.
pub(crate) fn parse(text: &str, find: WorkloadResolver<'_>) -> Result<Scenario, FileErrors> {
    TomlFile::parse(text, |file, raw: ScenarioFile| {
        let found = find_workload(file, &raw.scenario, find);
        let (workload, transport) = extend_workload(file, &raw, found.as_deref());
        let header = raw.scenario;
        let mut scenario = Scenario {
            title: header.title.unwrap_or_else(|| header.name.clone()),
            name: header.name,
            text: Some(text.to_owned()),
            transport,
            processes: raw.process,
            files: raw.file,
            prepare: raw.prepare,
            adapter: raw.adapter,
            packages: raw.packages,
            search_path: header.path,
            may_avoid_links: header.may_avoid_links,
            stated_faults: header.faults,
            embedded_files: raw.embedded.files,
            shipped_files: raw.embedded.shipped,
            replaced_paths: raw.embedded.replaced,
            explanations: parse_explanations(&mut file.cursor("explain"), raw.explain),
            clients: raw.client,
            redirects: raw.call,
            each: raw.each,
            addresses: parse_addresses(&mut file.cursor("options"), &raw.options.addresses),
            original_workload: found.unwrap_or_else(|| Arc::new(Workload::without_operations())),
            ..Scenario::from_workload(Arc::new(workload))
        };

        if scenario.processes.is_empty() {
            let process = Process::from_bin(transport.unwrap_or(Transport::Stdio));
            scenario.processes.push(process);
        }
        scenario.apply_defaults(file, raw.options.run, raw.options.nodes);
        validate_tables(file, &mut scenario);
        scenario.validate_shipped_files(file);

        for (index, request) in raw.request.into_iter().enumerate() {
            let cursor = &mut file.cursor(&format!("request.{index}"));
            scenario.requests.push(request.resolve(cursor));
        }
        for (index, fault) in raw.fault.into_iter().enumerate() {
            let cursor = &mut file.cursor(&format!("fault.{index}"));
            if let Some(fault) = fault.resolve(cursor) {
                scenario.faults.push(fault);
            }
        }
        for (index, check) in raw.check.into_iter().enumerate() {
            let cursor = &mut file.cursor(&format!("check.{index}"));
            if let Some(check) = check.resolve(cursor, &scenario.files) {
                scenario.checks.push(check);
            }
        }
        let task_checks = scenario.processes.iter().filter_map(Check::for_task);
        scenario.checks.extend(task_checks);

        report_conflicts(file, &scenario);
        scenario
    })
}

/// Loads the workload that the scenario names, if any, and reports a failure.
fn find_workload(
    file: &mut TomlFile<'_>,
    header: &RawHeader,
    find: WorkloadResolver<'_>,
) -> Option<Arc<Workload>> {
    let name = header.workload.as_deref()?;
    file.cursor("scenario").ok_or_report("workload", find(name))
}

/// Returns the workload with the scenario's additions, and the transport of its clients.
fn extend_workload(
    file: &mut TomlFile<'_>,
    raw: &ScenarioFile,
    found: Option<&Workload>,
) -> (Workload, Option<Transport>) {
    let header = &raw.scenario;
    let mut workload = found.cloned().unwrap_or_else(Workload::without_operations);
    CheckDef::add_rules(file, &raw.rule, &mut workload.checks);
    if header.workload.is_none() {
        validate_without_workload(file, raw);
        return (workload, None);
    }

    let cursor = &mut file.cursor("scenario");
    let transport = match header.transport {
        Some(transport) => transport,
        None if raw.adapter.is_some() => Transport::Adapter,
        None => Transport::of_workload(&workload),
    };
    validate_transport(cursor, raw, &workload, transport);

    let rule = &mut workload.availability;
    rule.during_scheduled_faults.clone_from(&header.available);
    if header.available.is_empty() && transport == Transport::Adapter {
        // Servers refuse requests during elections and recovery, also after a fault has ended.
        rule.threshold = 0.0;
    } else if !header.available.is_empty() && found.is_some() && rule.threshold == 0.0 {
        cursor.error("available", "the workload turns the availability check off");
    }

    if transport != Transport::Stdio {
        // Maelstrom's rules and the workload's reference node do not apply.
        workload.base = None;
        workload.bugs.clear();
        workload.requirements.clear();
    }
    (workload, Some(transport))
}

/// Checks that `transport` suits the tables of the file and the clients of the workload.
fn validate_transport(
    cursor: &mut TableCursor<'_, '_>,
    raw: &ScenarioFile,
    workload: &Workload,
    transport: Transport,
) {
    let needs_adapter = transport == Transport::Adapter;
    if needs_adapter != raw.adapter.is_some() {
        let message = "the transport is \"adapter\" exactly if there is an [adapter]";
        cursor.error("transport", message);
    }

    let clients_act_as_nodes = !workload.simulated_nodes().is_empty();
    if clients_act_as_nodes && (transport != Transport::Stdio || !raw.client.is_empty()) {
        let message = format!(
            "the clients of {} act as nodes, so they need stdin and stdout, and no [[client]]",
            workload.name
        );
        cursor.error("workload", message);
    } else if transport == Transport::Http && workload.needs_initialization() {
        let message = format!(
            "{} sends `init` fields or setup requests, which HTTP clients do not: use an [adapter]",
            workload.name
        );
        cursor.error("workload", message);
    }
}

fn validate_without_workload(file: &mut TomlFile<'_>, raw: &ScenarioFile) {
    let subject = "a scenario without a `workload`";
    file.cursor("")
        .reject_keys(&["adapter", "client", "request"], subject);
    let cursor = &mut file.cursor("scenario");
    cursor.reject_keys(&["transport", "available"], subject);

    if raw.process.is_empty() {
        cursor.error_if_first("nothing to run: add a [[process]] or a `workload`");
    } else if raw.check.is_empty()
        && raw.rule.is_empty()
        && !raw.process.iter().any(Process::is_judge)
    {
        cursor.error_if_first(
            "nothing to check: add a [[check]], a `workload`, or a process with phase = \"test\"",
        );
    }
}

fn parse_addresses(cursor: &mut TableCursor<'_, '_>, texts: &[String]) -> Vec<Ipv4Addr> {
    let mut addresses = Vec::new();
    for text in texts {
        match text.parse::<Ipv4Addr>() {
            Ok(address) if addresses.contains(&address) => {
                cursor.error("addresses", format!("two nodes have the address {address}"));
            }
            // The other networks are loopback, multicast or reserved.
            Ok(address) if matches!(address.octets(), [1..=126 | 128..=223, ..]) => {
                addresses.push(address);
            }
            _ => {
                let message =
                    format!("expected the address of a host, such as 10.10.0.2, not `{text}`");
                cursor.error("addresses", message);
            }
        }
    }
    addresses
}

fn parse_explanations(
    cursor: &mut TableCursor<'_, '_>,
    texts: BTreeMap<String, String>,
) -> Vec<(AnomalyKind, String)> {
    let mut explanations = Vec::new();
    for (name, text) in texts {
        if let Some(&kind) = AnomalyKind::ALL.iter().find(|kind| kind.as_str() == name) {
            explanations.push((kind, single_line(&text)));
        } else {
            let known = AnomalyKind::ALL.iter().map(|kind| kind.as_str());
            cursor.error(&name, unknown_name_message("anomaly", &name, known));
        }
    }
    explanations
}

/// Reports the mistakes within single tables. Shortens a file that is too large.
fn validate_tables(file: &mut TomlFile<'_>, scenario: &mut Scenario) {
    for (index, process) in scenario.processes.iter().enumerate() {
        let cursor = &mut file.cursor(&format!("process.{index}"));
        validate_process(cursor, process);
        if scenario.test_command().is_none() {
            cursor.reject_keys(&["test"], "a process other than a single test with a `dir`");
        }
    }
    for (index, step) in scenario.prepare.iter().enumerate() {
        validate_command(
            &mut file.cursor(&format!("prepare.{index}")),
            "command",
            &step.command,
        );
    }
    if let Some(adapter) = &scenario.adapter {
        validate_command(&mut file.cursor("adapter"), "command", &adapter.command);
    }

    for (index, input) in scenario.files.iter_mut().enumerate() {
        let bytes = input.text.len().saturating_mul(input.times);
        if bytes > MAX_FILE_BYTES {
            let message = format!("file too large: {bytes} bytes (the limit is {MAX_FILE_BYTES})");
            file.cursor(&format!("file.{index}"))
                .error("times", message);
            input.times = 1;
        }
    }

    for (index, client) in scenario.clients.iter().enumerate() {
        validate_client(file, &format!("client.{index}"), client, &scenario.workload);
    }
    for name in scenario.embedded_files.keys() {
        file.cursor("embedded.files")
            .validate_relative_path(name, name);
    }
}

/// Reports the mistakes in the `[[client]]` table at `path`.
fn validate_client(file: &mut TomlFile<'_>, path: &str, client: &Client, workload: &Workload) {
    if let Some(name) = &client.name
        && let Some(number) = name.strip_prefix('c')
        && number.parse::<u64>().is_ok()
    {
        let message = "names such as c1 are reserved: choose another, or remove `name`";
        file.cursor(path).error("name", message);
    }

    if file.cursor("").contains_key("request") {
        file.cursor(path)
            .reject_keys(&["reads"], "a scenario with [[request]] tables");
    }
    if client.reads.is_some() && !workload.has_adjustable_reads() && !file.has_errors() {
        let message = format!(
            "the clients of {} cannot choose freely between reads and updates: remove `reads`",
            workload.name
        );
        file.cursor(path).error("reads", message);
    }
}

fn validate_process(cursor: &mut TableCursor<'_, '_>, process: &Process) {
    validate_command(cursor, "command", &process.command);
    validate_command(cursor, "upgrade", &process.upgrade);
    match &process.dir {
        Some(dir) => cursor.validate_relative_path("dir", dir),
        None => cursor.reject_keys(&["copy"], "a process without `dir`"),
    }
    if cursor.contains_key("on") {
        cursor.reject_keys(&["randomize"], "a process that shares the host of a node");
    }

    if process.is_background {
        let task_keys = ["timeout", "may_time_out", "randomize", "phase"];
        cursor.reject_keys(&task_keys, "a background process");
    } else {
        cursor.reject_keys(
            &["on_exit", "after", "sigterm_after", "upgrade"],
            "a foreground process",
        );
    }

    if process.phase.is_some() {
        cursor.reject_keys(&["may_time_out", "randomize"], "a process with a `phase`");
    }
    match process.phase {
        Some(TaskPhase::Test) => cursor.reject_keys(&["on"], "a test, which has a host of its own"),
        Some(TaskPhase::Fault) => {
            cursor.reject_keys(&["on", "copies"], "a fault, which has a host of its own");
        }
        _ => cursor.reject_keys(&["copies"], "a process without phase = \"test\""),
    }
}

/// Reports a whole command line in one string, which no shell would split.
fn validate_command(cursor: &mut TableCursor<'_, '_>, key: &str, command: &[String]) {
    if let [word] = command
        && word.contains(' ')
        && !word.starts_with(['/', '.'])
    {
        let error = "write each word as a string of its own, or use [\"sh\", \"-c\", \"...\"]";
        cursor.error(key, error);
    }
}

/// Reports the conflicts in a run with the default options, unless an earlier error may cause them.
fn report_conflicts(file: &mut TomlFile<'_>, scenario: &Scenario) {
    if file.has_errors() {
        return;
    }

    let cursor = &mut file.cursor("options");
    cursor.reject_keys(&["workload"], "[options]");
    scenario.reject_ignored_options(cursor, &scenario.options, Scope::Scenario);

    let conflicts = match scenario.layout(&scenario.options) {
        Ok(layout) => scenario.find_conflicts(&layout, &scenario.options),
        Err(error) => vec![error],
    };
    for error in conflicts {
        file.cursor(&error.table).error(error.key, error.message);
    }
}
