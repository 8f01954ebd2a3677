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

/// The bit that marks the system call numbers of the x32 ABI.
const X32_SYSCALL_BIT: u32 = 0x4000_0000;
/// The bits of a socket's `type` argument that are not flags.
const SOCK_TYPE_MASK: u64 = 0xf;
/// `FS_IOC_SETFLAGS`, `FS_IOC_FSSETXATTR` and `FIDEDUPERANGE`.
const FILE_CHANGING_IOCTLS: [u32; 3] = [0x4008_6602, 0x401c_5820, 0xc018_9436];

/// A system call that is denied if all conditions hold.
struct DenyRule {
    syscall: i64,
    conditions: Vec<Condition>,
}

/// A comparison of the low 32 bits of an argument with a value.
struct Condition {
    arg_index: u8,
    comparison: SeccompCmpOp,
    value: i32,
}

impl DenyRule {
    /// Denies every use of `syscall`.
    fn new(syscall: i64) -> Self {
        Self {
            syscall,
            conditions: Vec::new(),
        }
    }

    /// Restricts the rule to the calls whose argument satisfies a comparison.
    fn if_arg(mut self, arg_index: u8, comparison: SeccompCmpOp, value: i32) -> Self {
        self.conditions.push(Condition {
            arg_index,
            comparison,
            value,
        });
        self
    }

    /// Restricts the rule to the calls whose argument contains `flag`.
    fn if_flag(self, arg_index: u8, flag: i32) -> Self {
        self.if_arg(arg_index, MaskedEq(flag as u64), flag)
    }
}

impl Condition {
    fn compile(self) -> Result<SeccompCondition, BackendError> {
        SeccompCondition::new(
            self.arg_index,
            SeccompCmpArgLen::Dword,
            self.comparison,
            self.value as u64,
        )
    }
}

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

    // A tracer refuses these itself, and reports that.
    if !policy.is_traced {
        programs.push(compile(shared_file_rules(), libc::EINVAL)?);
    }

    let sockets = socket_rules(policy, layers);
    if !sockets.is_empty() {
        programs.push(compile(sockets, libc::EAFNOSUPPORT)?);
    }
    Ok(programs)
}

fn enosys_rules(policy: &Policy, layers: Layers) -> Vec<DenyRule> {
    let mut ptrace = DenyRule::new(libc::SYS_ptrace);
    if policy.is_traced {
        ptrace = ptrace.if_arg(0, Ne, libc::PTRACE_TRACEME as i32);
    }

    let mut rules = vec![
        ptrace,
        DenyRule::new(libc::SYS_clone).if_flag(0, libc::CLONE_NEWUSER),
        // These would let a process evade the tracer.
        DenyRule::new(libc::SYS_clone).if_flag(0, libc::CLONE_UNTRACED),
        DenyRule::new(libc::SYS_clone).if_flag(0, libc::CLONE_PARENT),
        DenyRule::new(libc::SYS_seccomp).if_flag(1, libc::SECCOMP_FILTER_FLAG_NEW_LISTENER as i32),
    ];
    rules.extend(DENIED_SYSCALLS.map(DenyRule::new));

    if !layers.namespaces {
        if !policy.is_traced {
            rules.extend(IPC_SYSCALLS.map(DenyRule::new));
        }
        // Landlock does not keep a watch from reporting the names in a hidden directory.
        if !policy.is_traced && policy.host_user.is_some() {
            rules.push(DenyRule::new(libc::SYS_inotify_add_watch));
        }
        rules.push(DenyRule::new(libc::SYS_mq_open));
        rules.push(DenyRule::new(libc::SYS_mq_unlink));
        // A process may access only its own limits, which have the PID 0.
        rules.push(DenyRule::new(libc::SYS_prlimit64).if_arg(0, Ne, 0));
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
        rules.push(DenyRule::new(syscall.id().into()));
    }

    for (name, mode_index) in CHMOD_SYSCALLS {
        let Ok(syscall) = name.parse::<Sysno>() else {
            continue;
        };
        for &bit in &bits {
            rules.push(DenyRule::new(syscall.id().into()).if_flag(mode_index, bit.cast_signed()));
        }
    }
    rules
}

