//! What clients of the harness do.

use super::Scenario;
use super::names::is_process;
use crate::quorum_kv::{ClientSetup, NAME, Settings};
use crate::toml_file::{At, TomlFile};
use crate::workload::{Judge, Workload};

/// What belongs to a workload needs one, and without it there must be checks.
pub(super) fn no_workload(file: &mut TomlFile<'_>) -> Option<Settings> {
    let root = file.at("");
    let [workload, client, check] = ["workload", "client", "check"].map(|key| root.has(key));
    let head = &mut file.at("scenario");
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

pub(super) fn workload(
    file: &mut TomlFile<'_>,
    mut settings: Settings,
    mut clients: Vec<ClientSetup>,
    scenario: &Scenario,
) -> Settings {
    settings.mapping.check(file);
    let root = file.at("");
    let has_faults = root.has("cut") || root.has("fault");
    let at = &mut file.at("workload");
    if has_faults && !at.has("availability") {
        settings.availability = 0.0;
    }
    for name in &settings.may_refuse {
        is_process(at, "may_refuse", name, scenario);
    }
    for i in 0..clients.len() {
        let at = &mut file.at(&format!("client.{i}"));
        let (above, rest) = clients.split_at_mut(i);
        check_client(at, &rest[0], above, scenario);
        if !at.has("reads") {
            rest[0].reads = settings.read_share;
        }
    }
    if clients.is_empty() {
        let background = scenario.processes.iter().filter(|p| p.is_background);
        let background: Vec<String> = background.map(|process| process.name.clone()).collect();
        clients = settings.clients_of(&background);
    }
    let some = |does: fn(&ClientSetup) -> bool| clients.iter().any(does);
    if clients.is_empty() {
        let message = "clients have no process to connect to: set ports = 1 on a process, or list \
                       it in the `to` of a [[client]]";
        file.at("scenario").error("workload", message);
    } else if !some(|client| client.reads > 0.0) || !some(|client| client.reads < 1.0) {
        let message = "the workload needs both reads and writes: check `to` and `reads` in \
                       [[client]]";
        file.at("scenario").error("workload", message);
    }
    settings.clients = clients;
    settings
}

/// Takes the messages and the level from a workload file.
pub(super) fn of_file(file: &mut TomlFile<'_>, settings: &mut Settings, workload: &Workload) {
    if !workload.is_http() {
        let error = "this workload does not use HTTP (its requests have no `path`): run it with \
                     `splitbrain test`";
        return file.at("scenario").error("workload", error);
    }
    let at = file.at("workload");
    for op in workload.operations.ops.iter().filter(|op| !at.has(op.f)) {
        match op.f {
            "write" => settings.mapping.write = op.exchange.clone(),
            _ => settings.mapping.read = op.exchange.clone(),
        }
    }
    if let (Judge::Guarantee(what), false) = (&workload.checks[0].judge, at.has("level")) {
        settings.level = what.guarantee.level;
    }
}

fn check_client(
    at: &mut At<'_, '_>,
    client: &ClientSetup,
    above: &[ClientSetup],
    scenario: &Scenario,
) {
    let name = &client.name;
    if above.iter().any(|other| other.name == *name) || scenario.process(name).is_some() {
        let message = format!("duplicate client or process name `{name}`");
        at.error("name", message);
    }
    for to in &client.to {
        is_process(at, "to", to, scenario);
        if scenario.process(to).is_some_and(|p| !p.is_background) {
            let message = format!("clients cannot connect to foreground process `{to}`");
            at.error("to", message);
        }
    }
}
