//! Runs traced processes under one virtual clock.
//!
//! - `state`: state of nodes, processes and threads.
//! - `dispatch`: a thread's time slice, from resuming until it next blocks.
//! - `syscalls`: the seccomp filter and the system call handlers, one file per family.
//! - `waits`: parking and waking threads.
//! - `cpu_time`: CPU time accounting.
//! - `debug`: gdb, pdb and stack dumps.
//! - `files`: the names of directories, and the files that programs have used.
//! - `lifecycle`: clone, exec and exit.
//! - `stops`: bounded waits for a stop that is due at once.
//! - `failures`: the conditions that end a run, and who caused them.
//! - `memory_limit`: the limit on what the tracer holds for programs.
//! - `executables`: detection of Go programs and of uses of the CPU's random number generator.
//! - `go_runtime`: longer sleeps for the monitor thread of Go programs.
//! - `inject`: system call injection into waiting threads.
//! - `sites`: system calls that are handled at their call site.
//! - `shutdown`: the grace period at the end of a run.
//! - `signals`: signal delivery and its effect on blocked threads.
//! - `stdio`: stdin, stdout and stderr of nodes.
//! - `network`: the tracer's side of TCP, UDP and netlink sockets.
//! - `disk`: unsynced changes to files, power loss and disk faults.
//! - `time`: the global clock, per-process clocks and timers.
//! - `startup`: program startup and initial memory setup.
//! - `stalls`, `spins`: threads that spin, or that block in the kernel.

mod cpu_time;
mod debug;
mod disk;
mod dispatch;
mod executables;
mod failures;
mod files;
mod go_runtime;
mod inject;
mod lifecycle;
mod memory_limit;
pub(crate) mod network;
mod shutdown;
mod signals;
mod sites;
mod spins;
mod stalls;
mod startup;
pub(crate) mod state;
mod stdio;
mod stops;
mod syscalls;
mod time;
mod waits;

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};
use std::marker::PhantomData;

use crate::aliases::PathAliases;
use crate::arch::InstructionEmulator;
use crate::capabilities::HostCapabilities;
use crate::command::{Command, Error, Event, EventKind, Progress, Settings, TimeNs};
use crate::failure::Failure;
use crate::host_time::host_time_ns;
use crate::model::clock::NodeClock;
use crate::model::determinism::{Determinism, Diagnostics};
use crate::model::files::FileTable;
use crate::model::futex::FutexTable;
use crate::model::ids::PidMap;
use crate::model::scheduler::Scheduler;
use crate::model::stagger::clock_offset_ns;
use crate::model::timers::TimerQueue;
use crate::stubs::StubDir;
use crate::sys::affinity::{AffinityGuard, pin_to_one_cpu};
use crate::sys::watchdog::{TICK_MS, Ticker, current_tick};
use hardware::ClockSkew;
use state::{Node, Process, ProcessId, Thread, ThreadId, ThreadState, TimerKey};

/// Real time in milliseconds after which [`World::run`] returns, even if threads are runnable.
const MAX_RUN_MS: u64 = 50;

/// Limit on the output that is buffered while waiting for a node to block.
const MAX_BUFFERED_OUTPUT_BYTES: usize = 4 << 20;

