//! Pipes for each node's stdin, stdout and stderr.

use std::fs::File;
use std::io::{Read, Write};
use std::os::unix::fs::MetadataExt;

use bytes::BytesMut;

use super::state::ThreadId;
use super::{MAX_BUFFERED_OUTPUT_BYTES, World};

impl World {
    /// Writes `bytes` to a node's stdin, buffering any that do not fit in the pipe. Returns `false`
    /// if the node is not running or its stdin is closed.
    pub fn send(&mut self, node: usize, bytes: &[u8]) -> bool {
        let node_state = &mut self.nodes[node];
        if node_state.stdin.is_none() || node_state.stdin_closing {
            return false;
        }
        node_state.stdin_buffer.extend(bytes);
        self.scheduler.on_input(node);
        self.flush_stdin(node);
        self.nodes[node].stdin.is_some()
    }

    /// Returns the number of bytes buffered for a node's stdin, excluding those already in the
    /// pipe.
    #[must_use]
    pub fn buffered_stdin_bytes(&self, node: usize) -> usize {
        self.nodes[node].stdin_buffer.len()
    }

    /// Closes a node's stdin once all buffered bytes have been written.
    pub fn close_stdin(&mut self, node: usize) {
        self.nodes[node].stdin_closing = true;
        self.flush_stdin(node);
    }

    /// Writes buffered bytes to the node's stdin until none are left or the pipe is full.
    pub(super) fn flush_stdin(&mut self, node: usize) {
        let node_state = &mut self.nodes[node];
        let Some(stdin) = &mut node_state.stdin else {
            return;
        };
        let mut broken = false;
        while !node_state.stdin_buffer.is_empty() {
            match stdin.write(node_state.stdin_buffer.as_slices().0) {
                Ok(0) => break,
                Ok(count) => {
                    node_state.stdin_buffer.drain(..count);
                    node_state.may_wake = true;
                }
                Err(error) => {
                    broken = error.kind() == std::io::ErrorKind::BrokenPipe;
                    break;
                }
            }
        }
        if broken || node_state.stdin_closing && node_state.stdin_buffer.is_empty() {
            node_state.stdin = None;
            node_state.stdin_buffer.clear();
            node_state.may_wake = true;
        }
    }

    /// Returns whether `name` (`pipe:[inode]`) is the stdout or stderr pipe of the thread's node.
    pub(crate) fn is_output_pipe(&self, id: ThreadId, name: &[u8]) -> bool {
        let node = &self.nodes[self.node_index(id)];
        let files = [&node.stdout, &node.stderr].into_iter().flatten();
        files
            .filter_map(|file| file.metadata().ok())
            .any(|metadata| format!("pipe:[{}]", metadata.ino()).as_bytes() == name)
    }

    /// Drains a node's stdout and stderr pipes, so that it can keep writing.
    pub(super) fn drain_output(&mut self, node: usize) {
        self.nodes[node].output_readable = [true; 2];
        self.drain_readable_output(node);
    }

    /// Drains only the output pipes that are marked in `output_readable`.
    pub(super) fn drain_readable_output(&mut self, node: usize) {
        let node_state = &mut self.nodes[node];
        let [out, err] = std::mem::take(&mut node_state.output_readable);
        let any = out
            && read_available(
                &mut node_state.stdout,
                &mut node_state.stdout_buffer,
                &mut self.buffer,
            );
        node_state.may_wake |= any;
        let any = err
            && read_available(
                &mut node_state.stderr,
                &mut node_state.stderr_buffer,
                &mut self.buffer,
            );
        node_state.may_wake |= any;
    }
}

/// Size of the read buffer, equal to the default capacity of a pipe.
pub(super) const BUFFER_BYTES: usize = 1 << 16;

/// Appends all available bytes to `into` and closes the pipe at EOF. Returns whether any were read.
fn read_available(pipe: &mut Option<File>, into: &mut BytesMut, buffer: &mut [u8]) -> bool {
    let Some(file) = pipe else {
        return false;
    };
    let before = into.len();
    // A running thread can refill the pipe as fast as it is read.
    while into.len() - before < MAX_BUFFERED_OUTPUT_BYTES {
        match file.read(buffer) {
            Ok(0) => {
                *pipe = None;
                break;
            }
            Ok(count) => {
                into.extend_from_slice(&buffer[..count]);
                // A short read means that the pipe is now empty.
                if count < buffer.len() {
                    break;
                }
            }
            Err(_) => break,
        }
    }
    into.len() > before
}
