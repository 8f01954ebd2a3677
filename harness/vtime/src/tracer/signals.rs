//! Signal delivery and its effect on blocked threads.

use super::World;
use super::state::{ProcessId, ResumeAction, SiginfoLocation, ThreadId, ThreadState, WaitReason};
use super::syscalls::blocked;
use crate::arch::{self, legacy};
use crate::memory::TraceeMemory;
use crate::model::signals::{
    BlockedCallKind, SignalAction, SignalEffect, choose_receiver, signal_bit,
};
use crate::sys::trace;
use crate::sys::trace::SignalInfo;

/// Byte offsets of the fields in `siginfo_t` or `signalfd_siginfo`.
struct SiginfoLayout {
    sender: usize,
    timer: usize,
    overrun: usize,
    cpu_times: usize,
}

/// Field offsets in `siginfo_t`.
const SIGINFO: SiginfoLayout = SiginfoLayout {
    sender: 16,
    timer: 16,
    overrun: 20,
    cpu_times: 32,
};

/// Field offsets in `signalfd_siginfo`.
const SIGNALFD_SIGINFO: SiginfoLayout = SiginfoLayout {
    sender: 12,
    timer: 24,
    overrun: 32,
    cpu_times: 56,
};

/// Size of both `siginfo_t` and `signalfd_siginfo`.
const SIGINFO_BYTES: u64 = 128;

impl World {
    /// Handles a signal-delivery stop of the running thread.
    pub(super) fn on_signal_stop(&mut self, id: ThreadId, signal: i32) {
        let thread = self.thread_mut(id);
        if signal == libc::SIGSTOP && thread.pending_sigstops > 0 {
            thread.pending_sigstops -= 1;
            self.resume_thread(id);
            return;
        }
        if signal == libc::SIGSEGV
            && (self.try_emulate_instruction(id) || self.start_next_call(id).is_some())
        {
            self.resume_thread(id);
            return;
        }
        if matches!(
            signal,
            libc::SIGSTOP | libc::SIGTSTP | libc::SIGTTIN | libc::SIGTTOU
        ) {
            let node = self.node_index(id);
            self.diagnostics
                .record_nondeterminism(Some(node), "sent a stop signal, which was ignored");
            self.resume_thread(id);
            return;
        }
        let tid = self.thread(id).tid;
        if let Some(mut info) = trace::signal_info(tid) {
            self.virtualize_siginfo(id, &mut info, &SIGINFO);
            trace::set_signal_info(tid, &info);
        }
        tracing::trace!(
            node = self.node_index(id),
            tid,
            signal,
            "delivering a signal"
        );
        if self.is_fatal_signal(id, signal) {
            self.on_fatal_signal(id, signal);
        } else {
            self.revoke_pass(id, signal);
            self.thread_mut(id).pending_signal = signal;
            self.resume_thread(id);
        }
    }

    /// Emulates an instruction that is trapped because its result is nondeterministic. Returns
    /// `false` if the fault has another cause.
    fn try_emulate_instruction(&mut self, id: ThreadId) -> bool {
        let tid = self.thread(id).tid;
        let mut instructions = std::mem::take(&mut self.instructions);
        let read_clock_ns = || {
            let local_ns = self.read_clock(id, libc::CLOCK_MONOTONIC_RAW);
            self.node_clock(id).monotonic_ns(local_ns)
        };
        let updated = arch::get_registers(tid).and_then(|registers| {
            instructions.emulate(registers, TraceeMemory(tid), read_clock_ns)
        });
        self.instructions = instructions;
        if let Some(registers) = &updated {
            arch::set_registers(tid, registers);
        }
        updated.is_some()
    }

