//! Scenarios: clusters of different programs that talk over TCP, what happens to their links, and
//! what they must have done in the end.
//!
//! A scenario is a TOML file; [`Scenario::parse`] reads one and reports everything that is wrong
//! with it. Nothing here runs anything: [`environment`](Process::environment) says what a program
//! finds in its environment, [`Expected::judge`] whether a text is what was expected.

mod built_in;
mod checks;
mod environment;
mod expected;
mod faults;
mod names;
mod read;
#[cfg(test)]
mod tests;
mod traffic;
mod workload;
#[cfg(test)]
mod workload_tests;

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::Deserialize;

use crate::options::{LEAST, LONGEST_S, MOST_OFTEN};
use crate::quorum_kv::{ClientSetup, Settings};
use crate::toml_file::{FileErrors, number, schema_of};

pub use built_in::{BUILT_IN, BuiltIn, built_in};
pub use environment::Peer;
pub use expected::{Expected, Mismatch};
pub use traffic::Traffic;

/// A cluster, its faults and its checks.
#[derive(Debug, Clone, PartialEq)]
pub struct Scenario {
    /// Its name on the command line and in documents.
    pub name: String,
    /// One line for lists.
    pub title: String,
    /// The file that it was read from.
    pub text: String,
    /// The programs, in the order of the file.
    pub processes: Vec<Process>,
    /// What lies in their directories before anything starts.
    pub files: Vec<GivenFile>,
    /// What happens to them and to their links.
    pub disturbances: Vec<Disturbance>,
    /// What must hold in the end.
    pub checks: Vec<Check>,
    /// What clients of the harness do, and what is judged by it. There is this or a check.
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
    /// Programs that it knows by another name: that name, and the program's own.
    #[serde(skip)]
    pub calls: Vec<(String, String)>,
    /// Number of ports to listen on, passed in `PORT` and in `PORTS` (comma-separated). Defaults to
    /// 1 if another process needs this one.
    #[serde(default)]
    #[schemars(range(min = 0, max = MOST_PORTS))]
    pub ports: usize,
    /// Whether the process runs in the background until the scenario ends. Defaults to true if it
    /// listens on a port.
    #[serde(default, rename = "background")]
    pub is_background: bool,
    /// Timeout for the process to start accepting connections, in seconds.
    #[serde(default = "number::<10, f64>")]
    #[schemars(range(min = 0, max = LONGEST_S))]
    pub ready_s: f64,
    /// Timeout for a foreground process to exit, in seconds.
    #[serde(default = "number::<30, f64>")]
    #[schemars(range(min = 0, max = LONGEST_S))]
    pub timeout_s: f64,
    /// Whether the process may still be running after `timeout_s`. If true, it is stopped without
    /// causing a failure.
    #[serde(default)]
    pub may_time_out: bool,
    /// Additional environment variables.
    #[serde(default)]
    pub env: BTreeMap<String, String>,
}

/// The most ports that a process can listen on: all processes share the free ports of the machine.
const MOST_PORTS: usize = 100;

