//! What this machine can enforce, and what stays open without it.

use std::sync::OnceLock;

use crate::namespaces::{exit, wait};
use crate::{Forked, Policy, Sandbox, View, is_root};

/// The versions of Landlock from which it lets files move between directories, and from which it
/// bounds truncation, signals with abstract sockets, and sockets with a path.
const MOVES: i32 = 2;
const TRUNCATION: i32 = 3;
const SCOPES: i32 = 6;
const SOCKET_PATHS: i32 = 9;

/// The mechanisms that work here. The default has none.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Layers {
    /// Namespaces with mounts of their own.
    pub namespaces: bool,
    /// The version of Landlock; 0 without it.
    pub landlock: i32,
    /// Filters of system calls.
    pub seccomp: bool,
    /// Whether a pid namespace has its own `pid_max`, the only limit of processes that binds root.
    pub(crate) pid_max: bool,
}

impl Layers {
    /// Tries them in a child; once in a process.
    pub fn probe() -> Self {
        static FOUND: OnceLock<Layers> = OnceLock::new();
        *FOUND.get_or_init(|| {
            let version = call!(SYS_landlock_create_ruleset, 0, 0, 1).ok();
            // The first version would fail right programs.
            let landlock = version.filter(|version| *version >= MOVES).unwrap_or(0);
            let candidates =
                [(true, true), (false, true), (false, false)].map(|(namespaces, seccomp)| Self {
                    namespaces,
                    landlock,
                    seccomp,
                    pid_max: namespaces && kernel_version() >= vec![6, 14],
                });
            candidates
                .into_iter()
                .find(|layers| layers.work())
                .unwrap_or_default()
        })
    }

    fn work(self) -> bool {
        let policy = Policy {
            view: View::default(),
            directory: "/".into(),
            has_network: false,
            is_traced: false,
            memory_bytes: u64::MAX,
        };
        // SAFETY: the child confines itself and exits.
        Sandbox::new(&policy, self).is_ok_and(|sandbox| {
            match unsafe { Sandbox::fork(Some(&sandbox)) } {
                Ok(Forked::Child) => exit(sandbox.confine().is_err().into()),
                Ok(Forked::Parent { child, init: _kept }) => wait(child) == 0,
                Err(_) => false,
            }
        })
    }

    pub(crate) fn separates_named_sockets(self, has_network: bool) -> bool {
        self.landlock >= SOCKET_PATHS
            || self.namespaces && (!has_network || self.landlock >= SCOPES)
    }

    /// What a program can reach for lack of a layer, in the words of `docs/sandbox.md`.
    #[must_use]
    pub fn open(self) -> Vec<&'static str> {
        let shared = !self.namespaces;
        let all = [
            ("files", shared && self.landlock < TRUNCATION),
            ("file-metadata", shared),
            ("shared-memory", shared),
            ("process-list", shared),
            ("signals", shared && self.landlock < SCOPES),
            ("process-count", is_root() && !self.pid_max),
            ("system-calls", !self.seccomp),
        ];
        all.into_iter()
            .filter_map(|(what, is_open)| is_open.then_some(what))
            .collect()
    }
}

fn kernel_version() -> Vec<u32> {
    let release = std::fs::read_to_string("/proc/sys/kernel/osrelease").unwrap_or_default();
    release
        .split(['.', '-'])
        .map_while(|part| part.parse().ok())
        .collect()
}
