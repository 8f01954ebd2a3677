//! Server scenarios: an installed server on every node, and a client adapter that calls its driver.
//!
//! A scenario file is a server scenario if it has an `[adapter]` table. It describes one node with
//! templates, so the number of nodes is an option like any other.
//!
//! - `parse`: parses and validates the file.
//! - `template`: the variables in commands and configuration files.

mod parse;
mod template;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use checker::report::AnomalyKind;
use schemars::JsonSchema;
use serde::Deserialize;

use crate::options::{Fault, MAX_DURATION_S};
pub(super) use parse::parse;
pub use parse::schema;
pub use template::Variables;

/// The servers and the adapter of a server scenario.
#[derive(Debug, Clone)]
pub struct Deployment {
    /// The processes of a node, in the order in which they start.
    pub processes: Vec<ServerProcess>,
    /// The files that are written to a node's directory before its first start.
    pub files: Vec<ConfigFile>,
    /// The commands that prepare a node's directory, after its files have been written.
    pub prepare: Vec<PrepareStep>,
    /// The program that turns requests into calls of the server's driver.
    pub adapter: Adapter,
    /// The faults at fixed times.
    pub faults: Vec<TimedFault>,
    /// For each package that must be installed, a command or an absolute path that it provides.
    pub packages: BTreeMap<String, String>,
    /// Directories that are searched for commands after `PATH`. One component may be `*`.
    pub search_path: Vec<String>,
    /// The contents of the files that a built-in scenario gives to its adapter, by name.
    pub embedded_files: BTreeMap<String, String>,
    /// The text to add to the report of each kind of anomaly.
    pub(crate) explanations: Vec<(AnomalyKind, String)>,
    each: BTreeMap<String, JoinedText>,
}

/// A set of nodes. An empty list means all nodes.
#[derive(Debug, Clone, Default, Deserialize, JsonSchema)]
#[schemars(inline)]
pub struct NodeFilter(Vec<String>);

impl NodeFilter {
    /// Returns whether the set contains the node with this index.
    #[must_use]
    pub fn contains(&self, node: usize) -> bool {
        self.0.is_empty() || self.0.iter().any(|id| node_index(id) == Some(node))
    }
}

/// A server process. It must stay in the foreground.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
pub struct ServerProcess {
    /// The process name. Use letters, digits, - and _.
    #[schemars(regex(pattern = "^[A-Za-z0-9_-]+$"), example = &"etcd")]
    pub name: String,
    /// The program and its arguments. Variables such as `{node}` and `{address}` are expanded.
    #[schemars(length(min = 1), extend("examples" = [["memcached", "-l", "{address}"]]))]
    pub command: Vec<String>,
    /// Additional environment variables. Variables are expanded in their values.
    #[serde(default)]
    pub env: BTreeMap<String, String>,
    /// The nodes that run this process, such as `["n0"]`. Defaults to all nodes.
    #[serde(default)]
    pub on: NodeFilter,
    /// The policy for an unexpected exit of the process after the cluster has formed.
    #[serde(default)]
    pub on_exit: ExitPolicy,
}

/// The policy for an unexpected exit of a server process.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum ExitPolicy {
    /// The run fails with a crash.
    #[default]
    Fail,
    /// The process is restarted after a second, as a service manager would do.
    Restart,
    /// The process stays down, and the run continues.
    Ignore,
}

/// A file that is written once to the directory of a node. The server may change it.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
pub struct ConfigFile {
    /// The path, relative to the node's directory.
    #[schemars(example = &"redis.conf")]
    pub path: String,
    /// The contents. Variables are expanded.
    pub text: String,
    /// The nodes that get this file. Defaults to all nodes.
    #[serde(default)]
    pub on: NodeFilter,
}

/// A command that prepares the directory of a node. Its result is cached for later runs.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
pub struct PrepareStep {
    /// The program and its arguments. Variables are expanded.
    #[schemars(length(min = 1), extend("examples" = [["initdb", "-D", "data"]]))]
    pub command: Vec<String>,
    /// The nodes for which the command runs. Defaults to all nodes.
    #[serde(default)]
    pub on: NodeFilter,
}

/// The client adapter. Each client has its own process, which handles one request at a time.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
pub struct Adapter {
    /// The program and its arguments. Variables are expanded for the client's node.
    #[schemars(length(min = 1), extend("examples" = [["python3", "adapter.py"]]))]
    pub command: Vec<String>,
    /// Additional environment variables. Variables are expanded in their values.
    #[serde(default)]
    pub env: BTreeMap<String, String>,
}

/// A variable that consists of one piece of text for each node.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
struct JoinedText {
    /// The text for one node. Variables such as `{node}` and `{address}` are expanded.
    #[schemars(example = "{address}:2380")]
    text: String,
    /// The separator. Defaults to a comma.
    between: Option<String>,
}

/// A fault at a fixed time, in addition to those of `nemesis`.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
pub struct TimedFault {
    /// The kind of fault.
    pub kind: Fault,
    /// The target: a node such as "n0", "leader" or "all". `pause` also takes a client such as
    /// "c1", or "client" for a random one. By default, the target is drawn from the seed.
    node: Option<String>,
    /// The parsed form of `node`.
    #[serde(skip)]
    pub victim: Victim,
    /// The name of the only process to kill or pause. Defaults to all processes of the node.
    pub process: Option<String>,
    /// The start, in seconds after the clients have started.
    #[schemars(range(min = 0, max = MAX_DURATION_S))]
    pub at_s: f64,
    /// The duration in seconds. By default, the fault lasts until `time_limit`.
    #[schemars(range(min = 0, max = MAX_DURATION_S))]
    pub for_s: Option<f64>,
    /// The period in seconds with which the fault repeats until `time_limit`.
    #[schemars(range(min = 0.1, max = MAX_DURATION_S))]
    pub every_s: Option<f64>,
}

/// The target of a [`TimedFault`].
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Victim {
    /// The target is drawn as for a fault of `nemesis`.
    #[default]
    Random,
    /// The node with this index.
    Node(usize),
    /// The node that the adapters report as the leader when the fault starts.
    Leader,
    /// All nodes at once.
    All,
    /// The client with this index, or a random client.
    Client(Option<usize>),
}

/// Parses a node ID such as `n2`.
fn node_index(id: &str) -> Option<usize> {
    let index: usize = id.strip_prefix('n')?.parse().ok()?;
    (id == format!("n{index}")).then_some(index)
}

impl Deployment {
    /// Returns the processes of the node with this index.
    pub fn processes_on(&self, node: usize) -> impl Iterator<Item = &ServerProcess> {
        self.processes.iter().filter(move |it| it.on.contains(node))
    }
}
