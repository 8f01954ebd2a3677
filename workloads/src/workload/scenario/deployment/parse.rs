//! Parses a server scenario from TOML.

use std::collections::BTreeMap;

use checker::report::AnomalyKind;
use schemars::JsonSchema;
use serde::Deserialize;

use super::super::Scenario;
use super::super::parse::Embedded;
use super::{
    Adapter, ConfigFile, Deployment, JoinedText, NodeFilter, PrepareStep, ServerProcess,
    TimedFault, Variables, Victim, node_index,
};
use crate::options::{Concurrency, Fault, RunOptions, unknown_name_message};
use crate::syntax::toml_file::{FileErrors, TableCursor, TomlFile, strict_schema};
use crate::workload::{Workload, WorkloadResolver};

/// A server scenario: an installed server on every node, and an adapter that calls its driver.
#[derive(Deserialize, JsonSchema)]
#[schemars(title = "Splitbrain server scenario")]
struct ServerFile {
    scenario: RawHeader,
    /// Default run options, with the same keys as in suites. Command-line flags override them.
    #[serde(default)]
    options: RunOptions,
    process: Vec<ServerProcess>,
    /// Variables that list all nodes, such as the members of a cluster.
    #[serde(default)]
    each: BTreeMap<String, JoinedText>,
    #[serde(default)]
    file: Vec<ConfigFile>,
    #[serde(default)]
    prepare: Vec<PrepareStep>,
    adapter: Adapter,
    #[serde(default)]
    fault: Vec<TimedFault>,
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
    #[schemars(regex(pattern = "^[A-Za-z0-9_-][A-Za-z0-9_.-]*$"), example = &"my-server")]
    name: String,
    /// A one-line description, shown in listings.
    title: Option<String>,
    /// A built-in workload, or the path to a workload file relative to this file.
    #[schemars(example = &"lin-kv")]
    workload: String,
    /// Directories to search for commands after PATH. One component may be `*`, as in
    /// "/usr/lib/postgresql/*/bin".
    #[serde(default)]
    path: Vec<String>,
}

/// Returns the JSON Schema of server scenarios, for use in editors.
#[must_use]
pub fn schema() -> serde_json::Value {
    strict_schema::<ServerFile>()
}

/// Parses and validates a server scenario. `find` loads its workload.
pub(in super::super) fn parse(
    text: &str,
    find: WorkloadResolver<'_>,
) -> Result<Scenario, FileErrors> {
    TomlFile::parse(text, |file, raw: ServerFile| {
        let header = raw.scenario;
        let workload = find(&header.workload).and_then(validate_workload);
        let workload = workload
            .map_err(|error| file.cursor("scenario").error("workload", error))
            .ok();
        let defaults = default_options(workload, &file.cursor("options"), &raw.options);
        let options = raw.options.resolve(&mut file.cursor("options"), &defaults);
        let mut deployment = Deployment {
            processes: raw.process,
            files: raw.file,
            prepare: raw.prepare,
            adapter: raw.adapter,
            faults: Vec::new(),
            packages: raw.packages,
            search_path: header.path,
            embedded_files: raw.embedded.files,
            explanations: parse_explanations(&mut file.cursor("explain"), raw.explain),
            each: raw.each,
        };
        if options.validate().is_ok() {
            validate_templates(file, &deployment, options.node_count);
            validate_placement(file, &deployment, options.node_count);
            validate_commands(file, &deployment);
            for (i, mut fault) in raw.fault.into_iter().enumerate() {
                let at = &mut file.cursor(&format!("fault.{i}"));
                fault.victim = parse_victim(at, &fault, &options);
                validate_fault(at, &fault, &deployment, &options);
                deployment.faults.push(fault);
            }
        }
        Scenario {
            title: header.title.unwrap_or_else(|| header.name.clone()),
            name: header.name,
            text: text.to_owned(),
            template: workload,
            options,
            workload_checks: workload.map(|it| it.checks.clone()).unwrap_or_default(),
            deployment: Some(deployment),
            ..Scenario::default()
        }
    })
}

