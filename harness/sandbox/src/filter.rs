//! Seccomp filters that deny system calls which neither namespaces nor Landlock isolate.

use std::collections::BTreeMap;
use std::fs::Metadata;
use std::io;
use std::os::unix::fs::MetadataExt;

use seccompiler::SeccompCmpOp::{self, Eq, MaskedEq, Ne};
use seccompiler::{
    BackendError, BpfProgram, SeccompAction, SeccompCmpArgLen, SeccompCondition, SeccompFilter,
    SeccompRule, sock_filter,
};
use syscalls::Sysno;

use crate::{Layers, Policy};

/// A system call number and conditions on its arguments, each as
/// `(argument index, comparison, value)`. The call is denied if all conditions hold.
type DenyRule = (i64, Vec<(u8, SeccompCmpOp, i32)>);

/// System calls that fail with `ENOSYS`, as if the kernel did not implement them.
const DENIED_SYSCALLS: [i64; 14] = [
    // Keyrings are shared by all processes of a user.
    libc::SYS_add_key,
    libc::SYS_keyctl,
    libc::SYS_request_key,
    // These pass their requests in memory, which a filter cannot inspect.
    libc::SYS_clone3,
    libc::SYS_io_uring_setup,
    // Access to other processes.
    libc::SYS_pidfd_getfd,
    libc::SYS_process_vm_readv,
    libc::SYS_process_vm_writev,
    // Common vectors for attacks on the kernel.
    libc::SYS_bpf,
    libc::SYS_perf_event_open,
    libc::SYS_setns,
    libc::SYS_syslog,
    libc::SYS_unshare,
    libc::SYS_userfaultfd,
];

/// System calls that are denied when neither an IPC namespace nor a tracer isolates them.
const IPC_SYSCALLS: [i64; 11] = [
    libc::SYS_msgctl,
    libc::SYS_msgget,
    libc::SYS_msgrcv,
    libc::SYS_msgsnd,
    libc::SYS_semctl,
    libc::SYS_semget,
    libc::SYS_semop,
    libc::SYS_semtimedop,
    libc::SYS_shmat,
    libc::SYS_shmctl,
    libc::SYS_shmget,
];

/// The system calls that change the mode of a file, each with the index of that argument. Not every
/// architecture has all of them.
const CHMOD_SYSCALLS: [(&str, u8); 4] = [
    ("chmod", 1),
    ("fchmod", 1),
    ("fchmodat", 2),
    ("fchmodat2", 2),
];

/// Builds the filters, one for each errno that denied system calls return.
pub(crate) fn build_filters(
    policy: &Policy,
    layers: Layers,
) -> Result<Vec<BpfProgram>, BackendError> {
    if !layers.seccomp {
        return Ok(Vec::new());
    }
    let enosys_filter = compile(enosys_rules(policy, layers), libc::ENOSYS)?;
    let mut programs = vec![[&deny_x32_prefix(), &enosys_filter[..]].concat()];
    if policy.has_plain_files {
        programs.push(compile(attribute_rules(policy), libc::EOPNOTSUPP)?);
    }
    let sockets = socket_rules(policy, layers);
    if !sockets.is_empty() {
        programs.push(compile(sockets, libc::EAFNOSUPPORT)?);
    }
    Ok(programs)
}

fn enosys_rules(policy: &Policy, layers: Layers) -> Vec<DenyRule> {
    let with_flag =
        |syscall, index, flag: i32| (syscall, vec![(index, MaskedEq(flag as u64), flag)]);
    let other_requests = policy
        .is_traced
        .then_some((0, Ne, libc::PTRACE_TRACEME as i32));
    let mut rules = vec![
        (libc::SYS_ptrace, other_requests.into_iter().collect()),
        with_flag(libc::SYS_clone, 0, libc::CLONE_NEWUSER),
        // These would let a process evade the tracer.
        with_flag(libc::SYS_clone, 0, libc::CLONE_UNTRACED),
        with_flag(libc::SYS_clone, 0, libc::CLONE_PARENT),
        with_flag(
            libc::SYS_seccomp,
            1,
            libc::SECCOMP_FILTER_FLAG_NEW_LISTENER as i32,
        ),
    ];
    rules.extend(DENIED_SYSCALLS.map(|call| (call, Vec::new())));
    if !layers.namespaces {
        let ipc = IPC_SYSCALLS.into_iter().filter(|_| !policy.is_traced);
        rules.extend(
            ipc.chain([libc::SYS_mq_open, libc::SYS_mq_unlink])
                .map(|call| (call, Vec::new())),
        );
        rules.push((libc::SYS_prlimit64, vec![(0, Ne, 0)]));
    }
    rules
}

