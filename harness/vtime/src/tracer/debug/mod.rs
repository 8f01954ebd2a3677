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
        let priority = |&id: &ThreadId| {
            let thread = tasks.thread(id);
            let has_input = candidates.contains(&id) && !thread.watched_fds.is_empty();
            let is_runnable = self.activity(tasks, id) == Activity::Running;
            (
                tasks.is_running(id),
                has_input,
                is_runnable,
                thread.last_slice,
            )
        };

        let id = tasks
            .threads()
            .keys()
            .copied()
            .filter(|id| is_alive(id) && tasks.node_index(*id) == node)
            .max_by_key(priority)?;

        let mut threads = Vec::new();
        for &thread in &tasks.thread_process(id).threads {
            if is_alive(&thread) {
                threads.push((tasks.virtual_tid(thread), self.activity(tasks, thread)));
            }
        }

        let tid = tasks.thread(id).tid;
        let executable = std::fs::read_link(format!("/proc/{tid}/exe")).ok()?;
        let runtime = if executables::is_go_program(tid) {
            Runtime::Go
        } else {
            runtimes::from_name(&executable)
        };

        self.focus = id;
        Some(Debuggee {
            runtime,
            has_lines: executables::has_section(tid, b".debug_line") == Some(true),
            executable,
            threads,
        })
    }

    fn activity(&self, tasks: &Tasks, id: ThreadId) -> Activity {
        if self.crash.is_some_and(|crash| crash.thread == id) {
            return Activity::Crashed;
        }

        match tasks.wait_reason(id) {
            None | Some(WaitReason::GlobalClock | WaitReason::Postponed | WaitReason::Kernel) => {
                Activity::Running
            }
            Some(WaitReason::Futex) if tasks.thread(id).deadline_ns.is_none() => Activity::Blocked,
            Some(_) => Activity::Waiting,
        }
    }
}
