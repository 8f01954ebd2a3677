//! Timers that notify through a file descriptor or a signal.

use super::fd_probe::FdProbe;
use super::{Syscall, SyscallAction, fail_with, fd_probe, injected_io, succeed_if};
use crate::arch::set_registers;
use crate::command::TimeNs;
use crate::model::timers::Timer;
use crate::sys::fd::eventfd_add;
use crate::tracer::World;
use crate::tracer::fields::{read_i32, read_u64};
use crate::tracer::state::{PosixTimer, TimerFd, TimerKey};

/// Values of `sigevent.sigev_notify`.
const NOTIFY_NONE: i32 = 1;
const NOTIFY_THREAD_ID: i32 = 4;

/// The shortest period of a timer. With shorter ones, virtual time would hardly advance.
const MIN_INTERVAL_NS: u64 = 50_000;

/// Limit on the POSIX timers of a node, like `RLIMIT_SIGPENDING`.
const MAX_POSIX_TIMERS: usize = 4096;

/// An armed timer never reports zero remaining time, which would mean that it is disarmed.
const MIN_REMAINING_NS: u64 = 1_000;

/// The offset of `it_value` in `struct itimerspec` and `struct itimerval`, after `it_interval`.
const VALUE_OFFSET: u64 = 16;

// The offsets of the fields in `struct sigevent`, and the size of that part.
const SIGEV_VALUE: usize = 0;
const SIGEV_SIGNO: usize = 8;
const SIGEV_NOTIFY: usize = 12;
const SIGEV_THREAD_ID: usize = 16;
const SIGEVENT_PREFIX_BYTES: usize = 20;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum TimeFormat {
    Timespec,
    Timeval,
}

impl TimeFormat {
    fn read_ns(self, call: &Syscall, address: u64) -> Option<u64> {
        match self {
            Self::Timespec => call.memory.read_timespec_ns(address),
            Self::Timeval => call.memory.read_timeval_ns(address),
        }
    }

    fn write_ns(self, call: &Syscall, address: u64, ns: u64) -> bool {
        match self {
            Self::Timespec => call.memory.write_timespec(address, ns),
            Self::Timeval => call.memory.write_timeval(address, ns),
        }
    }
}

/// Creates an eventfd in place of a timerfd. Both are counters that are readable when nonzero.
pub(super) fn timerfd_create(world: &mut World, call: &Syscall) -> SyscallAction {
    let mut registers = world.thread(call.thread).registers;
    registers.set_syscall_number(libc::SYS_eventfd2);
    registers.set_arg(0, 0);
    set_registers(call.tid(), &registers);
    let mut fixups = crate::tracer::state::Fixups::default();
    fixups.args[0] = Some(call.args[0]);
    SyscallAction::PassWithFixups(fixups)
}