    /// Rewrites the signal information that the kernel has stored at `location` in the tracee's
    /// memory, replacing real values with virtual ones. `result` is the system call's return value,
    /// which for a signalfd is the number of bytes read.
    pub(super) fn virtualize_stored_siginfo(
        &mut self,
        id: ThreadId,
        location: SiginfoLocation,
        result: u64,
    ) {
        let (at, layout, count) = match location {
            SiginfoLocation::Siginfo(at) => (at, &SIGINFO, 1),
            SiginfoLocation::Signalfd(at) => (at, &SIGNALFD_SIGINFO, result / SIGINFO_BYTES),
        };
        let memory = TraceeMemory(self.thread(id).tid);
        for at in (0..count).map(|index| at + SIGINFO_BYTES * index) {
            if let Some(mut info) = memory.read_array(at) {
                self.virtualize_siginfo(id, &mut info, layout);
                memory.write(at, &info);
            }
        }
    }

    fn virtualize_siginfo(&mut self, id: ThreadId, info: &mut SignalInfo, layout: &SiginfoLayout) {
        let int = |at: usize| std::array::from_fn(|index| info[at + index]);
        let [signal, code, sender, timer] =
            [0, 8, layout.sender, layout.timer].map(|at| i32::from_le_bytes(int(at)));
        let mut put = |at: usize, value: i32| {
            info[at..at + 4].copy_from_slice(&value.to_le_bytes());
        };
        let is_child = signal == libc::SIGCHLD && (1..=6).contains(&code);
        // Translate the sender's PID. `SI_QUEUE` is excluded, because the sender fills in that
        // field itself, with its virtual PID.
        if is_child || matches!(code, libc::SI_USER | libc::SI_TKILL) {
            put(
                layout.sender,
                self.ids
                    .namespace_to_virtual(self.node_index(id), sender)
                    .unwrap_or(0),
            );
        }
        let thread = self.thread_mut(id);
        if code == libc::SI_TKILL && thread.process_directed_signals & signal_bit(signal) != 0 {
            put(8, libc::SI_USER);
        }
        thread.process_directed_signals &= !signal_bit(signal);
        if code == libc::SI_TIMER {
            let config = self.thread_process(id).posix_timers.get(&timer);
            put(layout.overrun, config.map_or(0, |timer| timer.overruns));
        }
        if is_child {
            // Zero the child's real CPU times.
            info[layout.cpu_times..layout.cpu_times + 16].fill(0);
        }
    }

    fn is_fatal_signal(&self, id: ThreadId, signal: i32) -> bool {
        let ignored = [libc::SIGCHLD, libc::SIGCONT, libc::SIGURG, libc::SIGWINCH];
        if signal == libc::SIGKILL {
            return true;
        }
        let action = self.thread_process(id).signal_actions.get(signal);
        if action != SignalAction::Default || ignored.contains(&signal) {
            return false;
        }
        // The recorded action is wrong if `sigaction` failed, or if processes share their handlers.
        trace::default_signals(self.thread(id).tid) & signal_bit(signal) != 0
    }