/// Denies the requests that need only a descriptor for reading, but affect other users of the file.
/// A lease, for example, blocks their `open`.
fn shared_file_rules() -> Vec<DenyRule> {
    let mut rules = vec![DenyRule::new(libc::SYS_fanotify_init)];
    for command in [libc::F_SETLEASE, libc::F_NOTIFY] {
        rules.push(DenyRule::new(libc::SYS_fcntl).if_arg(1, Eq, command));
    }
    for request in FILE_CHANGING_IOCTLS {
        rules.push(DenyRule::new(libc::SYS_ioctl).if_arg(1, Eq, request.cast_signed()));
    }
    rules
}

fn socket_rules(policy: &Policy, layers: Layers) -> Vec<DenyRule> {
    let mut rules = Vec::new();
    if !policy.is_traced {
        let mut other_families = DenyRule::new(libc::SYS_socket);
        if policy.has_network {
            for family in [libc::AF_INET, libc::AF_INET6, libc::AF_NETLINK] {
                other_families = other_families.if_arg(0, Ne, family);
            }
        }
        rules.push(other_families.if_arg(0, Ne, libc::AF_UNIX));
    }

    if !layers.isolates_named_sockets(policy.has_network) {
        // A tracer builds TCP sockets from Unix sockets, and checks the program's own.
        if !policy.is_traced {
            rules.push(DenyRule::new(libc::SYS_socket).if_arg(0, Eq, libc::AF_UNIX));
        }
        // A datagram socket from `socketpair` can still send to any address.
        for kind in [libc::SOCK_DGRAM, libc::SOCK_RAW] {
            rules.push(DenyRule::new(libc::SYS_socketpair).if_arg(
                1,
                MaskedEq(SOCK_TYPE_MASK),
                kind,
            ));
        }
    }
    rules
}

fn compile(deny_rules: Vec<DenyRule>, errno: i32) -> Result<BpfProgram, BackendError> {
    let mut rules = BTreeMap::<i64, Vec<SeccompRule>>::new();
    for rule in deny_rules {
        // An entry without rules matches every use of its system call.
        let syscall_rules = rules.entry(rule.syscall).or_default();
        if !rule.conditions.is_empty() {
            let conditions = rule
                .conditions
                .into_iter()
                .map(Condition::compile)
                .collect::<Result<_, _>>()?;
            syscall_rules.push(SeccompRule::new(conditions)?);
        }
    }

    let deny_action = SeccompAction::Errno(errno.cast_unsigned());
    let architecture = std::env::consts::ARCH.try_into()?;
    SeccompFilter::new(rules, SeccompAction::Allow, deny_action, architecture)?.try_into()
}

/// Returns a filter prefix that rejects x32 system calls, which seccompiler does not handle. The
/// prefix is harmless on other architectures, which have no system call numbers this high.
fn deny_x32_prefix() -> [sock_filter; 3] {
    let load_number = sock_filter {
        code: (libc::BPF_LD | libc::BPF_ABS) as u16,
        jt: 0,
        jf: 0,
        k: 0,
    };
    let skip_unless_x32 = sock_filter {
        code: (libc::BPF_JMP | libc::BPF_JSET) as u16,
        jt: 0,
        jf: 1,
        k: X32_SYSCALL_BIT,
    };
    let deny = sock_filter {
        code: libc::BPF_RET as u16,
        jt: 0,
        jf: 0,
        k: libc::SECCOMP_RET_ERRNO | libc::ENOSYS as u32,
    };
    [load_number, skip_unless_x32, deny]
}

/// Returns a filter that notifies its listener of `syscalls`, and allows all others.
pub(crate) fn notify_filter(syscalls: impl Iterator<Item = Sysno>) -> Vec<libc::sock_filter> {
    let instruction = |code: u32, jf, k| libc::sock_filter {
        code: code as u16,
        jt: 0,
        jf,
        k,
    };

    let mut filter = vec![instruction(libc::BPF_LD | libc::BPF_ABS, 0, 0)];
    for syscall in syscalls {
        let number = syscall.id().cast_unsigned();
        filter.push(instruction(libc::BPF_JMP | libc::BPF_JEQ, 1, number));
        filter.push(instruction(libc::BPF_RET, 0, libc::SECCOMP_RET_USER_NOTIF));
    }
    filter.push(instruction(libc::BPF_RET, 0, libc::SECCOMP_RET_ALLOW));
    filter
}

/// Installs a seccomp filter on the calling thread.
pub(crate) fn apply(filter: &[sock_filter]) -> io::Result<()> {
    seccompiler::apply_filter(filter).map_err(|_| io::Error::last_os_error())
}
