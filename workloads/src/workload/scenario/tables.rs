//! The tables of a scenario file that describe programs, files and clients.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::transport::Transport;
use crate::options::MAX_DURATION_S;
use crate::options::duration::Seconds;
use crate::syntax::toml_file::number;

/// Maximum number of ports per process.
const MAX_PORTS: usize = 100;
/// Maximum number of copies of a test.
const MAX_COPIES: usize = 100;

/// The names of processes, nodes and clients, which also name their files.
pub(super) const NAME_PATTERN: &str = "^[A-Za-z0-9_-][A-Za-z0-9_.-]*$";

/// A set of nodes. An empty list means all nodes.
#[derive(Debug, Clone, Default, Deserialize, JsonSchema)]
#[schemars(inline)]
pub struct NodeFilter(Vec<String>);

impl NodeFilter {
    /// Returns the set that has only `node`.
    pub(super) fn only(node: &str) -> Self {
        Self(vec![node.to_owned()])
    }

    /// Returns the names that the file lists.
    pub(super) fn names(&self) -> &[String] {
        &self.0
    }

    /// Returns whether the set contains the node with this name.
    #[must_use]
    pub fn contains(&self, node: &str) -> bool {
        self.0.is_empty() || self.0.iter().any(|name| name == node)
    }
}

/// A program that runs on one or more nodes. It must not detach itself.
#[derive(Debug, Clone, Default, Deserialize, JsonSchema)]
pub struct Process {
    /// The process name. Use letters, digits, - and _.
    #[schemars(regex(pattern = NAME_PATTERN), example = &"server")]
    pub name: String,
    /// The program and its arguments. Variables such as `{node}` and `{address}` are expanded.
    #[schemars(length(min = 1), extend("examples" = [["go", "run", "."]]))]
    pub command: Vec<String>,
    /// The command that replaces `command` after an `upgrade` fault.
    #[serde(default)]
    pub upgrade: Vec<String>,
    /// A command that builds the program before any process starts. Its result is cached.
    #[serde(default)]
    pub build: Vec<String>,
    /// Additional environment variables. Variables are expanded in their values.
    #[serde(default)]
    pub env: BTreeMap<String, String>,
    /// Files and directories next to the scenario, or paths of `[[file]]` tables, of which this
    /// program gets a read-only copy in `{files}`. A word of `command` that names one refers to it.
    #[schemars(extend("examples" = [["check.py"]]))]
    pub(super) files: Option<Vec<String>>,
    /// The nodes that run this process, such as `["n0"]`. By default, a background process runs on
    /// all nodes, and a foreground process on a host of its own.
    #[serde(default)]
    pub on: NodeFilter,
    /// The working directory in a copy of the project, such as "." or "{node}". Without it, the
    /// process runs in its node's own directory, which starts empty.
    pub(super) dir: Option<String>,
    /// The name of a separate copy of the project, so that this process shares no files with the
    /// others. `dir` is then relative to that copy.
    #[schemars(regex(pattern = "^[A-Za-z0-9_-]+$"), example = &"second")]
    pub copy: Option<String>,
    /// The nodes that this process connects to. Their addresses are in `PEER_<NAME>_HOST` and
    /// `PEER_<NAME>_PORT`. If no process has `needs`, all of them can reach each other.
    #[serde(default)]
    pub(super) needs: Vec<String>,
    /// Number of ports that Splitbrain assigns and passes in `PORT` and `PORTS` (comma-separated).
    /// The process is ready once it listens on all of them.
    #[serde(default)]
    #[schemars(range(min = 0, max = MAX_PORTS))]
    pub(super) ports: usize,
    /// The TCP or UDP ports of a program that chooses its own. It is ready once all are open.
    #[serde(default)]
    #[schemars(length(max = MAX_PORTS), inner(range(min = 1, max = 65535)))]
    pub listen: Vec<u16>,
    /// The processes, nodes or setup tasks that must be ready, or have succeeded, before the first
    /// start of this background process.
    #[serde(default)]
    pub(super) after: Vec<String>,
    /// Sends SIGTERM to this background process, this many seconds after the workload and the
    /// faults have ended. The final tasks and the checks then wait for its exit.
    #[serde(default, rename = "sigterm_after", with = "Seconds::<Option<f64>>")]
    #[schemars(range(min = 0, max = MAX_DURATION_S))]
    pub(super) sigterm_after_s: Option<f64>,
    /// Whether the process runs until the end of the run. Otherwise it runs once, after the
    /// background processes are ready and the previous foreground process has exited.
    #[serde(default, rename = "background")]
    pub is_background: bool,
    /// Makes the process a task that runs in this phase. Unless it is a fault, it must exit with
    /// code 0.
    pub(super) phase: Option<TaskPhase>,
    /// The name of the one test that the command must run and pass. The process must have a `dir`,
    /// and be the only one.
    #[schemars(length(min = 1))]
    pub test: Option<String>,
    /// The number of copies that run at once, if `phase` is "test". Each has a host of its own.
    #[schemars(range(min = 1, max = MAX_COPIES))]
    pub(super) copies: Option<usize>,
    /// The policy for an unexpected exit of a background process.
    #[serde(default)]
    pub(super) on_exit: ExitPolicy,
    /// The time in which a foreground process must exit, in seconds. Defaults to 30, or to
    /// `time_limit` for a test that has a `dir` and is the only process.
    #[serde(default, rename = "timeout", with = "Seconds::<Option<f64>>")]
    #[schemars(range(min = 0, max = MAX_DURATION_S))]
    pub(super) timeout_s: Option<f64>,
    /// Whether a foreground process may be stopped after `timeout` without failing the run.
    #[serde(default)]
    pub(super) may_time_out: bool,
    /// Words that a foreground process sends, and for which the servers get random words instead.
    /// The replacement is undone in their responses.
    #[serde(default)]
    #[schemars(inner(regex(pattern = "^[A-Za-z0-9_-]{4,}$")))]
    pub randomize: Vec<String>,
}

