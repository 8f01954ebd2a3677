//! Signal delivery and its effect on blocked threads.

pub(super) mod routing;
mod segv;
pub(super) mod siginfo;

use std::ops::RangeInclusive;

use nix::errno::Errno;

use super::World;
use super::state::{ProcessId, ResumeAction, ThreadId, WaitReason};
use super::syscalls::{blocked, unsupported};
use crate::arch;
use crate::memory::TraceeMemory;
use crate::model::signals::{BlockedCallKind, SignalAction, SignalEffect, signal_bit};
use crate::sys::trace::{self, Tid};

/// The numbers of all signals, including the real-time ones.
pub(super) const ALL_SIGNALS: RangeInclusive<i32> = 1..=64;

/// The signals that would stop a process. The tracer discards them.
const STOP_SIGNALS: [i32; 4] = [libc::SIGSTOP, libc::SIGTSTP, libc::SIGTTIN, libc::SIGTTOU];

impl World {
    /// Handles a signal-delivery stop of the running thread.
    pub(super) fn on_signal_stop(&mut self, id: ThreadId, signal: i32) {
        let thread = self.thread_mut(id);
        if signal == libc::SIGSTOP && thread.signals.expects_interrupt() {
            thread.signals.on_interrupt_received();
            self.resume_thread(id);
            return;
        }
        if signal == libc::SIGSYS {
            let is_refusal = unsupported::complete_refusal(self, id).is_some();
            if is_refusal {
                self.resume_thread(id);
                return;
            }
        }
        if signal == libc::SIGXFSZ && !self.failures.is_file_size_limited {
            let refusal =
                "got EFBIG for a file that is longer than the sandbox allows (--disk-limit)";
            self.diagnostics
                .record_refusal(self.node_index(id), refusal);
        }

        if signal == libc::SIGSEGV {
            let is_handled = self.try_emulate_instruction(id)
                || self.debugger.start_next_call(&mut self.tasks, id).is_some();
            if is_handled {
                self.resume_thread(id);
                return;
            }
        }

        if STOP_SIGNALS.contains(&signal) {
            let node = self.node_index(id);
            self.diagnostics
                .record_nondeterminism(Some(node), "sent a stop signal, which was ignored");
            self.resume_thread(id);
            return;
        }

        let tid = self.thread(id).tid;
        self.check_sender(self.thread(id).process, tid, signal);
        siginfo::virtualize_current(&mut self.tasks, id);
        tracing::trace!(
            node = self.node_index(id),
            tid,
            signal,
            "delivering a signal"
        );
        if routing::is_fatal_signal(&self.tasks, id, signal) {
            self.on_fatal_signal(id, signal);
        } else {
            self.revoke_pass(id, signal);
            self.thread_process_mut(id)
                .signal_actions
                .on_delivery(signal);
            self.thread_mut(id).signals.set_pending(signal);
            self.resume_thread(id);
        }
    }

    /// Records that the tracer or a program sends `signal` to `process`.
    pub(crate) fn expect_signal(&mut self, process: ProcessId, signal: i32) {
        self.tasks.process_mut(process).expected_signals |= signal_bit(signal);
    }

    /// Ends the run if the signal with which the thread `tid` has stopped comes from outside. One
    /// without an effect does no harm, such as the `SIGCONT` with which a scheduler resumes a job.
    pub(super) fn check_sender(&self, process: ProcessId, tid: Tid, signal: i32) {
        let process = self.tasks.process(process);
        let has_effect = match process.signal_actions.get(signal) {
            SignalAction::Default => !routing::IGNORED_BY_DEFAULT.contains(&signal),
            SignalAction::Ignore => false,
            SignalAction::Handler { .. } => true,
        };
        if has_effect
            && !STOP_SIGNALS.contains(&signal)
            && let Some(info) = trace::signal_info(tid)
        {
            self.failures
                .check_signal(process, signal, siginfo::code(&info));
        }
    }

