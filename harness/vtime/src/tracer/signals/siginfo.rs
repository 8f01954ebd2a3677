//! Replaces the real IDs and times in the information that comes with a signal.

use crate::memory::TraceeMemory;
use crate::sys::trace::{self, SignalInfo};
use crate::tracer::World;
use crate::tracer::fields::{read_i32, write_i32};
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

// The offsets of `si_signo` and `si_code`, which are the same in both structures.
const SIGNAL_OFFSET: usize = 0;
const CODE_OFFSET: usize = 8;

/// Size of `si_utime` and `si_stime` together.
const CPU_TIMES_BYTES: usize = 16;

/// Returns `si_code`, which tells why a signal was sent.
pub(crate) fn code(info: &SignalInfo) -> i32 {
    read_i32(info, CODE_OFFSET)
}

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
/// which for a signalfd is the number of bytes read. Ends the run if a signal comes from outside.
pub(crate) fn virtualize_stored(
    world: &mut World,
    id: ThreadId,
    location: SiginfoLocation,
    result: u64,
) {
    let (start, layout, count) = match location {
        SiginfoLocation::Siginfo(start) => (start, &SIGINFO, 1),
        SiginfoLocation::Signalfd(start) => (start, &SIGNALFD_SIGINFO, result / SIGINFO_BYTES),
    };

    let memory = TraceeMemory(world.thread(id).tid);
    for index in 0..count {
        let address = start + SIGINFO_BYTES * index;
        if let Some(mut info) = memory.read_array(address) {
            let signal = read_i32(&info, SIGNAL_OFFSET);
            world
                .failures
                .check_signal(world.thread_process(id), signal, code(&info));
            virtualize(&mut world.tasks, id, &mut info, layout);
            memory.write(address, &info);
        }
    }
}

fn virtualize(tasks: &mut Tasks, id: ThreadId, info: &mut SignalInfo, layout: &SiginfoLayout) {
    let signal = read_i32(info, SIGNAL_OFFSET);
    let code = code(info);
    let sender = read_i32(info, layout.sender);
    let timer = read_i32(info, layout.timer);
    let is_child =
        signal == libc::SIGCHLD && (libc::CLD_EXITED..=libc::CLD_CONTINUED).contains(&code);

    // Translate the sender's PID. `SI_QUEUE` is excluded, because the sender fills in that
    // field itself, with its virtual PID.
    if is_child || matches!(code, libc::SI_USER | libc::SI_TKILL) {
        let node = tasks.node_index(id);
        let virtual_pid = tasks.ids().namespace_to_virtual(node, sender);
        write_i32(info, layout.sender, virtual_pid.unwrap_or(0));
    }

    let is_redirected = tasks.thread_mut(id).signals.take_redirected(signal);
    if code == libc::SI_TKILL && is_redirected {
        write_i32(info, CODE_OFFSET, libc::SI_USER);
    }
    if code == libc::SI_TIMER {
        let config = tasks.thread_process(id).posix_timers.get(&timer);
        let overruns = config.map_or(0, |config| config.overruns);
        write_i32(info, layout.overrun, overruns);
    }

    if is_child {
        // Zero the child's real CPU times.
        info[layout.cpu_times..layout.cpu_times + CPU_TIMES_BYTES].fill(0);
    }
}
