//! The conditions of the calls that are trapped only in some cases.

use super::row::Shortcut;
use crate::tracer::syscalls::condition::Condition::{self, *};

/// A write that may block on a pipe. Smaller writes rarely fill a pipe, and buffered I/O libraries
/// flush at this size.
pub(super) const IS_LARGE: Condition = AtLeast(2, 4096);

/// A `sendto` that may block, or that has a destination or urgent data.
pub(super) const IS_UNUSUAL_SEND: Condition =
    Any(&[IS_LARGE, Not(&Equals(5, 0)), HasFlag(3, libc::MSG_OOB)]);

/// A `splice` without `SPLICE_F_NONBLOCK`.
pub(super) const IS_BLOCKING_SPLICE: Condition =
    Not(&HasFlag(5, libc::SPLICE_F_NONBLOCK.cast_signed()));

/// A write to stderr, or to the stdout of a host.
pub(super) const IS_LOG: Condition = Any(&[
    Equals(0, libc::STDERR_FILENO),
    All(&[OnNetwork, Equals(0, libc::STDOUT_FILENO)]),
]);

/// A run in which a sync takes time or can switch threads.
pub(super) const SYNCS_MATTER: Condition = Any(&[WithDisks, Exploring]);

/// An `epoll_ctl` that counts against the quota of its user, or that can switch threads.
pub(super) const EPOLL_CTL_MATTERS: Condition = Any(&[Exploring, Equals(1, libc::EPOLL_CTL_ADD)]);

/// An `mmap` that creates a writable shared mapping of a file.
pub(super) const CAN_CHANGE_FILE: Condition = All(&[
    HasFlag(2, libc::PROT_WRITE),
    Not(&HasFlag(3, libc::MAP_ANONYMOUS)),
    HasFlag(3, libc::MAP_SHARED),
]);

/// An `rt_sigaction` that does not just query an action. Runtimes query all 64 when they start.
pub(super) const SETS_ACTION: Condition = Not(&IsNull(1));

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

/// The `membarrier` call that a runtime makes once, when it starts.
pub(super) const REGISTERS_FOR_BARRIERS: Condition =
    Equals(0, libc::MEMBARRIER_CMD_REGISTER_PRIVATE_EXPEDITED);
