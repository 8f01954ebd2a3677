//! Runs traced processes under one virtual clock.
//!
//! - `table`: state of nodes, processes and threads.
//! - `turns`: a thread's time slice, from resuming until it next blocks.
//! - `waits`: parking and waking threads.
//! - `effort`: CPU time accounting.
//! - `family`: clone, exec and exit.
//! - `images`: detection of executables that use the CPU's random number generator.
//! - `inject`: system call injection into waiting threads.
//! - `sites`: system calls that are handled at their call site.
//! - `shutdown`: the grace period at the end of a run.
//! - `signals`: signal delivery and its effect on blocked threads.
//! - `stdio`: stdin, stdout and stderr of nodes.
//! - `time`: the global clock, per-process clocks and timers.
//! - `begin`: program startup and initial memory setup.
//! - `trouble`: threads that spin or block in the kernel.

mod begin;
mod effort;
mod family;
mod images;
mod inject;
mod shutdown;
mod signals;
mod sites;
mod stdio;
pub(crate) mod table;
mod time;
mod trouble;
mod turns;
mod waits;

use std::cell::Cell;
use std::collections::BTreeMap;
use std::marker::PhantomData;

use crate::abilities::Abilities;
use crate::arch::Instructions;
use crate::command::{Command, Error, Event, Progress, Settings, Skew, TimeNs, What};
use crate::machine_time::machine_time_ns;
use crate::model::clock::NodeClock;
use crate::model::futex::Futexes;
use crate::model::ids::Ids;
use crate::model::level::{Ledger, Level};
use crate::model::schedule::Schedule;
use crate::model::stagger::clock_offset_ns;
use crate::model::timers::Timers;
use crate::raw::descriptors::{Affinity, pin_to_one_processor};
use crate::raw::watch::{TICK_MS, Ticker};
use crate::standins::StandIns;
use table::{Node, Process, ProcessId, State, Thread, ThreadId, TimerKey};

/// Real time in milliseconds after which [`World::run`] returns, even if threads are runnable.
const TURN_MS: u64 = 50;

/// Limit on the output that is buffered while waiting for a node to block.
const FLOOD_BYTES: usize = 4 << 20;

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
    /// Real time at which the world was created.
    pub(crate) begun_ns: i128,
    pub(crate) nodes: Vec<Node>,
    pub(crate) processes: BTreeMap<ProcessId, Process>,
    pub(crate) threads: BTreeMap<ThreadId, Thread>,
    pub(crate) schedule: Schedule<ThreadId>,
    pub(crate) futexes: Futexes<ThreadId>,
    pub(crate) timers: Timers<TimerKey>,
    pub(crate) ids: Ids,
    pub(crate) ledger: Ledger,
    pub(crate) standins: StandIns,
    images: images::Images,
    instructions: Instructions,
    pub(crate) abilities: Abilities,
    figures: Figures,
    next_id: u32,
    /// Earliest time of the next start, if nodes are staggered.
    next_start_ns: TimeNs,
    /// The `errno` of a system call that failed because the tracer ran out of a resource.
    exhausted: Cell<Option<i32>>,
    /// Set after a long time slice, during which a waiting thread may have become runnable.
    looks_for_others: bool,
    /// Scratch buffer for reading pipes.
    buffer: Box<[u8]>,
    /// Ticks since the world was created. `run` returns when this reaches `return_at_tick`.
    ticks: u64,
    return_at_tick: u64,
    /// The thread that was running when `run` last returned, and is still running.
    interrupted: Option<ThreadId>,
    watched: trouble::Watched,
    ticker: Ticker,
    _affinity: Affinity,
    same_thread: PhantomData<*const ()>,
}

/// Statistics about the tracer's work.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Figures {
    /// Number of system calls intercepted.
    pub traps: u64,
    /// Number of time slices that threads ran.
    pub turns: u64,
    /// Number of threads created.
    pub threads: u64,
}

