//! Events that the supervisor reports, with backpressure to bound memory use.
//!
//! The event channel is bounded, and senders wait in FIFO order. Each node also has a byte credit,
//! set in its limits. A batch of lines holds part of that credit until the receiver drops the
//! batch. A node that prints endlessly therefore blocks in `write` when its credit runs out, long
//! before it can fill the channel for other nodes.
//!
//! No supervisor method waits for the channel, so the receiver can call the supervisor without
//! deadlock.

use std::fmt;
use std::sync::Arc;

use bytes::Bytes;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc, watch};
use workloads::event::{ExitStatus, StartError};

/// An event from a node's process.
#[derive(Debug)]
pub struct NodeEvent {
    /// Index of the node in the list given to the supervisor.
    pub node: usize,
    /// The incarnation of the node. It is 1 for the first start and increases with each restart.
    pub incarnation: u32,
    /// The kind of event and its data.
    pub kind: NodeEventKind,
}

/// The kinds of `NodeEvent`. Every start ends with exactly one `StartFailed` or `Exited`, which is
/// the last event of that incarnation.
#[derive(Debug)]
pub enum NodeEventKind {
    /// The process has started. This is reported before any of its output.
    Started {
        /// The process ID, which is also the ID of the process group and of the session.
        pid: u32,
    },
    /// The process could not be started.
    StartFailed(StartError),
    /// Complete lines from stdout, in the order in which they were written.
    Lines(LineBatch),
    /// A line exceeded the length limit. The rest of the line is skipped.
    LineTooLong {
        /// The beginning of the line.
        prefix: Bytes,
        /// Maximum length of a line.
        limit_bytes: usize,
    },
    /// The output stalled after a JSON object that is not yet followed by a newline.
    Unterminated(Bytes),
    /// The output ended in the middle of a line.
    PartialLine(Bytes),
    /// The process and all its descendants have exited, and all their output has been reported.
    Exited(ProcessExit),
}

/// A batch of complete lines from one node. The batch counts against the node's limit of unread
/// output until it is dropped.
pub struct LineBatch {
    /// Whole lines, each with its newline.
    block: Bytes,
    _credit: Option<OwnedSemaphorePermit>,
}

impl LineBatch {
    /// Iterates over the lines, without their newlines.
    pub fn iter(&self) -> impl Iterator<Item = &[u8]> {
        let body = self.block.strip_suffix(b"\n").unwrap_or(&self.block);
        body.split(|byte| *byte == b'\n')
    }

    /// Returns the total size of the lines in bytes, including newlines.
    #[must_use]
    pub fn byte_len(&self) -> usize {
        self.block.len()
    }
}

/// Prints only the size, because a batch can be very large.
impl fmt::Debug for LineBatch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "LineBatch({} bytes)", self.block.len())
    }
}

/// The exit status of a process, and whether the harness caused the exit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ProcessExit {
    /// The exit code or signal.
    pub status: ExitStatus,
    /// Whether the harness killed the process, in which case the exit is not the node's fault.
    pub killed_by_harness: bool,
}

/// Converts the exit status of the standard library.
pub(super) fn to_exit_status(status: std::process::ExitStatus) -> ExitStatus {
    use std::os::unix::process::ExitStatusExt;
    match (status.code(), status.signal()) {
        (Some(code), _) => ExitStatus::Code(code),
        (None, Some(signal)) => ExitStatus::Signal(signal),
        (None, None) => ExitStatus::Unknown,
    }
}

/// Sends the events of one incarnation to the receiver.
#[derive(Clone)]
pub(super) struct EventSender {
    pub(super) node: usize,
    pub(super) incarnation: u32,
    pub(super) events: mpsc::Sender<NodeEvent>,
    /// True once the supervisor is shutting down, after which events might not be received.
    pub(super) closing: watch::Receiver<bool>,
    /// The node's flow-control credit, with one permit per byte of output.
    pub(super) credit: Arc<Semaphore>,
    pub(super) credit_bytes: usize,
}

impl EventSender {
    /// Sends an event, waiting for channel capacity. During shutdown, the event is dropped if the
    /// channel is full.
    pub(super) async fn send(&self, kind: NodeEventKind) {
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

    /// Acquires credit for a block of complete lines, then sends them.
    pub(super) async fn send_lines(&self, block: Bytes) {
        // A batch larger than the whole credit takes all of it.
        let share = u32::try_from(block.len().min(self.credit_bytes)).unwrap_or(u32::MAX);
        let credit = tokio::select! {
            credit = Arc::clone(&self.credit).acquire_many_owned(share) => credit.ok(),
            () = self.closed() => return,
        };
        self.send(NodeEventKind::Lines(LineBatch {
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
    fn batch_yields_lines_without_newlines() {
        let batch = LineBatch {
            block: Bytes::from_static(b"a\n\nbc\n"),
            _credit: None,
        };
        assert_eq!(batch.iter().collect::<Vec<_>>(), [&b"a"[..], b"", b"bc"]);
        assert_eq!(batch.byte_len(), 6);
    }
}
