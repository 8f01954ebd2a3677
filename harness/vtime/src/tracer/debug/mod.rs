//! Lets the caller examine a process. While a debugger waits for its user, so does the tracer, and
//! with it every thread and the clock.
//!
//! - `gdb`, `target`: a stub for gdb's remote protocol.
//! - `pdb`: the terminal of Python's debugger, which runs inside the program.
//! - `stacks`: makes a runtime print the stacks of its threads.

mod gdb;
pub(super) mod pdb;
mod stacks;
mod target;

use super::state::{ThreadId, ThreadState, WaitReason};
use super::{World, executables};
use crate::debuggee::{Activity, Debuggee, Runtime};
use crate::model::runtimes;

/// The fatal signals that are usually caused by the thread that receives them.
const CRASH_SIGNALS: [i32; 6] = [
    libc::SIGSEGV,
    libc::SIGABRT,
    libc::SIGBUS,
    libc::SIGFPE,
    libc::SIGILL,
    libc::SIGTRAP,
];

/// The state of all tools.
#[derive(Default)]
pub(super) struct DebugState {
    /// The thread that [`World::focus`] has selected.
    focus: ThreadId,
    /// The running thread and its signal, if it has crashed and is not dead yet.
    pub(super) crash: Option<(ThreadId, i32)>,
    gdb: Option<gdb::Session>,
    pdb: Option<pdb::Console>,
    /// The functions that the selected thread has yet to call, last first, with their arguments.
    calls: Vec<(u64, &'static str)>,
    has_quit: bool,
}

impl World {
    /// Returns the node in which a process has just crashed. It dies in the next [`World::run`].
    #[must_use]
    pub fn crashed_node(&self) -> Option<usize> {
        let (id, _) = self.debug.crash.filter(|it| self.is_running(it.0))?;
        Some(self.node_index(id))
    }

    /// Returns whether the user has left a debugger.
    #[must_use]
    pub fn has_user_quit(&self) -> bool {
        self.debug.has_quit
    }

    /// Selects the process of `node` that the other tools act on: one that has crashed, runs or has
    /// new input, or else the last one that ran. Returns `None` if the node is down.
    pub fn focus(&mut self, node: usize) -> Option<Debuggee> {
        // The caller is about to start a tool.
        crate::arch::tracer_traps::disable();
        self.flush_sockets();
        let candidates = self.find_wakeup_candidates();
        let is_alive = |id: &ThreadId| self.thread(*id).state != ThreadState::Zombie;
        let ids = self.threads.keys().copied().filter(is_alive);
        let id = ids
            .filter(|id| self.node_index(*id) == node)
            .max_by_key(|id| {
                let thread = self.thread(*id);
                let has_input = candidates.contains(id) && !thread.watched_fds.is_empty();
                (
                    self.is_running(*id),
                    has_input,
                    self.activity(*id) == Activity::Running,
                    thread.last_slice,
                )
            })?;
        let (tid, siblings) = (
            self.thread(id).tid,
            self.thread_process(id).threads.iter().copied(),
        );
        let threads = siblings
            .filter(is_alive)
            .map(|it| (self.thread_name(it).1, self.activity(it)))
            .collect();
        let executable = std::fs::read_link(format!("/proc/{tid}/exe")).ok()?;
        self.debug.focus = id;
        Some(Debuggee {
            runtime: if executables::is_go_program(tid) {
                Runtime::Go
            } else {
                runtimes::from_name(&executable)
            },
            has_lines: executables::has_section(tid, b".debug_line") == Some(true),
            executable,
            threads,
        })
    }

    fn activity(&self, id: ThreadId) -> Activity {
        match self.wait_reason(id) {
            _ if self.debug.crash.is_some_and(|it| it.0 == id) => Activity::Crashed,
            None | Some(WaitReason::GlobalClock | WaitReason::Kernel) => Activity::Running,
            Some(WaitReason::Futex) if self.thread(id).deadline_ns.is_none() => Activity::Blocked,
            Some(_) => Activity::Waiting,
        }
    }

    /// Ends the running thread's process. After a crash, gdb or the caller can examine it first.
    pub(super) fn on_fatal_signal(&mut self, id: ThreadId, signal: i32) {
        if CRASH_SIGNALS.contains(&signal) && !self.report_signal(id, signal) {
            (self.debug.crash, self.return_at_tick) = (Some((id, signal)), 0);
        } else {
            self.exit_process(id, signal);
        }
    }

    /// Handles a crash or a gdb interrupt that is pending since the last [`World::run`].
    pub(super) fn resume_after_inspection(&mut self) {
        if let Some((id, signal)) = self.debug.crash.take().filter(|it| self.is_running(it.0)) {
            self.exit_process(id, signal);
        }
        self.poll_gdb();
    }

    /// Stops the thread that is still computing, if there is one, and returns it.
    fn halt(&mut self) -> Option<ThreadId> {
        let id = self.interrupted?;
        while self.is_running(id) && self.debug.crash.is_none() {
            if self.interrupt_thread(id) {
                return Some(id);
            }
        }
        None
    }
}
