//! Reading a scenario from TOML.

use schemars::JsonSchema;
use serde::Deserialize;

use super::checks::WrittenCheck;
use super::faults::{Cut, Fault};
use super::names::{inside, is_process};
use super::workload::{no_workload, of_file, workload};
use super::{GivenFile, Process, Scenario};
use crate::options::unknown;
use crate::quorum_kv::{ClientSetup, NAME, Settings};
use crate::toml_file::{At, FileErrors, TomlFile};
use crate::workload_file::Find;

/// A scenario is no place for larger files.
const MAX_BYTES: usize = 64 * 1024 * 1024;

/// A scenario file: a cluster of processes, with its faults and checks.
#[derive(Deserialize, JsonSchema)]
#[schemars(title = "Splitbrain scenario", extend("allOf" = [{"anyOf": [
    {"required": ["check"]},
    {"properties": {"scenario": {"required": ["workload"]}}},
]}]))]
pub(super) struct ScenarioFile {
    scenario: Head,
    process: Vec<Process>,
    #[serde(default)]
    file: Vec<GivenFile>,
    #[serde(default)]
    call: Vec<Call>,
    #[serde(default)]
    workload: Settings,
    #[serde(default)]
    client: Vec<ClientSetup>,
    #[serde(default)]
    cut: Vec<Cut>,
    #[serde(default)]
    fault: Vec<Fault>,
    #[serde(default)]
    check: Vec<WrittenCheck>,
}

#[derive(Deserialize, JsonSchema)]
struct Head {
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
struct Call {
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

pub(super) fn read(text: &str, find: Find<'_>) -> Result<Scenario, FileErrors> {
    TomlFile::read(text, |file, mut written: ScenarioFile| {
        processes(file, &mut written.process, &written.client);
        files(file, &mut written.file);
        let head = written.scenario;
        let mut scenario = Scenario {
            title: head.title.unwrap_or_else(|| head.name.clone()),
            name: head.name,
            text: text.to_owned(),
            processes: written.process,
            files: written.file,
            disturbances: Vec::new(),
            checks: Vec::new(),
            workload: None,
        };
        written.workload.mapping = written.workload.written.read(file);
        match head
            .workload
            .as_deref()
            .filter(|name| *name != NAME)
            .map(|name| match name.contains(['.', '/']) {
                true => find(name),
                false => Err(crate::options::unknown(
                    "workload",
                    name,
                    [NAME].into_iter(),
                )),
            }) {
            Some(Ok(found)) => of_file(file, &mut written.workload, found),
            Some(Err(error)) => file.at("scenario").error("workload", error),
            None => {}
        }
        scenario.workload = match head.workload {
            Some(_) => Some(workload(file, written.workload, written.client, &scenario)),
            None => no_workload(file),
        };
        for (i, call) in written.call.into_iter().enumerate() {
            call.read(&mut file.at(&format!("call.{i}")), &mut scenario);
        }
        for (i, cut) in written.cut.into_iter().enumerate() {
            let cut = cut.read(&mut file.at(&format!("cut.{i}")), &scenario);
            scenario.disturbances.push(cut);
        }
        for (i, fault) in written.fault.into_iter().enumerate() {
            let fault = fault.read(&mut file.at(&format!("fault.{i}")), &scenario);
            scenario.disturbances.push(fault);
        }
        for (i, check) in written.check.into_iter().enumerate() {
            let check = check.read(&mut file.at(&format!("check.{i}")), &scenario);
            scenario.checks.extend(check);
        }
        scenario
    })
}

fn processes(file: &mut TomlFile<'_>, all: &mut [Process], clients: &[ClientSetup]) {
    let names: Vec<String> = all.iter().map(|process| process.name.clone()).collect();
    let asked = clients.iter().flat_map(|client| &client.to);
    let asked = all.iter().flat_map(|process| &process.needs).chain(asked);
    let asked: Vec<String> = asked.cloned().collect();
    for (i, process) in all.iter_mut().enumerate() {
        let (at, name) = (&mut file.at(&format!("process.{i}")), &process.name);
        if names[..i].contains(name) {
            let message = format!("duplicate process name `{name}`");
            at.error("name", message);
        }
        for needed in &process.needs {
            if needed == name {
                at.error("needs", format!("`{name}` cannot list itself in `needs`"));
            } else if !names.contains(needed) {
                let message = unknown("process", needed, names.iter().map(String::as_str));
                at.error("needs", message);
            }
        }
        let is_needed = asked.contains(name);
        if !at.has("ports") {
            process.ports = usize::from(is_needed);
        } else if process.ports == 0 && is_needed {
            let message = format!(
                "`{name}` must listen on a port, because other processes or \
                                   clients connect to it"
            );
            at.error("ports", message);
        }
        if !at.has("background") {
            process.is_background = process.ports > 0;
        }
        if process.dir.is_empty() {
            process.dir.clone_from(name);
        }
        inside(at, "dir", &process.dir);
        if let Some(copy) = &process.copy {
            process.dir = format!("{copy}/{}", process.dir);
        }
    }
}

fn files(file: &mut TomlFile<'_>, all: &mut [GivenFile]) {
    for i in 0..all.len() {
        let (above, rest) = all.split_at_mut(i);
        let (at, given) = (&mut file.at(&format!("file.{i}")), &mut rest[0]);
        inside(at, "path", &given.path);
        if above.iter().any(|other| other.path == given.path) {
            at.error("path", format!("duplicate file path `{}`", given.path));
        }
        let bytes = given.text.len().saturating_mul(given.times);
        if bytes > MAX_BYTES {
            let message = format!("file too large: {bytes} bytes (the limit is {MAX_BYTES})");
            at.error("times", message);
        } else {
            given.text = given.text.repeat(given.times);
        }
    }
}

impl Call {
    fn read(self, at: &mut At<'_, '_>, scenario: &mut Scenario) {
        let Self { process, name, is } = self;
        is_process(at, "process", &process, scenario);
        is_process(at, "is", &is, scenario);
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