/// A set of traced processes that share one virtual clock. Only the creating thread may use it,
/// because `ptrace` accepts requests only from the tracer thread. That thread is pinned to one CPU
/// for the lifetime of the world.
///
/// ```text
/// start ──► run ──► events ──► (decide) ──► send, kill, pause ... ──► run ──► ... ──► advance
/// ```
pub struct World {
    pub(crate) settings: Settings,
    pub(crate) now_ns: TimeNs,
    /// Real time at which the world was created, in nanoseconds since the Unix epoch.
    pub(crate) created_at_ns: i128,
    pub(crate) nodes: Vec<Node>,
    pub(crate) processes: BTreeMap<ProcessId, Process>,
    pub(crate) threads: BTreeMap<ThreadId, Thread>,
    pub(crate) scheduler: Scheduler<ThreadId>,
    pub(crate) futexes: FutexTable<ThreadId>,
    pub(crate) timers: TimerQueue<TimerKey>,
    pub(crate) ids: PidMap,
    pub(crate) diagnostics: Diagnostics,
    pub(crate) stubs: StubDir,
    aliases: PathAliases,
    debug: debug::DebugState,
    files: FileTable,
    opened_files: BTreeSet<std::path::PathBuf>,
    /// See [`World::set_compute_allowance`]. `None` once a thread has been preempted.
    compute_allowance_ticks: Option<u64>,
    pub(crate) network: network::Network,
    /// The simulated disks, by working directory. Strings compare much faster than paths.
    disks: BTreeMap<std::ffi::OsString, disk::TrackedDisk>,
    executables: executables::ExecutableCache,
    instructions: InstructionEmulator,
    pub(crate) capabilities: HostCapabilities,
    stats: Stats,
    next_id: u32,
    /// Earliest virtual time at which the next node may start, if `Settings::stagger_nodes` is set.
    next_start_ns: TimeNs,
    failure: OnceCell<Failure>,
    memory_limit: memory_limit::MemoryLimit,
    requested_failures: failures::RequestedFailures,
    /// Set after a long time slice, during which a waiting thread may have become runnable.
    needs_wakeup_check: bool,
    /// Scratch buffer for reading pipes.
    buffer: Box<[u8]>,
    /// The value of [`current_tick`] at which `run` returns.
    return_at_tick: u64,
    /// The thread that was running when `run` last returned, and is still running.
    interrupted: Option<ThreadId>,
    stall_samples: stalls::StallSamples,
    ticker: Ticker,
    _affinity: AffinityGuard,
    _not_send: PhantomData<*const ()>,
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
        let unavailable = |context: &str| {
            let context = context.to_owned();
            move |error: std::io::Error| Error::Unavailable {
                reason: format!("{context}: {error}"),
                hint: "use --time real".to_owned(),
            }
        };
        let node = |index| Node {
            clock: match settings.stagger_nodes {
                true => NodeClock::with_offset(clock_offset_ns(settings.seed, index)),
                false => NodeClock::default(),
            },
            ..Node::default()
        };
        let affinity = pin_to_one_cpu().map_err(unavailable("cannot set the CPU affinity"))?;
        let ticker = Ticker::new().map_err(unavailable("cannot create a timer"))?;
        Ok(Self {
            now_ns: 0,
            created_at_ns: host_time_ns(),
            nodes: (0..nodes).map(node).collect(),
            processes: BTreeMap::new(),
            threads: BTreeMap::new(),
            scheduler: Scheduler::new(settings.schedule),
            futexes: FutexTable::default(),
            timers: TimerQueue::default(),
            ids: PidMap::new(nodes),
            diagnostics: Diagnostics::default(),
            stubs: StubDir::default(),
            aliases: PathAliases::default(),
            debug: debug::DebugState::default(),
            files: FileTable::default(),
            opened_files: BTreeSet::new(),
            compute_allowance_ticks: Some(0),
            network: network::Network::default(),
            disks: BTreeMap::new(),
            executables: executables::ExecutableCache::default(),
            instructions: InstructionEmulator::default(),
            capabilities: HostCapabilities::default(),
            stats: Stats::default(),
            next_id: 0,
            next_start_ns: 0,
            failure: OnceCell::new(),
            memory_limit: memory_limit::MemoryLimit::default(),
            requested_failures: failures::RequestedFailures::default(),
            needs_wakeup_check: false,
            buffer: vec![0; stdio::BUFFER_BYTES].into_boxed_slice(),
            return_at_tick: 0,
            interrupted: None,
            stall_samples: stalls::StallSamples::default(),
            settings,
            ticker,
            _affinity: affinity,
            _not_send: PhantomData,
        })
    }

    /// Starts a node's program in a new session, after killing any processes that the node still
    /// has. The program does not run until [`World::run`] is called.
    ///
    /// # Errors
    /// Returns [`Error::Start`] if the program cannot be executed, [`Error::Unavailable`] if this
    /// machine does not allow tracing, or [`Error::Setup`] if the process cannot be set up.
    pub fn start(&mut self, node: usize, command: &Command) -> Result<(), Error> {
        self.kill(node);
        self.launch(node, command)
    }

    /// Returns the directory of the stubs for `/proc` files, or `None` if it cannot be created.
    pub fn stub_directory(&mut self) -> Option<std::path::PathBuf> {
        self.stubs.ensure_directory()
    }

    /// Kills all processes of a node without emitting an exit event. Any stdout output that has not
    /// been reported yet is discarded.
    pub fn kill(&mut self, node: usize) {
        self.drain_output(node);
        self.kill_process_tree(node);
        self.record_leftover_files(node);
        let node = &mut self.nodes[node];
        node.may_have_events = true;
        node.exit_status = None;
        node.main = None;
        node.stdin_buffer.clear();
        node.stdout_buffer.clear();
        node.started_syncs.clear();
        (node.stdin, node.stdout, node.stderr) = (None, None, None);
        node.paused = false;
    }

    /// Stops scheduling the node's threads. Its timers keep running.
    pub fn pause(&mut self, node: usize) {
        self.nodes[node].paused = true;
    }

    /// Resumes a paused node.
    pub fn resume(&mut self, node: usize) {
        self.nodes[node].paused = false;
    }

    /// Skews a node's clocks from `from_ns` onward, including across restarts. If the world or one
    /// of the node's processes is already past that time, the skew starts at the latest such time.
    pub fn set_clock_skew(&mut self, node: usize, skew: ClockSkew, from_ns: TimeNs) {
        let node_processes = self.processes.values().filter(|p| p.node == node);
        let latest_ns = node_processes.map(|p| p.local_ns).max().unwrap_or(0);
        let from_ns = from_ns.max(self.now_ns).max(latest_ns);
        tracing::debug!(node, ?skew, from_ns, "skewing clocks");
        self.nodes[node].clock.set_skew(skew, from_ns);
        if skew.offset_ns != 0 && self.nodes[node].wall_deadline_ns > from_ns {
            let note =
                "set a timeout on the wall clock, which a simulated clock jump does not move";
            self.diagnostics.record_note(Some(node), note);
        }
    }

    /// Runs threads one at a time until none is runnable at the current virtual time, and appends
    /// the resulting events. Returns [`Progress::Unfinished`] if this takes too long, so that the
    /// caller can check for signals.
    pub fn run(&mut self, events: &mut Vec<Event>) -> Progress {
        self.ticker.set_enabled(true);
        let progress = self.run_until_quiescent(events);
        self.ticker.set_enabled(false);
        self.check_memory();
        progress
    }

    fn run_until_quiescent(&mut self, events: &mut Vec<Event>) -> Progress {
        self.return_at_tick = current_tick() + MAX_RUN_MS / TICK_MS;
        self.resume_after_inspection();
        if let Some(id) = self.interrupted.take() {
            self.handle_stops(id);
        }
        loop {
            if current_tick() >= self.return_at_tick {
                self.emit_excess_output(events);
                return Progress::Unfinished;
            }
            if std::mem::take(&mut self.needs_wakeup_check) {
                self.wake_unblocked_threads();
            }
            let World {
                scheduler: schedule,
                nodes,
                processes,
                threads,
                ..
            } = &mut *self;
            let may_run = |id: ThreadId| {
                threads
                    .get(&id)
                    .is_some_and(|t| !nodes[processes[&t.process].node].paused)
            };
            if let Some(id) = schedule.pick_next(may_run) {
                self.run_thread(id);
            } else if !self.wake_unblocked_threads() {
                debug_assert_eq!(self.interrupted, None, "no thread is still running");
                self.emit_events(events);
                return Progress::Quiescent;
            }
        }
    }

    /// Returns the virtual time at which the next timer expires, in nanoseconds. This is the
    /// current time if activity on a socket may have unblocked a thread.
    #[must_use]
    pub fn next_deadline_ns(&self) -> Option<TimeNs> {
        match self.network.has_pending_work {
            true => Some(self.now_ns),
            false => self.timers.next_expiration_ns(),
        }
    }

    /// Returns the current virtual time in nanoseconds.
    #[must_use]
    pub fn now_ns(&self) -> TimeNs {
        self.now_ns
    }

    /// Returns how deterministic the run has been up to this point.
    #[must_use]
    pub fn determinism(&self) -> Determinism {
        self.diagnostics.determinism()
    }

    /// Returns the diagnostics recorded so far.
    #[must_use]
    pub fn diagnostics(&self) -> &Diagnostics {
        &self.diagnostics
    }

    /// Returns statistics about the tracer's work.
    #[must_use]
    pub fn stats(&self) -> Stats {
        self.stats
    }

    /// Appends the events that have not been reported yet: those of sockets, and then output and
    /// exits in node order.
    fn emit_events(&mut self, events: &mut Vec<Event>) {
        self.emit_socket_events(events);
        for index in 0..self.nodes.len() {
            if !std::mem::take(&mut self.nodes[index].may_have_events) {
                continue;
            }
            self.drain_readable_output(index);
            let time_ns = self.node_time_ns(index);
            let node = &mut self.nodes[index];
            let mut emit = |kind| {
                events.push(Event {
                    time_ns,
                    node: index,
                    kind,
                });
            };
            node.disk_hits
                .drain(..)
                .map(EventKind::DiskFault)
                .for_each(&mut emit);
            if !node.stdout_buffer.is_empty() {
                emit(EventKind::Stdout(node.stdout_buffer.split().freeze()));
            }
            if !node.stderr_buffer.is_empty() {
                emit(EventKind::Stderr(node.stderr_buffer.split().freeze()));
            }
            for end_ns in node.started_syncs.drain(..) {
                emit(EventKind::Sync(end_ns));
            }
            if let Some(exit) = node.exit_status.take() {
                emit(EventKind::Exited(exit));
            }
        }
    }

    /// Emits the output of nodes that have buffered `MAX_BUFFERED_OUTPUT_BYTES` or more without
    /// blocking.
    fn emit_excess_output(&mut self, events: &mut Vec<Event>) {
        for index in 0..self.nodes.len() {
            let time_ns = self.node_time_ns(index);
            let node = &mut self.nodes[index];
            if node.stdout_buffer.len() + node.stderr_buffer.len() < MAX_BUFFERED_OUTPUT_BYTES {
                continue;
            }
            let reason = "wrote megabytes of output without blocking, so it was read in chunks \
                        whose sizes vary between runs";
            self.diagnostics.record_nondeterminism(Some(index), reason);
            let (out, err) = (
                node.stdout_buffer.split().freeze(),
                node.stderr_buffer.split().freeze(),
            );
            for kind in [EventKind::Stdout(out), EventKind::Stderr(err)] {
                let node = index;
                events.push(Event {
                    time_ns,
                    node,
                    kind,
                });
            }
        }
    }

    fn allocate_id(&mut self) -> u32 {
        self.next_id += 1;
        self.next_id
    }

    /// Returns a thread that is known to exist. Panics otherwise.
    pub(crate) fn thread(&self, id: ThreadId) -> &Thread {
        &self.threads[&id]
    }

    /// Returns a thread that is known to exist. Panics otherwise.
    pub(crate) fn thread_mut(&mut self, id: ThreadId) -> &mut Thread {
        self.threads
            .get_mut(&id)
            .expect("the thread has not exited")
    }

    /// Returns the process that a thread belongs to. Panics if the thread does not exist.
    pub(crate) fn thread_process(&self, id: ThreadId) -> &Process {
        &self.processes[&self.threads[&id].process]
    }

    /// Returns the process that a thread belongs to. Panics if the thread does not exist.
    pub(crate) fn thread_process_mut(&mut self, id: ThreadId) -> &mut Process {
        let process = self.threads[&id].process;
        self.process_mut(process)
    }

    /// Returns a process that is known to exist. Panics otherwise.
    pub(crate) fn process_mut(&mut self, id: ProcessId) -> &mut Process {
        self.processes
            .get_mut(&id)
            .expect("the process has not been reaped by its parent")
    }

    /// Returns the index of the node that a thread belongs to.
    pub(crate) fn node_index(&self, id: ThreadId) -> usize {
        self.thread_process(id).node
    }

    /// Returns whether the tracer can poll the process's file descriptors directly.
    pub(crate) fn can_poll_directly(&self, id: ThreadId) -> bool {
        self.capabilities.has_pidfd_getfd && !self.thread_process(id).needs_injected_polls
    }

    /// Returns whether another thread of the same process is runnable.
    pub(crate) fn has_ready_sibling(&self, id: ThreadId) -> bool {
        let process = self.thread(id).process;
        let is_sibling = |other: ThreadId| self.thread(other).process == process;
        self.thread_process(id).threads.len() > 1 && self.scheduler.any(is_sibling)
    }

    fn is_running(&self, id: ThreadId) -> bool {
        self.threads
            .get(&id)
            .is_some_and(|t| t.state == ThreadState::Running)
    }
}

impl Drop for World {
    fn drop(&mut self) {
        for node in 0..self.nodes.len() {
            self.kill_process_tree(node);
        }
    }
}
