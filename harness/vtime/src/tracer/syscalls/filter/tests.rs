//! Runs the filter in an interpreter.

use super::*;

/// An address outside the clock page.
const PROGRAM_IP: u64 = 0x7fff_f7d0_0000;

/// Interprets a filter as the kernel would, and returns the seccomp action.
fn interpret(code: &[sock_filter], ip: u64, architecture: u32, call: i64, args: [u64; 6]) -> u32 {
    let mut data = vec![call as u32, architecture, ip as u32, (ip >> 32) as u32];
    for arg in args {
        data.extend([arg as u32, (arg >> 32) as u32]);
    }

    let mut pc = 0;
    let mut value = 0;
    loop {
        let sock_filter {
            code: opcode,
            jt,
            jf,
            k,
        } = code[pc];
        let branch = |is_taken| usize::from(if is_taken { jt } else { jf });
        pc += 1;
        match opcode {
            BPF_LOAD => value = data[k as usize / 4],
            BPF_RET => return k,
            BPF_JA => pc += k as usize,
            BPF_JEQ => pc += branch(value == k),
            BPF_JGE => pc += branch(value >= k),
            BPF_JSET => pc += branch(value & k != 0),
            _ => panic!("unexpected BPF opcode"),
        }
    }
}

/// Returns the action for a call on a network of hosts.
fn evaluate(architecture: u32, call: i64, args: [u64; 6]) -> u32 {
    evaluate_at(PROGRAM_IP, architecture, call, args)
}

fn evaluate_at(ip: u64, architecture: u32, call: i64, args: [u64; 6]) -> u32 {
    let features = Features {
        has_hosts: true,
        ..Features::default()
    };
    interpret(&build_program(features), ip, architecture, call, args)
}

fn all_features() -> impl Iterator<Item = Features> {
    (0..16).map(|bits| Features {
        has_hosts: bits & 1 != 0,
        has_disks: bits & 2 != 0,
        explores: bits & 4 != 0,
        is_precise: bits & 8 != 0,
    })
}

/// Returns arguments on both sides of the conditions in the table.
fn sample_args() -> Vec<[u64; 6]> {
    let mut samples = Vec::new();
    for others in [0, 1, 3] {
        for index in 0..6 {
            for value in [0, 1, 2, 6, 7, 0x21, 4095, 4096, 0x8910, 0x9000, 1 << 32] {
                let mut args = [others; 6];
                args[index] = value;
                samples.push(args);
            }
        }
    }
    samples
}

#[test]
fn filter_and_tracer_agree_on_every_condition() {
    let samples = sample_args();
    for features in all_features() {
        let code = build_program(features);
        for number in 0..=MAX_SYSCALLS as i64 {
            let row = table::row(number);
            let conditions = row.trap_conditions(features);

            let mut is_always_trapped = true;
            for args in &samples {
                let expected = conditions
                    .iter()
                    .any(|condition| condition.holds(features, args));
                let actual = interpret(&code, PROGRAM_IP, AUDIT_ARCH, number, *args) == TRAP;
                assert_eq!(actual, expected, "{number} {args:?} {features:?}");
                is_always_trapped &= actual;
            }
            assert!(is_always_trapped || !is_trapped(number, features));
        }
    }
}

#[test]
fn returns_expected_action_per_syscall() {
    let none = [0; 6];
    assert_eq!(evaluate(AUDIT_ARCH, libc::SYS_futex, none), TRAP);
    assert_eq!(evaluate(AUDIT_ARCH, libc::SYS_socket, none), TRAP);
    assert_eq!(evaluate(AUDIT_ARCH, libc::SYS_mmap, none), ALLOW);
    assert_eq!(
        evaluate(AUDIT_ARCH, libc::SYS_clone3, none),
        skip_with(libc::ENOSYS)
    );
    assert_eq!(evaluate(AUDIT_ARCH, libc::SYS_io_uring_setup, none), REFUSE);
    assert_eq!(evaluate(AUDIT_ARCH, libc::SYS_fsync, none), skip_with(0));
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
    const AUDIT_ARCH_I386: u32 = 0x4000_0003;
    assert_eq!(evaluate(AUDIT_ARCH_I386, libc::SYS_read, [0; 6]), KILL);
    assert_eq!(
        evaluate(AUDIT_ARCH, i64::from(X32_SYSCALL_BIT), [0; 6]),
        skip_with(libc::ENOSYS)
    );
}
