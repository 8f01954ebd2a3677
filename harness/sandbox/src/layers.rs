//! The isolation mechanisms that the host supports, and the gaps that missing ones leave.

use crate::is_root;

/// The first Landlock ABI version that allows moving files between directories.
pub(crate) const LANDLOCK_ABI_REFER: i32 = 2;
/// The first Landlock ABI version that restricts truncation.
const LANDLOCK_ABI_TRUNCATE: i32 = 3;
/// The first Landlock ABI version that restricts signals and abstract Unix sockets.
const LANDLOCK_ABI_SCOPES: i32 = 6;
/// The first Landlock ABI version that restricts pathname Unix sockets.
const LANDLOCK_ABI_SOCKET_PATHS: i32 = 9;

/// The available isolation mechanisms. The default value has none.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Layers {
    /// Whether namespaces, including a private mount namespace, are available.
    pub namespaces: bool,
    /// The Landlock ABI version, or 0 if Landlock is unavailable.
    pub landlock_abi: i32,
    /// Whether seccomp filters are available.
    pub seccomp: bool,
    /// Whether programs can run as another user. This is tested only without namespaces.
    pub can_change_user: bool,
    /// Whether `pid_max` is per PID namespace. It is the only process limit that applies to root.
    pub(crate) has_namespaced_pid_max: bool,
}

impl Layers {
    /// Returns whether the layers keep a program from reaching the host's named Unix sockets.
    pub(crate) fn isolates_named_sockets(self, has_network: bool) -> bool {
        if self.landlock_abi >= LANDLOCK_ABI_SOCKET_PATHS {
            return true;
        }
        // Abstract sockets belong to a network namespace.
        self.namespaces && (!has_network || self.landlock_abi >= LANDLOCK_ABI_SCOPES)
    }

    /// Returns whether a program can change only the files of its view, whatever their modes are.
    #[must_use]
    pub fn isolates_files(self) -> bool {
        self.namespaces || self.landlock_abi >= LANDLOCK_ABI_TRUNCATE
    }

    /// Returns whether a program can signal only its own processes, whatever its user is.
    fn isolates_signals(self) -> bool {
        self.namespaces || self.landlock_abi >= LANDLOCK_ABI_SCOPES
    }

    /// Returns the names of the protections that are missing with these layers, such as
    /// `"signals"`. `docs/reference/sandbox.md` describes each.
    #[must_use]
    pub fn gaps(self) -> Vec<&'static str> {
        let shared = !self.namespaces;
        let all = [
            ("files", !self.isolates_files()),
            ("file-metadata", shared),
            ("symbolic-links", shared),
            ("shared-memory", shared),
            ("process-list", shared),
            ("stray-processes", shared),
            ("signals", !self.isolates_signals()),
            ("process-count", is_root() && !self.has_namespaced_pid_max),
            ("system-calls", !self.seccomp),
        ];
        all.into_iter()
            .filter_map(|(name, is_gap)| is_gap.then_some(name))
            .collect()
    }
}
