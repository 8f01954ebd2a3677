//! The error for a fault or a check that names something that its run does not have.

use super::traffic::TrafficCondition;
use crate::fault::Fault;
use crate::options::UnknownNameError;

/// The reason why a node, process or link cannot be the target of a fault or a check.
#[derive(Debug, Clone, PartialEq, thiserror::Error)]
pub enum TargetError {
    /// No node or process has the name.
    #[error(transparent)]
    UnknownName(#[from] UnknownNameError),
    /// The `node` of a fault is neither a node nor a keyword.
    #[error("{0} (\"leader\", \"all\" and \"client\" also work)")]
    UnknownVictim(UnknownNameError),
    /// The target is a client that Splitbrain runs itself.
    #[error("an HTTP client is not a process: name a node")]
    HttpClient,
    /// A check matches several nodes, of which this is the first.
    #[error("the check could apply to several nodes: choose one, as in node = \"{0}\"")]
    Ambiguous(String),
    /// An `exit` check names this process, which never exits.
    #[error("cannot check the exit code of background process `{0}`")]
    NoExitCode(String),
    /// A `get` check names this process, which does not listen.
    #[error("`{0}` has no port for the request: set `ports = 1` or `listen` in its [[process]]")]
    NoPort(String),
    /// `during` names this setup task or final task.
    #[error("`{0}` runs before or after the faults: name a test")]
    OutsideTestPhase(String),
    /// `during` names this background process.
    #[error("`{0}` runs in the background: name a foreground process")]
    NotATask(String),
    /// This fault affects links, but the run has a single node.
    #[error("`{0}` needs at least 2 nodes: raise `node_count`")]
    TooFewNodes(Fault),
    /// The transport does not show which node leads.
    #[error("only the clients of a workload reveal the leader: name a node")]
    LeaderUnknown,
    /// The target is a client, but no adapter matches it.
    #[error("only a client with an adapter can be paused, and it has no `process`")]
    NoAdapter,
    /// The fault cannot be aimed at a client.
    #[error("a client can only be paused")]
    NotForClients,
    /// A fault on the links between nodes is aimed at another host.
    #[error("`{fault}` applies to nodes: use kind = \"cut\" for the links of {host}")]
    NotANode {
        /// The kind of fault.
        fault: Fault,
        /// The name of the host.
        host: String,
    },
    /// This fault is aimed at a foreground process.
    #[error("`{0}` applies only to background processes")]
    NotInBackground(Fault),
    /// The fault `command` has no task to run.
    #[error("the fault `command` needs a [[process]] with phase = \"fault\"")]
    NoCommand,
    /// An upgrade is aimed at this node, which has nothing to switch to.
    #[error("{0} has no new version: add `upgrade = [...]` with its command to a [[process]]")]
    NoUpgrade(String),
    /// A wipe is aimed at this node, which has no disk of its own.
    #[error("`wipe` needs a node with its own directory: remove `dir` from the processes of {0}")]
    SharedDirectory(String),
    /// This endpoint is both ends of a link.
    #[error("`from` and `to` are both `{0}`: name two ends")]
    SameEnds(String),
    /// One endpoint cannot reach the other.
    #[error(
        "there is no link from `{from}` to `{to}`: `{from}` does not have `{to}` in its `{key}`"
    )]
    NoLink {
        /// The endpoint that would connect.
        from: String,
        /// The host that would accept.
        to: String,
        /// The key that lists the peers of `from`.
        key: &'static str,
    },
    /// No link could meet this condition.
    #[error("no link can carry {0}: check `needs` in [[process]]")]
    NoLinkForTraffic(Box<TrafficCondition>),
    /// A fault waits for responses in a run without TCP.
    #[error("only HTTP responses are counted, and this run has none: use a time")]
    NoHttp,
}
