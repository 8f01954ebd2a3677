//! The seccomp filter as a BPF program. It is a linear scan: 40 entries cost 20 ns.

use libc::sock_filter;

use super::{Features, LARGE_WRITE_BYTES, TRAPPED, UNSUPPORTED, is_trapped};
use crate::arch::AUDIT_ARCH;
use crate::arch::page::UNTRAPPED_SYSCALLS;
use crate::image::page::UNTRAPPED_SYSCALL_IP;
use crate::tracer::syscalls::fsync;
use crate::tracer::syscalls::requests::F_SETSIG;

// Classic BPF opcodes.
const BPF_LOAD: u16 = 0x20;
const BPF_JEQ: u16 = 0x15;
const BPF_JGE: u16 = 0x35;
const BPF_JSET: u16 = 0x45;
const BPF_RET: u16 = 0x06;

// Field offsets in `struct seccomp_data`.
const NR_OFFSET: u32 = 0;
const ARCH_OFFSET: u32 = 4;
const IP_LOW_OFFSET: u32 = 8;
const IP_HIGH_OFFSET: u32 = 12;
const ARG0_OFFSET: u32 = 16;
const ARG1_OFFSET: u32 = 24;
const ARG2_OFFSET: u32 = 32;
const ARG3_OFFSET: u32 = 40;
const ARG5_OFFSET: u32 = 56;

/// An upper bound for the numbers of system calls.
const MAX_SYSCALLS: i64 = 512;
/// System call numbers at or above this value are invalid or belong to the x32 ABI.
const X32_SYSCALL_BIT: u32 = 0x4000_0000;

const ALLOW: u32 = libc::SECCOMP_RET_ALLOW;
const TRAP: u32 = libc::SECCOMP_RET_TRACE;
const FAIL_ENOSYS: u32 = libc::SECCOMP_RET_ERRNO | libc::ENOSYS as u32;
const FAIL_EINVAL: u32 = libc::SECCOMP_RET_ERRNO | libc::EINVAL as u32;
/// Skips the system call and returns 0.
const SKIP: u32 = libc::SECCOMP_RET_ERRNO;
const KILL: u32 = libc::SECCOMP_RET_KILL_PROCESS;

/// The actions for commands of `fcntl`.
const FCNTL_ACTIONS: &[(i32, u32)] = &[
    (libc::F_SETLKW, TRAP),
    (libc::F_OFD_SETLKW, TRAP),
    (F_SETSIG, TRAP),
    // A lease would block the tracer when it opens the file.
    (libc::F_SETLEASE, FAIL_EINVAL),
];

/// The actions for operations of `prctl`.
const PRCTL_ACTIONS: &[(i32, u32)] = &[
    (libc::PR_SET_PDEATHSIG, TRAP),
    // These two intercept system calls before the tracer sees them.
    (libc::PR_SET_SECCOMP, FAIL_EINVAL),
    (PR_SET_SYSCALL_USER_DISPATCH, FAIL_EINVAL),
    // An unprivileged tracer cannot inspect a process that is not dumpable.
    (libc::PR_SET_DUMPABLE, SKIP),
];
const PR_SET_SYSCALL_USER_DISPATCH: i32 = 59;

/// The actions for flags of `close_range`.
const CLOSE_RANGE_ACTIONS: &[(i32, u32)] = &[
    (libc::CLOSE_RANGE_UNSHARE as i32, TRAP),
    (
        (libc::CLOSE_RANGE_UNSHARE | libc::CLOSE_RANGE_CLOEXEC) as i32,
        TRAP,
    ),
];

