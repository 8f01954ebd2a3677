//! Runs a thread for one time slice and handles its ptrace stops.

use super::signals::siginfo;
use super::state::{Fixups, MAX_WAKE_YIELDS, ResumeAction, ThreadId, ThreadState, WaitReason};
use super::syscalls::SyscallAction;
use super::watchdog::StallSamples;
use super::{World, sites, syscalls};
use crate::arch::{self, tracer_traps};
use crate::command::TimeNs;
use crate::failure::HostFault;
use crate::memory::TraceeMemory;
use crate::model::burst::Burst;
use crate::model::clock::add_timer_slack;
use crate::model::load::{LOOPBACK_NS, WAKEUP_NS};
use crate::sys::trace;
use crate::sys::trace::{Stop, WaitResult};

/// The number of futile retries of a call at one instant after which its thread is suspended.
const MAX_FUTILE_RETRIES: u32 = 1000;

/// The duration of that suspension.
const RETRY_PAUSE_NS: TimeNs = 10_000_000;

/// The time for which a busy thread of Go runs before the others, which is that of a goroutine.
const GO_SLICE_NS: TimeNs = 10_000_000;

/// The system calls to which the clock page passes a read of the clock.
const CLOCK_CALLS: [i64; 3] = [
    libc::SYS_clock_gettime,
    libc::SYS_gettimeofday,
    arch::legacy::SYS_time,
];

impl World {
    /// Runs a thread until it blocks, yields or exits.
    pub(super) fn run_thread(&mut self, id: ThreadId) {
        debug_assert_eq!(
            self.watchdog.interrupted(),
            None,
            "only one thread runs at a time"
        );
        debug_assert_eq!(self.thread(id).state, ThreadState::Ready);
        if self.try_delay_wakeup(id) {
            return;
        }

        self.stats.time_slices += 1;
        self.thread_mut(id).last_slice = self.stats.time_slices;
        self.mark_active(id);
        self.thread_process_mut(id).page_calls = 0;

        let now_ns = self.now_ns;
        let node = self.node_index(id);
        self.nodes[node].last_run = Some((id, now_ns));
        let thread = self.thread_mut(id);
        let blocked_at_ns = thread.blocked_at_ns.take();
        if blocked_at_ns.is_some_and(|blocked_ns| blocked_ns < now_ns) {
            thread.burst = Burst::default();
        }
        thread.state = ThreadState::Running;
        thread.must_yield = false;
        thread.burst.futex_calls = 0;

        match std::mem::replace(&mut thread.resume, ResumeAction::Continue) {
            ResumeAction::RetrySyscall => self.handle_syscall(id, true),
            ResumeAction::Continue => self.resume_thread(id),
        }
        self.handle_stops(id, StallSamples::default());
    }

    /// Handles stops until the thread is no longer running or [`World::run`] must return.
    pub(super) fn handle_stops(&mut self, id: ThreadId, mut samples: StallSamples) {
        while self.tasks.is_running(id) && self.debugger.crash().is_none() {
            tracer_traps::enable();
            match trace::wait(self.thread(id).tid) {
                WaitResult::Stop(stop) => {
                    self.on_stop(id, stop);
                    samples = StallSamples::default();
                }
                WaitResult::Interrupted => self.on_tick(id, &mut samples),
                WaitResult::Gone => self.on_thread_gone(id),
            }

            // A thread whose calls keep the tracer busy may never let a tick interrupt the wait.
            let is_due = self.watchdog.is_run_expired();
            if is_due && self.tasks.is_running(id) && self.debugger.crash().is_none() {
                self.watchdog.set_interrupted(id, samples);
                return;
            }
        }
    }

    /// Dispatches a ptrace stop of the running thread.
    pub(super) fn on_stop(&mut self, id: ThreadId, stop: Stop) {
        if stop == Stop::Signal(libc::SIGTRAP) && self.on_breakpoint(id).is_some() {
            return;
        }
        if stop == Stop::Signal(libc::SIGTRAP) && self.debugger.on_trap(&self.tasks, id).is_some() {
            self.resume_thread(id);
            return;
        }
        if !matches!(stop, Stop::Exited(_)) {
            self.read_clock_page(id);
            self.debugger.hold_time_for_pdb(&mut self.tasks, id);
        }

        match stop {
            Stop::Seccomp => self.on_syscall_entry(id),
            Stop::Syscall => self.on_syscall_exit(id),
            Stop::Clone { child, is_vfork } => self.on_clone(id, child, is_vfork),
            Stop::Exec => self.on_exec(id),
            Stop::VforkDone => self.resume_thread(id),
            Stop::Signal(signal) => self.on_signal_stop(id, signal),
            Stop::Exited(exit) => self.on_thread_killed(id, exit),
        }
    }

