//! Detects the features of a Linux kernel by trying their system calls.

#![expect(unsafe_code, reason = "the probes are raw system calls")]

use std::ptr;

use nix::libc::{self, c_long};
use nix::sys::personality::{self, Persona};
use nix::sys::wait::{WaitStatus, waitpid};
use nix::unistd::{ForkResult, fork, getpid};

use super::{Feature, is_root};

/// The ID of the user `nobody`.
const NOBODY: i32 = 65534;
/// The flag that makes `landlock_create_ruleset` return the version of its ABI.
const LANDLOCK_CREATE_RULESET_VERSION: i32 = 1;

/// Returns whether the host has `feature`.
pub fn has(feature: Feature) -> bool {
    match feature {
        Feature::Ptrace => {
            succeeds_in_child(|| syscall(libc::SYS_ptrace, [libc::PTRACE_TRACEME as _, 0, 0]) == 0)
        }
        Feature::Seccomp => syscall(libc::SYS_prctl, [libc::PR_GET_SECCOMP, 0, 0]) >= 0,
        Feature::AslrControl => {
            succeeds_in_child(|| personality::set(Persona::ADDR_NO_RANDOMIZE).is_ok())
        }
        Feature::TscFaulting => succeeds_in_child(|| {
            syscall(libc::SYS_prctl, [libc::PR_SET_TSC, libc::PR_TSC_SIGSEGV, 0]) == 0
        }),
        Feature::CpuidFaulting => succeeds_in_child(trap_cpuid),
        Feature::PidfdGetfd => succeeds_in_child(copy_own_descriptor),
        Feature::Namespaces => is_linux_at_least(5, 12) && succeeds_in_child(enter_namespaces),
        Feature::UnprivilegedNamespaces => {
            is_linux_at_least(5, 12) && succeeds_in_child(|| drop_root() && enter_namespaces())
        }
        Feature::LandlockForFiles => landlock_abi() >= 3,
        Feature::LandlockForSignals => landlock_abi() >= 6,
        Feature::NamespacedPidMax => is_linux_at_least(6, 14),
    }
}

/// Runs `probe` in a child process, so that it cannot change this one. It must not allocate.
fn succeeds_in_child(probe: fn() -> bool) -> bool {
    // SAFETY: the child makes only system calls, and then exits.
    match unsafe { fork() }.expect("failed to fork") {
        ForkResult::Child => {
            let exit_code = if probe() { 0 } else { 1 };
            // SAFETY: `_exit` is async-signal-safe.
            unsafe { libc::_exit(exit_code) }
        }
        ForkResult::Parent { child } => waitpid(child, None) == Ok(WaitStatus::Exited(child, 0)),
    }
}

/// Makes a system call that does not access memory.
fn syscall(number: c_long, args: [i32; 3]) -> c_long {
    let args = args.map(c_long::from);
    let unused: c_long = 0;
    // SAFETY: none of the calls in this file takes a pointer other than null.
    unsafe { libc::syscall(number, args[0], args[1], args[2], unused, unused) }
}

fn trap_cpuid() -> bool {
    const SYS_ARCH_PRCTL: c_long = 158;
    const ARCH_SET_CPUID: i32 = 0x1012;
    std::env::consts::ARCH == "x86_64" && syscall(SYS_ARCH_PRCTL, [ARCH_SET_CPUID, 0, 0]) == 0
}

fn copy_own_descriptor() -> bool {
    let pidfd = syscall(libc::SYS_pidfd_open, [getpid().as_raw(), 0, 0]) as i32;
    syscall(libc::SYS_pidfd_getfd, [pidfd, pidfd, 0]) >= 0
}

fn drop_root() -> bool {
    !is_root() || syscall(libc::SYS_setuid, [NOBODY, 0, 0]) == 0
}

fn enter_namespaces() -> bool {
    let flags = libc::CLONE_NEWUSER
        | libc::CLONE_NEWNS
        | libc::CLONE_NEWPID
        | libc::CLONE_NEWIPC
        | libc::CLONE_NEWNET;
    // Only the children of this process are in the new PID namespace.
    syscall(libc::SYS_unshare, [flags, 0, 0]) == 0 && succeeds_in_child(mount_proc)
}

fn mount_proc() -> bool {
    let file_system = c"proc".as_ptr();
    let flags = libc::MS_NOSUID | libc::MS_NODEV | libc::MS_NOEXEC;
    // SAFETY: the strings end with NUL, and the options may be null.
    unsafe {
        libc::mount(
            file_system,
            c"/proc".as_ptr(),
            file_system,
            flags,
            ptr::null(),
        ) == 0
    }
}

/// Returns the version of Landlock's ABI, or -1 without Landlock.
fn landlock_abi() -> c_long {
    syscall(
        libc::SYS_landlock_create_ruleset,
        [0, 0, LANDLOCK_CREATE_RULESET_VERSION],
    )
}

fn is_linux_at_least(major: u32, minor: u32) -> bool {
    let release = std::fs::read_to_string("/proc/sys/kernel/osrelease").unwrap_or_default();
    let version: Vec<u32> = release
        .trim()
        .split(['.', '-'])
        .map_while(|part| part.parse().ok())
        .collect();
    version >= vec![major, minor]
}
