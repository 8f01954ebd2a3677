//! What this machine can enforce, and what stays open without it.

use crate::is_root;

/// The versions of Landlock from which it lets files move between directories, and from which it
/// bounds truncation, signals with abstract sockets, and sockets with a path.
pub(crate) const MOVES: i32 = 2;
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
    pub(crate) fn separates_named_sockets(self, has_network: bool) -> bool {
        self.landlock >= SOCKET_PATHS
            || self.namespaces && (!has_network || self.landlock >= SCOPES)
    }

    /// What a program can reach for lack of a layer, in the words of `docs/concepts/sandbox.md`.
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
