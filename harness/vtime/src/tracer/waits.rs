//! Parks and wakes threads.

use std::os::fd::AsFd;

use super::state::{ResumeAction, ThreadId, ThreadState, TimerKey, WaitReason};
use super::syscalls::blocked::{self, WaitProgress};
use super::{World, go_runtime};
use crate::arch;
use crate::command::TimeNs;
use crate::model::clock::RESOLUTION_NS;
use crate::model::timers::Timer;
use crate::sys::fd::poll_events;

impl World {
    /// Suspends a thread for the reason `wait`, with an optional deadline in virtual time.
    pub(crate) fn park(&mut self, id: ThreadId, wait: WaitReason, deadline_ns: Option<TimeNs>) {
        let thread = self.thread_mut(id);
        debug_assert!(
            matches!(
                thread.state,
                ThreadState::Running | ThreadState::Parked(WaitReason::Kernel)
            ),
            "only a running thread, or one parked with `WaitReason::Kernel`, can be parked"
        );
        thread.state = ThreadState::Parked(wait);
        thread.deadline_ns = deadline_ns;

        let key = TimerKey::Thread(id);
        if let Some(next_ns) = deadline_ns {
            let timer = Timer {
                next_ns,
                interval_ns: 0,
            };
            self.timers.set(key, timer);
        } else {
            self.timers.clear(key);
        }
        go_runtime::alert_go_monitor(self, id);
    }

    /// Cancels the thread's deadline and adds the thread to the run queue.
    pub(crate) fn make_ready(&mut self, id: ThreadId, resume: ResumeAction) {
        self.timers.clear(TimerKey::Thread(id));
        let thread = self.thread_mut(id);
        debug_assert!(
            matches!(thread.state, ThreadState::Running | ThreadState::Parked(_)),
            "a thread is queued at most once, and never after it has exited"
        );
        thread.state = ThreadState::Ready;
        thread.resume = resume;
        if resume == ResumeAction::Continue {
            thread.watched_fds.clear();
        }
        self.scheduler.enqueue(id, self.tasks.thread_name(id));
    }

    /// Completes the system call that a thread is parked in with `result`, and makes it runnable.
    pub(crate) fn complete_wait(&mut self, id: ThreadId, result: i64) {
        debug_assert!(self.tasks.wait_reason(id).is_some(), "the thread is parked");
        self.set_result(id, result);
        self.make_ready(id, ResumeAction::Continue);
    }

    /// Rewinds a parked thread so that it restarts its system call, and makes it runnable.
    pub(super) fn restart_syscall(&mut self, id: ThreadId) {
        self.rewind(id);
        self.make_ready(id, ResumeAction::Continue);
    }

    /// Restores the registers that a thread had just before its latest system call.
    pub(super) fn rewind(&self, id: ThreadId) {
        let thread = self.thread(id);
        let call = thread.registers.syscall_number();
        let mut registers = thread.registers;
        registers.restart_syscall(call);
        arch::set_registers(thread.tid, &registers);
    }

    /// Handles the expiration of a parked thread's deadline.
    pub(super) fn on_wait_timeout(&mut self, id: ThreadId) {
        let Some(wait) = self.tasks.wait_reason(id) else {
            return;
        };

        let deadline_ns = self.thread(id).deadline_ns;
        debug_assert!(
            deadline_ns.is_some_and(|ns| ns <= self.now_ns),
            "a wait never times out early"
        );
        self.thread_process_mut(id)
            .idle_until(deadline_ns.unwrap_or(0));
        match wait {
            WaitReason::Futex => {
                self.futexes.cancel(id);
                self.complete_wait(id, -i64::from(libc::ETIMEDOUT));
            }
            WaitReason::Sleep => self.complete_wait(id, 0),
            // See `rearm_overdue_waits`.
            WaitReason::Io | WaitReason::Retry if self.nodes[self.node_index(id)].paused => {}
            WaitReason::Io | WaitReason::Retry => {
                let result = blocked::time_out(self, id);
                self.complete_wait(id, result);
            }
            WaitReason::Signal => self.complete_wait(id, -i64::from(libc::EAGAIN)),
            WaitReason::GlobalClock | WaitReason::Postponed | WaitReason::Disk => {
                self.make_ready(id, ResumeAction::Continue);
            }
            WaitReason::Kernel => self.retry_blocked_call(id),
            WaitReason::Child | WaitReason::BufferSpace | WaitReason::Vfork(_) => {}
        }
    }