/// Builds the BPF program that all nodes use.
pub(crate) fn build_program(features: Features) -> Vec<sock_filter> {
    let mut code = vec![
        stmt(BPF_LOAD, ARCH_OFFSET),
        jump(BPF_JEQ, AUDIT_ARCH, 1, 0),
        stmt(BPF_RET, KILL),
        stmt(BPF_LOAD, NR_OFFSET),
        jump(BPF_JGE, X32_SYSCALL_BIT, 0, 1),
        stmt(BPF_RET, FAIL_ENOSYS),
    ];
    code.extend(allow_page_syscalls());
    code.extend(trap_file_mappings());
    code.extend(trap_new_signal_actions());
    let others = Vec::from_iter(
        (0..MAX_SYSCALLS).filter(|it| is_trapped(*it, features) && !TRAPPED.contains(it)),
    );
    for (calls, action) in [
        (TRAPPED, TRAP),
        (&others, TRAP),
        (UNSUPPORTED, FAIL_ENOSYS),
        (fsync::SYSCALLS, SKIP),
    ] {
        // Legacy system calls that this architecture lacks have negative numbers.
        for &call in calls.iter().filter(|call| **call >= 0) {
            code.push(jump(BPF_JEQ, call as u32, 0, 1));
            code.push(stmt(BPF_RET, action));
        }
    }
    // Trap `sendto` with an address.
    code.extend([
        jump(BPF_JEQ, libc::SYS_sendto as u32, 0, 4),
        stmt(BPF_LOAD, ARG5_OFFSET),
        jump(BPF_JEQ, 0, 1, 0),
        stmt(BPF_RET, TRAP),
        stmt(BPF_LOAD, NR_OFFSET),
    ]);
    code.extend(match_argument(libc::SYS_fcntl, ARG1_OFFSET, FCNTL_ACTIONS));
    code.extend(match_argument(libc::SYS_prctl, ARG0_OFFSET, PRCTL_ACTIONS));
    code.extend(match_argument(
        libc::SYS_close_range,
        ARG2_OFFSET,
        CLOSE_RANGE_ACTIONS,
    ));
    // Trap the `ioctl` requests that would describe the interfaces of the real machine.
    code.extend([
        jump(BPF_JEQ, libc::SYS_ioctl as u32, 0, 5),
        stmt(BPF_LOAD, ARG1_OFFSET),
        jump(BPF_JGE, libc::SIOCGIFNAME as u32, 0, 2),
        jump(BPF_JGE, libc::SIOCSIFTXQLEN as u32, 1, 0),
        stmt(BPF_RET, TRAP),
        stmt(BPF_RET, ALLOW),
    ]);
    code.extend(filter_socket_options());
    if features.explores {
        code.extend(trap_writes_except_logs(features.has_hosts));
    }
    code.extend([
        jump(BPF_JEQ, libc::SYS_sendto as u32, 1, 0),
        jump(BPF_JEQ, libc::SYS_write as u32, 0, 3),
        stmt(BPF_LOAD, ARG2_OFFSET),
        jump(BPF_JGE, LARGE_WRITE_BYTES, 0, 1),
        stmt(BPF_RET, TRAP),
        stmt(BPF_RET, ALLOW),
    ]);
    code
}

/// Returns the BPF instructions that choose the action for `call` by the argument at `offset`.
/// They allow the values that `actions` does not list.
fn match_argument(call: i64, offset: u32, actions: &[(i32, u32)]) -> Vec<sock_filter> {
    let length = 2 * actions.len() as u8 + 2;
    let mut code = vec![
        jump(BPF_JEQ, call as u32, 0, length),
        stmt(BPF_LOAD, offset),
    ];
    for &(value, action) in actions {
        code.extend([jump(BPF_JEQ, value as u32, 0, 1), stmt(BPF_RET, action)]);
    }
    code.push(stmt(BPF_RET, ALLOW));
    code
}