    /// Emulates an instruction that is trapped because its result is nondeterministic. Returns
    /// `false` if the fault has another cause.
    fn try_emulate_instruction(&mut self, id: ThreadId) -> bool {
        let tid = self.thread(id).tid;
        let Some(registers) = arch::get_registers(tid) else {
            return false;
        };

        // Move the emulator out, because reading the clock borrows the whole world.
        let mut instructions = std::mem::take(&mut self.machine.instructions);
        let read_clock_ns = || {
            let local_ns = self.read_clock(id, libc::CLOCK_MONOTONIC_RAW);
            self.node_clock(id).monotonic_ns(local_ns)
        };
        let updated = instructions.emulate(registers, TraceeMemory(tid), read_clock_ns);
        self.machine.instructions = instructions;

        if let Some(registers) = &updated {
            arch::set_registers(tid, registers);
            self.restore_segv_handler(id);
        }
        updated.is_some()
    }

    /// Sends a signal to a process, as the kernel would.
    pub(crate) fn signal_process(&mut self, process: ProcessId, signal: i32) {
        if !self.tasks.is_alive(process) {
            return;
        }

        let tid = self.tasks.process(process).tid;
        let receiver = routing::choose_signal_receiver(&self.tasks, process, signal);
        self.expect_signal(process, signal);
        match receiver {
            Some(to) => trace::tgkill(tid, self.thread(to).tid, signal),
            None => trace::kill(tid, signal),
        }
        self.on_signal_sent(process, receiver, signal);
    }

    /// Queues the signal of a POSIX timer, or counts overruns if its signal is already pending.
    pub(super) fn on_posix_timer_expired(
        &mut self,
        process: ProcessId,
        timer: i32,
        expirations: u64,
    ) {
        if !self.tasks.processes().contains_key(&process) {
            return;
        }

        let owner = self.tasks.process_mut(process);
        let tid = owner.tid;
        let Some(config) = owner.posix_timers.get_mut(&timer) else {
            return;
        };

        let expirations = i32::try_from(expirations).unwrap_or(i32::MAX);
        // A timer has at most one pending signal. Further expirations count as overruns.
        if trace::pending_signals(tid) & signal_bit(config.signal) != 0 {
            config.overruns = config.overruns.saturating_add(expirations);
            return;
        }

        config.overruns = expirations - 1;
        let config = *config;
        if config.signal == 0 {
            return;
        }
        if config.signal == libc::SIGKILL {
            self.signal_process(process, config.signal);
            return;
        }

        let receiver = routing::choose_timer_receiver(&self.tasks, process, &config);
        let receiver_tid = receiver.map(|id| self.thread(id).tid);
        self.expect_signal(process, config.signal);
        let result =
            trace::queue_timer_signal(tid, receiver_tid, config.signal, timer, config.value);
        if result == Err(Errno::EAGAIN) {
            self.failures.on_signal_refused();
        }
        match receiver {
            Some(thread) => self.on_thread_signaled(thread, config.signal),
            None => self.on_process_signaled(process, config.signal),
        }
    }

    /// Handles a signal that was sent to a process, or to the thread chosen as its receiver.
    pub(crate) fn on_signal_sent(
        &mut self,
        process: ProcessId,
        receiver: Option<ThreadId>,
        signal: i32,
    ) {
        match receiver {
            Some(to) => {
                self.thread_mut(to).signals.mark_redirected(signal);
                self.on_thread_signaled(to, signal);
            }
            None => self.on_process_signaled(process, signal),
        }
    }

    /// Handles a signal that was sent to a process, waking the receiving thread if necessary.
    pub(crate) fn on_process_signaled(&mut self, process: ProcessId, signal: i32) {
        if signal == libc::SIGKILL {
            self.on_sigkill(process);
            return;
        }
        let target = self.tasks.process(process);
        // The signal may have made a signalfd readable.
        self.nodes.may_wake.insert(target.node);

        let first_thread = target.threads.first().copied();
        let receiver = routing::choose_signal_receiver(&self.tasks, process, signal);
        if let Some(thread) = receiver.or(first_thread) {
            self.on_thread_signaled(thread, signal);
        }
    }

    fn on_sigkill(&mut self, process: ProcessId) {
        self.expect_signal(process, libc::SIGKILL);
        self.reap(process);
    }

