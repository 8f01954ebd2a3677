//! Scenarios: clusters of programs that communicate over TCP, with scheduled faults and final
//! checks.
//!
//! A scenario is a TOML file. [`Scenario::parse`] parses one and reports all of its errors. This
//! module does not run anything. [`environment`](Process::environment) computes the environment
//! variables of a process, and [`ExpectedText::check`] compares output with the expected text.

mod built_in;
mod checks;
mod environment;
mod expected;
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

use crate::options::{MAX_DURATION_S, MAX_RATE, MIN_POSITIVE};
use crate::syntax::toml_file::{FileErrors, number, strict_schema};
use crate::workload::scenario::register::{ClientSetup, Settings};

pub use built_in::{BUILT_IN, BuiltInScenario, built_in};
pub use environment::PeerAddress;
pub use expected::{ExpectedText, Mismatch};
pub use traffic::TrafficCondition;

/// A cluster of processes, with its faults and checks.
#[derive(Debug, Clone, PartialEq)]
pub struct Scenario {
    /// The name used on the command line and in reports.
    pub name: String,
    /// A one-line description, shown in listings.
    pub title: String,
    /// The TOML source of the scenario.
    pub text: String,
    /// The processes, in file order.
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
    /// The processes that this one connects to. Each gets a separate link, whose address is in
    /// `PEER_<NAME>_HOST` and `PEER_<NAME>_PORT`.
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

/// Maximum number of ports per process. All processes share the host's free ports.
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

/// A fault with its trigger and duration.
#[derive(Debug, Clone, PartialEq)]
pub struct ScheduledFault {
    /// The fault to inject.
    pub fault: ScenarioFault,
    /// The condition that starts the fault.
    pub trigger: FaultTrigger,
    /// The time until the fault heals, in seconds, or `None` if it never heals. Healing restarts a
    /// killed process.
    pub duration_s: Option<f64>,
}

/// A fault on a link or a process.
#[derive(Debug, Clone, PartialEq, Deserialize, JsonSchema)]
#[serde(untagged)]
pub enum ScenarioFault {
    /// A fault on the link from one process to another.
    Link {
        /// The process that opens the connections.
        #[schemars(example = &"peer0")]
        from: String,
        /// The process that accepts the connections. It must be listed in the `needs` of `from`.
        #[schemars(example = &"peer1")]
        to: String,
        /// The kind of link fault.
        #[serde(flatten)]
        flaw: LinkFault,
    },
    /// A signal sent to a process.
    Signal {
        /// The target process.
        #[schemars(example = &"peer1")]
        process: String,
        /// The signal to send.
        #[serde(flatten)]
        signal: Signal,
    },
}

/// A process fault.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(tag = "kind", rename_all = "lowercase")]
pub enum Signal {
    /// Kills the process with SIGKILL.
    Kill,
    /// Suspends the process.
    Pause,
}

/// A link fault.
#[derive(Debug, Clone, Copy, PartialEq, Deserialize, JsonSchema)]
#[serde(tag = "kind", rename_all = "lowercase")]
pub enum LinkFault {
    /// Blocks all traffic.
    Cut {
        /// How the failure appears to the client: reset, close or no response.
        #[serde(default)]
        how: FailureMode,
    },
    /// Adds latency.
    Delay {
        /// Added latency in each direction, in milliseconds.
        #[schemars(range(min = MIN_POSITIVE, max = MAX_RATE), example = 100)]
        latency_ms: f64,
    },
    /// Drops a fraction of the connections.
    Loss {
        /// Probability that a connection is dropped, from 0 to 1.
        #[schemars(range(min = MIN_POSITIVE, max = 1), example = 0.2)]
        probability: f64,
        /// How the failure appears to the client: reset, close or no response.
        #[serde(default)]
        how: FailureMode,
        /// Number of bytes to deliver in one direction before the connection is dropped. With 0, no
        /// data is delivered.
        #[serde(default)]
        after_bytes: u64,
        /// Maximum number of connections to drop. Unlimited by default.
        count: Option<u64>,
    },
    /// Limits bandwidth.
    Slow {
        /// Maximum bytes per second in each direction.
        #[schemars(range(min = MIN_POSITIVE, max = MAX_RATE), example = 1000)]
        bytes_per_s: f64,
    },
}

/// How a failed connection appears to the client.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum FailureMode {
    /// The connection is reset.
    #[default]
    Reset,
    /// The client receives no response.
    BlackHole,
    /// The connection is closed normally.
    Close,
}

/// The condition that starts a fault.
#[derive(Debug, Clone, PartialEq)]
pub enum FaultTrigger {
    /// The fault is active before any process starts.
    AtStart,
    /// The fault starts this many seconds after all background processes are ready.
    AfterSeconds(f64),
    /// The fault starts after a number of HTTP responses on a link.
    AfterResponses {
        /// The process that sends the requests.
        from: String,
        /// The process that responds.
        to: String,
        /// The number of responses, at least 1.
        count: u64,
        /// If set, only 2xx responses to requests that match it count.
        request: Option<ExpectedText>,
    },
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
        parse::parse(text, &|name| Err(format!("{name}: no such workload file")))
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
        parse::parse(text, find)
    }

    /// Returns the process with this name.
    #[must_use]
    pub fn process(&self, name: &str) -> Option<&Process> {
        self.processes.iter().find(|process| process.name == name)
    }

    /// Returns every link as a `(from, to)` pair of names, with redirections resolved. The links of
    /// workload clients come last, in the order of [`clients`](Self::clients).
    pub fn links(&self) -> impl Iterator<Item = (&str, &str)> {
        let programs = self.processes.iter().flat_map(|process| {
            let needs = process.needs.iter();
            needs.map(|to| (process.name.as_str(), process.resolve_peer(to)))
        });
        let clients = self.clients().iter().flat_map(|client| {
            let to = client.to.iter();
            to.map(|to| (client.name.as_str(), to.as_str()))
        });
        programs.chain(clients)
    }

    /// Replaces the command of every background process and removes its build step.
    pub fn override_command(&mut self, command: &[String]) {
        for process in self.processes.iter_mut().filter(|p| p.is_background) {
            process.build.clear();
            process.command = command.to_vec();
        }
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
