//! Scenarios: clusters of programs that communicate over TCP, with scheduled faults and final
//! checks.
//!
//! A scenario is a TOML file. [`Scenario::parse`] parses one and reports all of its errors. This
//! module does not run anything. [`environment`](Process::environment) computes the environment
//! variables of a process, and [`ExpectedText::check`] compares output with the expected text.

mod built_in;
mod checks;
pub mod deployment;
mod environment;
mod expected;
mod fault_kinds;
mod faults;
mod names;
mod parse;
pub mod register;
#[cfg(test)]
mod tests;
mod traffic;
mod workload;
#[cfg(test)]
mod workload_tests;

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::Deserialize;

use super::{CheckDef, Workload};
use crate::options::{MAX_DURATION_S, RunOptions};
use crate::syntax::toml_file::{FileErrors, number, strict_schema};
use crate::workload::scenario::register::{ClientSetup, Settings};

pub use built_in::{BUILT_IN, BuiltInScenario, built_in};
pub use environment::PeerAddress;
pub use expected::ExpectedText;
pub use fault_kinds::{
    FailureMode, FaultTrigger, LinkFault, ResponseCount, ScenarioFault, ScheduledFault, Signal,
};
pub use traffic::TrafficCondition;

/// A cluster of processes, with its faults and checks.
#[derive(Debug, Clone, Default)]
pub struct Scenario {
    /// The name used on the command line and in reports.
    pub name: String,
    /// A one-line description, shown in listings.
    pub title: String,
    /// The TOML source of the scenario.
    pub text: String,
    /// The background processes followed by the foreground processes, each in file order.
    pub processes: Vec<Process>,
    /// The files to create before any process starts.
    pub files: Vec<FixtureFile>,
    /// The faults to inject into processes and links.
    pub faults: Vec<ScheduledFault>,
    /// The conditions that must hold at the end of the run.
    pub checks: Vec<Check>,
    /// The workload that the harness's clients run and check. A scenario has a workload, at least
    /// one check, or both.
    pub workload: Option<Settings>,
    /// The workload that generates and checks the operations, unless it is `quorum-kv`.
    pub template: Option<&'static Workload>,
    /// The default options of a run.
    pub options: RunOptions,
    /// The servers and the adapter of a server scenario, which has no `processes`.
    pub deployment: Option<deployment::Deployment>,
    /// The checks of `template`, followed by the scenario's rules.
    pub(crate) workload_checks: Vec<CheckDef>,
}

/// A process in the cluster.
#[derive(Debug, Clone, PartialEq, Deserialize, JsonSchema)]
pub struct Process {
    /// The process name, which must be unique in the scenario. Use letters, digits, - and _.
    #[schemars(regex(pattern = "^[A-Za-z0-9_-][A-Za-z0-9_.-]*$"), example = &"peer0")]
    pub name: String,
    /// The working directory, relative to --dir. Defaults to the process name.
    #[serde(default)]
    pub dir: String,
    /// A directory that receives a separate copy of all programs, so that a second instance shares
    /// no files with the first. `dir` is then relative to this directory.
    #[schemars(regex(pattern = "^[A-Za-z0-9_-]+$"), example = &"second")]
    pub copy: Option<String>,
    /// A build command that runs once before any process starts. It does not count toward the
    /// process's timeouts.
    #[serde(default)]
    pub build: Vec<String>,
    /// The program and its arguments.
    #[schemars(length(min = 1), extend("examples" = [["go", "run", "."]]))]
    pub command: Vec<String>,
    /// The processes that this one connects to. Their addresses are in `PEER_<NAME>_HOST` and
    /// `PEER_<NAME>_PORT`. If no process has `needs`, all of them can reach each other.
    #[serde(default)]
    pub needs: Vec<String>,
    /// Link redirections, as pairs of a name in `needs` and the process that receives the
    /// connections instead.
    #[serde(skip)]
    pub calls: Vec<(String, String)>,
    /// Number of ports to listen on, passed in `PORT` and in `PORTS` (comma-separated). Defaults to
    /// 1 if another process needs this one.
    #[serde(default)]
    #[schemars(range(min = 0, max = MAX_PORTS))]
    pub ports: usize,
    /// The ports to listen on, for a program that has its own. By default, Splitbrain chooses them.
    #[serde(default)]
    #[schemars(length(max = MAX_PORTS), inner(range(min = 1, max = 65535)))]
    pub listen: Vec<u16>,
    /// Whether the process runs in the background until the scenario ends. Defaults to true if it
    /// listens on a port.
    #[serde(default, rename = "background")]
    pub is_background: bool,
    /// Timeout for the process to start accepting connections, in seconds.
    #[serde(default = "number::<10, f64>")]
    #[schemars(range(min = 0, max = MAX_DURATION_S))]
    pub ready_s: f64,
    /// Timeout for a foreground process to exit, in seconds.
    #[serde(default = "number::<30, f64>")]
    #[schemars(range(min = 0, max = MAX_DURATION_S))]
    pub timeout_s: f64,
    /// Whether the process may still be running after `timeout_s`. If true, it is stopped without
    /// causing a failure.
    #[serde(default)]
    pub may_time_out: bool,
    /// Additional environment variables.
    #[serde(default)]
    pub env: BTreeMap<String, String>,
}

