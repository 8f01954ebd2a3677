//! The thread switches that exploration forces.

use std::path::Path;
use std::sync::Arc;

use crate::command::TimeNs;

/// The start of the note about a process whose threads were explored less than usual.
pub const SHALLOW_EXPLORATION: &str =
    "has threads that --explore switched only at system calls, and not at locks";

/// The suspension of one thread or goroutine, and the progress of others during it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Switch {
    /// An identity that rarely changes if other switches are left out. See
    /// [`crate::Settings::switches`].
    pub id: u64,
    /// The index of the node.
    pub node: usize,
    /// The start of the suspension.
    pub time_ns: TimeNs,
    /// The length of the suspension, or 0 if the thread only yielded.
    pub stall_ns: TimeNs,
    /// The suspended thread.
    pub thread: Actor,
    /// The point at which it was suspended.
    pub point: SwitchPoint,
    /// The first other threads of its process that ran meanwhile, with the first distinct points
    /// that each of them passed.
    pub overtakers: Vec<(Actor, Vec<SwitchPoint>)>,
}

/// A thread or a goroutine. The number distinguishes it from the others that exist at that time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[expect(missing_docs, reason = "the names say it all")]
pub enum Actor {
    Thread(u64),
    Goroutine(u64),
}

/// A point at which a thread can be suspended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SwitchPoint {
    /// Before the thread's first instruction.
    Start,
    /// The system call of this name.
    Syscall(&'static str),
    /// A source line, as `file:line`. The program controls this text.
    Line(Arc<str>),
    /// An instruction, by the real path of its executable and its address at link time.
    Instruction(Arc<Path>, u64),
}
