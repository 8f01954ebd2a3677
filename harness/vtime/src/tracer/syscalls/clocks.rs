//! System calls that read clocks.

use super::{Syscall, SyscallAction, fail_with, succeed_if};
use crate::model::clock::ClockKind;
use crate::tracer::World;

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
    succeed_if(call.memory.write_timespec(call.args[1], now_ns))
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
    let mut tms = [0; 32];
    tms[..8].copy_from_slice(&cpu_ticks.to_le_bytes());
    if address != 0 && !call.memory.write(address, &tms) {
        return fail_with(libc::EFAULT);
    }

    let ticks = world.read_clock(call.thread, libc::CLOCK_BOOTTIME) / TICK_NS;
    SyscallAction::Return(ticks.cast_signed())
}

/// Emulates `getrusage`.
pub(super) fn getrusage(world: &mut World, call: &Syscall) -> SyscallAction {
    let cpu_ns = world.thread_process(call.thread).cpu_ns;
    succeed_if(write_rusage(call, call.args[1], cpu_ns))
}

/// Charges the caller for reading `clock`, and returns the reading.
fn read_ns(world: &mut World, call: &Syscall, clock: i32) -> u64 {
    world.read_clock(call.thread, clock);
    world.clock_reading_ns(call.thread, clock)
}

/// Writes a `struct rusage` with `cpu_ns` as the user time and a fixed resident set size. Returns
/// `false` if the address is not writable.
pub(super) fn write_rusage(call: &Syscall, address: u64, cpu_ns: u64) -> bool {
    let mut usage = [0; RUSAGE_BYTES];
    usage[..8].copy_from_slice(&(cpu_ns / 1_000_000_000).to_le_bytes());
    usage[8..16].copy_from_slice(&(cpu_ns % 1_000_000_000 / 1_000).to_le_bytes());
    usage[32..40].copy_from_slice(&RESIDENT_KIB.to_le_bytes());
    call.memory.write(address, &usage)
}
