//! Parses a scenario from TOML.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::Deserialize;

use super::checks::RawCheck;
use super::faults::{RawCut, RawFault};
use super::names::{validate_process_name, validate_relative_path};
use super::workload::{
    apply_workload_file, default_options, resolve_workload, validate_without_workload,
};
use super::{FixtureFile, Process, Scenario};
use crate::options::{RunOptions, unknown_name_message};
use crate::rules::RawRule;
use crate::syntax::toml_file::{FileErrors, TableCursor, TomlFile};
use crate::workload::CheckDef;
use crate::workload::WorkloadResolver;
use crate::workload::scenario::register::{ClientSetup, NAME, Settings};

/// Maximum size of a `[[file]]` after its text has been repeated.
const MAX_FILE_BYTES: usize = 64 * 1024 * 1024;

/// A scenario file: a cluster of processes, with its faults and checks.
#[derive(Deserialize, JsonSchema)]
#[schemars(title = "Splitbrain scenario", extend("allOf" = [{"anyOf": [
    {"required": ["check"]},
    {"properties": {"scenario": {"required": ["workload"]}}},
]}]))]
pub(super) struct ScenarioFile {
    scenario: RawHeader,
    process: Vec<Process>,
    #[serde(default)]
    file: Vec<FixtureFile>,
    #[serde(default)]
    call: Vec<RawRedirect>,
    #[serde(default)]
    workload: Settings,
    #[serde(default)]
    client: Vec<ClientSetup>,
    #[serde(default)]
    cut: Vec<RawCut>,
    #[serde(default)]
    fault: Vec<RawFault>,
    #[serde(default)]
    check: Vec<RawCheck>,
    /// Default run options, such as `nemesis`, with the same keys as in suites.
    #[serde(default)]
    options: RunOptions,
    /// Rules that the HTTP requests and responses between the processes must follow.
    #[serde(default)]
    rule: BTreeMap<String, RawRule>,
    #[expect(dead_code, reason = "the loader reads it")]
    embedded: Option<Embedded>,
}

/// Files that Splitbrain embeds in the copy of a scenario in a run directory.
#[derive(Default, Deserialize, JsonSchema)]
pub(super) struct Embedded {
    /// The contents of the workload file.
    #[expect(dead_code, reason = "the loader reads it")]
    workload: Option<String>,
    /// The files of a built-in scenario's adapter, by name.
    #[serde(default)]
    pub(super) files: BTreeMap<String, String>,
}

#[derive(Deserialize, JsonSchema)]
struct RawHeader {
    /// The scenario's name, used in tables and reports.
    #[schemars(example = "my-cluster")]
    name: String,
    /// A one-line description, shown in listings.
    title: Option<String>,
    /// The workload that Splitbrain's clients run and check: "quorum-kv", or the path to a workload
    /// file relative to this file.
    #[schemars(regex(pattern = r"^quorum-kv$|\.toml$"), example = NAME)]
    workload: Option<String>,
}

/// Redirects one of a process's links to a different process.
#[derive(Deserialize, JsonSchema)]
struct RawRedirect {
    /// The process whose link is redirected.
    #[schemars(example = &"peer1")]
    process: String,
    /// The entry in `needs` whose `PEER_<NAME>_HOST` and `PEER_<NAME>_PORT` are redirected.
    #[schemars(example = &"peer0")]
    name: String,
    /// The process that receives the connections instead.
    #[schemars(example = &"peer2")]
    is: String,
}

/// Parses and validates a scenario. `find` loads the workload file that it refers to, if any.
pub(super) fn parse(text: &str, find: WorkloadResolver<'_>) -> Result<Scenario, FileErrors> {
    TomlFile::parse(text, |file, mut raw: ScenarioFile| {
        resolve_processes(file, &mut raw.process, &raw.client);
        expand_files(file, &mut raw.file);
        let header = raw.scenario;
        let mut scenario = Scenario {
            title: header.title.unwrap_or_else(|| header.name.clone()),
            name: header.name,
            text: text.to_owned(),
            processes: raw.process,
            files: raw.file,
            ..Scenario::default()
        };
        raw.workload.mapping = raw.workload.written.parse(file);
        match header
            .workload
            .as_deref()
            .filter(|name| *name != NAME)
            .map(|name| match name.contains(['.', '/']) {
                true => find(name),
                false => Err(crate::options::unknown_name_message(
                    "workload",
                    name,
                    [NAME].into_iter(),
                )),
            }) {
            Some(Ok(found)) => {
                scenario.template = apply_workload_file(file, &mut raw.workload, found);
            }
            Some(Err(error)) => file.cursor("scenario").error("workload", error),
            None => {}
        }
        scenario
            .processes
            .sort_by_key(|process| !process.is_background);
        scenario.workload = match header.workload {
            Some(_) => Some(resolve_workload(file, raw.workload, raw.client, &scenario)),
            None => validate_without_workload(file),
        };
        let defaults = default_options(file, &scenario);
        scenario.options = raw.options.resolve(&mut file.cursor("options"), &defaults);
        if scenario.options.node_count != defaults.node_count {
            let message = "the number of nodes is the number of background processes";
            file.cursor("options").error("node_count", message);
        }
        let inherited = scenario.template.map(|workload| workload.checks.clone());
        scenario.workload_checks = inherited.unwrap_or_default();
        CheckDef::add_rules(file, &raw.rule, &mut scenario.workload_checks);
        for (i, call) in raw.call.into_iter().enumerate() {
            call.apply(&mut file.cursor(&format!("call.{i}")), &mut scenario);
        }
        for (i, cut) in raw.cut.into_iter().enumerate() {
            let cut = cut.resolve(&mut file.cursor(&format!("cut.{i}")), &scenario);
            scenario.faults.push(cut);
        }
        for (i, fault) in raw.fault.into_iter().enumerate() {
            let fault = fault.resolve(&mut file.cursor(&format!("fault.{i}")), &scenario);
            scenario.faults.push(fault);
        }
        for (i, check) in raw.check.into_iter().enumerate() {
            let check = check.resolve(&mut file.cursor(&format!("check.{i}")), &scenario);
            scenario.checks.extend(check);
        }
        scenario
    })
}

