//! AArch64 support. Trapping counter reads requires Linux 6.12 or later.

pub(super) mod instructions;
pub(crate) mod page;
pub(super) mod registers;
pub(crate) mod sites;

/// `AUDIT_ARCH_AARCH64`, which identifies the architecture in seccomp filters.
pub(crate) const AUDIT_ARCH: u32 = 0xc000_00b7;
/// The index of the `child_tid` argument of `clone`.
pub(crate) const CHILD_TID_ARG: usize = 4;
/// The encoding of `svc #0`.
pub(crate) const SYSCALL_INSTRUCTION: [u8; 4] = 0xd400_0001_u32.to_le_bytes();
/// The alignment of instructions, in bytes.
pub(crate) const CODE_ALIGNMENT: usize = 4;
/// Whether newly written code can run without flushing the instruction cache.
pub(crate) const IS_CODE_COHERENT: bool = false;

/// Placeholder numbers for system calls that AArch64 lacks. -1 is reserved for skipped calls.
#[expect(non_upper_case_globals, reason = "the names are libc's")]
pub(crate) mod legacy {
    pub(crate) const SYS_access: i64 = -2;
    pub(crate) const SYS_alarm: i64 = -3;
    pub(crate) const SYS_epoll_wait: i64 = -4;
    pub(crate) const SYS_getpgrp: i64 = -5;
    pub(crate) const SYS_link: i64 = -6;
    pub(crate) const SYS_lstat: i64 = -7;
    pub(crate) const SYS_open: i64 = -8;
    pub(crate) const SYS_pause: i64 = -9;
    pub(crate) const SYS_poll: i64 = -10;
    pub(crate) const SYS_readlink: i64 = -11;
    pub(crate) const SYS_rename: i64 = -12;
    pub(crate) const SYS_select: i64 = -13;
    pub(crate) const SYS_signalfd: i64 = -14;
    pub(crate) const SYS_stat: i64 = -15;
    pub(crate) const SYS_time: i64 = -16;
    pub(crate) const SYS_unlink: i64 = -17;
    pub(crate) const SYS_creat: i64 = -30;
    pub(crate) const SYS_mkdir: i64 = -31;
    pub(crate) const SYS_rmdir: i64 = -32;
    pub(crate) const SYS_symlink: i64 = -33;
    pub(crate) const SYS_chmod: i64 = -34;
    pub(crate) const SYS_chown: i64 = -35;
    pub(crate) const SYS_lchown: i64 = -36;
    pub(crate) const SYS_mknod: i64 = -37;
    pub(crate) const SYS_utime: i64 = -38;
    pub(crate) const SYS_utimes: i64 = -39;
    pub(crate) const SYS_fork: i64 = -40;
    pub(crate) const SYS_vfork: i64 = -41;
    pub(crate) const SYS_pipe: i64 = -42;
    pub(crate) const SYS_inotify_init: i64 = -43;
}

/// Exploration does not instrument machine code on AArch64.
pub(crate) mod exploration {
    use crate::arch::{Operation, Registers};
    use crate::memory::TraceeMemory;

    pub(crate) const IS_SUPPORTED: bool = false;

    pub(crate) fn find_operations(_code: &[u8], _address: u64) -> Vec<(u64, Operation)> {
        Vec::new()
    }

    pub(crate) fn find_atomic_counter(_code: &[u8], _address: u64) -> Option<u64> {
        None
    }

    pub(crate) fn plt_slot(_code: &[u8], _address: u64) -> Option<u64> {
        None
    }

    pub(crate) fn goroutine(_registers: &Registers) -> u64 {
        0
    }

    pub(crate) fn push_call(_registers: &mut Registers, _function: u64, _memory: TraceeMemory) {}
}

/// No-op on AArch64, where switching between threads with different trap settings costs only one
/// register write.
pub(crate) mod tracer_traps {
    /// A guard that has no effect on this architecture.
    #[derive(Debug)]
    pub(crate) struct TrapGuard;

    impl TrapGuard {
        pub(crate) fn new() -> Self {
            Self
        }
    }

    pub(crate) fn enable() {}

    pub(crate) fn disable() {}
}

/// Returns a `/proc/cpuinfo` entry with only baseline features. Implementer 0 is reserved for
/// software use, so programs do not tune themselves to a CPU model.
pub(crate) fn cpuinfo(cpu: u32, _cpus: u32, mhz: u64) -> String {
    format!(
        "processor\t: {cpu}\nBogoMIPS\t: {mhz}.00\nFeatures\t: fp asimd\n\
         CPU implementer\t: 0x00\nCPU architecture: 8\nCPU variant\t: 0x0\n\
         CPU part\t: 0x000\nCPU revision\t: 0\n\n"
    )
}

/// The description of the registers for gdb.
pub(crate) type GdbArch = gdbstub_arch::aarch64::AArch64;
/// The breakpoint instruction.
pub(crate) const BREAKPOINT: [u8; 4] = [0, 0, 0x20, 0xd4];
/// The `si_code` of its signal.
pub(crate) const BREAKPOINT_CODE: i32 = libc::TRAP_BRKPT;
/// The distance from a breakpoint to the instruction pointer of the thread that has hit it.
pub(crate) const BREAKPOINT_PC_OFFSET: u64 = 0;
