//! Processes, as far as systems differ in them: `linux` has `/proc` and prctl, `portable` has `ps`.
//!
//! The feature `portable` selects the second on Linux too, so that it can be tested there. What
//! only describes the machine or improves a hint reads `/proc` itself, and can do without it.

use std::time::Duration;

use nix::unistd::Pid;

cfg_if::cfg_if! {
    if #[cfg(all(target_os = "linux", not(feature = "portable")))] {
        mod linux;
        use linux as chosen;
    } else {
        mod portable;
        use portable as chosen;
    }
}

pub use chosen::IS_LINUX;
pub(crate) use chosen::{adopt_orphans, die_with_parent, hide_memory, terminate_with_parent};

/// The environment variable that marks the processes of a node.
pub(crate) const MARK: &str = "SPLITBRAIN_NODE";

/// One process at one moment. Both systems give it `read`, `read_all` and `has_mark`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Process {
    pub(crate) pid: Pid,
    pub(crate) parent: Pid,
    pub(crate) group: Pid,
    pub(crate) session: Pid,
    /// `Z` is a zombie, `T` is stopped.
    pub(crate) state: char,
    /// Stands for the time of its start. With the process id it identifies a process uniquely.
    pub(crate) start: u64,
    /// Processor time; on Linux with that of the children that were waited for.
    pub(crate) cpu: Duration,
    /// A hash of its mark, where that is read with the rest.
    mark: Option<u64>,
}

impl Process {
    /// Whether the process still exists, and its id was not reused.
    pub(crate) fn is_current(&self) -> bool {
        Self::read(self.pid).is_some_and(|process| process.start == self.start)
    }
}

/// Raises a low soft limit of open files, as far as the hard limit allows. Each node needs several
/// descriptors in the harness, and programs inherit the limit.
pub(crate) fn raise_open_file_limit() {
    use nix::sys::resource::{Resource, getrlimit, setrlimit};
    const OPEN_FILES: nix::libc::rlim_t = 4096;
    if let Ok((soft, hard)) = getrlimit(Resource::RLIMIT_NOFILE) {
        // If it stays too low, the run reports a failure of the machine.
        let _ = setrlimit(
            Resource::RLIMIT_NOFILE,
            soft.max(OPEN_FILES.min(hard)),
            hard,
        );
    }
}

/// Whether this process ignores a signal.
#[expect(
    unsafe_code,
    reason = "nix cannot ask for an action without setting one"
)]
pub(crate) fn ignores(signal: i32) -> bool {
    use nix::libc::{SIG_IGN, sigaction};
    // SAFETY: zeros are a valid action, and without a new one the call only fills in the old one.
    unsafe {
        let mut action: sigaction = std::mem::zeroed();
        sigaction(signal, std::ptr::null(), &raw mut action) == 0 && action.sa_sigaction == SIG_IGN
    }
}
