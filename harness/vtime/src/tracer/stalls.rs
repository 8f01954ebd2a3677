//! Handles threads that spin or that block in the kernel in a way that is not modeled.
//!
//! Spinning is detected by CPU time rather than wall-clock time, so that a loaded machine is not
//! mistaken for a spinning program.

use std::ops::RangeInclusive;
use std::rc::Rc;

use super::blocked_syscall::BlockedSyscall;
use super::state::{ResumeAction, ThreadId, WaitReason};
use super::syscalls::fd_probe::socket_inode;
use super::watchdog::StallSamples;
use super::{World, spins, state};
use crate::arch;
use crate::command::TimeNs;
use crate::image::page::LOCAL_TIME;
use crate::memory::TraceeMemory;
use crate::sys::fd::pidfd_getfd;
use crate::sys::trace;
use crate::sys::trace::Stop;
use crate::sys::watchdog::{TICK_MS, inspect_sleeping, thread_stat};

/// Interval, in ticks, between checks on a thread that runs without stopping.
const CHECK_INTERVAL_TICKS: u32 = 5;

/// CPU time, in ticks, that a thread may use without a stop before it is examined. The lower
/// `REPEAT_SPIN_TICKS` applies once the thread is known to spin.
const SPIN_TICKS: u64 = 30;
const REPEAT_SPIN_TICKS: u64 = 2;

/// Virtual time that a spinning thread is charged for a time slice. It is constant, so that times
/// are reproducible, and at most the CPU time of the slice, so that a computation that meets a
/// deadline in real time also meets it here.
const SPIN_COST_NS: TimeNs = REPEAT_SPIN_TICKS * TICK_MS * 1_000_000;

/// Initial delay before a blocked call is retried. The delay doubles up to [`MAX_RETRY_DELAY_NS`].
const INITIAL_RETRY_DELAY_NS: TimeNs = 1_000_000;
const MAX_RETRY_DELAY_NS: TimeNs = 1_000_000_000;

/// Keeps the doubled delay from overflowing.
const MAX_DOUBLINGS: u32 = 20;

/// The results from `-ERESTART_RESTARTBLOCK` to `-ERESTARTSYS`, which only a tracer sees.
const RESTART_RESULTS: RangeInclusive<i64> = -516..=-512;

impl World {
    /// Handles a watchdog tick that arrived while waiting for the running thread to stop.
    pub(super) fn on_tick(&mut self, id: ThreadId, samples: &mut StallSamples) {
        samples.ticks += 1;
        self.reap_threads_killed_by_exec(id);
        let Some(mut sample) = thread_stat(self.thread(id).tid) else {
            return;
        };

        // The thread may be blocked on a full stdout or stderr pipe. If the pipes were drained at
        // every tick, the results of non-blocking writes would vary between runs.
        if sample.state == 'S' {
            let was_writing = self.nodes.follow_output(self.node_index(id));
            if was_writing {
                sample.state = 'R';
            }
        }

        let first = *samples.first.get_or_insert(sample);
        let previous = samples.last.replace(sample);
        let is_asleep = sample.state == 'S' && previous == Some(sample);
        if is_asleep && self.try_park_on_full_buffer(id) {
            return;
        }

        let was_blocked = self.thread(id).last_attempt_slice.is_some();
        let has_spun = self.thread(id).preempted_at_ticks.is_some();
        if !was_blocked && !has_spun && !samples.ticks.is_multiple_of(CHECK_INTERVAL_TICKS) {
            return;
        }

        match sample.state {
            'Z' | 'X' => self.exit_process(id, -1),
            // A disk wait (state D) ends on its own, and the tracee cannot observe its duration.
            'S' if is_asleep => self.on_blocked_in_kernel(id),
            'R' => {
                let limit = if has_spun {
                    REPEAT_SPIN_TICKS
                } else {
                    SPIN_TICKS
                };
                if sample.cpu_ticks - first.cpu_ticks >= limit {
                    self.preempt(id, first.cpu_ticks, sample.cpu_ticks);
                    *samples = StallSamples::default();
                }
            }
            _ => {}
        }
    }

