//! The commands of `fcntl`, `ioctl` and `prctl` that need no handler. `syscalls::commands`
//! simulates some others, and reports the rest as unclassified.

use super::row::Shortcut;
use crate::tracer::syscalls::condition::Condition::{self, All, Any, AtLeast, Equals, Not, OneOf};

const F_GETSIG: i32 = 11;
const F_GET_RW_HINT: i32 = 1035;
const F_SET_RW_HINT: i32 = 1036;
const F_DUPFD_QUERY: i32 = 1027;
const F_CREATED_QUERY: i32 = 1028;

/// A call on stdout or stderr.
const IS_OUTPUT: Condition = OneOf(0, &[libc::STDOUT_FILENO, libc::STDERR_FILENO]);

const DETERMINISTIC_FCNTL: Condition = OneOf(
    1,
    &[
        libc::F_GETFL,
        libc::F_GETFD,
        libc::F_SETFD,
        libc::F_DUPFD,
        libc::F_DUPFD_CLOEXEC,
        libc::F_SETLK,
        libc::F_OFD_SETLK,
        libc::F_GETPIPE_SZ,
        libc::F_GET_SEALS,
        libc::F_ADD_SEALS,
        libc::F_GETLEASE,
        F_GETSIG,
        F_GET_RW_HINT,
        F_SET_RW_HINT,
    ],
);
/// These are newer than the simulated kernel.
const ABSENT_FCNTL: Condition = OneOf(1, &[F_DUPFD_QUERY, F_CREATED_QUERY]);
/// A lease would block the tracer when it opens the file.
const UNSUPPORTED_FCNTL: Condition = OneOf(1, &[libc::F_SETLEASE, libc::F_NOTIFY]);

pub(super) const FCNTL_NEEDS_HANDLER: Condition = Not(&Any(&[
    DETERMINISTIC_FCNTL,
    All(&[Equals(1, libc::F_SETFL), Not(&IS_OUTPUT)]),
    ABSENT_FCNTL,
    UNSUPPORTED_FCNTL,
]));
pub(super) const FCNTL_SHORTCUTS: &[Shortcut] = &[
    Shortcut::fail(ABSENT_FCNTL, libc::EINVAL),
    Shortcut::refuse(UNSUPPORTED_FCNTL, libc::EINVAL),
];

const FIOSETOWN: u32 = 0x8901;
const SIOCATMARK: u32 = 0x8905;
const BLKGETSIZE64: u32 = 0x8008_1272;
const FIDEDUPERANGE: u32 = 0xc018_9436;
const FS_IOC_FIEMAP: u32 = 0xc020_660b;
const FS_IOC_FSGETXATTR: u32 = 0x801c_581f;
const FS_IOC_FSSETXATTR: u32 = 0x401c_5820;
const XFS_IOC_DIOINFO: u32 = 0x800c_581e;

const DETERMINISTIC_IOCTL: Condition = Any(&[
    // The requests for terminals, and the general ones such as `FIONBIO` and `FIONREAD`.
    All(&[
        AtLeast(1, libc::TCGETS as u32),
        Not(&AtLeast(1, libc::FIOQSIZE as u32)),
        Not(&All(&[IS_OUTPUT, Equals(1, libc::FIONBIO as i32)])),
        // This one may have to wait for the traffic within a host.
        Not(&All(&[
            Condition::OnNetwork,
            Equals(1, libc::FIONREAD as i32),
        ])),
    ]),
    OneOf(
        1,
        &[
            libc::TCGETS2 as i32,
            libc::TCSETS2 as i32,
            libc::TCSETSW2 as i32,
            libc::TCSETSF2 as i32,
            libc::SIOCOUTQNSD as i32,
            SIOCATMARK as i32,
        ],
    ),
]);
/// Only some file systems and devices have these, and they would reveal those of the host.
const ABSENT_IOCTL: Condition = OneOf(
    1,
    &[
        libc::FICLONE as i32,
        libc::FICLONERANGE as i32,
        libc::FS_IOC_GETFLAGS as i32,
        libc::FS_IOC_SETFLAGS as i32,
        libc::FS_IOC_GETVERSION as i32,
        libc::BLKSSZGET as i32,
        libc::BLKPBSZGET as i32,
        libc::SIOCETHTOOL as i32,
        BLKGETSIZE64 as i32,
        FIDEDUPERANGE as i32,
        FS_IOC_FIEMAP as i32,
        FS_IOC_FSGETXATTR as i32,
        FS_IOC_FSSETXATTR as i32,
        XFS_IOC_DIOINFO as i32,
    ],
);
/// The old forms of `F_SETOWN` and `F_GETOWN`.
const UNSUPPORTED_IOCTL: Condition = All(&[AtLeast(1, FIOSETOWN), Not(&AtLeast(1, SIOCATMARK))]);

