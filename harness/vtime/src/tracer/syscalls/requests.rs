//! Observes the calls by which a program asks the kernel to kill it or to refuse its forks later.

use std::mem::offset_of;

use syscalls::Sysno;

use super::Syscall;
use crate::tracer::World;

/// The `fcntl` command that chooses the signal for I/O events.
pub(super) const F_SETSIG: i32 = 10;

/// The `libc` crate lacks this number on AArch64.
pub(super) const SYS_SETRLIMIT: i64 = Sysno::setrlimit as i64;

/// Records the failures that the call may cause, so that they are not blamed on the machine.
pub(super) fn observe(world: &mut World, call: &Syscall) {
    let resource = changed_limit(call);
    let limits_time = matches!(resource, Some(libc::RLIMIT_CPU | libc::RLIMIT_RTTIME));

    let requested = &mut world.requested_failures;
    requested.sigkill |= limits_time || chosen_signal(call) == Some(libc::SIGKILL);
    requested.fork |= resource == Some(libc::RLIMIT_NPROC);
}

/// Returns the resource whose limit the call sets.
fn changed_limit(call: &Syscall) -> Option<u32> {
    match call.number {
        SYS_SETRLIMIT => Some(call.args[0] as u32),
        libc::SYS_prlimit64 if call.args[2] != 0 => Some(call.args[1] as u32),
        _ => None,
    }
}

/// Returns the signal that the call makes the kernel send at a later event.
fn chosen_signal(call: &Syscall) -> Option<i32> {
    match call.number {
        libc::SYS_clone => Some(call.int_arg(0) & libc::CSIGNAL),
        libc::SYS_prctl if call.int_arg(0) == libc::PR_SET_PDEATHSIG => Some(call.int_arg(1)),
        libc::SYS_fcntl if call.int_arg(1) == F_SETSIG => Some(call.int_arg(2)),
        libc::SYS_mq_notify if call.args[1] != 0 => {
            let offset = offset_of!(libc::sigevent, sigev_signo) as u64;
            let signal = call.memory.read_u32(call.args[1].wrapping_add(offset));
            // The kernel can read write-only memory, but the tracer cannot.
            Some(signal.map_or(libc::SIGKILL, u32::cast_signed))
        }
        _ => None,
    }
}
