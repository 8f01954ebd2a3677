//! Scenarios: the processes of a run, its workload, its scheduled faults and its final checks.
//!
//! Every run has a scenario. A workload on its own stands for a scenario of identical nodes that
//! run the program of `--bin`. This module only describes runs, and does not start anything.
//!
//! - `parse`, `defaults`, `validate`: read a scenario file.
//! - `tables`, `requests`, `faults`, `checks`: the tables of the file.
//! - `placement`, `clients`, `start_order`: turn the processes and clients into a [`Layout`].
//! - `ignored_options`: the run options that have no effect on a scenario.
//! - `search`: the clusters on which rounds search for failures.
//! - `command`: the scenario of a project's own test command.
//! - `shipped`: the read-only files that a scenario brings for its own processes.
//! - `project_paths`: the files that it expects in the project.
//! - `template`, `environment`: the variables of commands, files and processes.

mod built_in;
mod checks;
mod clients;
mod command;
mod default_faults;
mod defaults;
mod environment;
mod expected;
mod fault_kinds;
mod fault_targets;
mod faults;
mod ignored_options;
mod layout;
mod parse;
mod placement;
mod project_paths;
mod requests;
mod search;
mod shipped;
mod start_order;
mod tables;
mod target_error;
mod template;
#[cfg(test)]
mod tests;
mod traffic;
mod transport;
mod validate;

use core::net::Ipv4Addr;
use std::collections::BTreeMap;
use std::sync::Arc;

use checker::report::AnomalyKind;

use super::{CheckKind, Workload};
use crate::options::RunOptions;
use crate::syntax::toml_file::strict_schema;

pub use built_in::{BUILT_IN, BuiltInScenario, built_in};
pub(crate) use checks::RawCheck;
pub use checks::{Check, CheckTarget};
pub use command::COMMAND_NAME;
pub use expected::ExpectedText;
pub use fault_kinds::{FaultEnd, FaultRequest, FaultStart, ResponseCount, ScheduledFault};
pub(crate) use faults::RawFault;
pub use ignored_options::IgnoredOption;
pub(crate) use ignored_options::Scope;
pub use layout::{ClientSpec, Layout, PROBE_NAME, ProcessSpec, Role, Target, Victim, ipv6_address};
pub(crate) use parse::parse;
pub(crate) use requests::RawRequest;
pub use requests::ScriptedRequest;
pub(crate) use search::Cluster;
pub use shipped::{AmbiguousFile, FILES_VARIABLE, FileUser};
pub use tables::{Adapter, ExitPolicy, NodeFile, NodeFilter, PrepareStep, Process, TaskPhase};
pub(crate) use tables::{Client, Redirect};
pub use target_error::TargetError;
pub use template::{Variables, escape_variables};
pub use traffic::TrafficCondition;
pub use transport::Transport;

/// The processes of a run, with its workload, faults and checks.
#[derive(Debug, Clone)]
pub struct Scenario {
    /// The name used on the command line and in reports.
    pub name: String,
    /// A one-line description, shown in listings.
    pub title: String,
    /// The TOML source, or `None` if the scenario consists only of its workload.
    pub text: Option<String>,
    /// The workload, extended with the scenario's rules. It has no operations if there is none.
    pub workload: Arc<Workload>,
    /// The workload as its own file defines it, without the scenario's changes.
    pub(crate) original_workload: Arc<Workload>,
    /// The way in which clients reach the nodes, or `None` if there is no workload.
    pub transport: Option<Transport>,
    /// The default options of a run.
    pub options: RunOptions,
    /// The processes, in file order. Never empty.
    pub processes: Vec<Process>,
    /// The files that are written before the first start.
    pub files: Vec<NodeFile>,
    /// The commands that prepare a node's directory, after its files have been written.
    pub prepare: Vec<PrepareStep>,
    /// The program that turns requests into calls of a server's driver.
    pub adapter: Option<Adapter>,
    /// The faults that are injected in addition to those of `nemesis`.
    pub faults: Vec<ScheduledFault>,
    /// Whether a fault on named links counts even if the programs do not use them.
    pub(crate) may_avoid_links: bool,
    /// The faults that correct programs must survive, unless they are those of the workload.
    stated_faults: Option<Vec<crate::fault::Fault>>,
    /// The conditions that must hold at the end of the run.
    pub checks: Vec<Check>,
    /// For each package that must be installed, a command or an absolute path that it provides.
    pub packages: BTreeMap<String, String>,
    /// Directories that are searched for commands after `PATH`. One component may be `*`.
    pub search_path: Vec<String>,
    /// The files that a built-in scenario gives to its adapter, or else to its nodes, by name.
    pub embedded_files: BTreeMap<String, String>,
    /// The contents of the files that `files` keys list, by path.
    shipped_files: BTreeMap<String, String>,
    /// The paths in the `files` of an item, at which nothing of the project is used.
    replaced_paths: Vec<String>,
    /// The text to add to the report of each kind of anomaly.
    pub(crate) explanations: Vec<(AnomalyKind, String)>,
    /// The names of the nodes. `None` if they are `n0`, `n1`, ..., and their number is an option.
    node_names: Option<Vec<String>>,
    /// The addresses of the first nodes.
    addresses: Vec<Ipv4Addr>,
    clients: Vec<Client>,
    requests: Vec<requests::RequestTable>,
    redirects: Vec<Redirect>,
    each: BTreeMap<String, tables::JoinedText>,
}