/// Denies the setuid and setgid bits, with which any user of the machine could act as the owner.
/// `open` can set them too, but the kernel clears them at the first write to an executable.
///
/// Also denies extended attributes. An ACL could make such a file executable afterwards, and
/// Landlock does not protect the attributes of the user's files.
fn attribute_rules(policy: &Policy) -> Vec<DenyRule> {
    let mut bits = vec![libc::S_ISUID];
    // New directories inherit this bit, and tools such as chmod(1) then have to preserve it.
    let is_inherited = |dir: Metadata| dir.mode() & libc::S_ISGID != 0;
    if !policy.working_dir.metadata().is_ok_and(is_inherited) {
        bits.push(libc::S_ISGID);
    }

    let mut rules = Vec::new();
    for syscall in Sysno::iter().filter(|syscall| syscall.name().contains("xattr")) {
        rules.push((syscall.id().into(), Vec::new()));
    }
    for (name, mode_index) in CHMOD_SYSCALLS {
        let Ok(syscall) = name.parse::<Sysno>() else {
            continue;
        };
        for &bit in &bits {
            let has_bit = (mode_index, MaskedEq(bit.into()), bit.cast_signed());
            rules.push((syscall.id().into(), vec![has_bit]));
        }
    }
    rules
}

fn socket_rules(policy: &Policy, layers: Layers) -> Vec<DenyRule> {
    let mut rules = Vec::new();
    if !policy.is_traced {
        let network = [libc::AF_INET, libc::AF_INET6, libc::AF_NETLINK];
        let families = network
            .into_iter()
            .filter(|_| policy.has_network)
            .chain([libc::AF_UNIX]);
        rules.push((
            libc::SYS_socket,
            families.map(|family| (0, Ne, family)).collect(),
        ));
    }
    if !layers.isolates_named_sockets(policy.has_network) {
        // A tracer builds TCP sockets from Unix sockets, and checks the program's own.
        if !policy.is_traced {
            rules.push((libc::SYS_socket, vec![(0, Eq, libc::AF_UNIX)]));
        }
        // A datagram socket from `socketpair` can still send to any address.
        let kinds = [libc::SOCK_DGRAM, libc::SOCK_RAW];
        rules.extend(kinds.map(|kind| (libc::SYS_socketpair, vec![(1, MaskedEq(0xf), kind)])));
    }
    rules
}

fn compile(deny_rules: Vec<DenyRule>, errno: i32) -> Result<BpfProgram, BackendError> {
    let mut rules = BTreeMap::<i64, Vec<SeccompRule>>::new();
    for (syscall, conditions) in deny_rules {
        let syscall_rules = rules.entry(syscall).or_default();
        if !conditions.is_empty() {
            let condition = |(index, op, value)| {
                SeccompCondition::new(index, SeccompCmpArgLen::Dword, op, value as u64)
            };
            syscall_rules.push(SeccompRule::new(
                conditions
                    .into_iter()
                    .map(condition)
                    .collect::<Result<_, _>>()?,
            )?);
        }
    }
    let deny_action = SeccompAction::Errno(errno.cast_unsigned());
    SeccompFilter::new(
        rules,
        SeccompAction::Allow,
        deny_action,
        std::env::consts::ARCH.try_into()?,
    )?
    .try_into()
}

/// Returns a filter prefix that rejects x32 system calls, which seccompiler does not handle. The
/// prefix is harmless on other architectures, which have no system call numbers this high.
fn deny_x32_prefix() -> [sock_filter; 3] {
    let instructions = [
        (libc::BPF_LD | libc::BPF_ABS, 0, 0),
        (libc::BPF_JMP | libc::BPF_JSET, 1, 0x4000_0000),
        (
            libc::BPF_RET,
            0,
            libc::SECCOMP_RET_ERRNO | libc::ENOSYS as u32,
        ),
    ];
    instructions.map(|(code, jf, k)| sock_filter {
        code: code as u16,
        jt: 0,
        jf,
        k,
    })
}

/// Installs a seccomp filter on the calling thread.
pub(crate) fn apply(filter: &[sock_filter]) -> io::Result<()> {
    seccompiler::apply_filter(filter).map_err(|_| io::Error::last_os_error())
}