    /// Lets the waits for I/O that expired during a pause time out in a moment. As on Linux, they
    /// first see what has arrived meanwhile.
    pub(super) fn rearm_overdue_waits(&mut self, node: usize, resumed_ns: TimeNs) {
        let timer = Timer {
            next_ns: resumed_ns + RESOLUTION_NS,
            interval_ns: 0,
        };
        for id in Vec::from_iter(self.polled_threads(node)) {
            let deadline_ns = self.thread(id).deadline_ns;
            if deadline_ns.is_some_and(|ns| ns <= resumed_ns) {
                self.timers.set(TimerKey::Thread(id), timer);
            }
        }
    }

    /// Wakes threads whose wait for I/O, a child or a resource is over, checking only nodes with
    /// recent activity. Returns whether any thread was woken.
    pub(super) fn wake_unblocked_threads(&mut self) -> bool {
        self.nodes.flush_backlogs();
        self.flush_sockets();

        let mut woke_any = self.wake_sigio_owners();
        for id in self.find_wakeup_candidates() {
            let progress = match self.tasks.wait_reason(id) {
                Some(WaitReason::Io | WaitReason::Retry) => blocked::recheck(self, id),
                Some(WaitReason::BufferSpace) => {
                    self.make_ready(id, ResumeAction::Continue);
                    woke_any = true;
                    continue;
                }
                Some(WaitReason::Child) if blocked::is_child_ready(self, id) => WaitProgress::Retry,
                _ => WaitProgress::Pending,
            };
            match progress {
                WaitProgress::Pending => continue,
                WaitProgress::Retry => self.make_ready(id, ResumeAction::RetrySyscall),
                WaitProgress::Complete(result) => {
                    let now_ns = self.now_ns;
                    self.thread_process_mut(id).idle_until(now_ns);
                    blocked::write_remaining_timeout(self, id);
                    self.complete_wait(id, result);
                }
            }
            woke_any = true;
        }

        if !woke_any {
            self.nodes.on_quiescence();
        }
        woke_any
    }

    /// Returns the parked threads worth rechecking in nodes with recent activity: those that watch
    /// a ready file descriptor or none at all. Also records which output pipes are readable.
    pub(super) fn find_wakeup_candidates(&mut self) -> Vec<ThreadId> {
        let mut waiting = self.threads_to_poll();

        // One `poll` covers the output pipes and then the watched descriptors.
        let mut poll_fds = Vec::new();
        for &index in &self.nodes.may_have_events {
            let node = &self.nodes[index];
            for pipe in [&node.stdout, &node.stderr] {
                poll_fds.push((pipe.as_ref().map(AsFd::as_fd), libc::POLLIN));
            }
        }

        for &id in &waiting {
            for watched in &self.thread(id).watched_fds {
                poll_fds.push((Some(watched.descriptor.as_fd()), watched.events));
            }
        }
        let mut results = poll_events(&poll_fds).into_iter();

        // The results have the same order.
        self.nodes.set_readable_pipes(&mut results);
        waiting.retain(|&id| {
            let watched_fds = &mut self.tasks.thread_mut(id).watched_fds;
            for (watched, events) in watched_fds.iter_mut().zip(&mut results) {
                watched.ready_events = events;
                watched.polled_slice = self.stats.time_slices;
            }
            watched_fds.is_empty() || watched_fds.iter().any(|watched| watched.ready_events != 0)
        });
        waiting
    }

    /// Returns the threads of active nodes whose waits must be polled, oldest first.
    fn threads_to_poll(&self) -> Vec<ThreadId> {
        let mut waiting = Vec::new();
        for &node in &self.nodes.may_wake {
            if !self.nodes[node].paused {
                waiting.extend(self.polled_threads(node));
            }
        }
        waiting.sort_unstable();
        waiting
    }

    /// Iterates over the threads of a node whose waits must be polled.
    fn polled_threads(&self, node: usize) -> impl Iterator<Item = ThreadId> {
        self.tasks
            .node_processes(node)
            .flat_map(|process| process.threads.iter().copied())
            .filter(|&id| {
                self.tasks
                    .wait_reason(id)
                    .is_some_and(WaitReason::needs_polling)
            })
    }

    /// Returns whether room in a node's output pipes could wake one of its threads.
    pub(super) fn may_wait_for_output(&self, node: usize) -> bool {
        self.polled_threads(node)
            .any(|id| !blocked::is_reading(self.thread(id)))
    }

    /// Marks the thread's node as active, and advances its process's local time to the global clock
    /// if it is behind.
    pub(crate) fn mark_active(&mut self, id: ThreadId) {
        let node = self.node_index(id);
        self.nodes.may_wake.insert(node);
        self.nodes.may_have_events.insert(node);
        let now_ns = self.now_ns.next_multiple_of(RESOLUTION_NS);
        self.thread_process_mut(id).idle_until(now_ns);
    }
}
