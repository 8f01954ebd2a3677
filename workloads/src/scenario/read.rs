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

/// A scenario as it is written.
#[derive(Deserialize, JsonSchema)]
#[schemars(title = "A scenario of Splitbrain", extend("allOf" = [{"anyOf": [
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
    /// Its name in tables and documents.
    #[schemars(example = "my-cluster")]
    name: String,
    /// One line for lists.
    title: Option<String>,
    /// What clients of the harness do, and what is judged by it: "quorum-kv", or a workload file
    /// beside this one.
    #[schemars(regex(pattern = r"^quorum-kv$|\.toml$"), example = NAME)]
    workload: Option<String>,
}

/// A process reaches another one than it thinks.
#[derive(Deserialize, JsonSchema)]
struct Call {
    /// Which process.
    #[schemars(example = &"peer1")]
    process: String,
    /// The name in its `needs`: `PEER_<NAME>_HOST` and `PEER_<NAME>_PORT` lead elsewhere.
    #[schemars(example = &"peer0")]
    name: String,
    /// To this process.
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
            let message = format!("the name `{name}` is taken by a process above");
            at.error("name", message);
        }
        for needed in &process.needs {
            if needed == name {
                at.error("needs", format!("`{name}` cannot need itself"));
            } else if !names.contains(needed) {
                let message = unknown("process", needed, names.iter().map(String::as_str));
                at.error("needs", message);
            }
        }
        let is_needed = asked.contains(name);
        if !at.has("ports") {
            process.ports = usize::from(is_needed);
        } else if process.ports == 0 && is_needed {
            let message = format!("others need `{name}`: it has to listen on a port");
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
            at.error("path", format!("`{}` is there already", given.path));
        }
        let bytes = given.text.len().saturating_mul(given.times);
        if bytes > MAX_BYTES {
            let message = format!("{bytes} bytes are too many: {MAX_BYTES} at most");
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