    fn on_syscall_entry(&mut self, id: ThreadId) {
        self.stats.traps += 1;
        let Some(registers) = arch::get_registers(self.thread(id).tid) else {
            // The thread was killed while stopped. The next wait reports its exit.
            return;
        };

        let thread = self.thread_mut(id);
        thread.registers = registers;
        thread.at_syscall_entry = true;
        thread.bytes_written = 0;
        thread.burst.futile_retries = 0;
        if thread.pass_next_syscall {
            thread.pass_next_syscall = false;
            self.pass_to_kernel(id);
            return;
        }

        if std::mem::take(&mut thread.is_loading) {
            self.postpone_syscall(id, self.now_ns);
            return;
        }

        let must_wait = self.must_await_loopback(id);
        self.thread_mut(id).has_awaited_loopback = must_wait;
        if must_wait {
            self.charge_wait(id, LOOPBACK_NS);
            self.postpone_syscall(id, self.now_ns);
            return;
        }

        let tid = self.thread(id).tid;
        if let Some(breakpoints) = self.breakpoints(id) {
            breakpoints.on_syscall(tid);
        }
        sites::maybe_patch_call_site(self, id);
        self.handle_syscall(id, false);
    }

    /// Handles the thread's current system call. `is_retry` is set if the thread has already
    /// blocked in this call.
    fn handle_syscall(&mut self, id: ThreadId, is_retry: bool) {
        let action = syscalls::dispatch(self, id, is_retry);
        // The call may have killed the thread by signaling it or its node's main process.
        if !self.tasks.is_running(id) {
            return;
        }
        if !matches!(action, SyscallAction::Block(..)) {
            self.thread_mut(id).watched_fds.clear();
        }

        // If the tracer handles this call itself, the thread has finished any earlier call that
        // blocked in the kernel. Reset the backoff for such calls.
        if !matches!(
            action,
            SyscallAction::PassThrough | SyscallAction::PassWithFixups(_)
        ) {
            self.thread_mut(id).blocked_attempts = 0;
        }

        match action {
            SyscallAction::Return(woken @ 0..) if self.should_yield_after_wake(id) => {
                self.thread_mut(id).wake_yields -= 1;
                self.set_result(id, woken);
                self.make_ready(id, ResumeAction::Continue);
            }
            SyscallAction::Return(value) if self.keeps_cpu_after_call(id) => {
                self.set_result(id, value);
                self.resume_or_hold(id);
            }
            SyscallAction::Return(value) => {
                self.set_result(id, value);
                self.resume_or_yield(id);
            }
            SyscallAction::PassThrough => self.pass_to_kernel(id),
            SyscallAction::Fork => {
                self.thread_mut(id).fixups.is_fork = true;
                self.resume_until_syscall_exit(id);
            }
            SyscallAction::PassWithFixups(fixups) => {
                self.thread_mut(id).fixups = fixups;
                self.pass_to_kernel(id);
            }
            SyscallAction::Block(wait, deadline_ns) => {
                self.block_in_syscall(id, wait, deadline_ns, is_retry);
            }
            SyscallAction::Yield => {
                self.set_result(id, 0);
                if self.is_ahead(id) {
                    self.wait_for_global_clock(id);
                } else {
                    self.make_ready(id, ResumeAction::Continue);
                }
            }
            SyscallAction::Stall(stall_ns) => {
                self.set_result(id, 0);
                self.stall(id, stall_ns);
            }
            SyscallAction::ExitThread => self.exit_thread(id),
            SyscallAction::ExitProcess => self.exit_process(id, 0),
        }
    }

    /// Parks a thread whose system call cannot complete yet.
    fn block_in_syscall(
        &mut self,
        id: ThreadId,
        wait: WaitReason,
        mut deadline_ns: Option<TimeNs>,
        is_retry: bool,
    ) {
        let now_ns = self.now_ns;
        let thread = self.thread_mut(id);
        if thread.burst.futile_retries >= MAX_FUTILE_RETRIES && thread.bytes_written == 0 {
            // A call that always looks ready but never completes, such as `connect` after
            // `shutdown`, would otherwise keep virtual time from advancing.
            self.postpone_syscall(id, self.thread_process(id).local_ns + RETRY_PAUSE_NS);
            return;
        }

        if is_retry {
            thread.burst.futile_retries += 1;
        }
        if wait != WaitReason::Futex {
            thread.wake_yields = 0;
        }
        thread.blocked_at_ns = Some(now_ns);
        thread.blocked_in = thread.registers.syscall_number();

        if !is_retry
            && wait != WaitReason::Disk
            && let Some(requested_ns) = deadline_ns
        {
            self.record_timeout(id, requested_ns);
            deadline_ns = Some(add_timer_slack(requested_ns));
        }
        if !is_retry {
            self.charge_wait(id, WAKEUP_NS);
        }
        self.park(id, wait, deadline_ns);
        if is_retry {
            self.apply_pending_signals(id);
        }
    }

