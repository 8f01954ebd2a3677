//! Events that the supervisor reports, in bounded memory.
//!
//! Two bounds work together. The channel itself is bounded, and senders wait in FIFO order. In
//! addition every node has a credit of `Limits::unread_bytes`: a batch of lines holds a part of it
//! until the receiver drops the batch. A node that prints without end therefore blocks in `write`
//! when its credit is used up, long before it could fill the channel for the others. No call of the
//! receiver on the supervisor waits for the channel, so the two cannot deadlock.

use super::start_error::StartError;
use bytes::Bytes;
use nix::sys::signal::Signal;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc, watch};

/// An event of a node.
#[derive(Debug)]
pub struct NodeEvent {
    /// Index of the node in the list given to the supervisor.
    pub node: usize,
    /// Number of the node's start that this belongs to, from 1.
    pub incarnation: u32,
    /// What happened.
    pub kind: NodeEventKind,
}

/// The kinds of `NodeEvent`. Every start ends with exactly one `StartFailed` or `Exited`, which is
/// the last event of that incarnation.
#[derive(Debug)]
pub enum NodeEventKind {
    /// The process runs. Reported before its first line.
    Started {
        /// Its process id, which is also the id of its process group and session.
        pid: u32,
    },
    /// The process could not be started, and why.
    StartFailed(StartError),
    /// Whole lines, in the order in which they were written.
    Lines(LineBatch),
    /// A line passed the limit. Its rest is skipped.
    LineTooLong {
        /// The beginning of the line.
        prefix: Bytes,
        /// Maximum length of a line.
        limit_bytes: usize,
    },
    /// The output pauses after a JSON object that has no newline so far.
    Unterminated(Bytes),
    /// The output ended in the middle of a line.
    PartialLine(Bytes),
    /// The process is gone, with all the processes it started, and all it wrote was reported.
    Exited(Exit),
}

/// Lines of one node. Dropping it returns their share of the node's credit.
pub struct LineBatch {
    /// Whole lines, each with its newline.
    block: Bytes,
    _credit: Option<OwnedSemaphorePermit>,
}

impl LineBatch {
    /// The lines without their newlines.
    pub fn iter(&self) -> impl Iterator<Item = &[u8]> {
        let body = self.block.strip_suffix(b"\n").unwrap_or(&self.block);
        body.split(|byte| *byte == b'\n')
    }

    /// Size of the lines including their newlines.
    #[must_use]
    pub fn bytes(&self) -> usize {
        self.block.len()
    }
}

/// Only the size: a batch may be very long.
impl fmt::Debug for LineBatch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "LineBatch({} bytes)", self.block.len())
    }
}

/// How a process exited.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Exit {
    /// Its exit code or signal.
    pub status: ExitStatus,
    /// The harness killed it, so the exit is no fault of the node.
    pub by_harness: bool,
}

/// Exit status as the operating system reports it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ExitStatus {
    /// It exited with this code.
    Code(i32),
    /// It was killed by this signal.
    Signal(i32),
    /// Not available, because the process was reaped elsewhere.
    Unknown,
    /// It was killed at this limit of processor time.
    Spent(Duration),
}

impl ExitStatus {
    /// Whether the status reports a failure.
    #[must_use]
    pub fn is_bad(self) -> bool {
        !matches!(self, Self::Code(0) | Self::Unknown)
    }
}

impl From<std::process::ExitStatus> for ExitStatus {
    fn from(status: std::process::ExitStatus) -> Self {
        use std::os::unix::process::ExitStatusExt;
        match (status.code(), status.signal()) {
            (Some(code), _) => Self::Code(code),
            (None, Some(signal)) => Self::Signal(signal),
            (None, None) => Self::Unknown,
        }
    }
}

impl fmt::Display for ExitStatus {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Code(code) => write!(f, "exit code {code}"),
            Self::Signal(number) => match Signal::try_from(*number) {
                Ok(signal) => write!(f, "signal {number} ({signal})"),
                Err(_) => write!(f, "signal {number}"),
            },
            Self::Unknown => write!(f, "an unknown exit status"),
            Self::Spent(limit) => {
                let limit_s = limit.as_secs();
                write!(f, "its processor time of {limit_s} s used up (--cpu-limit)")
            }
        }
    }
}

/// Sends the events of one incarnation to the receiver.
#[derive(Clone)]
pub(super) struct Reporter {
    pub(super) node: usize,
    pub(super) incarnation: u32,
    pub(super) events: mpsc::Sender<NodeEvent>,
    /// True once the supervisor shuts down: events may no longer be received.
    pub(super) closing: watch::Receiver<bool>,
    /// The node's credit for lines.
    pub(super) credit: Arc<Semaphore>,
    pub(super) credit_bytes: usize,
}

impl Reporter {
    /// Delivers an event, waiting for room. During shutdown events are dropped instead.
    pub(super) async fn report(&self, kind: NodeEventKind) {
        let event = NodeEvent {
            node: self.node,
            incarnation: self.incarnation,
            kind,
        };
        match self.events.try_send(event) {
            Ok(()) | Err(mpsc::error::TrySendError::Closed(_)) => {}
            Err(mpsc::error::TrySendError::Full(event)) => {
                tokio::select! {
                    _ = self.events.send(event) => {}
                    () = self.closed() => {}
                }
            }
        }
    }

    /// Delivers whole lines, waiting for the node's credit first.
    pub(super) async fn report_lines(&self, block: Bytes) {
        // A batch larger than the whole credit takes all of it.
        let share = u32::try_from(block.len().min(self.credit_bytes)).unwrap_or(u32::MAX);
        let credit = tokio::select! {
            credit = Arc::clone(&self.credit).acquire_many_owned(share) => credit.ok(),
            () = self.closed() => return,
        };
        self.report(NodeEventKind::Lines(LineBatch {
            block,
            _credit: credit,
        }))
        .await;
    }

    async fn closed(&self) {
        // An error means that the supervisor was dropped, which counts as closing.
        let _ = self.closing.clone().wait_for(|closing| *closing).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_batch_gives_its_lines_without_newlines() {
        let batch = LineBatch {
            block: Bytes::from_static(b"a\n\nbc\n"),
            _credit: None,
        };
        assert_eq!(batch.iter().collect::<Vec<_>>(), [&b"a"[..], b"", b"bc"]);
        assert_eq!(batch.bytes(), 6);
    }

    #[test]
    fn an_exit_status_is_said_in_words() {
        assert_eq!(ExitStatus::Code(3).to_string(), "exit code 3");
        assert_eq!(ExitStatus::Signal(9).to_string(), "signal 9 (SIGKILL)");
    }
}