    /// Sends a signal to a process, as the kernel would.
    pub(crate) fn signal_process(&mut self, process: ProcessId, signal: i32) {
        if !self.is_alive(process) {
            return;
        }
        let tid = self.processes[&process].tid;
        let receiver = self.choose_signal_receiver(process, signal);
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
        let Some(owner) = self.processes.get_mut(&process) else {
            return;
        };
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
            return self.signal_process(process, config.signal);
        }
        let target_tid = config
            .thread
            .and_then(|virtual_id| self.ids.to_real(virtual_id));
        let target = target_tid.and_then(|real| self.find_thread_by_tid(real));
        let receiver = match target.filter(|id| self.thread(*id).process == process) {
            Some(target) => Some(target),
            None => self.choose_signal_receiver(process, config.signal),
        };
        let to = receiver.map(|id| self.thread(id).tid);
        trace::queue_timer_signal(tid, to, config.signal, timer, config.value);
        match receiver {
            Some(thread) => self.on_thread_signaled(thread, config.signal),
            None => self.on_process_signaled(process, config.signal),
        }
    }

    /// Returns the thread with this real thread ID.
    pub(crate) fn find_thread_by_tid(&self, tid: trace::Tid) -> Option<ThreadId> {
        self.threads
            .iter()
            .find(|(_, t)| t.tid == tid)
            .map(|(id, _)| *id)
    }

    /// Chooses the thread that receives a process-directed signal, since the kernel would deliver
    /// it to whichever thread runs first. Returns `None` for `SIGKILL`, for a single-threaded
    /// process, or if all threads block the signal.
    pub(crate) fn choose_signal_receiver(
        &self,
        process: ProcessId,
        signal: i32,
    ) -> Option<ThreadId> {
        let target = &self.processes[&process];
        if target.threads.len() < 2 || signal == libc::SIGKILL {
            return None;
        }
        let is_leader = |id: &&ThreadId| self.threads[*id].tid == target.tid;
        let leader = target.threads.iter().find(is_leader);
        let main = *leader.or(target.threads.first())?;
        let alive = |id: &&ThreadId| self.threads[*id].state != ThreadState::Zombie;
        let masks = target.threads.iter().filter(alive);
        choose_receiver(
            signal,
            main,
            masks.map(|id| (*id, self.effective_signal_mask(*id))),
        )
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
                self.thread_mut(to).process_directed_signals |= signal_bit(signal);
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
        let target = &self.processes[&process];
        let (node, first_thread) = (target.node, target.threads.first().copied());
        // The signal may have made a signalfd readable.
        self.nodes[node].may_wake = true;
        if let Some(to) = self
            .choose_signal_receiver(process, signal)
            .or(first_thread)
        {
            self.on_thread_signaled(to, signal);
        }
    }

    fn on_sigkill(&mut self, process: ProcessId) {
        self.process_mut(process).expects_sigkill = true;
        self.reap(process);
    }

    /// Applies a signal to a waiting thread, which may interrupt or restart its system call.
    pub(crate) fn on_thread_signaled(&mut self, id: ThreadId, signal: i32) {
        let Some(wait) = self.wait_reason(id) else {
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
            WaitReason::GlobalClock | WaitReason::Disk | WaitReason::Vfork(_) => return,
        };
        let blocked = self.effective_signal_mask(id);
        let effect = self
            .thread_process(id)
            .signal_actions
            .effect(signal, blocked, call_kind);
        if let Some(awaited) = self.awaited_signals(id)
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
        for signal in (1..=64).filter(|signal| signal_bit(*signal) & pending != 0) {
            self.on_thread_signaled(id, signal);
        }
    }

    /// Returns the thread's effective signal mask, taking its blocking system call into account.
    fn effective_signal_mask(&self, id: ThreadId) -> u64 {
        let mask = trace::signal_mask(self.thread(id).tid);
        if self.wait_reason(id).is_none() {
            return mask;
        }
        blocked::temporary_signal_mask(self.thread(id))
            .unwrap_or(mask & !self.awaited_signals(id).unwrap_or(0))
    }

    /// Returns the signals that end the thread's wait without running a handler, or `None` if its
    /// system call neither waits for signals nor takes a signal mask.
    fn awaited_signals(&self, id: ThreadId) -> Option<u64> {
        let thread = self.thread(id);
        match thread.registers.syscall_number() {
            libc::SYS_rt_sigtimedwait => TraceeMemory(thread.tid).read_u64(thread.registers.arg(0)),
            legacy::SYS_pause => Some(0),
            _ => blocked::temporary_signal_mask(self.thread(id)).map(|_| 0),
        }
    }

    /// Writes the remaining time of an interrupted sleep to the tracee's memory.
    fn write_remaining_time(&self, id: ThreadId) {
        let thread = self.thread(id);
        let remaining_address = match thread.registers.syscall_number() {
            libc::SYS_nanosleep => thread.registers.arg(1),
            libc::SYS_clock_nanosleep if thread.registers.arg(1) == 0 => thread.registers.arg(3),
            _ => 0,
        };
        if remaining_address != 0 {
            let remaining_ns = self.remaining_ns(id, thread.deadline_ns.unwrap_or(0));
            TraceeMemory(thread.tid).write_timespec(remaining_address, remaining_ns);
        }
    }
}