/// Returns the BPF instructions that allow the system calls made by the clock page's code. A
/// program can jump there with any system call number, so they check the number as well as the
/// instruction pointer.
fn allow_page_syscalls() -> Vec<sock_filter> {
    let length = 2 * UNTRAPPED_SYSCALLS.len() as u8;
    let mut code = vec![
        stmt(BPF_LOAD, IP_LOW_OFFSET),
        jump(BPF_JEQ, UNTRAPPED_SYSCALL_IP as u32, 0, length + 3),
        stmt(BPF_LOAD, IP_HIGH_OFFSET),
        jump(BPF_JEQ, (UNTRAPPED_SYSCALL_IP >> 32) as u32, 0, length + 1),
        stmt(BPF_LOAD, NR_OFFSET),
    ];
    for &call in UNTRAPPED_SYSCALLS {
        code.extend([jump(BPF_JEQ, call as u32, 0, 1), stmt(BPF_RET, ALLOW)]);
    }
    code.push(stmt(BPF_LOAD, NR_OFFSET));
    code
}

/// Returns the BPF instructions that trap `setsockopt`. They skip the most frequent option,
/// `TCP_NODELAY`, which is always on.
fn filter_socket_options() -> [sock_filter; 7] {
    [
        jump(BPF_JEQ, libc::SYS_setsockopt as u32, 0, 6),
        stmt(BPF_LOAD, ARG1_OFFSET),
        jump(BPF_JEQ, libc::IPPROTO_TCP as u32, 0, 3),
        stmt(BPF_LOAD, ARG2_OFFSET),
        jump(BPF_JEQ, libc::TCP_NODELAY as u32, 0, 1),
        stmt(BPF_RET, SKIP),
        stmt(BPF_RET, TRAP),
    ]
}

/// Returns the BPF instructions that trap `write`, except on stderr and on the stdout of a host.
fn trap_writes_except_logs(has_hosts: bool) -> [sock_filter; 6] {
    [
        jump(BPF_JEQ, libc::SYS_write as u32, 0, 5),
        stmt(BPF_LOAD, ARG0_OFFSET),
        jump(BPF_JEQ, 2, 2, 0),
        jump(BPF_JEQ, 1, has_hosts.into(), 0),
        stmt(BPF_RET, TRAP),
        stmt(BPF_LOAD, NR_OFFSET),
    ]
}

/// Returns the BPF instructions that trap `mmap` for writable shared mappings of files.
fn trap_file_mappings() -> [sock_filter; 8] {
    [
        jump(BPF_JEQ, libc::SYS_mmap as u32, 0, 7),
        stmt(BPF_LOAD, ARG2_OFFSET),
        jump(BPF_JSET, libc::PROT_WRITE as u32, 0, 4),
        stmt(BPF_LOAD, ARG3_OFFSET),
        jump(BPF_JSET, libc::MAP_ANONYMOUS as u32, 2, 0),
        jump(BPF_JSET, libc::MAP_SHARED as u32, 0, 1),
        stmt(BPF_RET, TRAP),
        stmt(BPF_RET, ALLOW),
    ]
}

/// Returns the BPF instructions that trap `rt_sigaction`, unless it only queries an action.
/// Runtimes query all 64 when they start.
fn trap_new_signal_actions() -> [sock_filter; 7] {
    [
        jump(BPF_JEQ, libc::SYS_rt_sigaction as u32, 0, 6),
        stmt(BPF_LOAD, ARG1_OFFSET),
        jump(BPF_JEQ, 0, 0, 2),
        stmt(BPF_LOAD, ARG1_OFFSET + 4),
        jump(BPF_JEQ, 0, 1, 0),
        stmt(BPF_RET, TRAP),
        stmt(BPF_RET, ALLOW),
    ]
}

fn stmt(code: u16, k: u32) -> sock_filter {
    jump(code, k, 0, 0)
}

