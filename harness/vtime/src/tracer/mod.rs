//! Runs traced processes under one virtual clock.
//!
//! A [`World`] consists of parts, which own their state and do not know the world:
//!
//! - `tasks`, `nodes`: the processes, threads and nodes, whose records are in `state`.
//! - `files`: the names of directories, and the files that programs have used.
//! - `network`: the tracer's side of TCP, UDP and netlink sockets.
//! - `disk`: unsynced changes to files, power loss and disk faults.
//! - `debug`: gdb, pdb and stack dumps.
//! - `failures`: the conditions that end a run, and who caused them.
//! - `watchdog`: the limits in real time and memory.
//! - `machine`, `executables`: the real CPU, and the programs that would see it.
//!
//! The methods of the world coordinate several parts:
//!
//! - `api`, `inspection`: the caller's commands and queries.
//! - `power`: the commands that make a node's machine fail.
//! - `run`: the main loop, its events, and the grace period at the end of a run.
//! - `dispatch`: a thread's time slice, from resuming until it next blocks.
//! - `startup`, `lifecycle`: node startup, clone, exec and exit.
//! - `tmp`: the files in `/tmp` that outlive a process.
//! - `registration`: the records of new processes and threads.
//! - `after_exec`: the initial stack, the clock page and the CPU features of a new program.
//! - `waits`: parking and waking threads.
//! - `exploration`, `instrumentation`: seeded switches between threads, and their breakpoints.
//! - `time`: the global clock, per-process clocks and timers.
//! - `signals`: signal delivery and its effect on blocked threads.
//! - `network_actions`: the effects of the network on nodes and threads.
//! - `inject`: system call injection into waiting threads.
//! - `stops`: bounded waits for a stop that is due at once.
//! - `clock_loops`: the place of a loop that only reads a clock.
//! - `stalls`: threads that compute for long, or that block in the kernel.
//!
//! Functions that take the world handle specific behaviors of programs:
//!
//! - `syscalls`: the table of system calls and their handlers, one file per family.
//! - `sites`: system calls that are handled at their call site.
//! - `spins`: loops that wait without a system call.
//! - `go_runtime`: longer sleeps for the monitor thread of Go programs.
//!
//! `fields` and `mappings` parse C structures and `/proc/PID/maps`.

mod after_exec;
mod api;
mod blocked_syscall;
mod clock_loops;
mod debug;
mod disk;
mod dispatch;
mod executables;
mod exploration;
mod failures;
mod fields;
mod files;
mod go_runtime;
mod inject;
mod inspection;
mod instrumentation;
mod lifecycle;
mod machine;
mod mappings;
mod network;
mod network_actions;
mod nodes;
mod power;
mod python_hook;
mod registration;
mod run;
mod signals;
mod sites;
mod spins;
mod stalls;
mod startup;
mod state;
mod stops;
mod syscalls;
mod tasks;
mod time;
mod tmp;
mod waits;
mod watch;
mod watchdog;

use crate::command::{Error, Settings, TimeNs};
use crate::model::determinism::Diagnostics;
use crate::model::footprint::{Footprint, total_bytes};
use crate::model::futex::FutexTable;
use crate::model::scheduler::Scheduler;
use crate::model::timers::TimerQueue;
use debug::Debugger;
use disk::{Disks, TrackedDisk};
use exploration::Explorer;
use failures::Failures;
use files::FileView;
use machine::Machine;
use network::Network;
use nodes::Nodes;
use state::{Process, Thread, ThreadId, TimerKey};
use std::collections::BTreeSet;
use tasks::Tasks;
use watchdog::Watchdog;

/// A set of traced processes that share one virtual clock. Only the creating thread may use it,
/// because `ptrace` accepts requests only from the tracer thread. That thread is pinned to one CPU
/// for the lifetime of the world.
///
/// ```text
/// start ──► run ──► events ──► (decide) ──► send, kill, pause ... ──► run ──► ... ──► advance
/// ```
pub struct World {
    settings: Settings,
    now_ns: TimeNs,
    nodes: Nodes,
    pub(crate) tasks: Tasks,
    scheduler: Scheduler<ThreadId>,
    explorer: Explorer,
    futexes: FutexTable<ThreadId>,
    timers: TimerQueue<TimerKey>,
    files: FileView,
    debugger: Debugger,
    network: Network,
    disks: Disks,
    diagnostics: Diagnostics,
    failures: Failures,
    stats: Stats,
    /// See [`World::timeouts_s`].
    timeouts_s: BTreeSet<u64>,
    /// The time until which the current system call waits after it has changed a file.
    change_wait_ns: Option<TimeNs>,
    watchdog: Watchdog,
    pub(crate) machine: Machine,
}

