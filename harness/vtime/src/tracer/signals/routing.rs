//! Decides which thread receives a signal, and whether it blocks, awaits or dies of it.

use crate::arch::legacy;
use crate::memory::TraceeMemory;
use crate::model::signals::{SignalAction, choose_receiver, signal_bit};
use crate::sys::trace;
use crate::tracer::state::{PosixTimer, ProcessId, ThreadId, ThreadState};
use crate::tracer::syscalls::blocked;
use crate::tracer::tasks::Tasks;

pub(super) const IGNORED_BY_DEFAULT: [i32; 4] =
    [libc::SIGCHLD, libc::SIGCONT, libc::SIGURG, libc::SIGWINCH];

/// Chooses the thread that receives a process-directed signal, since the kernel would deliver
/// it to whichever thread runs first. Returns `None` for `SIGKILL`, for a single-threaded
/// process, or if all threads block the signal.
pub(crate) fn choose_signal_receiver(
    tasks: &Tasks,
    process: ProcessId,
    signal: i32,
) -> Option<ThreadId> {
    let target = tasks.process(process);
    if target.threads.len() < 2 || signal == libc::SIGKILL {
        return None;
    }

    let leader = target
        .threads
        .iter()
        .find(|&&id| tasks.thread(id).tid == target.tid);
    let main = *leader.or(target.threads.first())?;
    let masks = target
        .threads
        .iter()
        .filter(|&&id| tasks.thread(id).state != ThreadState::Zombie)
        .map(|&id| (id, effective_signal_mask(tasks, id)));
    choose_receiver(signal, main, masks)
}

/// Like [`choose_signal_receiver`], but prefers the thread that a POSIX timer names.
pub(super) fn choose_timer_receiver(
    tasks: &Tasks,
    process: ProcessId,
    timer: &PosixTimer,
) -> Option<ThreadId> {
    if let Some(virtual_id) = timer.thread
        && let Some(tid) = tasks.ids().to_real(virtual_id)
        && let Some(thread) = tasks.find_thread_by_tid(tid)
        && tasks.thread(thread).process == process
    {
        return Some(thread);
    }
    choose_signal_receiver(tasks, process, timer.signal)
}

pub(crate) fn is_fatal_signal(tasks: &Tasks, id: ThreadId, signal: i32) -> bool {
    if signal == libc::SIGKILL {
        return true;
    }

    let action = tasks.thread_process(id).signal_actions.get(signal);
    if action != SignalAction::Default || IGNORED_BY_DEFAULT.contains(&signal) {
        return false;
    }
    // The recorded action is wrong if `sigaction` failed, or if processes share their handlers.
    trace::default_signals(tasks.thread(id).tid) & signal_bit(signal) != 0
}

/// Returns the thread's effective signal mask, taking its blocking system call into account.
pub(crate) fn effective_signal_mask(tasks: &Tasks, id: ThreadId) -> u64 {
    let mask = trace::signal_mask(tasks.thread(id).tid);
    if tasks.wait_reason(id).is_none() {
        return mask;
    }
    let temporary_mask = blocked::temporary_signal_mask(tasks.thread(id));
    let awaited = awaited_signals(tasks, id).unwrap_or(0);
    temporary_mask.unwrap_or(mask & !awaited)
}

/// Returns the signals that end the thread's wait without running a handler, or `None` if its
/// system call neither waits for signals nor takes a signal mask.
pub(crate) fn awaited_signals(tasks: &Tasks, id: ThreadId) -> Option<u64> {
    let thread = tasks.thread(id);
    match thread.registers.syscall_number() {
        libc::SYS_rt_sigtimedwait => TraceeMemory(thread.tid).read_u64(thread.registers.arg(0)),
        legacy::SYS_pause => Some(0),
        _ if blocked::temporary_signal_mask(thread).is_some() => Some(0),
        _ => None,
    }
}