impl Process {
    /// Returns the names of the hosts of a task that does not run on a node.
    pub(super) fn host_names(&self) -> Vec<String> {
        let Some(copies) = self.copies else {
            return vec![self.name.clone()];
        };
        (1..=copies.min(MAX_COPIES))
            .map(|number| format!("{}-{number}", self.name))
            .collect()
    }

    /// Returns whether this is a task that does not run on a node.
    pub(super) fn has_own_host(&self) -> bool {
        !self.is_background && self.on.names().is_empty()
    }

    /// Returns whether the process decides the verdict, because it is a test or a final task.
    pub(super) fn is_judge(&self) -> bool {
        matches!(self.phase, Some(TaskPhase::Test | TaskPhase::Final))
    }

    /// Returns the process of a scenario without `[[process]]` tables. It has no command.
    pub(super) fn from_bin(transport: Transport) -> Self {
        Self {
            name: "node".to_owned(),
            is_background: true,
            ports: match transport {
                Transport::Http => 1,
                Transport::Stdio | Transport::Adapter => 0,
            },
            ..Self::default()
        }
    }
}

/// The policy for an unexpected exit of a background process.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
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

/// The part of a run in which a task runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum TaskPhase {
    /// Once the servers are ready, and before any client or random fault.
    Setup,
    /// As a client. Random faults overlap it, and also affect its links.
    Test,
    /// After the faults have ended. It is repeated until it succeeds or `recovery` is over.
    Final,
    /// Whenever the fault `command` chooses it. Its failure is no violation.
    Fault,
}

/// A file that is written once, before the first start. It replaces a file of the project.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
pub struct NodeFile {
    /// The path, relative to the node's directory, or to the copy of the project if the node's
    /// processes have a `dir`. Variables are expanded.
    #[schemars(example = &"redis.conf")]
    pub(super) path: String,
    /// The contents. Variables are expanded.
    #[schemars(example = &"hello")]
    pub(super) text: String,
    /// Number of times to repeat `text`.
    #[serde(default = "number::<1, usize>")]
    pub(super) times: usize,
    /// The nodes that get this file. Defaults to all nodes.
    #[serde(default)]
    pub(super) on: NodeFilter,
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
    /// Files and directories next to the scenario, or paths of `[[file]]` tables, of which this
    /// program gets a read-only copy in `{files}`. A word of `command` that names one refers to it.
    #[schemars(extend("examples" = [["check.py"]]))]
    pub(super) files: Option<Vec<String>>,
}

/// A client of the workload. The tables repeat until there are `concurrency` clients.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
pub(crate) struct Client {
    /// The client's name. Defaults to c1, c2, and so on.
    #[schemars(regex(pattern = NAME_PATTERN), example = &"writer")]
    pub(super) name: Option<String>,
    /// The nodes or processes that serve the client. It uses them in turn, unless it has an
    /// adapter, which stays with one.
    #[schemars(length(min = 1), extend("examples" = [["n0"]]))]
    pub(super) to: Vec<String>,
    /// The fraction of this client's operations that are read-only. By default, the workload
    /// decides.
    #[schemars(range(min = 0, max = 1))]
    pub(super) reads: Option<f64>,
}

/// Redirects one of a node's links to a different node.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
pub(crate) struct Redirect {
    /// The node or foreground process whose link is redirected.
    #[schemars(example = &"peer1")]
    pub(super) from: String,
    /// The peer whose `PEER_<NAME>_HOST` and `PEER_<NAME>_PORT` are redirected.
    #[schemars(example = &"peer0")]
    pub(super) name: String,
    /// The node that receives the connections instead.
    #[schemars(example = &"peer2")]
    pub(super) to: String,
}

/// A variable that consists of one piece of text for each node.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
pub(super) struct JoinedText {
    /// The text for one node. Variables such as `{node}` and `{address}` are expanded.
    #[schemars(example = "{address}:2380")]
    pub(super) text: String,
    /// The separator. Defaults to a comma.
    pub(super) between: Option<String>,
}