/// Statistics about the tracer's work.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Stats {
    /// Number of system calls intercepted.
    pub traps: u64,
    /// Number of time slices that threads ran.
    pub time_slices: u64,
    /// Number of threads created.
    pub threads: u64,
}

impl World {
    /// Creates a world without probing for `ptrace` support.
    pub(crate) fn new_unprobed(settings: Settings, nodes: usize) -> Result<Self, Error> {
        let unavailable = |context: &str, error: std::io::Error| Error::Unavailable {
            reason: format!("{context}: {error}"),
            hint: "use --time real".to_owned(),
        };
        let machine =
            Machine::claim().map_err(|error| unavailable("cannot set the CPU affinity", error))?;
        let watchdog =
            Watchdog::new().map_err(|error| unavailable("cannot create a timer", error))?;

        Ok(Self {
            now_ns: 0,
            nodes: Nodes::new(nodes, &settings),
            tasks: Tasks::new(nodes),
            scheduler: Scheduler::new(settings.schedule),
            explorer: Explorer::new(&settings),
            futexes: FutexTable::default(),
            timers: TimerQueue::default(),
            files: FileView::new(),
            debugger: Debugger::default(),
            network: Network::new(),
            disks: Disks::new(nodes, settings.seed, settings.disks.unwrap_or_default()),
            diagnostics: Diagnostics::default(),
            failures: Failures::default(),
            stats: Stats::default(),
            timeouts_s: BTreeSet::new(),
            change_wait_ns: None,
            settings,
            watchdog,
            machine,
        })
    }

    /// Shorthand for [`Tasks::thread`].
    fn thread(&self, id: ThreadId) -> &Thread {
        self.tasks.thread(id)
    }

    /// Shorthand for [`Tasks::thread_mut`].
    fn thread_mut(&mut self, id: ThreadId) -> &mut Thread {
        self.tasks.thread_mut(id)
    }

    /// Shorthand for [`Tasks::thread_process`].
    fn thread_process(&self, id: ThreadId) -> &Process {
        self.tasks.thread_process(id)
    }

    /// Shorthand for [`Tasks::thread_process_mut`].
    fn thread_process_mut(&mut self, id: ThreadId) -> &mut Process {
        self.tasks.thread_process_mut(id)
    }

    /// Shorthand for [`Tasks::node_index`].
    fn node_index(&self, id: ThreadId) -> usize {
        self.tasks.node_index(id)
    }

    /// Shorthand for [`Disks::get`].
    fn disk(&mut self, node: usize) -> &mut TrackedDisk {
        self.disks.get(&self.nodes, node, self.now_ns)
    }

    /// Returns whether the tracer can poll the process's file descriptors directly.
    pub(crate) fn can_poll_directly(&self, id: ThreadId) -> bool {
        self.machine.capabilities.has_pidfd_getfd && !self.thread_process(id).needs_injected_polls
    }

    /// Returns whether another thread of the same process is runnable.
    pub(crate) fn has_ready_sibling(&self, id: ThreadId) -> bool {
        let process = self.thread(id).process;
        let is_sibling = |other: ThreadId| self.thread(other).process == process;
        self.thread_process(id).threads.len() > 1 && self.scheduler.any(is_sibling)
    }
}

impl Drop for World {
    fn drop(&mut self) {
        for node in 0..self.nodes.len() {
            self.kill_process_tree(node);
        }
    }
}

impl Footprint for World {
    fn footprint_bytes(&self) -> usize {
        total_bytes(self.nodes.iter())
            + self.tasks.footprint_bytes()
            + self.disks.footprint_bytes()
            + self.network.footprint_bytes()
            + self.files.footprint_bytes()
            + self.machine.footprint_bytes()
    }
}