impl World {
    /// Creates a world without probing for `ptrace` support.
    pub(crate) fn untried(settings: Settings, nodes: usize) -> Result<Self, Error> {
        let failed = |what: &str| {
            let what = what.to_owned();
            move |error: std::io::Error| Error::Unavailable {
                what: format!("{what}: {error}"),
                hint: "use --time real".to_owned(),
            }
        };
        let node = |index| Node {
            clock: match settings.staggers_nodes {
                true => NodeClock::with_offset(clock_offset_ns(settings.seed, index)),
                false => NodeClock::default(),
            },
            ..Node::default()
        };
        let affinity = pin_to_one_processor().map_err(failed("cannot set the CPU affinity"))?;
        let ticker = Ticker::start().map_err(failed("cannot create a timer"))?;
        Ok(Self {
            now_ns: 0,
            begun_ns: machine_time_ns(),
            nodes: (0..nodes).map(node).collect(),
            processes: BTreeMap::new(),
            threads: BTreeMap::new(),
            schedule: Schedule::new(settings.schedule),
            futexes: Futexes::default(),
            timers: Timers::default(),
            ids: Ids::new(nodes),
            ledger: Ledger::default(),
            standins: StandIns::default(),
            images: images::Images::default(),
            instructions: Instructions::default(),
            abilities: Abilities::default(),
            figures: Figures::default(),
            next_id: 0,
            next_start_ns: 0,
            exhausted: Cell::new(None),
            looks_for_others: false,
            buffer: vec![0; stdio::BUFFER_BYTES].into_boxed_slice(),
            ticks: 0,
            return_at_tick: 0,
            interrupted: None,
            watched: trouble::Watched::default(),
            settings,
            ticker,
            _affinity: affinity,
            same_thread: PhantomData,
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
    pub fn stand_ins(&mut self) -> Option<std::path::PathBuf> {
        self.standins.directory()
    }

    /// Kills all processes of a node without emitting an exit event. Any stdout output that has not
    /// been reported yet is discarded.
    pub fn kill(&mut self, node: usize) {
        self.drain(node);
        self.end_family(node);
        self.note_what_it_left(node);
        let node = &mut self.nodes[node];
        node.active = true;
        node.ended = None;
        node.main = None;
        node.unsent.clear();
        node.out.clear();
        (node.stdin, node.stdout, node.stderr) = (None, None, None);
        node.paused = false;
    }

    /// Records a source of nondeterminism if an unconfined node left files outside its directory.
    fn note_what_it_left(&mut self, node: usize) {
        let written = std::mem::take(&mut self.nodes[node].left_outside);
        if let Some(left) = written
            .iter()
            .find(|path| !self.nodes[node].is_confined && path.exists())
        {
            let what = format!(
                "left files outside its working directory, such as {}, which can affect the next \
                 run",
                left.display()
            );
            self.ledger.lowers(Some(node), what);
        }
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
    pub fn skew(&mut self, node: usize, skew: Skew, from_ns: TimeNs) {
        let mine = self.processes.values().filter(|p| p.node == node);
        let seen_ns = mine.map(|p| p.local_ns).max().unwrap_or(0);
        let from_ns = from_ns.max(self.now_ns).max(seen_ns);
        self.nodes[node].clock.set(skew, from_ns);
    }

    /// Runs threads one at a time until none is runnable at the current virtual time, and appends
    /// the resulting events. Returns [`Progress::Unfinished`] if this takes too long, so that the
    /// caller can check for signals.
    pub fn run(&mut self, events: &mut Vec<Event>) -> Progress {
        self.ticker.begin();
        let progress = self.run_for_a_while(events);
        self.ticker.end();
        progress
    }

    fn run_for_a_while(&mut self, events: &mut Vec<Event>) -> Progress {
        self.return_at_tick = self.ticks + TURN_MS / TICK_MS;
        if let Some(id) = self.interrupted.take() {
            self.watch(id);
        }
        loop {
            if self.ticks >= self.return_at_tick {
                self.tell_of_floods(events);
                return Progress::Unfinished;
            }
            if std::mem::take(&mut self.looks_for_others) {
                self.wake_whoever_can_go_on();
            }
            let World {
                schedule,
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
            if let Some(id) = schedule.pick(may_run) {
                self.turn(id);
            } else if !self.wake_whoever_can_go_on() {
                self.tell(events);
                return Progress::Quiescent;
            }
        }
    }

    /// Returns the virtual time at which the next timer expires, in nanoseconds.
    #[must_use]
    pub fn next_deadline_ns(&self) -> Option<TimeNs> {
        self.timers.next_ns()
    }

    /// Returns the current virtual time in nanoseconds.
    #[must_use]
    pub fn now_ns(&self) -> TimeNs {
        self.now_ns
    }

    /// Returns the determinism level of the run so far.
    #[must_use]
    pub fn level(&self) -> Level {
        self.ledger.level()
    }

    /// Returns the diagnostics recorded so far.
    #[must_use]
    pub fn ledger(&self) -> &Ledger {
        &self.ledger
    }

    /// Returns the error if the tracer ran out of file descriptors or memory. Programs may have
    /// seen wrong results of system calls since then.
    #[must_use]
    pub fn resource_error(&self) -> Option<std::io::Error> {
        self.exhausted.get().map(std::io::Error::from_raw_os_error)
    }

    /// Converts the result of one of the tracer's own system calls, and records exhaustion.
    pub(crate) fn check_resources<T>(&self, result: std::io::Result<T>) -> Option<T> {
        let errno = result.as_ref().err().and_then(std::io::Error::raw_os_error);
        if matches!(errno, Some(libc::EMFILE | libc::ENFILE | libc::ENOMEM)) {
            self.exhausted.set(errno);
        }
        result.ok()
    }

    /// Returns statistics about the tracer's work.
    #[must_use]
    pub fn figures(&self) -> Figures {
        self.figures
    }

    /// Appends the output and exit events that have not been reported yet, in node order.
    fn tell(&mut self, events: &mut Vec<Event>) {
        for index in 0..self.nodes.len() {
            if !std::mem::take(&mut self.nodes[index].active) {
                continue;
            }
            self.take_written(index);
            let time_ns = self.node_time_ns(index);
            let node = &mut self.nodes[index];
            let mut say = |what| {
                events.push(Event {
                    time_ns,
                    node: index,
                    what,
                });
            };
            if !node.out.is_empty() {
                say(What::Stdout(node.out.split().freeze()));
            }
            if !node.err.is_empty() {
                say(What::Stderr(node.err.split().freeze()));
            }
            if let Some(exit) = node.ended.take() {
                say(What::Exited(exit));
            }
        }
    }

    /// Reports the output of nodes that have buffered `FLOOD_BYTES` or more without blocking.
    fn tell_of_floods(&mut self, events: &mut Vec<Event>) {
        for index in 0..self.nodes.len() {
            let time_ns = self.node_time_ns(index);
            let node = &mut self.nodes[index];
            if node.out.len() + node.err.len() < FLOOD_BYTES {
                continue;
            }
            let what = "wrote megabytes of output without blocking, so it was read in chunks \
                        whose sizes vary between runs";
            self.ledger.lowers(Some(index), what);
            let (out, err) = (node.out.split().freeze(), node.err.split().freeze());
            for what in [What::Stdout(out), What::Stderr(err)] {
                let node = index;
                events.push(Event {
                    time_ns,
                    node,
                    what,
                });
            }
        }
    }

    fn new_id(&mut self) -> u32 {
        self.next_id += 1;
        self.next_id
    }

    pub(crate) fn thread(&self, id: ThreadId) -> &Thread {
        &self.threads[&id]
    }

    /// Returns a thread that is known to exist. Panics otherwise.
    pub(crate) fn thread_mut(&mut self, id: ThreadId) -> &mut Thread {
        self.threads
            .get_mut(&id)
            .expect("a thread that has not ended")
    }

    pub(crate) fn process_of(&self, id: ThreadId) -> &Process {
        &self.processes[&self.threads[&id].process]
    }

    pub(crate) fn process_of_mut(&mut self, id: ThreadId) -> &mut Process {
        let process = self.threads[&id].process;
        self.process_mut(process)
    }

    pub(crate) fn process_mut(&mut self, id: ProcessId) -> &mut Process {
        self.processes
            .get_mut(&id)
            .expect("a process that its parent has not asked for")
    }

    pub(crate) fn node_of(&self, id: ThreadId) -> usize {
        self.process_of(id).node
    }

    /// Returns whether the tracer can poll the process's file descriptors directly.
    pub(crate) fn looks_from_outside(&self, id: ThreadId) -> bool {
        self.abilities.looks_from_outside && !self.process_of(id).looks_from_inside
    }

    /// Returns whether another thread of the same process is runnable.
    pub(crate) fn has_ready_sibling(&self, id: ThreadId) -> bool {
        let process = self.thread(id).process;
        let is_sibling = |other: ThreadId| self.thread(other).process == process;
        self.process_of(id).threads.len() > 1 && self.schedule.any(is_sibling)
    }

    fn is_running(&self, id: ThreadId) -> bool {
        self.threads
            .get(&id)
            .is_some_and(|t| t.state == State::Running)
    }
}

impl Drop for World {
    fn drop(&mut self) {
        for node in 0..self.nodes.len() {
            self.end_family(node);
        }
    }
}
