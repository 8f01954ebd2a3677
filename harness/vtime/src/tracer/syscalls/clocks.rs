//! System calls that read clocks.

use std::mem::offset_of;

use super::{Syscall, SyscallAction, fail_with, succeed_if};
use crate::model::clock::CALIBRATING_READ_NS;
use crate::model::clock::ClockKind;
use crate::tracer::World;
use crate::tracer::fields::write_u64;

/// The clock tick that `times` counts in (`USER_HZ` is 100).
const TICK_NS: u64 = 10_000_000;

/// The size of `struct rusage`. Only the CPU time and a fixed resident set size are reported.
const RUSAGE_BYTES: usize = 144;
const RESIDENT_KIB: u64 = 20_000;

/// Emulates `clock_gettime`.
pub(super) fn clock_gettime(world: &mut World, call: &Syscall) -> SyscallAction {
    let clock = call.int_arg(0);
    if !ClockKind::is_valid_id(clock) {
        return fail_with(libc::EINVAL);
    }

    let now_ns = read_ns(world, call, clock);
    let address = call.args[1];
    succeed_if(call.memory.write_timespec(address, now_ns))
}

/// Emulates `clock_getres`.
pub(super) fn clock_getres(_world: &mut World, call: &Syscall) -> SyscallAction {
    if !ClockKind::is_valid_id(call.int_arg(0)) {
        return fail_with(libc::EINVAL);
    }

    let address = call.args[1];
    succeed_if(address == 0 || call.memory.write_timespec(address, 1))
}

/// Emulates `gettimeofday`.
pub(super) fn gettimeofday(world: &mut World, call: &Syscall) -> SyscallAction {
    let address = call.args[0];
    let now_ns = read_ns(world, call, libc::CLOCK_REALTIME);
    succeed_if(address == 0 || call.memory.write_timeval(address, now_ns))
}

/// Emulates `time`.
pub(super) fn time(world: &mut World, call: &Syscall) -> SyscallAction {
    let address = call.args[0];
    let seconds = read_ns(world, call, libc::CLOCK_REALTIME) / 1_000_000_000;
    if address != 0 && !call.memory.write(address, &seconds.to_le_bytes()) {
        return fail_with(libc::EFAULT);
    }
    SyscallAction::Return(seconds.cast_signed())
}

/// Emulates `times`.
pub(super) fn times(world: &mut World, call: &Syscall) -> SyscallAction {
    let address = call.args[0];
    let cpu_ticks = world.thread_process(call.thread).cpu_ns / TICK_NS;
    let mut tms = [0; size_of::<libc::tms>()];
    write_u64(&mut tms, offset_of!(libc::tms, tms_utime), cpu_ticks);
    if address != 0 && !call.memory.write(address, &tms) {
        return fail_with(libc::EFAULT);
    }

    let ticks = world.read_clock(call.thread, libc::CLOCK_BOOTTIME) / TICK_NS;
    SyscallAction::Return(ticks.cast_signed())
}

/// Emulates `getrusage`.
pub(super) fn getrusage(world: &mut World, call: &Syscall) -> SyscallAction {
    let cpu_ns = world.thread_process(call.thread).cpu_ns;
    let usage = call.args[1];
    succeed_if(write_rusage(call, usage, cpu_ns))
}

/// Charges the caller for reading `clock`, and returns the reading.
fn read_ns(world: &mut World, call: &Syscall, clock: i32) -> u64 {
    world.read_clock(call.thread, clock);
    world.clock_reading_ns(call.thread, clock)
}

/// Writes a `struct rusage` with `cpu_ns` as the user time and a fixed resident set size. Returns
/// `false` if the address is not writable.
pub(super) fn write_rusage(call: &Syscall, address: u64, cpu_ns: u64) -> bool {
    const SECONDS: usize = offset_of!(libc::rusage, ru_utime.tv_sec);
    const MICROSECONDS: usize = offset_of!(libc::rusage, ru_utime.tv_usec);
    const MAX_RSS: usize = offset_of!(libc::rusage, ru_maxrss);

    let mut usage = [0; RUSAGE_BYTES];
    write_u64(&mut usage, SECONDS, cpu_ns / 1_000_000_000);
    write_u64(&mut usage, MICROSECONDS, cpu_ns % 1_000_000_000 / 1_000);
    write_u64(&mut usage, MAX_RSS, RESIDENT_KIB);
    call.memory.write(address, &usage)
}

/// Observes the call with which .NET starts, even if it is linked into a native executable.
pub(super) fn membarrier(world: &mut World, call: &Syscall) -> SyscallAction {
    world.thread_process_mut(call.thread).least_read_ns = CALIBRATING_READ_NS;
    SyscallAction::PassThrough
}