/// Emulates `timerfd_gettime`.
pub(super) fn timerfd_gettime(world: &mut World, call: &Syscall) -> SyscallAction {
    let fd = call.int_arg(0);
    if fd_probe::eventfd_info(call.tid(), fd).is_none() {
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
    let [fd, flags, ..] = call.int_args();
    let [_, _, new_value, old_value, ..] = call.args;
    let process = world.thread(call.thread).process;
    let Some(info) = fd_probe::eventfd_info(call.tid(), fd) else {
        return refuse_descriptor(call);
    };

    let key = TimerKey::TimerFd(process, fd);
    if old_value != 0 {
        write_timer(world, call, key, old_value, TimeFormat::Timespec);
    }
    let Some(mut spec) = TimerSpec::read(call, new_value, TimeFormat::Timespec) else {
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
    let is_wall = spec.value_ns > crate::command::DEFAULT_DATE_NS / 2;
    let clock = if is_wall {
        libc::CLOCK_REALTIME
    } else {
        libc::CLOCK_MONOTONIC
    };

    if flags & TFD_TIMER_ABSTIME != 0 {
        spec.absolute = Some(clock);
    }
    set_timer(world, call, key, spec);
    SyscallAction::Return(0)
}

/// A timer setting, measured by the node's clocks.
#[derive(Debug, Clone, Copy, Default)]
struct TimerSpec {
    /// Relative or absolute expiration time. Zero disarms the timer.
    value_ns: u64,
    interval_ns: u64,
    /// The clock ID, if `value_ns` is an absolute time.
    absolute: Option<i32>,
}

impl TimerSpec {
    /// Reads a relative setting. Returns `None` if it is unreadable or invalid.
    fn read(call: &Syscall, address: u64, format: TimeFormat) -> Option<Self> {
        Some(Self {
            interval_ns: format.read_ns(call, address)?,
            value_ns: format.read_ns(call, address.wrapping_add(VALUE_OFFSET))?,
            absolute: None,
        })
    }

    /// Writes the setting. Returns `false` if the address is not writable.
    fn write(self, call: &Syscall, address: u64, format: TimeFormat) -> bool {
        format.write_ns(call, address, self.interval_ns)
            && format.write_ns(call, address + VALUE_OFFSET, self.value_ns)
    }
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

    let timer = Timer {
        next_ns,
        interval_ns,
    };
    world.timers.set(key, timer);
}

/// Writes the timer's interval and remaining time to `address` in the tracee's memory.
fn write_timer(
    world: &World,
    call: &Syscall,
    key: TimerKey,
    address: u64,
    format: TimeFormat,
) -> SyscallAction {
    let mut spec = TimerSpec::default();
    if let Some(timer) = world.timers.get(key) {
        let clock = world.node_clock(call.thread);
        let remaining_ns = world.remaining_ns(call.thread, timer.next_ns);
        spec.interval_ns = clock.to_node_duration_ns(timer.interval_ns);
        spec.value_ns = remaining_ns.max(MIN_REMAINING_NS);
    }
    succeed_if(spec.write(call, address, format))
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

    let [_, new_value, old_value, ..] = call.args;
    if old_value != 0 {
        write_timer(world, call, key, old_value, TimeFormat::Timeval);
    }
    let Some(spec) = TimerSpec::read(call, new_value, TimeFormat::Timeval) else {
        return fail_with(libc::EINVAL);
    };
    set_timer(world, call, key, spec);
    SyscallAction::Return(0)
}

/// Emulates `getitimer` and `setitimer` for the CPU-time timer that sends `signal`.
fn handle_cpu_timer(world: &mut World, call: &Syscall, signal: i32) -> SyscallAction {
    let process = world.thread_process(call.thread);
    let mut old = TimerSpec::default();
    if let Some(timer) = process.cpu_timers.get(signal) {
        let remaining_ns = timer.next_ns.saturating_sub(process.cpu_ns);
        old.interval_ns = timer.interval_ns;
        old.value_ns = remaining_ns.max(MIN_REMAINING_NS);
    }

    let is_setter = call.number == libc::SYS_setitimer;
    if is_setter {
        let new_value = call.args[1];
        let Some(spec) = TimerSpec::read(call, new_value, TimeFormat::Timeval) else {
            return fail_with(libc::EINVAL);
        };
        set_cpu_timer(world, call, signal, spec);
    }

    let output = if is_setter {
        call.args[2]
    } else {
        call.args[1]
    };
    succeed_if(output == 0 || old.write(call, output, TimeFormat::Timeval))
}

/// Arms or disarms the CPU-time timer that sends `signal`.
fn set_cpu_timer(world: &mut World, call: &Syscall, signal: i32, spec: TimerSpec) {
    let process = world.thread_process_mut(call.thread);
    if spec.value_ns == 0 {
        process.cpu_timers.clear(signal);
        return;
    }

    let timer = Timer {
        next_ns: process.cpu_ns.saturating_add(spec.value_ns),
        interval_ns: spec.interval_ns,
    };
    process.cpu_timers.set(signal, timer);

    let node = process.node;
    let note = "set a CPU-time timer, but computation takes no virtual time";
    world.diagnostics.record_note(Some(node), note);
}

/// Emulates `alarm`.
pub(super) fn alarm(world: &mut World, call: &Syscall) -> SyscallAction {
    const SECOND_NS: u64 = 1_000_000_000;
    let key = TimerKey::Alarm(world.thread(call.thread).process);
    let remaining_ns = match world.timers.get(key) {
        Some(timer) => world.remaining_ns(call.thread, timer.next_ns),
        None => 0,
    };

    let seconds = u64::from(call.int_arg(0).cast_unsigned());
    let spec = TimerSpec {
        value_ns: seconds * SECOND_NS,
        interval_ns: 0,
        absolute: None,
    };
    set_timer(world, call, key, spec);
    SyscallAction::Return(remaining_ns.div_ceil(SECOND_NS) as i64)
}

/// Emulates `timer_create`.
pub(super) fn timer_create(world: &mut World, call: &Syscall) -> SyscallAction {
    let node = world.node_index(call.thread);
    let processes = world.tasks.node_processes(node);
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
        let Some(event) = call.memory.read_array::<SIGEVENT_PREFIX_BYTES>(event) else {
            return fail_with(libc::EFAULT);
        };
        config.value = read_u64(&event, SIGEV_VALUE);
        config.signal = read_i32(&event, SIGEV_SIGNO);
        match read_i32(&event, SIGEV_NOTIFY) {
            NOTIFY_NONE => config.signal = 0,
            NOTIFY_THREAD_ID => config.thread = Some(read_i32(&event, SIGEV_THREAD_ID)),
            _ => {}
        }
    }

    process.posix_timers.insert(timer, config);
    succeed_if(call.memory.write(id_address, &timer.to_le_bytes()))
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

    let [_, flags, new_value, old_value, ..] = call.args;
    if old_value != 0 {
        write_timer(world, call, key, old_value, TimeFormat::Timespec);
    }
    let Some(mut spec) = TimerSpec::read(call, new_value, TimeFormat::Timespec) else {
        return fail_with(libc::EINVAL);
    };

    if flags as i32 & libc::TIMER_ABSTIME != 0 {
        spec.absolute = Some(config.clock);
    }
    set_timer(world, call, key, spec);
    SyscallAction::Return(0)
}
