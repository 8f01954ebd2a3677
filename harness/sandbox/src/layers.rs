//! The isolation mechanisms that the host supports, and the gaps that missing ones leave.

use crate::is_root;

/// The first Landlock ABI versions that allow moving files between directories, and that restrict
/// truncation, signals and abstract sockets, and pathname sockets, respectively.
pub(crate) const MOVES: i32 = 2;
const TRUNCATION: i32 = 3;
const SCOPES: i32 = 6;
const SOCKET_PATHS: i32 = 9;

/// The available isolation mechanisms. The default value has none.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Layers {
    /// Whether namespaces, including a private mount namespace, are available.
    pub namespaces: bool,
    /// The Landlock ABI version, or 0 if Landlock is unavailable.
    pub landlock: i32,
    /// Whether seccomp filters are available.
    pub seccomp: bool,
    /// Whether `pid_max` is per PID namespace. It is the only process limit that applies to root.
    pub(crate) pid_max: bool,
}

impl Layers {
    pub(crate) fn separates_named_sockets(self, has_network: bool) -> bool {
        self.landlock >= SOCKET_PATHS
            || self.namespaces && (!has_network || self.landlock >= SCOPES)
    }

    /// Returns the gaps that missing layers leave, as named in `docs/concepts/sandbox.md`.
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
