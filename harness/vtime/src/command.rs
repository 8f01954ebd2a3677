//! Public types that configure a world, start its processes and report their events.

use std::collections::BTreeMap;
use std::ffi::CString;
use std::fmt;
use std::fs::File;
use std::path::PathBuf;

use bytes::Bytes;
use hardware::socket::SocketEvent;
use hardware::{DiskHit, FileSystem};

/// Virtual time in nanoseconds since the world started.
pub type TimeNs = u64;

/// 2024-01-01, in nanoseconds since the Unix epoch.
pub const DEFAULT_DATE_NS: u64 = 1_704_067_200_000_000_000;

/// Configuration of a `World`.
#[derive(Debug, Clone)]
pub struct Settings {
    /// Seed for all randomness that programs receive.
    pub seed: u64,
    /// The wall clock at the start, in nanoseconds since the Unix epoch. It must be after 1999.
    pub start_date_ns: u64,
    /// Thread scheduling policy.
    pub schedule: SchedulingPolicy,
    /// Under the fair policy, the seed that makes some threads late after another has woken them.
    /// See [`EventKind::Late`].
    pub late_work_seed: Option<u64>,
    /// The only switches that may be made, as [`crate::Switch::stall_ns`] by
    /// [`crate::Switch::id`]. With `None`, the seed chooses them.
    pub switches: Option<BTreeMap<u64, TimeNs>>,
    /// Limit on the sum of all long stalls. See [`EventKind::Stall`]. With `None`, exploration
    /// takes no time: threads only yield, and only at system calls.
    pub stall_budget_ns: Option<TimeNs>,
    /// The length to which each long stall is shortened, after it has been drawn.
    pub max_stall_ns: Option<TimeNs>,
    /// Number of CPUs reported to programs. They always run on a single CPU.
    pub visible_cpus: u32,
    /// Always polls descriptors by injecting system calls into the tracee, as if `pidfd_getfd` were
    /// forbidden.
    pub force_injected_polls: bool,
    /// Maximum time, in nanoseconds, that a process that never blocks may run ahead of the world's
    /// clock.
    pub lookahead_ns: TimeNs,
    /// The time after which a process that hardly rests counts as busy-waiting. Its polls, clock
    /// reads and system calls then take longer, so that fewer of them have to be simulated.
    pub spin_after_ns: TimeNs,
    /// Whether to start nodes at least a millisecond apart, and to give each node's clocks a seeded
    /// offset below a microsecond. Otherwise, programs that seed a generator from the clock all get
    /// the same seed.
    pub stagger_nodes: bool,
    /// The time by which each node's monotonic clock is ahead of the next node's.
    pub uptime_gap_ns: u64,
    /// The file system that is simulated for `World::lose_power` and for disk faults, if any. Syncs
    /// then take virtual time, and every write is trapped.
    pub disks: Option<FileSystem>,
    /// Whether to report [`EventKind::FileEvent`], which requires `disks`, and to record
    /// `World::timeouts_s`.
    pub watches_events: bool,
    /// Whether small writes are trapped too, except those to logs. That makes the times of files
    /// and the errors of closed connections exact. Also records `World::used_paths`.
    pub is_precise: bool,
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            seed: 0,
            start_date_ns: DEFAULT_DATE_NS,
            schedule: SchedulingPolicy::Fair,
            late_work_seed: None,
            switches: None,
            stall_budget_ns: None,
            max_stall_ns: None,
            visible_cpus: 1,
            force_injected_polls: false,
            lookahead_ns: 1_000_000,
            spin_after_ns: 50_000_000,
            stagger_nodes: false,
            uptime_gap_ns: 0,
            disks: None,
            watches_events: false,
            is_precise: false,
        }
    }
}

/// Thread scheduling policy.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SchedulingPolicy {
    /// Runs threads in the order in which they became ready, each until it blocks.
    Fair,
    /// Runs threads in random order, to find interleavings that the fair schedule never produces.
    Explore {
        /// Seed for scheduling decisions.
        seed: u64,
        /// Suspends a thread at one in this many [`crate::SwitchPoint`]s.
        yield_one_in: u32,
    },
}

