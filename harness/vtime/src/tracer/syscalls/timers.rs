//! Timers that notify through a file descriptor or a signal.

use super::fd_probe::FdProbe;
use super::{Syscall, SyscallAction, fail_with, fd_probe, injected_io};
use crate::arch::set_registers;
use crate::command::TimeNs;
use crate::model::timers::Timer;
use crate::sys::fd::eventfd_add;
use crate::tracer::World;
use crate::tracer::state::{PosixTimer, TimerFd, TimerKey};

/// Values of `sigevent.sigev_notify`.
const NOTIFY_NONE: i32 = 1;
const NOTIFY_THREAD_ID: i32 = 4;

/// The shortest period of a timer. With shorter ones, virtual time would hardly advance.
const MIN_INTERVAL_NS: u64 = 50_000;

/// Limit on the POSIX timers of a node, like `RLIMIT_SIGPENDING`.
const MAX_POSIX_TIMERS: usize = 4096;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum TimeFormat {
    Timespec,
    Timeval,
}

/// Creates an eventfd in place of a timerfd. Both are counters that are readable when nonzero.
pub(super) fn timerfd_create(world: &mut World, call: &Syscall) -> SyscallAction {
    let mut registers = world.thread(call.thread).registers;
    registers.set_syscall_number(libc::SYS_eventfd2);
    registers.set_arg(0, 0);
    set_registers(call.memory.0, &registers);
    let mut fixups = crate::tracer::state::Fixups::default();
    fixups.args[0] = Some(call.args[0]);
    SyscallAction::PassWithFixups(fixups)
}

/// Emulates `timerfd_gettime`.
pub(super) fn timerfd_gettime(world: &mut World, call: &Syscall) -> SyscallAction {
    let fd = call.int_arg(0);
    if fd_probe::eventfd_info(call.memory.0, fd).is_none() {
        return refuse_descriptor(call);
    }

    let key = TimerKey::TimerFd(world.thread(call.thread).process, fd);
    write_timer(world, call, key, call.args[1], TimeFormat::Timespec)
}

/// Fails a call whose first argument is not a timerfd.
fn refuse_descriptor(call: &Syscall) -> SyscallAction {
    let is_open = call.fd_link(call.int_arg(0)).is_symlink();
    fail_with(if is_open { libc::EINVAL } else { libc::EBADF })
}

/// Emulates `timerfd_settime`.
pub(super) fn timerfd_settime(world: &mut World, call: &Syscall) -> SyscallAction {
    const TFD_TIMER_ABSTIME: i32 = 1;
    let (fd, id) = (call.int_arg(0), call.thread);
    let process = world.thread(id).process;
    let Some(info) = fd_probe::eventfd_info(call.memory.0, fd) else {
        return refuse_descriptor(call);
    };
    let key = TimerKey::TimerFd(process, fd);
    if call.args[3] != 0 {
        write_timer(world, call, key, call.args[3], TimeFormat::Timespec);
    }
    let (Some(interval_ns), Some(value_ns)) = (
        call.memory.read_timespec_ns(call.args[2]),
        call.memory.read_timespec_ns(call.args[2].wrapping_add(16)),
    ) else {
        return fail_with(libc::EINVAL);
    };

    let descriptor = if world.can_poll_directly(call.thread) {
        let Some(descriptor) = FdProbe::new(world, call, fd).into_descriptor() else {
            return fail_with(libc::EBADF);
        };
        eventfd_add(&descriptor, 0, true);
        Some(descriptor)
    } else {
        injected_io::drain_eventfd(world, call, fd);
        None
    };
    let timer = TimerFd {
        descriptor,
        eventfd_id: info.id,
    };
    world.tasks.process_mut(process).timer_fds.insert(fd, timer);
    // `timerfd_create` does not record the clock ID, so infer it from the value: wall-clock
    // timestamps are far larger than monotonic ones.
    let is_wall = value_ns > crate::model::clock::WALL_CLOCK_START_NS / 2;
    let clock = if is_wall {
        libc::CLOCK_REALTIME
    } else {
        libc::CLOCK_MONOTONIC
    };
    let absolute = (call.int_arg(1) & TFD_TIMER_ABSTIME != 0).then_some(clock);
    set_timer(
        world,
        call,
        key,
        TimerSpec {
            value_ns,
            interval_ns,
            absolute,
        },
    );
    SyscallAction::Return(0)
}

/// A timer setting, measured by the node's clocks.
#[derive(Debug, Clone, Copy)]
struct TimerSpec {
    /// Relative or absolute expiration time. Zero disarms the timer.
    value_ns: u64,
    interval_ns: u64,
    /// The clock ID, if `value_ns` is an absolute time.
    absolute: Option<i32>,
}

