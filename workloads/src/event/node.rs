//! The lifecycle events of nodes.

use std::sync::Arc;

use checker::formatting::{format_list, format_seconds};
use checker::report::TestStatus;
use hardware::{DiskHit, LostChange};
use serde::{Deserialize, Serialize};

use super::{CheckEvent, CheckOutcome, ExitSummary, Problem, SelfReport, Symptom};
use crate::fault::FaultSpec;

/// A lifecycle change or a problem of one node.
#[derive(Debug, Clone)]
pub struct NodeEvent {
    /// The time of the event, in nanoseconds since the start of the run.
    pub time_ns: u64,
    /// The node's ID.
    pub node: Arc<str>,
    /// The kind of event.
    pub kind: NodeEventKind,
}

/// The kind of a node event.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum NodeEventKind {
    /// The node's process is starting. Holds the number of starts so far, including this one.
    Starting(u32),
    /// The node responded to `init`, or listens on all its ports.
    Ready,
    /// The nemesis killed the node.
    Killed,
    /// The process exited after the nemesis had sent SIGTERM.
    Stopped(Box<ExitSummary>),
    /// A power loss undid unsynced changes to the node's files.
    LostChanges {
        /// The first few changes.
        changes: Vec<LostChange>,
        /// The number of all changes.
        total: usize,
    },
    /// A disk fault took effect.
    DiskFault(Box<DiskHit>),
    /// The node is about to be restarted, to show what its files hold after a disk error.
    RecoveryCheck,
    /// A task has hung or failed, and this process hears nothing on one of its connections.
    SilentPeer {
        /// The host that accepted the connection.
        peer: String,
        /// Whether that end no longer exists. Otherwise it has not responded.
        is_half_open: bool,
    },
    /// The nemesis paused the node.
    Paused,
    /// The node was resumed after a pause.
    Resumed,
    /// Exploration suspended one thread for so long that checks treat it as a pause.
    Stalled {
        /// The length of the stall.
        duration_ns: u64,
        /// The nodes whose responses it can delay.
        nodes: Vec<String>,
    },
    /// The adapters reported the node as the new leader.
    Leader,
    /// The harness stopped an adapter in order to start a new one.
    Replaced,
    /// A process of a scenario exited, and is allowed to.
    Exited(Box<ExitSummary>),
    /// The process was sent SIGTERM, by the nemesis or at the end of the run.
    Sigterm,
    /// The process exited after SIGTERM at the end of the run.
    Terminated(Box<ExitSummary>),
    /// The process was killed, because it did not exit after SIGTERM.
    IgnoredSigterm,
    /// The node misbehaved, for example by violating the protocol.
    Problem(Box<ProblemEvent>),
    /// The program reported an assertion, or the finding of a sanitizer.
    Reported(Box<SelfReport>),
    /// The engine evaluated a check of the scenario.
    Checked(Box<CheckEvent>),
    /// A task sent one of the words in its `randomize` for the first time.
    Randomized {
        /// The word that the task sent.
        word: String,
        /// The word that the server received.
        replacement: String,
    },
    /// Some faults of the scenario never started.
    FaultsNotStarted {
        /// The number of these faults.
        count: usize,
        /// The number of all faults of the scenario.
        total: usize,
        /// The first of these faults.
        first: Box<FaultSpec>,
    },
    /// The last final reads have failed or disagreed, although the recovery period was over.
    NotRecovered {
        /// The start of that period.
        start_ns: u64,
        /// Its end, at which those reads began.
        end_ns: u64,
    },
}

impl NodeEvent {
    /// Returns the name of the test whose failure the event reports, if it does.
    #[must_use]
    pub fn failed_test(&self) -> Option<String> {
        if let NodeEventKind::Reported(report) = &self.kind
            && let SelfReport::Test(test) = &**report
            && test.status == TestStatus::Failed
        {
            Some(test.id())
        } else {
            None
        }
    }

    /// Describes the event, without its time and the name of its node.
    #[must_use]
    pub fn describe(&self) -> String {
        match &self.kind {
            NodeEventKind::Starting(1) => "process started".to_owned(),
            NodeEventKind::Starting(count) => format!("process restarted (start {count})"),
            NodeEventKind::Ready => "ready".to_owned(),
            NodeEventKind::Killed => "killed by the nemesis".to_owned(),
            NodeEventKind::LostChanges { changes, total } => {
                let mut items: Vec<String> = changes.iter().map(ToString::to_string).collect();
                if *total > changes.len() {
                    items.push(format!("{} more", total - changes.len()));
                }
                format!("lost {}", format_list(&items))
            }
            NodeEventKind::DiskFault(hit) => hit.to_string(),
            NodeEventKind::RecoveryCheck => {
                "killed and restarted with an empty page cache, to check its recovery".to_owned()
            }
            NodeEventKind::SilentPeer { peer, is_half_open } => {
                describe_silence(peer, *is_half_open)
            }
            NodeEventKind::Reported(report) => report.to_string(),
            NodeEventKind::Paused => "paused by the nemesis".to_owned(),
            NodeEventKind::Resumed => "resumed by the nemesis".to_owned(),
            NodeEventKind::Stalled { duration_ns, .. } => {
                format!("a thread stalled for {} ms", duration_ns / 1_000_000)
            }
            NodeEventKind::Leader => "became the leader".to_owned(),
            NodeEventKind::Replaced => "the adapter is restarted".to_owned(),
            NodeEventKind::Sigterm => "received SIGTERM".to_owned(),
            NodeEventKind::IgnoredSigterm => "killed, because it ignored SIGTERM".to_owned(),
            NodeEventKind::Exited(exit)
            | NodeEventKind::Terminated(exit)
            | NodeEventKind::Stopped(exit) => {
                format!("exited with {}", exit.describe_status())
            }
            NodeEventKind::Problem(problem) => problem.describe(&self.node, self.time_ns),
            NodeEventKind::Checked(check) => match &check.outcome {
                CheckOutcome::Passed(_) => format!("Check passed: {}.", check.name),
                CheckOutcome::Unobserved(_) => format!("Check undecided: {}.", check.name),
                CheckOutcome::Failed(failure) => {
                    format!("Check failed: {} ({}).", check.name, failure.kind())
                }
            },
            NodeEventKind::Randomized { word, replacement } => {
                format!("sent {word:?}, which Splitbrain replaced with {replacement:?}")
            }
            NodeEventKind::FaultsNotStarted {
                count,
                total,
                first,
            } => format!("Faults not tested: {count} of {total} never started (first: {first})."),
            NodeEventKind::NotRecovered { start_ns, end_ns } => format!(
                "The cluster has not recovered within {}.",
                format_seconds(end_ns.saturating_sub(*start_ns))
            ),
        }
    }
}

fn describe_silence(peer: &str, is_half_open: bool) -> String {
    if is_half_open {
        format!(
            "had a half-open connection to {peer}, whose end vanished in a power loss or a \
             partition. Without a read timeout or TCP keepalive, a read on it waits forever"
        )
    } else {
        format!("had no response to the data that it last sent to {peer}")
    }
}

/// One occurrence of a problem.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct ProblemEvent {
    /// The kind of problem.
    pub problem: Problem,
    /// The observation that shows the problem.
    pub symptom: Symptom,
    /// The ID of the offending message, if it was assigned one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub message: Option<u64>,
    /// The history index of the invocation of the affected operation.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub op: Option<u64>,
}