    /// Applies a signal to a waiting thread, which may interrupt or restart its system call.
    pub(crate) fn on_thread_signaled(&mut self, id: ThreadId, signal: i32) {
        let Some(wait) = self.tasks.wait_reason(id) else {
            return;
        };

        let call_kind = match wait {
            WaitReason::Futex if self.thread(id).deadline_ns.is_some() => {
                BlockedCallKind::NonRestartable
            }
            WaitReason::Futex | WaitReason::Child => BlockedCallKind::Restartable,
            WaitReason::Io | WaitReason::Retry if blocked::is_restartable(self.thread(id)) => {
                BlockedCallKind::Restartable
            }
            WaitReason::Sleep | WaitReason::Io | WaitReason::Signal | WaitReason::Retry => {
                BlockedCallKind::NonRestartable
            }
            // The kernel decides whether the system call is interrupted or restarted.
            WaitReason::Kernel | WaitReason::BufferSpace => {
                self.make_ready(id, ResumeAction::Continue);
                return;
            }
            WaitReason::GlobalClock
            | WaitReason::Postponed
            | WaitReason::Disk
            | WaitReason::Vfork(_) => return,
        };

        let blocked = routing::effective_signal_mask(&self.tasks, id);
        let effect = self
            .thread_process(id)
            .signal_actions
            .effect(signal, blocked, call_kind);
        if let Some(awaited) = routing::awaited_signals(&self.tasks, id)
            && (effect != SignalEffect::None || signal_bit(signal) & awaited != 0)
        {
            // Let the kernel determine the call's outcome when the thread is next scheduled.
            self.make_ready(id, ResumeAction::RetrySyscall);
            return;
        }

        let written = self.thread(id).bytes_written;
        match effect {
            SignalEffect::None => {}
            SignalEffect::Interrupt | SignalEffect::Restart if written > 0 => {
                self.complete_wait(id, written.cast_signed());
            }
            SignalEffect::Restart => {
                self.futexes.cancel(id);
                self.restart_syscall(id);
            }
            SignalEffect::Interrupt => {
                self.futexes.cancel(id);
                self.write_remaining_time(id);
                self.complete_wait(id, -i64::from(libc::EINTR));
            }
        }
    }

    /// Applies pending signals to a thread that has blocked again after retrying its system call.
    pub(super) fn apply_pending_signals(&mut self, id: ThreadId) {
        let pending = trace::pending_signals(self.thread(id).tid);
        for signal in ALL_SIGNALS.filter(|signal| signal_bit(*signal) & pending != 0) {
            self.on_thread_signaled(id, signal);
        }
    }

    /// Wakes the threads to which the kernel has sent `SIGIO`, and returns whether there were any.
    pub(super) fn wake_sigio_owners(&mut self) -> bool {
        let mut owners = Vec::new();
        for &node in &self.nodes.may_wake {
            owners.extend(&self.nodes[node].sigio_owners);
        }

        let mut woke_any = false;
        for id in owners {
            if self.tasks.wait_reason(id).is_some()
                && trace::pending_signals(self.thread(id).tid) & signal_bit(libc::SIGIO) != 0
            {
                self.on_thread_signaled(id, libc::SIGIO);
                woke_any |= self.tasks.wait_reason(id).is_none();
            }
        }
        woke_any
    }

    /// Writes the remaining time of an interrupted sleep to the tracee's memory.
    fn write_remaining_time(&self, id: ThreadId) {
        let thread = self.thread(id);
        let remaining_address = match thread.registers.syscall_number() {
            libc::SYS_nanosleep => thread.registers.arg(1),
            // Only a relative sleep, which has no flags, reports its remaining time.
            libc::SYS_clock_nanosleep if thread.registers.arg(1) == 0 => thread.registers.arg(3),
            _ => 0,
        };

        if remaining_address != 0 {
            let remaining_ns = self.remaining_ns(id, thread.deadline_ns.unwrap_or(0));
            TraceeMemory(thread.tid).write_timespec(remaining_address, remaining_ns);
        }
    }
}
