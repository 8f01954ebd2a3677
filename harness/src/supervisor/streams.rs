//! Reads a node's stdout and stderr, and drains them for a limited time after it exits.

use std::sync::Mutex;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use tokio::io::{AsyncRead, AsyncReadExt};
use tokio::process::{ChildStderr, ChildStdout};
use tokio::sync::watch;
use tokio::time::Instant;

use super::event::{EventSender, NodeEventKind};
use super::limits::NodeLimits;
use super::lines::{LineSplitter, OutputSegment};
use super::lock;
use super::stderr_log::StderrLog;

const CHUNK_BYTES: usize = 64 * 1024;

/// Maximum size of a pipe buffer for an unprivileged process. This bounds the output that can be
/// unread when a process exits.
const MAX_PIPE_BYTES: usize = 1024 * 1024;

/// Reads stdout to its end and sends its lines as events, including an unterminated last line.
pub(super) async fn pump_stdout(
    stdout: Option<ChildStdout>,
    limits: &NodeLimits,
    sender: &EventSender,
    exited: watch::Receiver<bool>,
) {
    let Some(mut stdout) = stdout else { return };
    let mut splitter = LineSplitter::new(limits.max_line_bytes);
    let mut reader = DrainReader::new(exited, limits.drain_timeout);
    while reader
        .read(&mut stdout, splitter.buffer_mut(CHUNK_BYTES))
        .await
    {
        for segment in splitter.split() {
            match segment {
                OutputSegment::Lines(block) => sender.send_lines(block).await,
                OutputSegment::TooLong(prefix) => {
                    let limit_bytes = limits.max_line_bytes;
                    sender
                        .send(NodeEventKind::LineTooLong {
                            prefix,
                            limit_bytes,
                        })
                        .await;
                }
            }
        }
        if let Some(rest) = splitter.unterminated_object().map(Bytes::copy_from_slice) {
            sender.send(NodeEventKind::Unterminated(rest)).await;
        }
    }

    if let Some(rest) = splitter.finish() {
        sender.send(NodeEventKind::PartialLine(rest)).await;
    }
}

/// Copies stderr to `log` until the stream ends.
pub(super) async fn pump_stderr(
    stderr: Option<ChildStderr>,
    limits: &NodeLimits,
    log: &Mutex<StderrLog>,
    exited: watch::Receiver<bool>,
) {
    let Some(mut stderr) = stderr else { return };
    let mut chunk = BytesMut::new();
    let mut reader = DrainReader::new(exited, limits.drain_timeout);
    loop {
        chunk.reserve(CHUNK_BYTES);
        if !reader.read(&mut stderr, &mut chunk).await {
            return;
        }
        lock(log).append(&chunk);
        chunk.clear();
        // Nothing else throttles a node that floods its stderr.
        tokio::task::yield_now().await;
    }
}

/// Reads a stream until EOF. If a descendant keeps the stream open after the process exits, reading
/// stops at a timeout or after `MAX_PIPE_BYTES`.
struct DrainReader {
    exited: watch::Receiver<bool>,
    timeout: Duration,
    /// Set when the exit is seen.
    deadline: Option<Instant>,
    remaining_bytes: usize,
}

impl DrainReader {
    fn new(exited: watch::Receiver<bool>, timeout: Duration) -> Self {
        Self {
            exited,
            timeout,
            deadline: None,
            remaining_bytes: MAX_PIPE_BYTES,
        }
    }

    /// Appends the next available bytes to `into`. Returns false when reading is finished.
    async fn read(&mut self, stream: &mut (impl AsyncRead + Unpin), into: &mut BytesMut) -> bool {
        if self.deadline.is_none() {
            tokio::select! {
                biased;
                read = stream.read_buf(into) => return read.is_ok_and(|bytes| bytes > 0),
                _ = self.exited.wait_for(|exited| *exited) => {}
            }
        }
        #[expect(
            clippy::disallowed_methods,
            reason = "only a timeout can stop the read if a descendant keeps the pipe open"
        )]
        let deadline = *self
            .deadline
            .get_or_insert_with(|| Instant::now() + self.timeout);
        if self.remaining_bytes == 0 {
            return false;
        }

        tokio::select! {
            biased;
            read = stream.read_buf(into) => {
                let bytes = read.unwrap_or(0);
                self.remaining_bytes = self.remaining_bytes.saturating_sub(bytes);
                bytes > 0
            }
            () = tokio::time::sleep_until(deadline) => false,
        }
    }
}