fn validate_workload(workload: &'static Workload) -> Result<&'static Workload, String> {
    let reason = if workload.is_http() {
        "its requests use HTTP"
    } else if !workload.simulated_nodes().is_empty() {
        "its clients act as nodes"
    } else {
        return Ok(workload);
    };
    Err(format!(
        "an adapter cannot run {}, because {reason}",
        workload.name
    ))
}

/// Returns the options that `[options]` does not set. Servers take longer to start and to recover
/// than nodes, and every client costs a process.
fn default_options(
    workload: Option<&Workload>,
    at: &TableCursor<'_, '_>,
    given: &RunOptions,
) -> RunOptions {
    RunOptions {
        workload_text: None,
        node_count: 1,
        concurrency: match at.contains_key("node_count") && given.node_count > 3 {
            true => Concurrency::PerNode(1),
            false => Concurrency::Total(3),
        },
        rate: 20.0,
        time_limit: 20.0,
        init_timeout: 60_000,
        recovery: 60.0,
        ..workload.map(|it| it.options.clone()).unwrap_or_default()
    }
}

fn parse_explanations(
    at: &mut TableCursor<'_, '_>,
    texts: BTreeMap<String, String>,
) -> Vec<(AnomalyKind, String)> {
    let parse = |(name, text): (String, String)| {
        let kind = AnomalyKind::ALL.iter().find(|kind| kind.as_str() == name);
        if kind.is_none() {
            let known = AnomalyKind::ALL.iter().map(|kind| kind.as_str());
            at.error(&name, unknown_name_message("anomaly", &name, known));
        }
        Some((
            *kind?,
            text.split_whitespace().collect::<Vec<_>>().join(" "),
        ))
    };
    texts.into_iter().filter_map(parse).collect()
}

/// Reports the variables that have no value.
fn validate_templates(file: &mut TomlFile<'_>, deployment: &Deployment, node_count: usize) {
    let addresses = vec![String::new(); node_count];
    let mut check = |variables: &Variables, table: &str, key: &str, texts: &[&String]| {
        if let Some(name) = texts.iter().find_map(|text| variables.find_unknown(text)) {
            let unknown = unknown_name_message("variable", name, variables.names());
            let error = format!("{unknown} (write {{{{{name}}}}} for the text {{{name}}})");
            file.cursor(table)
                .error_at_substring(key, &format!("{{{name}}}"), error);
        }
    };
    let built_in = Variables::built_in(&addresses, 0);
    for (name, each) in &deployment.each {
        check(&built_in, &format!("each.{name}"), "text", &[&each.text]);
    }
    let all = Variables::new(deployment, &addresses, 0);
    let servers = deployment.processes.iter().enumerate();
    let servers = servers.map(|(i, it)| (format!("process.{i}"), &it.command, &it.env));
    let Adapter { command, env } = &deployment.adapter;
    for (table, command, env) in servers.chain([("adapter".to_owned(), command, env)]) {
        check(&all, &table, "command", &Vec::from_iter(command));
        check(&all, &table, "env", &Vec::from_iter(env.values()));
    }
    for (i, step) in deployment.prepare.iter().enumerate() {
        let words = Vec::from_iter(&step.command);
        check(&all, &format!("prepare.{i}"), "command", &words);
    }
    for (i, config) in deployment.files.iter().enumerate() {
        check(&all, &format!("file.{i}"), "text", &[&config.text]);
    }
}

/// Reports a whole command line in one string, which no shell would split.
fn validate_commands(file: &mut TomlFile<'_>, deployment: &Deployment) {
    let servers = (0..)
        .zip(&deployment.processes)
        .map(|(i, it)| (format!("process.{i}"), &it.command));
    let steps = (0..)
        .zip(&deployment.prepare)
        .map(|(i, it)| (format!("prepare.{i}"), &it.command));
    for (table, command) in servers
        .chain(steps)
        .chain([("adapter".to_owned(), &deployment.adapter.command)])
    {
        if matches!(&command[..], [only] if only.contains(' ') && !only.starts_with(['/', '.'])) {
            let error = "write each word as a string of its own, or use [\"sh\", \"-c\", \"...\"]";
            file.cursor(&table).error("command", error);
        }
    }
}

/// Validates the nodes in `on`, and the names of the processes and files on each node.
fn validate_placement(file: &mut TomlFile<'_>, deployment: &Deployment, node_count: usize) {
    let (processes, files) = (&deployment.processes, &deployment.files);
    let processes: Vec<_> = processes.iter().map(|it| (&it.name, &it.on)).collect();
    let files: Vec<_> = files.iter().map(|it| (&it.path, &it.on)).collect();
    for (table, key, all) in [("process", "name", &processes), ("file", "path", &files)] {
        for (i, (name, on)) in all.iter().enumerate() {
            let at = &mut file.cursor(&format!("{table}.{i}"));
            validate_nodes(at, on, node_count);
            super::super::names::validate_relative_path(at, key, name);
            let is_taken = |node: &usize| {
                let mut earlier = all[..i].iter();
                earlier.any(|(other, its)| other == name && its.contains(*node))
            };
            if let Some(node) = (0..node_count).filter(|n| on.contains(*n)).find(is_taken) {
                at.error(key, format!("n{node} already has the {table} `{name}`"));
            }
        }
    }
    for (i, step) in deployment.prepare.iter().enumerate() {
        let at = &mut file.cursor(&format!("prepare.{i}"));
        validate_nodes(at, &step.on, node_count);
    }
    for name in deployment.embedded_files.keys() {
        let at = &mut file.cursor("embedded.files");
        super::super::names::validate_relative_path(at, name, name);
    }
}

fn validate_nodes(at: &mut TableCursor<'_, '_>, nodes: &NodeFilter, node_count: usize) {
    let is_unknown = |id: &&String| node_index(id).is_none_or(|node| node >= node_count);
    if let Some(id) = nodes.0.iter().find(is_unknown) {
        at.error_at_substring("on", id, describe_unknown_node(id, node_count));
    }
}

fn describe_unknown_node(id: &str, node_count: usize) -> String {
    let known = match node_count {
        1 => "the only node is n0".to_owned(),
        _ => format!("the nodes are n0 to n{}", node_count - 1),
    };
    format!("unknown node `{id}`: `node_count` in [options] is {node_count}, so {known}")
}

fn parse_victim(at: &mut TableCursor<'_, '_>, fault: &TimedFault, options: &RunOptions) -> Victim {
    let Some(name) = fault.node.as_deref() else {
        return Victim::Random;
    };
    let client = (0..options.client_count()).find(|slot| name == format!("c{}", slot + 1));
    let victim = match (name, node_index(name)) {
        ("leader", _) => Victim::Leader,
        ("all", _) => Victim::All,
        (_, Some(node)) if node < options.node_count => Victim::Node(node),
        _ if name == "client" || client.is_some() => Victim::Client(client),
        _ => {
            let unknown = describe_unknown_node(name, options.node_count);
            let others = "\"leader\", \"all\", \"client\" and clients such as \"c1\" also work";
            at.error("node", format!("{unknown} ({others})"));
            return Victim::Random;
        }
    };
    let error = match victim {
        _ if !fault.kind.has_target() => format!("`{}` has no target: remove `node`", fault.kind),
        Victim::Client(_) if fault.kind != Fault::Pause => "a client can only be paused".to_owned(),
        _ => return victim,
    };
    at.error("node", error);
    victim
}

fn validate_fault(
    at: &mut TableCursor<'_, '_>,
    fault: &TimedFault,
    deployment: &Deployment,
    options: &RunOptions,
) {
    if !fault.kind.targets_nodes() && options.node_count < 2 {
        at.error(
            "kind",
            "a network fault needs at least 2 nodes: raise `node_count`",
        );
    }
    if fault.at_s >= options.time_limit {
        let limit = options.time_limit;
        let error = format!("the fault would never start, because `time_limit` is {limit} s");
        at.error("at_s", error);
    }
    let overlaps = |every_s| fault.for_s.is_none_or(|for_s| for_s >= every_s);
    if fault.every_s.is_some_and(overlaps) {
        at.error("every_s", "`every_s` needs a shorter `for_s`");
    }
    let Some(name) = &fault.process else {
        return;
    };
    let known = deployment.processes.iter().map(|it| it.name.as_str());
    if !known.clone().any(|other| other == name) {
        at.error("process", unknown_name_message("process", name, known));
    } else if !matches!(fault.kind, Fault::Kill | Fault::Pause)
        || matches!(fault.victim, Victim::Client(_))
    {
        at.error(
            "process",
            "`process` applies only to kill and pause of a node",
        );
    }
}
