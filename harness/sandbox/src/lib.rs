//! Confines a process, without privileges, a daemon or a container.
//!
//! A [`Policy`] says what a program may do, and [`Layers`] what this machine can enforce. A
//! [`Sandbox`] prepares everything beforehand, because between fork and exec only system calls are
//! allowed. What each layer prevents: `docs/concepts/sandbox.md`.
//!
//! - `view`: which files can be read and written.
//! - `mounts`, `ruleset`: that view as a mount namespace, and for Landlock.
//! - `namespaces`: the processes that a pid namespace needs.
//! - `filter`: seccomp. `limits`: resources and capabilities.
//! - `linux`: all of it together. `absent`: what other systems have in its place.
#![expect(
    unsafe_code,
    reason = "between fork and exec only raw calls are allowed"
)]
#![cfg_attr(
    target_os = "linux",
    expect(
        clippy::cast_lossless,
        reason = "`call!` casts numbers and pointers alike"
    )
)]

// Arguments of system calls are taken for 64 bits, and seccompiler reads them as little-endian.
cfg_if::cfg_if! {
    if #[cfg(all(
        target_os = "linux",
        target_pointer_width = "64",
        target_endian = "little",
        not(feature = "portable"),
    ))] {
        #[macro_use]
        mod linux;
        mod filter;
        mod layers;
        mod limits;
        mod mounts;
        mod namespaces;
        mod ruleset;
        mod view;

        pub use linux::{EXISTS, Sandbox};
        use linux::{c_path, write};
        pub use namespaces::{Forked, Init};
    } else {
        mod absent;
        #[expect(dead_code, reason = "nothing is enforced")]
        mod layers;
        #[expect(dead_code, reason = "nothing is enforced")]
        mod view;

        pub use absent::{EXISTS, Sandbox};
    }
}

use std::path::PathBuf;

pub use layers::Layers;
pub use view::{Access, View};

/// What a program may do.
#[derive(Debug, Clone)]
pub struct Policy {
    /// Its files.
    pub view: View,
    /// Its working directory.
    pub directory: PathBuf,
    /// Whether it shares the machine's network.
    pub has_network: bool,
    /// Whether its parent traces it, and answers its requests for sockets.
    pub is_traced: bool,
    /// Writable private memory of each process.
    pub memory_bytes: u64,
}

fn is_root() -> bool {
    // SAFETY: it has no arguments, and cannot fail.
    unsafe { libc::getuid() == 0 }
}