    /// Interrupts a CPU-bound thread and, unless it can resume deterministically, charges it
    /// virtual time. `first_ticks` and `last_ticks` are the first and last samples of its CPU time
    /// in this time slice.
    fn preempt(&mut self, id: ThreadId, first_ticks: u64, last_ticks: u64) {
        let node = self.node_index(id);
        // The thread may be repeating a non-blocking write to a full pipe.
        self.nodes.follow_output(node);
        let start_ns = self.thread_process(id).local_ns;
        let previous_ticks = self.thread(id).preempted_at_ticks;

        // The slice began up to one tick before the first sample.
        let start_ticks = first_ticks
            .saturating_sub(1)
            .max(previous_ticks.unwrap_or(0));
        let ticks = last_ticks.saturating_sub(start_ticks);
        if !self.interrupt_thread(id) {
            return;
        }

        // A thread that reads the clock may be busy-waiting for a deadline. It sees time pass, so
        // this does not count as an endless loop.
        // The page is only sampled, because applying a clock's drift here would change the run.
        let thread = self.thread_mut(id);
        let page_ns = TraceeMemory(thread.tid)
            .read_u64(LOCAL_TIME)
            .unwrap_or(start_ns);
        let has_read_clock = page_ns != start_ns && page_ns != thread.sampled_ns;
        let silent_ticks = if has_read_clock { 0 } else { ticks };
        thread.sampled_ns = page_ns;
        if previous_ticks.is_some() {
            thread.preempted_at_ticks = Some(last_ticks);
        }

        if has_read_clock {
            thread.slices_with_clock_reads += 1;
        }

        // One slice with a clock read does not imply busy-waiting, because the read may have come
        // before the computation.
        let needs_time =
            thread.slices_with_clock_reads > 1 || !self.nodes[node].stdout_buffer.is_empty();
        if self.nodes[node].is_awaited && !needs_time && self.is_self_contained(node) {
            // The node has no other thread or timer, so the thread can resume without virtual time
            // passing. The run stays deterministic.
            self.nodes[node].compute_ticks += silent_ticks;
            self.resume_thread(id);
            return;
        }

        let Some(may_continue) = self.may_end_by_itself(id, ticks) else {
            return;
        };
        if may_continue {
            self.resume_thread(id);
            return;
        }

        self.watchdog.revoke_compute_allowance();
        self.nodes[node].compute_ticks += silent_ticks;

        let reason = "ran in a loop without a system call, and was preempted at a point that \
                      varies between runs";
        self.diagnostics.record_nondeterminism(Some(node), reason);
        self.read_clock_page(id);
        self.charge_time(id, SPIN_COST_NS);
        let thread = self.thread_mut(id);
        thread.preempted_at_ticks = Some(last_ticks);
        thread.last_attempt_slice = None;
        let deadline_ns = self.thread_process(id).local_ns;
        self.park(id, WaitReason::Kernel, Some(deadline_ns));
    }

    /// Adds `ticks` to the computation of an interrupted thread, and returns whether it may go on.
    /// Returns `None` if the thread was suspended, or if another event came first and has been
    /// handled.
    fn may_end_by_itself(&mut self, id: ThreadId, ticks: u64) -> Option<bool> {
        let before = self.thread(id).burst.compute_ticks;
        let total = before + ticks;
        self.thread_mut(id).burst.compute_ticks = total;
        if !self.watchdog.allows_computation(total) {
            return Some(false);
        }

        // Stepping is slow, so it is repeated only when the time has doubled.
        let is_due = total.checked_ilog2() > before.checked_ilog2();
        let is_spinning = is_due && spins::examine_loop(self, id)?;
        Some(!is_spinning)
    }

    /// Parks a thread that is blocked writing to a full pipe or socket. Whether such a write blocks
    /// depends only on earlier reads and writes, so it is deterministic. Returns `false` if the
    /// thread is blocked for another reason.
    fn try_park_on_full_buffer(&mut self, id: ThreadId) -> bool {
        let tid = self.thread(id).tid;
        let Some(blocked) =
            BlockedSyscall::read(tid).filter(BlockedSyscall::is_pipe_or_socket_write)
        else {
            return false;
        };
        if !self.interrupt_thread(id) {
            return true;
        }

        self.read_clock_page(id);
        let Some(registers) = arch::get_registers(tid) else {
            return true;
        };
        if !registers.was_interrupted(TraceeMemory(tid)) {
            let node = self.node_index(id);
            let reason = format!("made a partial write in {blocked} because the buffer was full");
            self.diagnostics.record_nondeterminism(Some(node), reason);
            self.make_ready(id, ResumeAction::Continue);
            return true;
        }
        self.park_until_writable(id, &blocked);
        true
    }

