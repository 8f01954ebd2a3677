//! The reasons why a run can stop early.

use std::fmt;
use std::path::Path;
use std::sync::Arc;

use nix::libc::SIGKILL;
use workloads::event::{ExitStatus, StartError};

/// The reason why a run stopped early.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum StopReason {
    /// An external request, such as Ctrl-C.
    Interrupt(Arc<str>),
    /// The program reached a limit on its own use of a resource.
    Limit(String),
    /// The wall-clock limit was reached, which may be due to other load on the machine.
    WallLimit(String),
    /// The harness or the host failed, so the run does not show whether the program is correct.
    HostFailure(String),
    /// A process failed in a way that either the host or the program itself can cause.
    HostOrProgram(String),
}

/// A file system with less free space than this counts as full.
const MIN_FREE_BYTES: u128 = 64 << 10;

impl StopReason {
    /// Returns a `Limit` reason if the process `name` was killed for exceeding a limit.
    #[must_use]
    pub fn from_exit_status(name: &str, status: ExitStatus) -> Option<Self> {
        match status {
            ExitStatus::LimitExceeded(limit) => Some(Self::Limit(limit.describe_for(name))),
            _ => None,
        }
    }

    /// Returns a `Limit` reason if the last lines of `stderr` show that a sanitizer could not
    /// start.
    #[must_use]
    pub fn from_stderr(name: &str, stderr: &[String]) -> Option<Self> {
        let signs = [
            "ReserveShadowMemoryRange failed",
            "Sanitizer can not mmap the shadow memory",
            "Sanitizer failed to allocate",
        ];
        let has_sign = |line: &String| signs.iter().any(|sign| line.contains(sign));
        if !stderr.iter().any(has_sign) {
            return None;
        }

        Some(Self::Limit(format!(
            "the sanitizer of {name} could not reserve its shadow memory. Start the executable \
             directly and not through a script, or pass --memory-limit 200000000"
        )))
    }

    /// Returns a `HostOrProgram` reason if a process that was not traced has ended as it would on a
    /// machine that is out of memory or processes.
    #[must_use]
    pub fn from_untraced_exit(name: &str, status: ExitStatus, stderr: &[String]) -> Option<Self> {
        const FORK_ERRORS: [&str; 5] = [
            "Cannot fork",
            "Resource temporarily unavailable",
            "can't start new thread",
            "failed to create new OS thread",
            "unable to create native thread",
        ];
        if is_kill(status) {
            return Some(Self::HostOrProgram(format!(
                "{name} was killed by SIGKILL, possibly for lack of memory"
            )));
        }

        let error = FORK_ERRORS
            .iter()
            .find(|error| stderr.iter().any(|line| line.contains(*error)))?;
        status.is_failure().then(|| {
            Self::HostOrProgram(format!(
                "{name} reported \"{error}\", so the machine may be out of processes"
            ))
        })
    }

    /// Returns a `HostFailure` reason if the host, and not the program, caused this start error.
    #[must_use]
    pub fn from_start_error(error: &StartError) -> Option<Self> {
        let advice = "Check `ulimit -a` and the available memory, then try again";
        matches!(error, StartError::HostFailure { .. })
            .then(|| Self::HostFailure(format!("{error}. {advice}")))
    }

    /// Returns a `HostFailure` reason if the file system that contains `dir` is out of space or
    /// inodes.
    #[must_use]
    pub fn detect_full_disk(dir: &Path) -> Option<Self> {
        let disk = nix::sys::statvfs::statvfs(dir).ok()?;
        let free_bytes = u128::from(disk.blocks_available()) * u128::from(disk.fragment_size());
        // Some file systems report no sizes or no inode counts.
        let lacks_space = disk.blocks() > 0 && free_bytes < MIN_FREE_BYTES;
        let lacks_inodes = disk.files() > 0 && disk.files_available() == 0;

        let is_full = lacks_space || lacks_inodes;
        is_full.then(|| Self::HostFailure(format!("the disk that holds {} is full", dir.display())))
    }

    /// Returns true for an external request, which also cancels all subsequent runs.
    #[must_use]
    pub fn is_interrupt(&self) -> bool {
        matches!(self, Self::Interrupt(_))
    }

    /// Returns true if the machine may be the cause, but the program could bring it about too.
    #[must_use]
    pub fn suspects_machine(&self) -> bool {
        matches!(self, Self::WallLimit(_) | Self::HostOrProgram(_))
    }

    /// Returns true if the machine may have caused the violations that the run has found.
    #[must_use]
    pub fn excuses_violations(&self) -> bool {
        matches!(self, Self::HostFailure(_) | Self::HostOrProgram(_))
    }
}

/// Returns whether SIGKILL ended a process, or the last command of a shell.
pub(crate) fn is_kill(status: ExitStatus) -> bool {
    const SHELL_CODE: i32 = 128 + SIGKILL;
    matches!(
        status,
        ExitStatus::Signal(SIGKILL) | ExitStatus::Code(SHELL_CODE)
    )
}

impl fmt::Display for StopReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Interrupt(text) => text,
            Self::Limit(text)
            | Self::WallLimit(text)
            | Self::HostFailure(text)
            | Self::HostOrProgram(text) => text,
        })
    }
}