    /// Makes the thread repeat its call once all others wait and the clock is at `deadline_ns`.
    fn postpone_syscall(&mut self, id: ThreadId, deadline_ns: TimeNs) {
        self.rewind(id);
        self.park(id, WaitReason::Postponed, Some(deadline_ns));
    }

    /// Returns whether the current call is a futex call by a busy thread (see
    /// `Thread::wake_yields`), which ends its time slice. This applies even if no thread was woken,
    /// because a waiter may be runnable and not yet asleep.
    ///
    /// This models Linux's wake-up preemption. Without it, a thread that releases and reacquires a
    /// lock such as Python's GIL in a busy loop holds the lock at the end of every time slice and
    /// starves the waiters.
    fn should_yield_after_wake(&self, id: ThreadId) -> bool {
        let thread = self.thread(id);
        thread.wake_yields > 0
            && thread.registers.syscall_number() == libc::SYS_futex
            && !self.is_ahead(id)
    }

    /// Sets the return value of the intercepted system call and makes the kernel skip the call.
    pub(crate) fn set_result(&mut self, id: ThreadId, value: i64) {
        let thread = self.thread_mut(id);
        thread.registers.skip_syscall(value);
        arch::set_registers(thread.tid, &thread.registers);
    }

    /// Lets the kernel execute the system call. Any context switch is deferred until the call
    /// returns, because another thread could invalidate the checks that were just made for it.
    pub(super) fn pass_to_kernel(&mut self, id: ThreadId) {
        let thread = self.thread_mut(id);
        let has_fixups = thread.fixups != Fixups::default();
        if !thread.at_syscall_entry {
            thread.pass_next_syscall = true;
            self.verify_call_site(id);
            self.resume_thread(id);
        } else if has_fixups || thread.must_yield || self.is_ahead(id) {
            self.resume_until_syscall_exit(id);
        } else {
            self.resume_thread(id);
        }
    }

    /// Counts the thread's current system call, and decides whether its time slice ends with it.
    pub(super) fn count_syscall(&mut self, id: ThreadId) {
        if self.debugger.hold_time_for_pdb(&mut self.tasks, id) {
            return;
        }
        let is_slice_over = self.count_busy_syscall(id);
        if !is_slice_over && self.is_exploring() && self.has_contender(id) && !self.is_logging(id) {
            let number = self.thread(id).registers.syscall_number();
            self.thread_mut(id).must_yield = self.draw_yield(id, number);
        }
    }

    /// Counts a system call, and returns whether it ends the time slice of a busy thread.
    pub(super) fn count_busy_syscall(&mut self, id: ThreadId) -> bool {
        let spin_after_ns = self.settings.spin_after_ns;
        let process = self.thread_process_mut(id);
        process.load.update(process.cpu_ns, spin_after_ns);
        let is_spinning = process.load.is_spinning;

        let thread = self.thread_mut(id);
        let number = thread.registers.syscall_number();
        thread.burst.calls += 1;
        if number == libc::SYS_futex {
            thread.burst.futex_calls += 1;
        }
        if !CLOCK_CALLS.contains(&number) {
            thread.burst.clock_slices = 0;
        } else if self.is_ahead(id) {
            self.on_clock_slice(id);
        }
        let thread = self.thread_mut(id);
        let Some(cost_ns) = thread.burst.end_slice(is_spinning) else {
            return false;
        };

        thread.wake_yields = MAX_WAKE_YIELDS;
        thread.must_yield = true;
        self.charge_time(id, cost_ns);
        // The thread may have unblocked another one. Blocked threads are normally checked when the
        // run queue is empty, but a busy thread can prevent that indefinitely.
        self.scheduler.request_wakeup_check();
        true
    }

    pub(super) fn filter_features(&self) -> syscalls::Features {
        syscalls::Features {
            has_hosts: self.network.has_hosts(),
            has_disks: self.settings.disks.is_some(),
            explores: self.is_exploring(),
            is_precise: self.settings.is_precise,
        }
    }

    /// Returns whether a thread that may share memory or files with this one is runnable.
    fn has_contender(&self, id: ThreadId) -> bool {
        let directory = |id| self.nodes[self.node_index(id)].directory.as_os_str();
        self.scheduler
            .any(|other| directory(other) == directory(id))
    }

    /// Returns whether the current call writes to stderr, or to the stdout of a network's host.
    fn is_logging(&self, id: ThreadId) -> bool {
        let registers = &self.thread(id).registers;
        let is_write = matches!(
            registers.syscall_number(),
            libc::SYS_write | libc::SYS_writev
        );
        let fd = registers.arg(0) as i32;
        match fd {
            libc::STDERR_FILENO => is_write,
            libc::STDOUT_FILENO => is_write && self.network.has_hosts(),
            _ => false,
        }
    }

