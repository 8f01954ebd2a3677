//! Virtualizes the host's randomness, CPUs, memory size and name.

use super::{Syscall, SyscallAction, fail_with};
use crate::model::paths::contents::{FREE_BYTES, KERNEL_RELEASE, MEMORY_BYTES};
use crate::tracer::World;

/// The maximum number of bytes that one `getrandom` call returns.
const MAX_RANDOM_BYTES: u64 = 1 << 20;

/// Emulates `getcpu`, which always reports CPU 0 in NUMA node 0.
pub(super) fn getcpu(_world: &mut World, call: &Syscall) -> SyscallAction {
    for &address in &call.args[..2] {
        if address != 0 && !call.memory.write(address, &0u32.to_le_bytes()) {
            return fail_with(libc::EFAULT);
        }
    }
    SyscallAction::Return(0)
}

/// Validates the arguments of `sched_setaffinity`, which has no effect.
pub(super) fn sched_setaffinity(_world: &mut World, call: &Syscall) -> SyscallAction {
    if call.int_arg(0) < 0 {
        fail_with(libc::ESRCH)
    } else if call.memory.read_u64(call.args[2]) == Some(0) {
        fail_with(libc::EINVAL)
    } else {
        SyscallAction::Return(0)
    }
}

/// Emulates `getrandom`.
pub(super) fn getrandom(world: &mut World, call: &Syscall) -> SyscallAction {
    let length = call.args[1].min(MAX_RANDOM_BYTES) as usize;
    let mut bytes = vec![0; length];
    world
        .thread_process_mut(call.thread)
        .entropy
        .fill(&mut bytes);
    if call.memory.write(call.args[0], &bytes) {
        SyscallAction::Return(length as i64)
    } else {
        fail_with(libc::EFAULT)
    }
}

/// Emulates `sysinfo`.
pub(super) fn sysinfo(world: &mut World, call: &Syscall) -> SyscallAction {
    let mut info = [0; 112];
    let uptime = world.clock_reading_ns(call.thread, libc::CLOCK_MONOTONIC) / 1_000_000_000;
    info[..8].copy_from_slice(&uptime.to_le_bytes());
    info[32..40].copy_from_slice(&MEMORY_BYTES.to_le_bytes());
    info[40..48].copy_from_slice(&FREE_BYTES.to_le_bytes());
    info[80..82].copy_from_slice(&100u16.to_le_bytes());
    info[104..108].copy_from_slice(&1u32.to_le_bytes());
    if call.memory.write(call.args[0], &info) {
        SyscallAction::Return(0)
    } else {
        fail_with(libc::EFAULT)
    }
}

/// Emulates `sched_getaffinity` with a mask of the CPUs that are visible to tracees.
pub(super) fn sched_getaffinity(world: &mut World, call: &Syscall) -> SyscallAction {
    let visible = world.settings.visible_cpus.clamp(1, 64);
    let mask = u64::MAX >> (64 - visible);
    if call.int_arg(0) < 0 {
        fail_with(libc::ESRCH)
    } else if call.args[1] < 8 {
        fail_with(libc::EINVAL)
    } else if call.memory.write(call.args[2], &mask.to_le_bytes()) {
        SyscallAction::Return(8)
    } else {
        fail_with(libc::EFAULT)
    }
}

/// Returns the name of the caller's host. Without a network, only `localhost` resolves.
pub(super) fn host_name<'a>(world: &'a World, call: &Syscall) -> &'a str {
    world
        .network
        .host(world.node_index(call.thread))
        .map_or("localhost", |it| &it.name)
}

/// Emulates `uname`.
pub(super) fn uname(world: &mut World, call: &Syscall) -> SyscallAction {
    let fields = [
        "Linux",
        host_name(world, call),
        KERNEL_RELEASE,
        "#1 SMP",
        std::env::consts::ARCH,
        "(none)",
    ];
    match call.memory.write(
        call.args[0],
        fields
            .map(|it| format!("{it:\0<65.64}"))
            .concat()
            .as_bytes(),
    ) {
        true => SyscallAction::Return(0),
        false => fail_with(libc::EFAULT),
    }
}
