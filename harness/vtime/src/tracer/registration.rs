//! Creates the records of new processes and threads.

use std::collections::{BTreeMap, BTreeSet};

use super::World;
use super::state::{
    GoRuntime, PatchState, Process, ProcessId, ResumeAction, Thread, ThreadId, ThreadState,
};
use crate::arch::{self, Registers};
use crate::model::aio::AioState;
use crate::model::burst::Burst;
use crate::model::entropy::Entropy;
use crate::model::load::Load;
use crate::model::poll_backoff::PollBackoff;
use crate::model::signals::{SignalActions, ThreadSignals};
use crate::model::timers::TimerQueue;
use crate::sys::fd::pidfd_open;
use crate::sys::trace::{self, Tid};

impl World {
    /// Registers a new process. It inherits the process group, session, local time, signal actions
    /// and clock page of `parent`, if there is one.
    pub(super) fn add_process(
        &mut self,
        node: usize,
        tid: Tid,
        parent: Option<ProcessId>,
    ) -> ProcessId {
        let node_state = &mut self.nodes[node];
        let entropy = Entropy::new(
            self.settings.seed,
            node,
            node_state.start_count,
            node_state.process_count,
        );
        node_state.process_count += 1;

        let parent_process = parent.and_then(|id| self.tasks.processes().get(&id));
        let process = Process {
            node,
            tid,
            parent,
            threads: BTreeSet::new(),
            // For a node's first process, `register_main_process` sets the group and session.
            group: parent_process.map_or(0, |parent| parent.group),
            session: parent_process.map_or(0, |parent| parent.session),
            pidfd: self.failures.check_resources(pidfd_open(tid)),
            least_read_ns: 0,
            needs_injected_polls: parent_process.is_some_and(|parent| parent.needs_injected_polls),
            local_ns: parent_process.map_or(self.now_ns, |parent| parent.local_ns),
            cpu_ns: 0,
            started_ns: self.now_ns,
            page: parent_process.and_then(|parent| parent.page),
            page_clock_offsets: parent_process.map_or([0; 12], |parent| parent.page_clock_offsets),
            sites: parent_process.map_or_else(PatchState::default, |parent| parent.sites.clone()),
            page_calls: 0,
            listings: BTreeMap::new(),
            entry: parent_process.map_or(0, |parent| parent.entry),
            go_runtime: GoRuntime::Unknown,
            heap_counter: None,
            instrumentation: parent_process
                .map(|parent| parent.instrumentation.fork())
                .unwrap_or_default(),
            entropy,
            signal_actions: parent_process.map_or_else(SignalActions::default, |parent| {
                parent.signal_actions.clone()
            }),
            poll_backoff: PollBackoff::default(),
            load: Load::default(),
            has_yielded: parent_process.is_some_and(|parent| parent.has_yielded),
            timer_fds: BTreeMap::new(),
            posix_timers: BTreeMap::new(),
            aio: AioState::default(),
            next_timer_id: 0,
            expected_signals: 0,
            reaped_status: None,
            cpu_timers: TimerQueue::default(),
            exit_status: None,
        };
        self.tasks.insert_process(process)
    }

    /// Registers a new, stopped thread. Returns `None` if its registers cannot be read.
    pub(super) fn add_thread(&mut self, tid: Tid, process: ProcessId) -> Option<ThreadId> {
        let registers: Registers = arch::get_registers(tid)?;
        let node = self.tasks.process(process).node;
        let namespace_id = match self.nodes[node].init {
            Some(_) => trace::namespace_tid(tid).unwrap_or(tid),
            None => tid,
        };
        self.stats.threads += 1;

        let thread = Thread {
            tid,
            process,
            state: ThreadState::Running,
            resume: ResumeAction::Continue,
            registers,
            at_syscall_entry: false,
            pass_next_syscall: false,
            has_awaited_loopback: false,
            is_loading: false,
            bytes_written: 0,
            deadline_ns: None,
            watched_fds: Vec::new(),
            pending_fifo_fd: None,
            fixups: super::state::Fixups::default(),
            clear_child_tid: 0,
            signals: ThreadSignals::default(),
            blocked_attempts: 0,
            preempted_at_ticks: None,
            slices_with_clock_reads: 0,
            sampled_ns: 0,
            spin_loops: BTreeMap::new(),
            wake_yields: 0,
            burst: Burst::default(),
            last_slice: 0,
            blocked_at_ns: None,
            blocked_in: 0,
            was_stalled: false,
            python_switch: None,
            must_yield: false,
            last_attempt_slice: None,
        };
        Some(self.tasks.insert_thread(thread, namespace_id))
    }
}