/// Validates the processes and fills in the defaults that depend on other tables.
fn resolve_processes(file: &mut TomlFile<'_>, all: &mut [Process], clients: &[ClientSetup]) {
    let names: Vec<String> = all.iter().map(|process| process.name.clone()).collect();
    let targets = clients.iter().flat_map(|client| &client.to);
    let targets = all.iter().flat_map(|process| &process.needs).chain(targets);
    let targets: Vec<String> = targets.cloned().collect();
    if all.is_empty() {
        file.cursor("")
            .error_if_first("nothing to run: add a [[process]]");
    }
    for (i, process) in all.iter_mut().enumerate() {
        let (at, name) = (&mut file.cursor(&format!("process.{i}")), &process.name);
        if names[..i].contains(name) {
            let message = format!("duplicate process name `{name}`");
            at.error("name", message);
        }
        for needed in &process.needs {
            if needed == name {
                at.error("needs", format!("`{name}` cannot list itself in `needs`"));
            } else if !names.contains(needed) {
                let message =
                    unknown_name_message("process", needed, names.iter().map(String::as_str));
                at.error("needs", message);
            }
        }
        let is_needed = targets.contains(name);
        if !process.listen.is_empty() {
            if at.contains_key("ports") {
                at.error("ports", "`ports` and `listen` cannot be used together");
            }
            process.ports = process.listen.len();
        } else if !at.contains_key("ports") {
            process.ports = usize::from(is_needed);
        } else if process.ports == 0 && is_needed {
            let message = format!(
                "`{name}` must listen on a port, because other processes or \
                                   clients connect to it"
            );
            at.error("ports", message);
        }
        if !at.contains_key("background") {
            process.is_background = process.ports > 0;
        }
        if process.dir.is_empty() {
            process.dir.clone_from(name);
        }
        validate_relative_path(at, "dir", &process.dir);
        if let Some(copy) = &process.copy {
            process.dir = format!("{copy}/{}", process.dir);
        }
    }
}

/// Validates the `[[file]]` tables and repeats the text of each `times` times.
fn expand_files(file: &mut TomlFile<'_>, all: &mut [FixtureFile]) {
    for i in 0..all.len() {
        let (earlier, rest) = all.split_at_mut(i);
        let (at, fixture) = (&mut file.cursor(&format!("file.{i}")), &mut rest[0]);
        validate_relative_path(at, "path", &fixture.path);
        if earlier.iter().any(|other| other.path == fixture.path) {
            at.error("path", format!("duplicate file path `{}`", fixture.path));
        }
        let bytes = fixture.text.len().saturating_mul(fixture.times);
        if bytes > MAX_FILE_BYTES {
            let message = format!("file too large: {bytes} bytes (the limit is {MAX_FILE_BYTES})");
            at.error("times", message);
        } else {
            fixture.text = fixture.text.repeat(fixture.times);
        }
    }
}

impl RawRedirect {
    fn apply(self, at: &mut TableCursor<'_, '_>, scenario: &mut Scenario) {
        let Self { process, name, is } = self;
        validate_process_name(at, "process", &process, scenario);
        validate_process_name(at, "is", &is, scenario);
        if is == process {
            at.error("is", format!("`{is}` cannot call itself"));
        }
        let mut callers = scenario.processes.iter_mut().filter(|p| p.name == process);
        if let Some(caller) = callers.next() {
            if !caller.needs.contains(&name) {
                let message = format!("`{process}` does not have `{name}` in its `needs`");
                at.error("name", message);
            }
            caller.calls.push((name, is));
        }
    }
}