    /// Parks an interrupted writer until its descriptor is ready, or else for a backoff delay.
    fn park_until_writable(&mut self, id: ThreadId, blocked: &BlockedSyscall) {
        let descriptor = match &self.thread_process(id).pidfd {
            Some(pidfd) if self.machine.capabilities.has_pidfd_getfd => {
                pidfd_getfd(pidfd, blocked.fd).ok()
            }
            _ => blocked.reopen_pipe(),
        };
        if let Some(descriptor) = descriptor {
            self.park(id, WaitReason::BufferSpace, None);
            let watched = state::WatchedFd::new(blocked.fd, libc::POLLOUT, Rc::new(descriptor));
            self.thread_mut(id).watched_fds = vec![watched];
            return;
        }

        self.back_off(id);
        if let Some(file) = &blocked.file
            && let Some(inode) = socket_inode(file.as_bytes())
        {
            self.network.add_blocked_writer(inode, id);
        }
    }

    fn on_blocked_in_kernel(&mut self, id: ThreadId) {
        let node = self.node_index(id);
        let tid = self.thread(id).tid;
        let find_unmodeled_call = || match BlockedSyscall::read(tid) {
            // Like a disk wait, this takes no virtual time. The run's wall limit still applies.
            Some(call) if call.waits_for_host() => None,
            Some(call) => Some(call.to_string()),
            None => Some("the kernel".to_owned()),
        };
        // A thread that has woken up must not be parked, because nothing might wake it again.
        let Some(call) = inspect_sleeping(tid, find_unmodeled_call).flatten() else {
            return;
        };

        let reason = format!("blocked in {call}, which virtual time does not simulate");
        self.diagnostics.record_nondeterminism(Some(node), reason);
        if self.interrupt_thread(id) {
            self.read_clock_page(id);
            self.back_off(id);
        }
    }

    /// Parks a thread whose call blocked in the kernel. Each attempt doubles the delay.
    fn back_off(&mut self, id: ThreadId) {
        self.thread_mut(id).blocked_attempts += 1;
        self.schedule_retry(id);
    }

    fn schedule_retry(&mut self, id: ThreadId) {
        let doublings = self.thread(id).blocked_attempts.min(MAX_DOUBLINGS);
        let delay_ns = (INITIAL_RETRY_DELAY_NS << doublings).min(MAX_RETRY_DELAY_NS);
        let deadline_ns = self.thread_process(id).local_ns + delay_ns;
        self.thread_mut(id).last_attempt_slice = Some(self.stats.time_slices);
        self.park(id, WaitReason::Kernel, Some(deadline_ns));
    }

    /// Retries a blocked call, or postpones it again if no thread has run since the last attempt.
    pub(super) fn retry_blocked_call(&mut self, id: ThreadId) {
        if self.thread(id).last_attempt_slice == Some(self.stats.time_slices) {
            self.schedule_retry(id);
        } else {
            self.make_ready(id, ResumeAction::Continue);
        }
    }

    /// Interrupts the running thread with `SIGSTOP`. Returns `false` if it exited or stopped for
    /// another reason first, in which case that event has been handled.
    pub(super) fn interrupt_thread(&mut self, id: ThreadId) -> bool {
        let tid = self.thread(id).tid;
        let process = self.thread_process(id).tid;
        let thread = self.thread_mut(id);
        thread.signals.on_interrupt_sent();
        trace::tgkill(process, tid, libc::SIGSTOP);
        let is_stopped = self.wait_for_signal(id, libc::SIGSTOP);
        if is_stopped {
            let thread = self.thread_mut(id);
            thread.signals.on_interrupt_received();
            thread.resume = ResumeAction::Continue;
        }
        is_stopped
    }

    /// Returns whether the kernel will restart the system call that the thread is leaving.
    fn will_restart(&self, id: ThreadId) -> bool {
        let registers = arch::get_registers(self.thread(id).tid);
        registers.is_some_and(|registers| RESTART_RESULTS.contains(&registers.return_value()))
    }

    /// Waits for the running thread to stop with `signal`. Handles any other event instead, and
    /// then returns `false`.
    pub(super) fn wait_for_signal(&mut self, id: ThreadId, signal: i32) -> bool {
        let thread = self.thread(id);
        match self.next_stop(thread.process, thread.tid) {
            Some(stop) if stop == Stop::Signal(signal) => return true,
            // A blocked call with fixups reports its exit first. If the thread went on from there,
            // it would block again at once, and virtual time would never advance.
            Some(Stop::Syscall) if self.will_restart(id) => {
                self.apply_fixups(id);
                trace::cont(self.thread(id).tid, 0);
                return self.wait_for_signal(id, signal);
            }
            Some(stop) => self.on_stop(id, stop),
            None => self.on_thread_gone(id),
        }
        false
    }
}
