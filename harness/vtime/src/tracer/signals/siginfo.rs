//! Replaces the real IDs and times in the information that comes with a signal.

use crate::memory::TraceeMemory;
use crate::sys::trace::{self, SignalInfo};
use crate::tracer::state::{SiginfoLocation, ThreadId};
use crate::tracer::tasks::Tasks;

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

/// Rewrites the information of the signal with which a thread has stopped.
pub(super) fn virtualize_current(tasks: &mut Tasks, id: ThreadId) {
    let tid = tasks.thread(id).tid;
    if let Some(mut info) = trace::signal_info(tid) {
        virtualize(tasks, id, &mut info, &SIGINFO);
        trace::set_signal_info(tid, &info);
    }
}

/// Rewrites the signal information that the kernel has stored at `location` in the tracee's
/// memory, replacing real values with virtual ones. `result` is the system call's return value,
/// which for a signalfd is the number of bytes read.
pub(crate) fn virtualize_stored(
    tasks: &mut Tasks,
    id: ThreadId,
    location: SiginfoLocation,
    result: u64,
) {
    let (at, layout, count) = match location {
        SiginfoLocation::Siginfo(at) => (at, &SIGINFO, 1),
        SiginfoLocation::Signalfd(at) => (at, &SIGNALFD_SIGINFO, result / SIGINFO_BYTES),
    };
    let memory = TraceeMemory(tasks.thread(id).tid);
    for at in (0..count).map(|index| at + SIGINFO_BYTES * index) {
        if let Some(mut info) = memory.read_array(at) {
            virtualize(tasks, id, &mut info, layout);
            memory.write(at, &info);
        }
    }
}

fn virtualize(tasks: &mut Tasks, id: ThreadId, info: &mut SignalInfo, layout: &SiginfoLayout) {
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
            tasks
                .ids()
                .namespace_to_virtual(tasks.node_index(id), sender)
                .unwrap_or(0),
        );
    }
    let is_redirected = tasks.thread_mut(id).signals.take_redirected(signal);
    if code == libc::SI_TKILL && is_redirected {
        put(8, libc::SI_USER);
    }
    if code == libc::SI_TIMER {
        let config = tasks.thread_process(id).posix_timers.get(&timer);
        put(layout.overrun, config.map_or(0, |timer| timer.overruns));
    }
    if is_child {
        // Zero the child's real CPU times.
        info[layout.cpu_times..layout.cpu_times + 16].fill(0);
    }
}
