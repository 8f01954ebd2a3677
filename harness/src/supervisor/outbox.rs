//! A bounded, non-blocking queue of lines for a node's stdin.

use std::fmt;
use std::sync::Mutex;

use tokio::io::AsyncWriteExt;
use tokio::process::ChildStdin;
use tokio::sync::Notify;

use super::lock;

/// Maximum size of one `write`.
const MAX_WRITE_BYTES: usize = 64 * 1024;

/// The error returned when a line cannot be queued for a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SendError {
    /// The node does not read its stdin, and the queue is full.
    Full {
        /// Number of bytes in the queue.
        queued_bytes: usize,
    },
    /// The node or the harness closed this stdin.
    StdinClosed,
    /// The node has no running process.
    NotRunning,
}

impl fmt::Display for SendError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Full { queued_bytes } => {
                write!(
                    f,
                    "the node is not reading its stdin ({queued_bytes} bytes queued)"
                )
            }
            Self::StdinClosed => write!(f, "the node's stdin is closed"),
            Self::NotRunning => write!(f, "the node is not running"),
        }
    }
}

impl std::error::Error for SendError {}

/// The stdin queue of one incarnation. Lines share one buffer, so that many small lines need only
/// one `write`.
pub(super) struct Outbox {
    queue: Mutex<Queue>,
    changed: Notify,
    limit_bytes: usize,
}

#[derive(Default)]
struct Queue {
    pending: Vec<u8>,
    /// Taken from `pending` by the writer, but not written yet.
    in_flight_bytes: usize,
    /// Whether stdin should be closed once all queued lines are written.
    closing: bool,
    /// The node closed its stdin.
    broken: bool,
}

impl Outbox {
    /// Creates a queue that rejects lines while it holds `limit_bytes` or more.
    pub(super) fn new(limit_bytes: usize) -> Self {
        Self {
            queue: Mutex::default(),
            changed: Notify::new(),
            limit_bytes,
        }
    }

    /// Queues `line` and a newline.
    pub(super) fn push(&self, line: &[u8]) -> Result<(), SendError> {
        let mut queue = lock(&self.queue);
        if queue.closing || queue.broken {
            return Err(SendError::StdinClosed);
        }

        let queued_bytes = queue.pending.len() + queue.in_flight_bytes;
        // One line may exceed the limit, so that any line that a node can print can also be
        // delivered.
        if queued_bytes >= self.limit_bytes {
            return Err(SendError::Full { queued_bytes });
        }
        queue.pending.extend_from_slice(line);
        queue.pending.push(b'\n');
        self.changed.notify_one();
        Ok(())
    }

    /// Closes stdin once the queued lines have been written.
    pub(super) fn close(&self) {
        lock(&self.queue).closing = true;
        self.changed.notify_one();
    }

    /// Writes queued lines to `stdin` until the queue is closed and empty, or until the node closes
    /// its stdin. EPIPE is not treated as an error.
    pub(super) async fn drain_to(&self, mut stdin: ChildStdin) {
        while let Some(block) = self.next_block().await {
            for part in block.chunks(MAX_WRITE_BYTES) {
                if stdin.write_all(part).await.is_err() {
                    self.mark_broken();
                    return;
                }
                lock(&self.queue).in_flight_bytes -= part.len();
            }
        }
    }

    async fn next_block(&self) -> Option<Vec<u8>> {
        loop {
            {
                let mut queue = lock(&self.queue);
                if !queue.pending.is_empty() {
                    let block = std::mem::take(&mut queue.pending);
                    queue.in_flight_bytes = block.len();
                    return Some(block);
                }
                if queue.closing {
                    return None;
                }
            }
            self.changed.notified().await;
        }
    }

    fn mark_broken(&self) {
        *lock(&self.queue) = Queue {
            broken: true,
            ..Queue::default()
        };
    }
}
