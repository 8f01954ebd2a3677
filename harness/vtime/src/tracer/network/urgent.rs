//! Urgent TCP data (`MSG_OOB`).
//!
//! An urgent byte crosses the network like any other. The receiving end knows its position in the
//! stream, and writes it with `MSG_OOB`, which Unix sockets have had since Linux 5.15.

use std::collections::VecDeque;
use std::os::fd::{AsRawFd, BorrowedFd};

use hardware::socket::End;
use nix::errno::Errno;
use nix::sys::socket::{MsgFlags, send};

use super::{Network, Socket};
use crate::sys::fd::send_nonblocking;

/// The positions in the two streams of an end.
#[derive(Default)]
pub(super) struct UrgentBytes {
    /// The number of bytes that the tracer has read from the program.
    collected: u64,
    /// The number of bytes that it has written to the program.
    delivered: u64,
    /// The positions of the urgent bytes that it has yet to write.
    marks: VecDeque<u64>,
    has_had_any: bool,
}

impl UrgentBytes {
    pub(super) fn on_collected(&mut self, count: usize) {
        self.collected += count as u64;
    }

    /// Writes the next urgent byte, or the bytes before it. Returns their number.
    pub(super) fn deliver(&mut self, socket: BorrowedFd<'_>, bytes: &[u8]) -> nix::Result<usize> {
        let count = match self.marks.front().map(|mark| mark - self.delivered) {
            None => send_nonblocking(socket, bytes)?,
            Some(0) => {
                let count = send_urgent(socket, bytes[0])?;
                self.marks.pop_front();
                count
            }
            Some(before) => send_nonblocking(socket, &bytes[..bytes.len().min(before as usize)])?,
        };
        self.delivered += count as u64;
        Ok(count)
    }
}

fn send_urgent(socket: BorrowedFd<'_>, byte: u8) -> nix::Result<usize> {
    let flags = MsgFlags::MSG_OOB | MsgFlags::MSG_DONTWAIT | MsgFlags::MSG_NOSIGNAL;
    match send(socket.as_raw_fd(), &[byte], flags) {
        Err(Errno::EOPNOTSUPP) => send_nonblocking(socket, &[byte]),
        result => result,
    }
}

impl Network {
    /// Makes the last byte that the program at `end` has sent urgent.
    pub(crate) fn mark_urgent(&mut self, end: End) -> Option<()> {
        while self.read_end(end) {}
        let position = self.ends.get(&end)?.urgent.collected.checked_sub(1)?;

        let peer = self.ends.get_mut(&end.peer())?;
        // A fault may have changed the length of the stream.
        let position = position.max(peer.urgent.delivered);
        if peer.urgent.marks.back() < Some(&position) {
            peer.urgent.marks.push_back(position);
        }
        peer.urgent.has_had_any = true;
        self.trapping_nodes.insert(peer.node);
        Some(())
    }

    /// Returns whether urgent data has been sent to a socket whose connection is open.
    pub(crate) fn has_had_urgent_data(&self, socket: &Socket) -> bool {
        let state = socket.end.and_then(|end| self.ends.get(&end));
        state.is_some_and(|state| state.urgent.has_had_any)
    }
}
