//! Process sandboxing that requires no privileges, daemon or container.
//!
//! A [`Policy`] describes what a program may do, and [`Layers`] describes what the host can
//! enforce. A [`Sandbox`] prepares everything in advance, because only raw system calls are safe
//! between fork and exec. See `docs/reference/sandbox.md` for the guarantees of each layer.
//!
//! - `view`: the readable and writable paths. [`lookup`]: finds out which paths exist.
//! - `mounts`, `ruleset`: the view as a mount namespace and as a Landlock ruleset.
//! - `namespaces`: namespace creation, and the helper processes for a PID namespace.
//! - `filter`: seccomp filters. `limits`: resource limits and capabilities.
//! - `user`: a user namespace for servers that refuse root.
//! - `account`: another user for a program, in place of namespaces.
//! - `open_log`: records the files that a build opens.
//! - `sys`: async-signal-safe system call wrappers.
//! - `linux`: combines the layers. `unsupported`: a stub for other platforms.
#![expect(
    unsafe_code,
    reason = "only raw system calls are safe between fork and exec"
)]

// System call arguments are assumed to be 64-bit, and seccompiler reads them as little-endian.
cfg_select! {
    all(
        target_os = "linux",
        target_pointer_width = "64",
        target_endian = "little",
        not(feature = "portable"),
    ) => {
        mod account;
        mod filter;
        mod layers;
        mod limits;
        mod linux;
        mod mounts;
        mod namespaces;
        mod open_log;
        mod ruleset;
        mod sys;
        mod user;
        mod view;

        pub use account::{Impersonation, freeze_files, kill_processes, transfer_files};
        pub use linux::{IS_SUPPORTED, Sandbox};
        use linux::{path_to_cstring, write_kernel_file};
        pub use limits::find_low_limit;
        pub use open_log::OpenLog;
        pub use namespaces::{ForkResult, InitProcess};
    }
    _ => {
        mod unsupported;
        #[expect(dead_code, reason = "nothing is enforced")]
        mod layers;
        #[expect(dead_code, reason = "nothing is enforced")]
        mod view;

        pub use unsupported::{
            IS_SUPPORTED, Impersonation, OpenLog, Sandbox, find_low_limit, freeze_files,
            kill_processes, transfer_files,
        };
    }
}

pub mod lookup;

use std::path::PathBuf;

pub use layers::Layers;
pub use view::{Access, View};

/// The directories for temporary files, of which each sandboxed program has its own.
pub const TMP_DIRS: [&str; 2] = ["/tmp", "/var/tmp"];

/// The permissions of a sandboxed program.
#[derive(Debug, Clone)]
pub struct Policy {
    /// The program's view of the file system.
    pub view: View,
    /// The working directory.
    pub working_dir: PathBuf,
    /// Whether the program shares the host's network.
    pub has_network: bool,
    /// Whether the program may use the host's `/dev/shm` if there are no namespaces.
    pub has_shared_memory: bool,
    /// Whether the parent traces the program and handles its sockets, its System V IPC and its
    /// user ID.
    pub is_traced: bool,
    /// Whether the program runs as `nobody` if this process is root. The program stays root if user
    /// namespaces are unavailable.
    pub is_unprivileged: bool,
    /// The IDs that the program has on the host, if not those of this process. They need
    /// [`Layers::can_change_user`].
    pub host_user: Option<HostIds>,
    /// Whether the modes of files apply even if this process is root.
    pub obeys_modes: bool,
    /// Whether extended attributes and the setuid and setgid bits are unavailable.
    pub has_plain_files: bool,
    /// Limit on the private writable memory of each process, in bytes (`RLIMIT_DATA`).
    pub max_memory_bytes: u64,
    /// Limit on the length of each file, in bytes (`RLIMIT_FSIZE`). 1 GiB is always allowed.
    pub max_file_bytes: u64,
}

/// A limit of this process that is lower than the one that its programs are promised.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LowLimit {
    /// The flag of `ulimit` that sets it.
    pub flag: char,
    /// Its value, in the unit of that flag.
    pub actual: u64,
    /// The promised value, in the same unit.
    pub expected: u64,
}

/// A user and its only group.
#[derive(Debug, Clone, Copy)]
pub struct HostIds {
    /// The user ID.
    pub user: u32,
    /// The group ID.
    pub group: u32,
}

fn is_root() -> bool {
    // SAFETY: `geteuid` takes no arguments and cannot fail.
    unsafe { libc::geteuid() == 0 }
}