    /// Returns whether the current call is a clock read of Go, within the thread's time slice. The
    /// collector reads the clock in places where other threads would spin until it goes on.
    fn keeps_cpu_after_call(&self, id: ThreadId) -> bool {
        let thread = self.thread(id);
        self.thread_process(id).heap_counter.is_some()
            && thread.registers.syscall_number() == libc::SYS_clock_gettime
            && thread.burst.held_ns < GO_SLICE_NS
            && !thread.burst.is_waiting_in_clock_loop()
            && !thread.must_yield
    }

    /// Resumes a thread, if necessary after a wait in which no other thread of its process runs.
    fn resume_or_hold(&mut self, id: ThreadId) {
        let is_held = self.try_hold_process(id);
        if is_held {
            self.thread_mut(id).burst.held_ns += self.thread_process(id).local_ns - self.now_ns;
            self.make_ready(id, ResumeAction::Continue);
            self.scheduler.move_to_front(id);
        } else {
            self.resume_thread(id);
        }
    }

    fn resume_or_yield(&mut self, id: ThreadId) {
        if self.is_ahead(id) {
            self.wait_for_global_clock(id);
        } else if self.thread(id).must_yield {
            self.make_ready(id, ResumeAction::Continue);
        } else {
            self.resume_thread(id);
        }
    }

    fn wait_for_global_clock(&mut self, id: ThreadId) {
        let local_ns = self.thread_process(id).local_ns;
        self.thread_mut(id).wake_yields = MAX_WAKE_YIELDS;
        self.thread_mut(id).burst.held_ns = 0;
        self.park(id, WaitReason::GlobalClock, Some(local_ns));
        // Only a busy thread uses enough virtual CPU time for these timers to expire.
        let process = self.thread_process_mut(id);
        for timer in process.cpu_timers.expire(process.cpu_ns) {
            self.signal_process(self.thread(id).process, timer.key);
        }
    }

    /// Updates the clock page and resumes the thread, delivering its pending signal, if any.
    pub(super) fn resume_thread(&mut self, id: ThreadId) {
        self.write_clock_page(id);
        let resume = if self.debugger.is_stepping(&self.tasks, id) {
            trace::single_step
        } else {
            trace::cont
        };

        let thread = self.thread_mut(id);
        debug_assert_eq!(thread.state, ThreadState::Running);
        let signal = thread.signals.take_pending();
        resume(thread.tid, signal);
    }

    fn resume_until_syscall_exit(&mut self, id: ThreadId) {
        debug_assert_eq!(self.thread(id).state, ThreadState::Running);
        self.write_clock_page(id);
        trace::cont_to_syscall(self.thread(id).tid, 0);
    }

    /// Handles the syscall-exit stop of a call that was passed to the kernel.
    fn on_syscall_exit(&mut self, id: ThreadId) {
        let disk_wait_ns = self.thread(id).fixups.disk_wait_ns;
        self.apply_fixups(id);
        if disk_wait_ns.is_some() {
            self.block_in_syscall(id, WaitReason::Disk, disk_wait_ns, false);
        } else {
            self.resume_or_yield(id);
        }
    }

    /// Applies the thread's pending fixups to the arguments and results of a completed system call.
    pub(super) fn apply_fixups(&mut self, id: ThreadId) {
        let thread = self.thread_mut(id);
        let fixups = std::mem::take(&mut thread.fixups);
        let Some(mut registers) = arch::get_registers(thread.tid) else {
            return;
        };

        for (index, value) in fixups.args.iter().enumerate() {
            if let Some(value) = value {
                registers.restore_arg(index, *value);
            }
        }
        if let Some(result) = fixups.replacement_for(registers.return_value()) {
            registers.set_return_value(result);
        }
        arch::set_registers(thread.tid, &registers);

        if let Some((address, value)) = fixups.memory
            && registers.return_value() >= 0
        {
            TraceeMemory(thread.tid).write(address, &value.to_le_bytes());
        }
        if fixups.is_fork && registers.return_value() == -i64::from(libc::EAGAIN) {
            self.failures.on_fork_refused(self.stats.threads);
        }
        if fixups.sends_descriptors && registers.return_value() == -i64::from(libc::ETOOMANYREFS) {
            let quota = "`ulimit -n`, which also limits the descriptors in flight";
            self.failures.record(HostFault::UserQuota(quota));
        }

        if let Some(sender) = fixups.sender
            && let Ok(result @ 1..) = u64::try_from(registers.return_value())
        {
            siginfo::virtualize_stored(self, id, sender, result);
        }
        if fixups.metadata && registers.return_value() == 0 {
            syscalls::rewrite_metadata(self, id);
        }
    }
}
