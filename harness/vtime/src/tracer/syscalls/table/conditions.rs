//! The conditions of the calls that are trapped only in some cases.

use super::row::Shortcut;
use crate::tracer::syscalls::condition::Condition::{self, *};
use crate::tracer::syscalls::requests::F_SETSIG;

const PR_SET_SYSCALL_USER_DISPATCH: i32 = 59;

/// A write that may block on a pipe. Smaller writes rarely fill a pipe, and buffered I/O libraries
/// flush at this size.
pub(super) const IS_LARGE: Condition = AtLeast(2, 4096);

/// A `sendto` that may block, or that has a destination.
pub(super) const IS_LARGE_OR_ADDRESSED: Condition = Any(&[IS_LARGE, Not(&Equals(5, 0))]);

/// A write to stderr, or to the stdout of a host.
pub(super) const IS_LOG: Condition = Any(&[
    Equals(0, libc::STDERR_FILENO),
    All(&[OnNetwork, Equals(0, libc::STDOUT_FILENO)]),
]);

/// A run in which a sync takes time or can switch threads.
pub(super) const SYNCS_MATTER: Condition = Any(&[WithDisks, Exploring]);

/// An `mmap` that creates a writable shared mapping of a file.
pub(super) const CAN_CHANGE_FILE: Condition = All(&[
    HasFlag(2, libc::PROT_WRITE),
    Not(&HasFlag(3, libc::MAP_ANONYMOUS)),
    HasFlag(3, libc::MAP_SHARED),
]);

/// An `rt_sigaction` that does not just query an action. Runtimes query all 64 when they start.
pub(super) const SETS_ACTION: Condition = Not(&IsNull(1));

/// An `ioctl` request that would describe the interfaces of the real machine.
pub(super) const IS_INTERFACE_REQUEST: Condition = All(&[
    AtLeast(1, libc::SIOCGIFNAME as u32),
    Not(&AtLeast(1, libc::SIOCSIFTXQLEN as u32)),
]);

/// A `close_range` that gives the thread its own descriptor table.
pub(super) const UNSHARES: Condition = Any(&[
    Equals(2, libc::CLOSE_RANGE_UNSHARE as i32),
    Equals(
        2,
        (libc::CLOSE_RANGE_UNSHARE | libc::CLOSE_RANGE_CLOEXEC) as i32,
    ),
]);

/// A `setsockopt` for the most frequent option, which is always on.
pub(super) const IS_NODELAY: Condition =
    All(&[Equals(1, libc::IPPROTO_TCP), Equals(2, libc::TCP_NODELAY)]);

pub(super) const SETSOCKOPT_SHORTCUTS: &[Shortcut] = &[Shortcut::succeed(IS_NODELAY)];

/// An `fcntl` that waits for a lock or chooses a signal.
pub(super) const LOCKS_OR_SETS_SIGNAL: Condition = Any(&[
    Equals(1, libc::F_SETLKW),
    Equals(1, libc::F_OFD_SETLKW),
    Equals(1, F_SETSIG),
]);

pub(super) const FCNTL_SHORTCUTS: &[Shortcut] = &[
    // A lease would block the tracer when it opens the file.
    Shortcut::fail(Equals(1, libc::F_SETLEASE), libc::EINVAL),
];

/// A `prctl` that chooses the signal for the death of the parent.
pub(super) const SETS_DEATH_SIGNAL: Condition = Equals(0, libc::PR_SET_PDEATHSIG);

pub(super) const PRCTL_SHORTCUTS: &[Shortcut] = &[
    // These two intercept system calls before the tracer sees them.
    Shortcut::fail(Equals(0, libc::PR_SET_SECCOMP), libc::EINVAL),
    Shortcut::fail(Equals(0, PR_SET_SYSCALL_USER_DISPATCH), libc::EINVAL),
    // An unprivileged tracer cannot inspect a process that is not dumpable.
    Shortcut::succeed(Equals(0, libc::PR_SET_DUMPABLE)),
];