/// A conflict between the tables of a scenario, or between them and the options of a run.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct ScenarioError {
    /// The path of the offending table, such as `fault.2`.
    table: String,
    key: &'static str,
    message: String,
}

impl ScenarioError {
    fn new(table: impl Into<String>, key: &'static str, message: impl Into<String>) -> Self {
        Self {
            table: table.into(),
            key,
            message: message.into(),
        }
    }
}

impl Scenario {
    /// Returns the scenario in which every node runs the program of `--bin` against `workload`.
    #[must_use]
    pub fn from_workload(workload: Arc<Workload>) -> Self {
        let transport = Transport::of_workload(&workload);
        Self {
            name: workload.name.clone(),
            title: workload.title.clone(),
            text: None,
            transport: Some(transport),
            options: workload.options.clone(),
            original_workload: Arc::clone(&workload),
            workload,
            processes: vec![Process::from_bin(transport)],
            files: Vec::new(),
            prepare: Vec::new(),
            adapter: None,
            faults: Vec::new(),
            may_avoid_links: false,
            stated_faults: None,
            checks: Vec::new(),
            packages: BTreeMap::new(),
            search_path: Vec::new(),
            embedded_files: BTreeMap::new(),
            shipped_files: BTreeMap::new(),
            replaced_paths: Vec::new(),
            explanations: Vec::new(),
            node_names: None,
            addresses: Vec::new(),
            clients: Vec::new(),
            requests: Vec::new(),
            redirects: Vec::new(),
            each: BTreeMap::new(),
        }
    }

    /// Returns the default options for a run. Unlike a clone of `options`, they hold on to this
    /// scenario, so that resolving them does not parse its file again.
    #[must_use]
    pub fn run_options(self: &Arc<Self>) -> RunOptions {
        let mut options = self.options.clone();
        if let Some(text) = &mut options.workload_text {
            *text = text.with_parsed(Arc::<Self>::clone(self));
        }
        options
    }

    /// Returns whether the nodes have addresses and can connect to each other over TCP. That is
    /// the case unless the only program is that of `--bin`, and uses stdin and stdout.
    #[must_use]
    pub fn has_network(&self) -> bool {
        self.transport != Some(Transport::Stdio) || self.commands(false).next().is_some()
    }

    /// Returns whether a check looks into the recorded bodies of HTTP messages.
    #[must_use]
    pub fn examines_bodies(&self) -> bool {
        self.workload.checks.iter().any(|check| {
            matches!(
                check.kind,
                CheckKind::Rule(_) | CheckKind::Script(_) | CheckKind::ConfiguredMonitor(_)
            )
        })
    }

    /// Returns whether a task runs in `phase`.
    #[must_use]
    pub fn has_phase(&self, phase: TaskPhase) -> bool {
        self.processes
            .iter()
            .any(|process| process.phase == Some(phase))
    }

    /// Returns whether a run with `node_count` nodes has a link for random network faults.
    #[must_use]
    pub fn has_faulty_links(&self, node_count: usize) -> bool {
        let has_server = self.background_processes().next().is_some();
        node_count > 1 || (has_server && self.has_phase(TaskPhase::Test))
    }

    /// Returns whether the scenario runs commands, but no node and no server.
    pub(crate) fn has_only_tasks(&self) -> bool {
        !self.processes.is_empty() && self.background_processes().next().is_none()
    }

    /// Iterates over the processes that run until the end of the run.
    fn background_processes(&self) -> impl Iterator<Item = &Process> {
        self.processes
            .iter()
            .filter(|process| process.is_background)
    }

    /// Returns whether the scenario has no `[[process]]`, and therefore needs `--bin`.
    #[must_use]
    pub fn needs_bin(&self) -> bool {
        self.processes[0].command.is_empty()
    }

    /// Returns whether `--bin` can replace the background processes, because they all run the same
    /// program.
    #[must_use]
    pub fn accepts_bin(&self) -> bool {
        let Some(first) = self.background_processes().next() else {
            return false;
        };
        self.background_processes()
            .all(|process| process.command == first.command)
    }

    /// Iterates over the commands of the processes, the `[[prepare]]` steps and the adapter. With
    /// `has_bin`, the background processes are left out, because `--bin` replaces them.
    pub fn commands(&self, has_bin: bool) -> impl Iterator<Item = &[String]> {
        let of_processes = self
            .processes
            .iter()
            .filter(move |process| !(has_bin && process.is_background))
            .flat_map(|process| [&process.command, &process.upgrade]);
        let of_steps = self.prepare.iter().map(|step| &step.command);
        let of_adapter = self.adapter.iter().map(|adapter| &adapter.command);

        of_processes
            .chain(of_steps)
            .chain(of_adapter)
            .map(Vec::as_slice)
            .filter(|words| !words.is_empty())
    }

    /// Returns whether a run reads programs from the project directory (`--dir`). A built-in
    /// scenario for an installed server brings its own files instead.
    #[must_use]
    pub fn needs_project(&self, has_bin: bool) -> bool {
        self.embedded_files.is_empty() && self.commands(has_bin).next().is_some()
    }
}

/// Returns the JSON Schema of scenario files, for use in editors.
#[must_use]
pub fn schema() -> serde_json::Value {
    strict_schema::<parse::ScenarioFile>()
}