/// A program to be started.
#[derive(Debug)]
pub struct Command {
    /// Absolute path of the executable.
    pub program: CString,
    /// Arguments, starting with the program name (`argv[0]`).
    pub args: Vec<CString>,
    /// The complete environment, as `NAME=value` entries.
    pub env: Vec<CString>,
    /// Working directory.
    pub directory: PathBuf,
    /// The top of the node's own files, if that is not the working directory.
    pub root: Option<PathBuf>,
    /// The directory that holds the files of `/dev/shm`, if that is not the node's own.
    pub shm_parent: Option<PathBuf>,
    /// Destination for stderr. If `None`, stderr is reported as [`EventKind::Stderr`].
    pub stderr: Option<File>,
    /// Sandbox for the program. Must allow read access to [`crate::World::stub_directory`], and
    /// connections to [`crate::World::socket_hubs`].
    pub sandbox: Option<sandbox::Sandbox>,
}

/// An event produced by a node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Event {
    /// Virtual time of the event, in nanoseconds.
    pub time_ns: TimeNs,
    /// Node index, as passed to `World::start`.
    pub node: usize,
    /// Kind and payload of the event.
    pub kind: EventKind,
}

/// The kind and payload of an event.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum EventKind {
    /// The node wrote these bytes to stdout.
    Stdout(Bytes),
    /// The node wrote these bytes to stderr.
    Stderr(Bytes),
    /// The node changed or synced files, with one line each. Requires [`Settings::disks`].
    FileOperations(String),
    /// The node has made a call such as `rename log.*`, which completes at this time. Its thread
    /// has yet to continue. Requires [`Settings::watches_events`].
    FileEvent(String, TimeNs),
    /// unittest, pytest or one of their tests has started or ended. The untrusted text has five
    /// lines: the process ID, the status, the test's name, a location and a message.
    TestRecord(String),
    /// Something happened at one of the node's sockets.
    Socket(SocketEvent),
    /// The node started a sync that completes at this time. Requires [`Settings::disks`].
    Sync(TimeNs),
    /// A disk fault took effect, for the first time since the node started.
    DiskFault(DiskHit),
    /// Exploration has suspended one of the node's threads for this long, which is 2 ms or more.
    Stall(TimeNs),
    /// A thread that another has woken runs only after this time. See
    /// [`Settings::late_work_seed`].
    Late(TimeNs),
    /// Under exploration, a timeout has woken one of several threads of a process.
    Wakeup,
    /// The node's initial process exited. The rest of its process tree is killed.
    Exited(ExitStatus),
}

/// Exit status of a process.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ExitStatus {
    /// Exited normally with this code.
    Code(i32),
    /// Terminated by this signal.
    Signal(i32),
}

/// An error from creating a world or starting a program.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// Virtual time is not available on this machine.
    #[error("virtual time is not available: {reason}")]
    Unavailable {
        /// The operation or feature that is unavailable.
        reason: String,
        /// Suggested remedy.
        hint: String,
    },
    /// The program could not be started.
    #[error("cannot start the program: {reason}")]
    Start {
        /// The `errno` from `execve`.
        errno: i32,
        /// Description of the failure.
        reason: String,
    },
    /// The machine could not provide a process, a pipe or a sandbox. The program is not at fault.
    #[error("{reason}")]
    Setup {
        /// The step that failed, and its error.
        reason: String,
    },
}

/// Outcome of one call to `World::run`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Progress {
    /// No thread can run until time advances or input arrives.
    Quiescent,
    /// Work remains, so call `World::run` again. Programs cannot observe the early return.
    Unfinished,
}

impl fmt::Display for ExitStatus {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Code(code) => write!(f, "exit code {code}"),
            Self::Signal(number) => write!(f, "signal {number}"),
        }
    }
}
