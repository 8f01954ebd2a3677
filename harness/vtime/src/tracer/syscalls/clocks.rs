//! System calls that read clocks.

use super::{Syscall, SyscallAction, fail_with};
use crate::arch::legacy;
use crate::model::clock::ClockKind;
use crate::tracer::World;

/// The clock tick that `times` counts in (`USER_HZ` is 100).
const TICK_NS: u64 = 10_000_000;

/// The size of `struct rusage`. Only the CPU time and a fixed resident set size are reported.
const RUSAGE_BYTES: usize = 144;
const RESIDENT_KIB: u64 = 20_000;

/// Emulates `clock_gettime`, `clock_getres`, `gettimeofday`, `time`, `times` and `getrusage`.
pub(super) fn handle(world: &mut World, call: &Syscall) -> SyscallAction {
    let (id, memory) = (call.thread, call.memory);
    let [first, second, ..] = call.args;
    if let libc::SYS_clock_gettime | libc::SYS_clock_getres = call.number
        && !ClockKind::is_valid_id(call.int_arg(0))
    {
        return fail_with(libc::EINVAL);
    }
    let written = match call.number {
        libc::SYS_clock_gettime => {
            world.read_clock(id, call.int_arg(0));
            memory.write_timespec(second, world.clock_reading_ns(id, call.int_arg(0)))
        }
        libc::SYS_gettimeofday => {
            world.read_clock(id, libc::CLOCK_REALTIME);
            let now_ns = world.clock_reading_ns(id, libc::CLOCK_REALTIME);
            first == 0 || memory.write_timeval(first, now_ns)
        }
        legacy::SYS_time => {
            world.read_clock(id, libc::CLOCK_REALTIME);
            let seconds = world.clock_reading_ns(id, libc::CLOCK_REALTIME) / 1_000_000_000;
            if first == 0 || memory.write(first, &seconds.to_le_bytes()) {
                return SyscallAction::Return(seconds.cast_signed());
            }
            false
        }
        libc::SYS_clock_getres => second == 0 || memory.write_timespec(second, 1),
        libc::SYS_times => {
            let cpu = world.thread_process(id).cpu_ns / TICK_NS;
            let mut tms = [0; 32];
            tms[..8].copy_from_slice(&cpu.to_le_bytes());
            if first == 0 || memory.write(first, &tms) {
                let ticks = world.read_clock(id, libc::CLOCK_BOOTTIME) / TICK_NS;
                return SyscallAction::Return(ticks.cast_signed());
            }
            false
        }
        _ => {
            let cpu_ns = world.thread_process(id).cpu_ns;
            write_rusage(call, second, cpu_ns)
        }
    };
    if written {
        SyscallAction::Return(0)
    } else {
        fail_with(libc::EFAULT)
    }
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