fn jump(code: u16, k: u32, jt: u8, jf: u8) -> sock_filter {
    sock_filter { code, jt, jf, k }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Interprets the filter as the kernel would, and returns the seccomp action.
    fn evaluate(architecture: u32, call: i64, args: [u64; 6]) -> u32 {
        evaluate_at(0x7fff_f7d0_0000, architecture, call, args)
    }

    fn evaluate_at(ip: u64, architecture: u32, call: i64, args: [u64; 6]) -> u32 {
        let mut data = [0u8; 64];
        data[8..16].copy_from_slice(&ip.to_le_bytes());
        data[0..4].copy_from_slice(&(call as u32).to_le_bytes());
        data[4..8].copy_from_slice(&architecture.to_le_bytes());
        for (i, arg) in args.iter().enumerate() {
            data[16 + 8 * i..24 + 8 * i].copy_from_slice(&arg.to_le_bytes());
        }
        let (code, mut pc, mut value) = (
            build_program(Features {
                has_hosts: true,
                ..Features::default()
            }),
            0,
            0u32,
        );
        loop {
            let sock_filter {
                code: op,
                jt,
                jf,
                k,
            } = code[pc];
            pc += 1;
            let is_taken = match op {
                BPF_LOAD => {
                    let k = k as usize;
                    value = u32::from_le_bytes(data[k..k + 4].try_into().expect("four bytes"));
                    continue;
                }
                BPF_RET => return k,
                BPF_JEQ => value == k,
                BPF_JGE => value >= k,
                BPF_JSET => value & k != 0,
                _ => panic!("unexpected BPF opcode"),
            };
            pc += usize::from(if is_taken { jt } else { jf });
        }
    }

    #[test]
    fn returns_expected_action_per_syscall() {
        let none = [0; 6];
        assert_eq!(evaluate(AUDIT_ARCH, libc::SYS_futex, none), TRAP);
        assert_eq!(evaluate(AUDIT_ARCH, libc::SYS_socket, none), TRAP);
        assert_eq!(evaluate(AUDIT_ARCH, libc::SYS_mmap, none), ALLOW);
        assert_eq!(evaluate(AUDIT_ARCH, libc::SYS_clone3, none), FAIL_ENOSYS);
        assert_eq!(evaluate(AUDIT_ARCH, libc::SYS_fsync, none), SKIP);
    }

    #[test]
    fn allows_page_syscalls_only_from_exempt_address() {
        let exempt = UNTRAPPED_SYSCALL_IP;
        let evaluate = |ip, call| evaluate_at(ip, AUDIT_ARCH, call, [0; 6]);
        for call in [libc::SYS_epoll_pwait, libc::SYS_pselect6, libc::SYS_read] {
            assert_eq!(evaluate(exempt, call), ALLOW);
            assert_eq!(evaluate(exempt + 2, call), TRAP);
            assert_eq!(evaluate(exempt | 1 << 32, call), TRAP);
        }
        for call in (0..500).filter(|call| !UNTRAPPED_SYSCALLS.contains(call)) {
            assert_eq!(evaluate(exempt, call), evaluate(exempt + 2, call), "{call}");
        }
    }

    #[test]
    fn traps_only_large_writes() {
        let write = |fd, bytes| evaluate(AUDIT_ARCH, libc::SYS_write, [fd, 0, bytes, 0, 0, 0]);
        assert_eq!(write(5, 8), ALLOW);
        assert_eq!(write(1, 4095), ALLOW);
        assert_eq!(write(5, 4096), TRAP);
        assert_eq!(write(1, 1 << 20), TRAP);
    }

    #[test]
    fn traps_only_blocking_fcntl_locks() {
        let fcntl =
            |command: i32| evaluate(AUDIT_ARCH, libc::SYS_fcntl, [3, command as u64, 0, 0, 0, 0]);
        assert_eq!(fcntl(libc::F_SETLKW), TRAP);
        assert_eq!(fcntl(libc::F_OFD_SETLKW), TRAP);
        assert_eq!(fcntl(libc::F_SETLK), ALLOW);
        assert_eq!(fcntl(libc::F_GETFL), ALLOW);
    }

    #[test]
    fn rejects_foreign_abis() {
        assert_eq!(evaluate(0x4000_0003, libc::SYS_read, [0; 6]), KILL);
        assert_eq!(
            evaluate(AUDIT_ARCH, i64::from(X32_SYSCALL_BIT), [0; 6]),
            FAIL_ENOSYS
        );
    }
}
