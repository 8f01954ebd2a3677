//! x86-64 support.

mod cpuid;
pub(crate) mod exploration;
pub(super) mod instructions;
pub(crate) mod page;
pub(super) mod registers;
pub(crate) mod sites;
pub(crate) mod tracer_traps;

/// `AUDIT_ARCH_X86_64`, which identifies the architecture in seccomp filters.
pub(crate) const AUDIT_ARCH: u32 = 0xc000_003e;
/// The index of the `child_tid` argument of `clone`.
pub(crate) const CHILD_TID_ARG: usize = 3;
/// The encoding of `syscall`.
pub(crate) const SYSCALL_INSTRUCTION: [u8; 2] = [0x0f, 0x05];
/// The alignment of instructions, in bytes.
pub(crate) const CODE_ALIGNMENT: usize = 1;
/// Whether newly written code can run without flushing the instruction cache.
pub(crate) const IS_CODE_COHERENT: bool = true;

/// Numbers of legacy system calls that newer architectures lack.
pub(crate) mod legacy {
    pub(crate) use libc::{
        SYS_access, SYS_alarm, SYS_chmod, SYS_chown, SYS_creat, SYS_epoll_wait, SYS_fork,
        SYS_getpgrp, SYS_inotify_init, SYS_lchown, SYS_link, SYS_lstat, SYS_mkdir, SYS_mknod,
        SYS_open, SYS_pause, SYS_pipe, SYS_poll, SYS_readlink, SYS_rename, SYS_rmdir, SYS_select,
        SYS_signalfd, SYS_stat, SYS_symlink, SYS_time, SYS_unlink, SYS_utime, SYS_utimes,
        SYS_vfork,
    };
}

/// Returns a `/proc/cpuinfo` entry for a fixed, generic x86-64 CPU.
pub(crate) fn cpuinfo(cpu: u32, cpus: u32, mhz: u64) -> String {
    format!(
        "processor\t: {cpu}\nvendor_id\t: GenuineIntel\ncpu family\t: 6\nmodel\t\t: 85\n\
         model name\t: Virtual processor\nstepping\t: 0\nmicrocode\t: 0x1\n\
         cpu MHz\t\t: {mhz}.000\ncache size\t: 1024 KB\nphysical id\t: 0\nsiblings\t: {cpus}\n\
         core id\t\t: {cpu}\ncpu cores\t: {cpus}\napicid\t\t: {cpu}\ninitial apicid\t: {cpu}\n\
         fpu\t\t: yes\nfpu_exception\t: yes\ncpuid level\t: 13\nwp\t\t: yes\n\
         flags\t\t: fpu vme de pse tsc msr pae mce cx8 apic sep mtrr pge mca cmov pat pse36 \
         clflush mmx fxsr sse sse2 ht syscall nx rdtscp lm constant_tsc rep_good nopl cpuid pni \
         pclmulqdq ssse3 cx16 sse4_1 sse4_2 popcnt hypervisor lahf_lm\nbugs\t\t:\n\
         bogomips\t: {}.00\nclflush size\t: 64\ncache_alignment\t: 64\n\
         address sizes\t: 46 bits physical, 48 bits virtual\npower management:\n\n",
        2 * mhz
    )
}

/// The description of the registers for gdb.
pub(crate) type GdbArch = gdbstub_arch::x86::X86_64_SSE;
/// The breakpoint instruction.
pub(crate) const BREAKPOINT: [u8; 1] = [0xcc];
/// The `si_code` of its signal.
pub(crate) const BREAKPOINT_CODE: i32 = libc::SI_KERNEL;
/// The distance from a breakpoint to the instruction pointer of the thread that has hit it.
pub(crate) const BREAKPOINT_PC_OFFSET: u64 = 1;