/// The first port that Splitbrain assigns to a process.
const FIRST_PORT: u16 = 7000;

/// Maximum number of ports per process.
const MAX_PORTS: usize = 100;

/// A file that the scenario creates. It overwrites any submitted file at the same path.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, JsonSchema)]
pub struct FixtureFile {
    /// The file's path, relative to --dir.
    #[schemars(example = "client/names.txt")]
    pub path: String,
    /// The file's contents.
    #[schemars(example = &"hello")]
    pub text: String,
    /// Number of times to repeat `text` in the file.
    #[serde(default = "number::<1, usize>")]
    times: usize,
}

/// A condition that must hold at the end of a scenario.
#[derive(Debug, Clone, PartialEq)]
pub struct Check {
    /// A short description of the expected result.
    pub name: String,
    /// The points awarded if the check passes.
    pub points: u32,
    /// The condition to check.
    pub target: CheckTarget,
    /// Maximum time to wait for the check to pass after the last foreground process exits, in
    /// seconds.
    pub within_s: f64,
    /// Whether the check is inverted, so that it passes if the condition does not hold.
    pub is_negated: bool,
    /// Whether the run earns no points at all when the check fails.
    pub is_required: bool,
    /// Text that follows the failure message.
    pub explanation: Option<String>,
}

/// The target of a check, with its expected value.
#[derive(Debug, Clone, PartialEq)]
pub enum CheckTarget {
    /// The contents of a file.
    File {
        /// The path, relative to the program directory (`--dir`).
        path: String,
        /// The expected contents.
        expected: ExpectedText,
    },
    /// The exit code of a foreground process.
    Exit {
        /// The name of the process.
        process: String,
        /// The expected exit code.
        code: i32,
    },
    /// The response to an HTTP GET request.
    Http {
        /// The name of the process. The request bypasses the links, so faults do not affect it.
        process: String,
        /// The request path, including the leading slash.
        path: String,
        /// The expected status code.
        status: u16,
        /// The expected body, if it is checked.
        expected: Option<ExpectedText>,
    },
    /// Traffic conditions, all of which must be met.
    Traffic(Vec<TrafficCondition>),
}

impl Process {
    /// Resolves a name in `needs` to the process that receives the connections, applying `[[call]]`
    /// redirections.
    #[must_use]
    pub fn resolve_peer<'a>(&'a self, peer: &'a str) -> &'a str {
        let call = self.calls.iter().find(|(name, _)| name == peer);
        call.map_or(peer, |(_, target)| target)
    }
}

impl Scenario {
    /// Parses a scenario from TOML.
    ///
    /// # Errors
    ///
    /// Returns all errors in the file, in line order.
    pub fn parse(text: &str) -> Result<Self, FileErrors> {
        Self::parse_with(text, &|name| Err(format!("{name}: no such workload file")))
    }

