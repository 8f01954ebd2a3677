//! Virtualizes the host's randomness, CPUs, memory size and name.

use std::mem::offset_of;

use nix::unistd::{SysconfVar, sysconf};

use super::{Syscall, SyscallAction, fail_with, succeed_if};
use crate::model::paths::contents::{FREE_BYTES, KERNEL_RELEASE, MEMORY_BYTES};
use crate::tracer::World;
use crate::tracer::fields::{write_i16, write_u32, write_u64};

/// The maximum number of bytes that one `getrandom` call returns.
const MAX_RANDOM_BYTES: u64 = 1 << 20;

/// Emulates `getcpu`, which always reports CPU 0 in NUMA node 0.
pub(super) fn getcpu(_world: &mut World, call: &Syscall) -> SyscallAction {
    let [cpu, numa_node, ..] = call.args;
    for address in [cpu, numa_node] {
        if address != 0 && !call.memory.write(address, &0u32.to_le_bytes()) {
            return fail_with(libc::EFAULT);
        }
    }
    SyscallAction::Return(0)
}

/// Validates the arguments of `sched_setaffinity`, which has no effect.
pub(super) fn sched_setaffinity(_world: &mut World, call: &Syscall) -> SyscallAction {
    let pid = call.int_arg(0);
    let mask_address = call.args[2];
    if pid < 0 {
        fail_with(libc::ESRCH)
    } else if call.memory.read_u64(mask_address) == Some(0) {
        fail_with(libc::EINVAL)
    } else {
        SyscallAction::Return(0)
    }
}

/// Emulates `getrandom`.
pub(super) fn getrandom(world: &mut World, call: &Syscall) -> SyscallAction {
    let [buffer, capacity, ..] = call.args;
    let length = capacity.min(MAX_RANDOM_BYTES) as usize;
    let mut bytes = vec![0; length];
    let entropy = &mut world.thread_process_mut(call.thread).entropy;
    entropy.fill(&mut bytes);

    if call.memory.write(buffer, &bytes) {
        SyscallAction::Return(length as i64)
    } else {
        fail_with(libc::EFAULT)
    }
}

/// Emulates `sysinfo`.
pub(super) fn sysinfo(world: &mut World, call: &Syscall) -> SyscallAction {
    const SYSINFO_BYTES: usize = 112;
    const PROCESS_COUNT: i16 = 100;

    let address = call.args[0];
    let uptime = world.clock_reading_ns(call.thread, libc::CLOCK_MONOTONIC) / 1_000_000_000;

    let mut info = [0; SYSINFO_BYTES];
    write_u64(&mut info, offset_of!(libc::sysinfo, uptime), uptime);
    write_u64(&mut info, offset_of!(libc::sysinfo, totalram), MEMORY_BYTES);
    write_u64(&mut info, offset_of!(libc::sysinfo, freeram), FREE_BYTES);
    write_i16(&mut info, offset_of!(libc::sysinfo, procs), PROCESS_COUNT);
    write_u32(&mut info, offset_of!(libc::sysinfo, mem_unit), 1);
    succeed_if(call.memory.write(address, &info))
}

/// Emulates `sched_getaffinity` with a mask of the CPUs that are visible to tracees.
pub(super) fn sched_getaffinity(world: &mut World, call: &Syscall) -> SyscallAction {
    let visible = world.settings.visible_cpus.clamp(1, 64);
    let mask = (u64::MAX >> (64 - visible)).to_le_bytes();

    let pid = call.int_arg(0);
    let [_, capacity, mask_address, ..] = call.args;
    if pid < 0 {
        fail_with(libc::ESRCH)
    } else if capacity < mask.len() as u64 {
        fail_with(libc::EINVAL)
    } else if call.memory.write(mask_address, &mask) {
        SyscallAction::Return(mask.len() as i64)
    } else {
        fail_with(libc::EFAULT)
    }
}

/// Returns the name of the caller's host. Without a network, only `localhost` resolves.
pub(super) fn host_name<'a>(world: &'a World, call: &Syscall) -> &'a str {
    world
        .network
        .host(world.node_index(call.thread))
        .map_or("localhost", |host| &host.name)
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

    // Each field of `struct utsname` has up to 64 characters, and is padded to 65 with NULs.
    let utsname = fields.map(|field| format!("{field:\0<65.64}")).concat();
    let address = call.args[0];
    succeed_if(call.memory.write(address, utsname.as_bytes()))
}

/// Handles `mincore`. Every mapped page is reported as resident.
pub(super) fn mincore(world: &mut World, call: &Syscall) -> SyscallAction {
    const MAX_PAGES: u64 = 1 << 24;

    let [_, length, vector, ..] = call.args;
    let page_bytes = sysconf(SysconfVar::PAGE_SIZE)
        .ok()
        .flatten()
        .unwrap_or(4096);
    let pages = length.div_ceil(page_bytes.cast_unsigned());
    if pages > MAX_PAGES {
        return fail_with(libc::ENOMEM);
    }
    match world.inject(call.thread, call.number, call.args) {
        Some(error @ ..0) => SyscallAction::Return(error),
        _ => succeed_if(call.memory.write(vector, &vec![1; pages as usize])),
    }
}

/// Emulates `capget`. No process has capabilities.
pub(super) fn capget(_world: &mut World, call: &Syscall) -> SyscallAction {
    const VERSIONS: [u32; 3] = [0x1998_0330, 0x2007_1026, 0x2008_0522];
    const SETS_BYTES: usize = 12;

    let [header, data, ..] = call.args;
    match call.memory.read_u32(header) {
        Some(version) if data != 0 && VERSIONS.contains(&version) => {
            let count = if version == VERSIONS[0] { 1 } else { 2 };
            succeed_if(call.memory.write(data, &vec![0; count * SETS_BYTES]))
        }
        // The kernel only reports its own version.
        _ => SyscallAction::PassThrough,
    }
}

/// Emulates `adjtimex` and `clock_adjtime`. The clock is synchronized, and cannot be adjusted.
pub(super) fn adjtimex(world: &mut World, call: &Syscall) -> SyscallAction {
    let address = if call.number == libc::SYS_adjtimex {
        call.args[0]
    } else {
        call.args[1]
    };
    match call.memory.read_u32(address) {
        Some(0 | libc::ADJ_OFFSET_SS_READ) => {}
        Some(_) => return fail_with(libc::EPERM),
        None => return fail_with(libc::EFAULT),
    }

    world.read_clock(call.thread, libc::CLOCK_REALTIME);
    let now_ns = world.clock_reading_ns(call.thread, libc::CLOCK_REALTIME);
    call.memory.write(address, &[0; size_of::<libc::timex>()]);
    succeed_if(
        call.memory
            .write_timeval(address + offset_of!(libc::timex, time) as u64, now_ns),
    )
}