pub(super) const IOCTL_NEEDS_HANDLER: Condition = Not(&Any(&[
    DETERMINISTIC_IOCTL,
    ABSENT_IOCTL,
    UNSUPPORTED_IOCTL,
]));
pub(super) const IOCTL_SHORTCUTS: &[Shortcut] = &[
    Shortcut::fail(ABSENT_IOCTL, libc::EOPNOTSUPP),
    Shortcut::refuse(UNSUPPORTED_IOCTL, libc::ENOTTY),
];

const PR_SVE_SET_VL: i32 = 50;
const PR_SVE_GET_VL: i32 = 51;
const PR_PAC_RESET_KEYS: i32 = 54;
const PR_SET_TAGGED_ADDR_CTRL: i32 = 55;
const PR_GET_TAGGED_ADDR_CTRL: i32 = 56;
const PR_SET_SYSCALL_USER_DISPATCH: i32 = 59;
const PR_PAC_SET_ENABLED_KEYS: i32 = 60;
const PR_GET_AUXV: i32 = 0x4155_5856;

const DETERMINISTIC_PRCTL: Condition = Any(&[
    OneOf(
        0,
        &[
            libc::PR_SET_NAME,
            libc::PR_GET_NAME,
            libc::PR_GET_PDEATHSIG,
            libc::PR_GET_DUMPABLE,
            libc::PR_GET_KEEPCAPS,
            libc::PR_SET_KEEPCAPS,
            libc::PR_GET_SECCOMP,
            libc::PR_GET_SECUREBITS,
            libc::PR_CAPBSET_READ,
            libc::PR_CAPBSET_DROP,
            libc::PR_CAP_AMBIENT,
            libc::PR_GET_NO_NEW_PRIVS,
            libc::PR_SET_NO_NEW_PRIVS,
            libc::PR_GET_THP_DISABLE,
            libc::PR_SET_THP_DISABLE,
            libc::PR_GET_TIMERSLACK,
            libc::PR_SET_TIMERSLACK,
            libc::PR_GET_TID_ADDRESS,
            libc::PR_GET_CHILD_SUBREAPER,
            libc::PR_GET_TSC,
            PR_SVE_SET_VL,
            PR_SVE_GET_VL,
            PR_PAC_RESET_KEYS,
            PR_PAC_SET_ENABLED_KEYS,
            PR_SET_TAGGED_ADDR_CTRL,
            PR_GET_TAGGED_ADDR_CTRL,
        ],
    ),
    All(&[Equals(0, libc::PR_SET_TSC), Equals(1, libc::PR_TSC_SIGSEGV)]),
]);
/// An unprivileged tracer could not inspect a process that has made these calls.
const IGNORED_PRCTL: Condition = OneOf(0, &[libc::PR_SET_DUMPABLE, libc::PR_SET_PTRACER]);
/// These are optional, or newer than the simulated kernel.
const ABSENT_PRCTL: Condition = OneOf(0, &[libc::PR_SET_VMA, libc::PR_SET_MM, PR_GET_AUXV]);
/// These intercept system calls before the tracer sees them.
const UNSUPPORTED_PRCTL: Condition =
    OneOf(0, &[libc::PR_SET_SECCOMP, PR_SET_SYSCALL_USER_DISPATCH]);

pub(super) const PRCTL_NEEDS_HANDLER: Condition = Not(&Any(&[
    DETERMINISTIC_PRCTL,
    IGNORED_PRCTL,
    ABSENT_PRCTL,
    UNSUPPORTED_PRCTL,
]));
pub(super) const PRCTL_SHORTCUTS: &[Shortcut] = &[
    Shortcut::succeed(IGNORED_PRCTL),
    Shortcut::fail(ABSENT_PRCTL, libc::EINVAL),
    Shortcut::refuse(UNSUPPORTED_PRCTL, libc::EINVAL),
];
