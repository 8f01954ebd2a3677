//! The inputs and the outputs of the engine.

use bytes::Bytes;
use hardware::socket::{SocketCommand, SocketEvent};
use hardware::{ClockSkew, DiskFault, DiskHit, LostChange};
use workloads::Event;
use workloads::event::{ExitSummary, OutputTail, StartError};

use super::{Computation, TimeNs};

/// An external event that the driver passes to the engine. The first field is the index of the
/// node, where there is one.
#[derive(Debug)]
pub enum Input<'a> {
    /// A node's process has started.
    Started(usize),
    /// A node's process could not be started.
    StartFailed(usize, StartError),
    /// A node wrote a line (without its newline).
    Line(usize, &'a [u8]),
    /// A node wrote a line that exceeds the length limit. Contains the start of the line and the
    /// limit in bytes.
    LineTooLong(usize, &'a [u8], usize),
    /// A node exited in the middle of a line.
    PartialLine(usize, &'a [u8]),
    /// A node's process exited.
    Exited(usize, ExitInfo),
    /// A line could not be delivered because the node is not reading its stdin.
    NotReading(usize),
    /// A node has spent CPU time without a single system call.
    Computing(usize, Computation),
    /// Something happened at one of a node's TCP sockets.
    Socket(usize, SocketEvent),
    /// A node started a sync that completes at the given time.
    Sync(usize, TimeNs),
    /// A node has made a call such as `rename log`, which completes at the given time.
    FileEvent(usize, &'a str, TimeNs),
    /// Exploration has suspended a thread of a node for this long.
    Stall(usize, TimeNs),
    /// A thread of a node is late by this much, as on a busy machine.
    Late(usize, TimeNs),
    /// Under exploration, a timer has woken one of several threads of a node.
    Wakeup(usize),
    /// The changes that [`Output::LosePower`] undid.
    ChangesLost(usize, Vec<LostChange>),
    /// A disk fault took effect.
    DiskFault(usize, DiskHit),
    /// The contents of the file that [`Output::ReadFile`] asked for, with the index of its check.
    File(usize, std::io::Result<Vec<u8>>),
    /// Time has passed without any other event.
    Tick,
    /// The run must stop now. Pending operations become indeterminate.
    Interrupt,
    /// No further events can occur.
    Idle,
}

/// The exit of a node's process.
#[derive(Debug, Clone)]
pub struct ExitInfo {
    /// The exit status, and the error that the process printed.
    pub summary: ExitSummary,
    /// The last lines that the process wrote to stderr, or else to its stdout log.
    pub output: OutputTail,
}

/// An action that the driver must execute.
#[derive(Debug)]
pub enum Output {
    /// Start a node's process.
    Start(usize),
    /// Write this line (with its newline) to a node.
    Send(usize, Bytes),
    /// Close a node's stdin after the lines that have been sent.
    CloseStdin(usize),
    /// Act on a TCP socket.
    Socket(SocketCommand),
    /// Read a file, and answer with [`Input::File`].
    ReadFile {
        /// The index of the `[[check]]` that needs it.
        check: usize,
        /// The host whose directory has it.
        host: usize,
        /// Its path in that directory.
        path: String,
    },
    /// Kill a node's process.
    Kill(usize),
    /// Stop a task that has timed out, but keep it for its stacks until [`Output::Kill`].
    Abandon(usize),
    /// Send SIGTERM to a node's processes.
    Terminate(usize),
    /// Use a node's `upgrade` command from its next start on.
    Upgrade(usize),
    /// Reset the directory of a host whose processes are down to its state before the run.
    Wipe(usize),
    /// Undo unsynced changes to the files of a killed node, and answer with [`Input::ChangesLost`].
    LosePower(usize),
    /// Write a killed node's changes to its disk, empty the page cache, and answer likewise.
    Remount(usize),
    /// Make all changes to the nodes' files durable.
    SyncDisks,
    /// Start the disk fault with this index in the plan, or end it.
    SetDiskFault(usize, usize, Option<DiskFault>),
    /// Suspend a node's process.
    Pause(usize),
    /// Resume a suspended node's process.
    Resume(usize),
    /// Apply clock skew to a node. The skew persists across restarts.
    Skew(usize, ClockSkew),
    /// Pass an event on to the history, the journal and the progress display.
    Event(Event),
    /// The run has finished.
    Done,
}
