//! Pipes for each node's stdin, stdout and stderr.

use std::fs::File;
use std::io::{Read, Write};
use std::os::unix::fs::MetadataExt;

use bytes::BytesMut;

use super::World;
use super::table::ThreadId;

impl World {
    /// Writes `bytes` to a node's stdin, buffering any that do not fit in the pipe. Returns `false`
    /// if the node is not running or its stdin is closed.
    pub fn send(&mut self, node: usize, bytes: &[u8]) -> bool {
        let place = &mut self.nodes[node];
        if place.stdin.is_none() || place.stdin_ends {
            return false;
        }
        place.unsent.extend(bytes);
        self.feed(node);
        self.nodes[node].stdin.is_some()
    }

    /// Returns the number of bytes buffered for a node's stdin, excluding those already in the
    /// pipe.
    #[must_use]
    pub fn unread_bytes(&self, node: usize) -> usize {
        self.nodes[node].unsent.len()
    }

    /// Closes a node's stdin once all buffered bytes have been written.
    pub fn close_stdin(&mut self, node: usize) {
        self.nodes[node].stdin_ends = true;
        self.feed(node);
    }

    /// Writes buffered bytes to the node's stdin until none are left or the pipe is full.
    pub(super) fn feed(&mut self, node: usize) {
        let place = &mut self.nodes[node];
        let Some(stdin) = &mut place.stdin else {
            return;
        };
        let mut broken = false;
        while !place.unsent.is_empty() {
            match stdin.write(place.unsent.as_slices().0) {
                Ok(0) => break,
                Ok(count) => {
                    place.unsent.drain(..count);
                    place.stirred = true;
                }
                Err(error) => {
                    broken = error.kind() == std::io::ErrorKind::BrokenPipe;
                    break;
                }
            }
        }
        if broken || place.stdin_ends && place.unsent.is_empty() {
            place.stdin = None;
            place.unsent.clear();
            place.stirred = true;
        }
    }

    /// Returns whether `name` (`pipe:[inode]`) is the stdout or stderr pipe of the thread's node.
    pub(crate) fn is_output(&self, id: ThreadId, name: &[u8]) -> bool {
        let node = &self.nodes[self.node_of(id)];
        let files = [&node.stdout, &node.stderr].into_iter().flatten();
        files
            .filter_map(|file| file.metadata().ok())
            .any(|about| format!("pipe:[{}]", about.ino()).as_bytes() == name)
    }

    /// Drains a node's stdout and stderr pipes, so that it can keep writing.
    pub(super) fn drain(&mut self, node: usize) {
        self.nodes[node].written = [true; 2];
        self.take_written(node);
    }

    /// Drains only the output pipes that are marked as readable in `written`.
    pub(super) fn take_written(&mut self, node: usize) {
        let place = &mut self.nodes[node];
        let [out, err] = std::mem::take(&mut place.written);
        let any = out && take_all(&mut place.stdout, &mut place.out, &mut self.buffer);
        place.stirred |= any;
        let any = err && take_all(&mut place.stderr, &mut place.err, &mut self.buffer);
        place.stirred |= any;
    }
}

/// Size of the read buffer, equal to the default capacity of a pipe.
pub(super) const BUFFER_BYTES: usize = 1 << 16;

/// Appends all available bytes to `into` and closes the pipe at EOF. Returns whether any were read.
fn take_all(pipe: &mut Option<File>, into: &mut BytesMut, buffer: &mut [u8]) -> bool {
    let Some(file) = pipe else {
        return false;
    };
    let before = into.len();
    loop {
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
