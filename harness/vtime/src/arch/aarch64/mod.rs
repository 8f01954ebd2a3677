//! 64-bit ARM. Reads of its counter can be trapped from Linux 6.12 on.

pub(super) mod instructions;
pub(crate) mod page;
pub(super) mod registers;
pub(crate) mod sites;

pub(crate) const AUDIT_ARCH: u32 = 0xc000_00b7;
pub(crate) const CHILD_TID_ARG: usize = 4;
/// `svc #0`.
pub(crate) const SYSCALL: [u8; 4] = 0xd400_0001_u32.to_le_bytes();
pub(crate) const CODE_ALIGNMENT: usize = 4;
pub(crate) const IS_CODE_COHERENT: bool = false;

/// None of them exists. -1 is left out: it is the number of a call that was skipped.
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
}

/// Nothing is needed: a switch between threads that differ in their faults writes one register.
pub(crate) mod faults {
    #[derive(Debug)]
    pub(crate) struct Faults;

    impl Faults {
        pub(crate) fn begin() -> Self {
            Self
        }
    }

    pub(crate) fn renew() {}

    pub(crate) fn allow() {}
}

/// One entry of `/proc/cpuinfo`: what every processor of this family has. Implementer 0 is
/// reserved for software, so that no program tunes itself to a model.
pub(crate) fn cpuinfo(cpu: u32, _cpus: u32, mhz: u64) -> String {
    format!(
        "processor\t: {cpu}\nBogoMIPS\t: {mhz}.00\nFeatures\t: fp asimd\n\
         CPU implementer\t: 0x00\nCPU architecture: 8\nCPU variant\t: 0x0\n\
         CPU part\t: 0x000\nCPU revision\t: 0\n\n"
    )
}
