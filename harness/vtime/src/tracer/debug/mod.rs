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

use super::executables;
use super::state::{ThreadId, ThreadState, WaitReason};
use super::tasks::Tasks;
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

/// The running thread and its signal, if it has crashed and is not dead yet.
#[derive(Clone, Copy)]
pub(super) struct Crash {
    pub(super) thread: ThreadId,
    pub(super) signal: i32,
}

/// The state of all tools.
#[derive(Default)]
pub(super) struct Debugger {
    /// The thread that [`Self::select`] has selected.
    focus: ThreadId,
    crash: Option<Crash>,
    gdb: Option<gdb::Session>,
    pdb: Option<pdb::Console>,
    /// The functions that the selected thread has yet to call, last first, with their arguments.
    calls: Vec<(u64, &'static str)>,
    has_quit: bool,
}

impl Debugger {
    /// Returns the selected thread.
    pub(super) fn focus(&self) -> ThreadId {
        self.focus
    }

    /// Returns whether the user has left a debugger.
    pub(super) fn has_quit(&self) -> bool {
        self.has_quit
    }

    pub(super) fn crash(&self) -> Option<Crash> {
        self.crash
    }

    pub(super) fn take_crash(&mut self) -> Option<Crash> {
        self.crash.take()
    }

    /// Lets gdb examine a thread that has crashed. Without gdb, returns `true` to keep the thread
    /// alive for the caller.
    pub(super) fn on_fatal_signal(&mut self, tasks: &Tasks, thread: ThreadId, signal: i32) -> bool {
        if !CRASH_SIGNALS.contains(&signal) {
            return false;
        }

        let is_reported = self.report_signal(tasks, thread, signal);
        if !is_reported {
            self.crash = Some(Crash { thread, signal });
        }
        !is_reported
    }

    /// Selects a thread of `node`, as described for `World::focus`. `candidates` are the blocked
    /// threads that may be able to go on.
    pub(super) fn select(
        &mut self,
        tasks: &Tasks,
        node: usize,
        candidates: &[ThreadId],
    ) -> Option<Debuggee> {
        let is_alive = |id: &ThreadId| tasks.thread(*id).state != ThreadState::Zombie;
        let ids = tasks.threads().keys().copied().filter(is_alive);
        let id = ids
            .filter(|id| tasks.node_index(*id) == node)
            .max_by_key(|id| {
                let thread = tasks.thread(*id);
                let has_input = candidates.contains(id) && !thread.watched_fds.is_empty();
                (
                    tasks.is_running(*id),
                    has_input,
                    self.activity(tasks, *id) == Activity::Running,
                    thread.last_slice,
                )
            })?;
        let (tid, siblings) = (
            tasks.thread(id).tid,
            tasks.thread_process(id).threads.iter().copied(),
        );
        let threads = siblings
            .filter(is_alive)
            .map(|it| (tasks.thread_name(it).1, self.activity(tasks, it)))
            .collect();
        let executable = std::fs::read_link(format!("/proc/{tid}/exe")).ok()?;
        self.focus = id;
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

    fn activity(&self, tasks: &Tasks, id: ThreadId) -> Activity {
        match tasks.wait_reason(id) {
            _ if self.crash.is_some_and(|crash| crash.thread == id) => Activity::Crashed,
            None | Some(WaitReason::GlobalClock | WaitReason::Kernel) => Activity::Running,
            Some(WaitReason::Futex) if tasks.thread(id).deadline_ns.is_none() => Activity::Blocked,
            Some(_) => Activity::Waiting,
        }
    }
}