/// A file that the scenario creates. It overwrites any submitted file at the same path.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, JsonSchema)]
pub struct GivenFile {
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

/// A fault that the scenario orders.
#[derive(Debug, Clone, PartialEq)]
pub struct Disturbance {
    /// What is done.
    pub fault: ScenarioFault,
    /// When it begins.
    pub begins: Begin,
    /// After how many seconds it is healed; never if this is not said. A process that was killed is
    /// started again then.
    pub lasts_s: Option<f64>,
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
        flaw: LinkFlaw,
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
pub enum LinkFlaw {
    /// Blocks all traffic.
    Cut {
        /// How the failure appears to the client: reset, close or no response.
        #[serde(default)]
        how: Loss,
    },
    /// Adds latency.
    Delay {
        /// Added latency in each direction, in milliseconds.
        #[schemars(range(min = LEAST, max = MOST_OFTEN), example = 100)]
        latency_ms: f64,
    },
    /// Drops a fraction of the connections.
    Loss {
        /// Probability that a connection is dropped, from 0 to 1.
        #[schemars(range(min = LEAST, max = 1), example = 0.2)]
        probability: f64,
        /// How the failure appears to the client: reset, close or no response.
        #[serde(default)]
        how: Loss,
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
        #[schemars(range(min = LEAST, max = MOST_OFTEN), example = 1000)]
        bytes_per_s: f64,
    },
}

/// How a failed connection appears to the client.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Loss {
    /// The connection is reset.
    #[default]
    Reset,
    /// The client receives no response.
    BlackHole,
    /// The connection is closed normally.
    Close,
}

/// When a fault begins.
#[derive(Debug, Clone, PartialEq)]
pub enum Begin {
    /// Before any program starts.
    Always,
    /// Seconds after all programs in the background were ready.
    AfterSeconds(f64),
    /// When this number of answers has come back on a link.
    AfterResponses {
        /// Who asks,
        from: String,
        /// and who answers.
        to: String,
        /// Of HTTP; from 1.
        count: u64,
        /// If set, only 2xx responses to requests that match it count.
        request: Option<Expected>,
    },
}

/// Something that must hold.
#[derive(Debug, Clone, PartialEq)]
pub struct Check {
    /// What it is, in a few words.
    pub name: String,
    /// What it is worth.
    pub points: u32,
    /// What is looked at.
    pub subject: Subject,
    /// How long it may take to become true after the last program in the foreground has ended, in
    /// seconds.
    pub within_s: f64,
    /// Whether the check passes when its subject does not hold.
    pub is_negated: bool,
    /// Whether the run earns no points at all when the check fails.
    pub is_required: bool,
    /// Text that follows the failure message.
    pub explanation: Option<String>,
}

/// What a check looks at.
#[derive(Debug, Clone, PartialEq)]
pub enum Subject {
    /// What a file holds.
    File {
        /// Below the directory of all programs.
        path: String,
        /// What it must hold.
        expected: Expected,
    },
    /// How a program in the foreground ended.
    Exit {
        /// Which.
        process: String,
        /// With this code.
        code: i32,
    },
    /// What a program answers to a GET.
    Http {
        /// Which; asked directly, without faults.
        process: String,
        /// The path, with its slash.
        path: String,
        /// The status that it must have,
        status: u16,
        /// and the body.
        expected: Option<Expected>,
    },
    /// Traffic that must all have crossed the links.
    Traffic(Vec<Traffic>),
}

impl Process {
    /// Who it is that this process calls so.
    #[must_use]
    pub fn really<'a>(&'a self, called: &'a str) -> &'a str {
        let call = self.calls.iter().find(|(name, _)| name == called);
        call.map_or(called, |(_, is)| is)
    }
}

impl Scenario {
    /// Reads a scenario.
    ///
    /// # Errors
    /// Everything that is wrong with the file, in the order of its lines.
    pub fn parse(text: &str) -> Result<Self, FileErrors> {
        read::read(text, &crate::registry::workload_by_name)
    }

    /// The same for a scenario that may name a workload file, which `find` reads.
    ///
    /// # Errors
    /// See [`Self::parse`].
    pub fn parse_with(
        text: &str,
        find: crate::workload_file::Find<'_>,
    ) -> Result<Self, FileErrors> {
        read::read(text, find)
    }

    /// The process of this name.
    #[must_use]
    pub fn process(&self, name: &str) -> Option<&Process> {
        self.processes.iter().find(|process| process.name == name)
    }

    /// Every link: the client and the server of its connections, by their own names. Those of
    /// clients come last, in the order of [`clients`](Self::clients).
    pub fn links(&self) -> impl Iterator<Item = (&str, &str)> {
        let programs = self.processes.iter().flat_map(|process| {
            let needs = process.needs.iter();
            needs.map(|to| (process.name.as_str(), process.really(to)))
        });
        let clients = self.clients().iter().flat_map(|client| {
            let to = client.to.iter();
            to.map(|to| (client.name.as_str(), to.as_str()))
        });
        programs.chain(clients)
    }

    /// Runs this command in the place of everything in the background, which is not built then.
    pub fn run_instead(&mut self, command: &[String]) {
        for process in self.processes.iter_mut().filter(|p| p.is_background) {
            process.build.clear();
            process.command = command.to_vec();
        }
    }

    /// Whether some of its programs run in the foreground.
    #[must_use]
    pub fn has_foreground(&self) -> bool {
        self.processes.iter().any(|process| !process.is_background)
    }

    /// The clients of the workload, if there is one.
    #[must_use]
    pub fn clients(&self) -> &[ClientSetup] {
        let clients = self.workload.as_ref();
        clients.map_or(&[], |workload| &workload.clients)
    }

    /// The sum of all points, of checks and of the workload.
    #[must_use]
    pub fn max_points(&self) -> u32 {
        let workload = self.workload.as_ref();
        let workload = workload.map_or(0, |workload| workload.points);
        workload + self.checks.iter().map(|check| check.points).sum::<u32>()
    }
}

/// The JSON Schema of scenario files, for editors.
#[must_use]
pub fn schema() -> serde_json::Value {
    schema_of::<read::ScenarioFile>()
}