fn set_timer(world: &mut World, call: &Syscall, key: TimerKey, spec: TimerSpec) {
    let id = call.thread;
    if spec.value_ns == 0 {
        world.timers.clear(key);
        return;
    }
    let next_ns: TimeNs = match spec.absolute {
        Some(clock) => world.absolute_deadline_ns(id, clock, spec.value_ns),
        None => world.relative_deadline_ns(id, spec.value_ns),
    };
    let mut interval_ns = world.node_clock(id).to_world_duration_ns(spec.interval_ns);
    if (1..MIN_INTERVAL_NS).contains(&interval_ns) {
        interval_ns = MIN_INTERVAL_NS;
        let node = world.node_index(id);
        let note = "set a timer with a period below 50 µs, which was rounded up";
        world.diagnostics.record_note(Some(node), note);
    }
    world.timers.set(
        key,
        Timer {
            next_ns,
            interval_ns,
        },
    );
}

/// Writes the timer's interval and remaining time to `address` in the tracee's memory.
fn write_timer(
    world: &World,
    call: &Syscall,
    key: TimerKey,
    address: u64,
    format: TimeFormat,
) -> SyscallAction {
    let timer = world.timers.get(key);
    let clock = world.node_clock(call.thread);
    let interval_ns = timer
        .as_ref()
        .map_or(0, |t| clock.to_node_duration_ns(t.interval_ns));
    // An armed timer never reports zero remaining time, which would mean that it is disarmed.
    let remaining_ns = timer.map_or(0, |t| world.remaining_ns(call.thread, t.next_ns).max(1_000));
    let written = match format {
        TimeFormat::Timespec => {
            call.memory.write_timespec(address, interval_ns)
                && call.memory.write_timespec(address + 16, remaining_ns)
        }
        TimeFormat::Timeval => {
            call.memory.write_timeval(address, interval_ns)
                && call.memory.write_timeval(address + 16, remaining_ns)
        }
    };
    if written {
        SyscallAction::Return(0)
    } else {
        fail_with(libc::EFAULT)
    }
}

/// Emulates `getitimer` and `setitimer`.
pub(super) fn itimer(world: &mut World, call: &Syscall) -> SyscallAction {
    match call.int_arg(0) {
        libc::ITIMER_REAL => {}
        libc::ITIMER_VIRTUAL => return handle_cpu_timer(world, call, libc::SIGVTALRM),
        libc::ITIMER_PROF => return handle_cpu_timer(world, call, libc::SIGPROF),
        _ => return fail_with(libc::EINVAL),
    }
    let key = TimerKey::Alarm(world.thread(call.thread).process);
    if call.number == libc::SYS_getitimer {
        return write_timer(world, call, key, call.args[1], TimeFormat::Timeval);
    }
    if call.args[2] != 0 {
        write_timer(world, call, key, call.args[2], TimeFormat::Timeval);
    }
    let (Some(interval_ns), Some(value_ns)) = (
        call.memory.read_timeval_ns(call.args[1]),
        call.memory.read_timeval_ns(call.args[1].wrapping_add(16)),
    ) else {
        return fail_with(libc::EINVAL);
    };
    set_timer(
        world,
        call,
        key,
        TimerSpec {
            value_ns,
            interval_ns,
            absolute: None,
        },
    );
    SyscallAction::Return(0)
}

fn handle_cpu_timer(world: &mut World, call: &Syscall, signal: i32) -> SyscallAction {
    let note = "set a CPU-time timer, but computation takes no virtual time";
    let (node, is_set) = (
        world.node_index(call.thread),
        call.number == libc::SYS_setitimer,
    );
    let process = world.thread_process_mut(call.thread);
    let old = process.cpu_timers.get(signal).map_or([0; 2], |it| {
        [
            it.interval_ns,
            it.next_ns.saturating_sub(process.cpu_ns).max(1_000),
        ]
    });
    match [0, 16].map(|offset| {
        call.memory
            .read_timeval_ns(call.args[1].wrapping_add(offset))
    }) {
        _ if !is_set => {}
        [Some(_), Some(0)] => drop(process.cpu_timers.clear(signal)),
        [Some(interval_ns), Some(ns)] => {
            process.cpu_timers.set(
                signal,
                Timer {
                    next_ns: process.cpu_ns.saturating_add(ns),
                    interval_ns,
                },
            );
            world.diagnostics.record_note(Some(node), note);
        }
        _ => return fail_with(libc::EINVAL),
    }
    if let at @ 1.. = call.args[1 + usize::from(is_set)]
        && !(call.memory.write_timeval(at, old[0]) && call.memory.write_timeval(at + 16, old[1]))
    {
        return fail_with(libc::EFAULT);
    }
    SyscallAction::Return(0)
}