    /// Parses a scenario that may refer to a workload file, which `find` loads.
    ///
    /// # Errors
    ///
    /// See [`Self::parse`].
    pub fn parse_with(
        text: &str,
        find: crate::workload::WorkloadResolver<'_>,
    ) -> Result<Self, FileErrors> {
        let (tables, _) = toml::de::DeTable::parse_recoverable(text);
        // The other names select the same format, so that the error is about the missing adapter.
        let names = ["adapter", "adaptor", "each", "prepare", "packages"];
        match names
            .into_iter()
            .any(|name| tables.get_ref().contains_key(name))
        {
            true => deployment::parse(text, find),
            false => parse::parse(text, find),
        }
    }

    /// Returns the process with this name.
    #[must_use]
    pub fn process(&self, name: &str) -> Option<&Process> {
        self.processes.iter().find(|process| process.name == name)
    }

    /// Returns every link as a `(from, to)` pair of names, with redirections resolved. The links of
    /// workload clients come last, in the order of [`clients`](Self::clients).
    pub fn links(&self) -> impl Iterator<Item = (&str, &str)> {
        let is_mesh = self.is_fully_connected();
        let programs = self.processes.iter().flat_map(move |process| {
            let others = self.processes.iter().map(|other| &other.name);
            let others = others.filter(move |name| is_mesh && **name != process.name);
            let peers = process.needs.iter().chain(others);
            peers.map(|to| (process.name.as_str(), process.resolve_peer(to)))
        });
        let clients = self.clients().iter().flat_map(|client| {
            let to = client.to.iter();
            to.map(|to| (client.name.as_str(), to.as_str()))
        });
        programs.chain(clients)
    }

    /// Returns the processes that run in the background.
    pub fn servers(&self) -> impl Iterator<Item = &Process> {
        self.processes
            .iter()
            .filter(|process| process.is_background)
    }

    /// Returns whether every process can reach every other, because none has `needs`.
    #[must_use]
    pub fn is_fully_connected(&self) -> bool {
        self.processes
            .iter()
            .all(|process| process.needs.is_empty())
    }

    /// Returns the ports of the process with this index. The ports that Splitbrain chooses differ
    /// between processes, so that a program can also find its peers on `localhost`.
    #[must_use]
    pub fn ports(&self, index: usize) -> Vec<u16> {
        let process = &self.processes[index];
        if !process.listen.is_empty() {
            return process.listen.clone();
        }
        let used: usize = self.processes[..index].iter().map(|it| it.ports).sum();
        let ports = (FIRST_PORT..u16::MAX).skip(used);
        ports.take(process.ports).collect()
    }

    /// Returns the settings of the workload, if it is `quorum-kv`.
    #[must_use]
    pub fn register_settings(&self) -> Option<&Settings> {
        self.workload.as_ref().filter(|_| self.template.is_none())
    }

    /// Returns the clients of a run with these options. If it has more clients than the scenario,
    /// the list repeats with a suffix on each name.
    #[must_use]
    pub fn clients_for(&self, options: &RunOptions) -> Vec<ClientSetup> {
        let own = self.clients();
        let clients = own.iter().cycle().take(options.client_count()).enumerate();
        let rename = |(slot, client): (usize, &ClientSetup)| ClientSetup {
            name: match slot / own.len() {
                0 => client.name.clone(),
                round => format!("{}-{}", client.name, round + 1),
            },
            ..client.clone()
        };
        clients.map(rename).collect()
    }

    /// Returns whether any process runs in the foreground.
    #[must_use]
    pub fn has_foreground(&self) -> bool {
        self.processes.iter().any(|process| !process.is_background)
    }

    /// Returns the clients of the workload, or an empty slice if there is no workload.
    #[must_use]
    pub fn clients(&self) -> &[ClientSetup] {
        let clients = self.workload.as_ref();
        clients.map_or(&[], |workload| &workload.clients)
    }

    /// Returns the total points of the checks and the workload.
    #[must_use]
    pub fn max_points(&self) -> u32 {
        let workload = self.workload.as_ref();
        let workload = workload.map_or(0, |workload| workload.points);
        workload + self.checks.iter().map(|check| check.points).sum::<u32>()
    }
}

/// Returns the JSON Schema of scenario files, for use in editors.
#[must_use]
pub fn schema() -> serde_json::Value {
    strict_schema::<parse::ScenarioFile>()
}
