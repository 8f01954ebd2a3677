//! Describes a process to a debugger or an unwinder.

use std::path::PathBuf;

/// The language runtime of a process, which determines how it can be examined.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[expect(missing_docs, reason = "the variants are the names of runtimes")]
pub enum Runtime {
    Python,
    Go,
    Java,
    Node,
    /// Any other executable.
    Native,
}

/// The state of a thread. The more suspicious ones come first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Activity {
    /// It has received a fatal signal.
    Crashed,
    /// It is runnable.
    Running,
    /// It waits for another thread, without a timeout.
    Blocked,
    /// It waits for input, a timer or another process.
    Waiting,
}

/// The process that `World::focus` has selected.
#[derive(Debug, Clone)]
pub struct Debuggee {
    /// Its runtime.
    pub runtime: Runtime,
    /// The real path of its executable.
    pub executable: PathBuf,
    /// Whether the executable has DWARF line tables.
    pub has_lines: bool,
    /// The virtual ID and the state of each thread, oldest first.
    pub threads: Vec<(i32, Activity)>,
}

/// A loop in which a node does nothing but read a clock.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ClockLoop {
    /// The virtual time that the node has spent in such loops.
    pub spent_ns: u64,
    /// The real path of the program.
    pub executable: PathBuf,
    /// The link-time addresses of the calls on its stack, innermost first.
    pub calls: Vec<u64>,
    /// Those calls as `PATH:LINE`, in a Go program. The program controls this text.
    pub go_lines: Option<Vec<String>>,
}