/// Emulates `alarm`.
pub(super) fn alarm(world: &mut World, call: &Syscall) -> SyscallAction {
    const SECOND_NS: u64 = 1_000_000_000;
    let key = TimerKey::Alarm(world.thread(call.thread).process);
    let remaining_ns = world
        .timers
        .get(key)
        .map_or(0, |t| world.remaining_ns(call.thread, t.next_ns));
    let seconds = u64::from(call.int_arg(0).cast_unsigned());
    set_timer(
        world,
        call,
        key,
        TimerSpec {
            value_ns: seconds * SECOND_NS,
            interval_ns: 0,
            absolute: None,
        },
    );
    SyscallAction::Return(remaining_ns.div_ceil(SECOND_NS) as i64)
}

/// Emulates `timer_create`.
pub(super) fn timer_create(world: &mut World, call: &Syscall) -> SyscallAction {
    let node = world.node_index(call.thread);
    let processes = world
        .tasks
        .processes()
        .values()
        .filter(|process| process.node == node);
    let count: usize = processes.map(|process| process.posix_timers.len()).sum();
    if count >= MAX_POSIX_TIMERS {
        return fail_with(libc::EAGAIN);
    }

    let [_, event, id_address, ..] = call.args;
    let process = world.thread_process_mut(call.thread);
    let timer = process.next_timer_id;
    process.next_timer_id += 1;
    let mut config = PosixTimer {
        clock: call.int_arg(0),
        signal: libc::SIGALRM,
        value: u64::from(timer.cast_unsigned()),
        thread: None,
        overruns: 0,
    };
    if event != 0 {
        let Some(event) = call.memory.read_array::<20>(event) else {
            return fail_with(libc::EFAULT);
        };
        let int = |at: usize| {
            i32::from_le_bytes([event[at], event[at + 1], event[at + 2], event[at + 3]])
        };
        config.value = u64::from_le_bytes(std::array::from_fn(|i| event[i]));
        config.signal = if int(12) == NOTIFY_NONE { 0 } else { int(8) };
        config.thread = (int(12) == NOTIFY_THREAD_ID).then_some(int(16));
    }
    process.posix_timers.insert(timer, config);
    if call.memory.write(id_address, &timer.to_le_bytes()) {
        SyscallAction::Return(0)
    } else {
        fail_with(libc::EFAULT)
    }
}

/// Looks up the POSIX timer in the call's first argument.
fn find_posix_timer(world: &World, call: &Syscall) -> Option<(TimerKey, PosixTimer)> {
    let timer = call.int_arg(0);
    let process = world.thread(call.thread).process;
    let config = world.tasks.process(process).posix_timers.get(&timer)?;
    Some((TimerKey::Posix(process, timer), *config))
}

/// Emulates `timer_gettime`.
pub(super) fn timer_gettime(world: &mut World, call: &Syscall) -> SyscallAction {
    match find_posix_timer(world, call) {
        Some((key, _)) => write_timer(world, call, key, call.args[1], TimeFormat::Timespec),
        None => fail_with(libc::EINVAL),
    }
}

/// Emulates `timer_getoverrun`.
pub(super) fn timer_getoverrun(world: &mut World, call: &Syscall) -> SyscallAction {
    match find_posix_timer(world, call) {
        Some((_, config)) => SyscallAction::Return(config.overruns.into()),
        None => fail_with(libc::EINVAL),
    }
}

/// Emulates `timer_delete`.
pub(super) fn timer_delete(world: &mut World, call: &Syscall) -> SyscallAction {
    let Some((key, _)) = find_posix_timer(world, call) else {
        return fail_with(libc::EINVAL);
    };

    world.timers.clear(key);
    let process = world.thread_process_mut(call.thread);
    process.posix_timers.remove(&call.int_arg(0));
    SyscallAction::Return(0)
}

/// Emulates `timer_settime`.
pub(super) fn timer_settime(world: &mut World, call: &Syscall) -> SyscallAction {
    let Some((key, config)) = find_posix_timer(world, call) else {
        return fail_with(libc::EINVAL);
    };
    if call.args[3] != 0 {
        write_timer(world, call, key, call.args[3], TimeFormat::Timespec);
    }

    let Some(interval_ns) = call.memory.read_timespec_ns(call.args[2]) else {
        return fail_with(libc::EINVAL);
    };
    let Some(value_ns) = call.memory.read_timespec_ns(call.args[2].wrapping_add(16)) else {
        return fail_with(libc::EINVAL);
    };

    let is_absolute = call.int_arg(1) & libc::TIMER_ABSTIME != 0;
    let spec = TimerSpec {
        value_ns,
        interval_ns,
        absolute: is_absolute.then_some(config.clock),
    };
    set_timer(world, call, key, spec);
    SyscallAction::Return(0)
}
