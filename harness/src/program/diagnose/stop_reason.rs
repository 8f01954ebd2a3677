//! Finds the reason for which a run stops early, or does not count.

use std::path::Path;

use nix::libc::{SIGHUP, SIGINT, SIGKILL, SIGTERM};
use results::document::StopReason;
use results::quote::escape_and_truncate_end;
use sandbox::LowLimit;
use workloads::event::{ExitStatus, StartError};

use super::Lack;
use crate::program::Settings;
use crate::program::sandbox_policy::{disk_limit_bytes, memory_limit_bytes};

/// A file system with less free space than this counts as full.
const MIN_FREE_BYTES: u128 = 64 << 10;
/// Maximum length of a line of stderr that a reason quotes.
const MAX_QUOTED_CHARS: usize = 200;

/// Returns a `Limit` reason if the process `name` was killed for exceeding a limit.
pub(crate) fn from_exit_status(name: &str, status: ExitStatus) -> Option<StopReason> {
    match status {
        ExitStatus::LimitExceeded(limit) => Some(StopReason::Limit(limit.describe_for(name))),
        _ => None,
    }
}

/// Returns a `Limit` reason if a process has exited because its sanitizer could not start.
pub(crate) fn from_sanitizer(
    name: &str,
    status: ExitStatus,
    stderr: &[String],
) -> Option<StopReason> {
    find_fatal_lack(Lack::ShadowMemory, status, stderr)?;
    Some(StopReason::Limit(format!(
        "the sanitizer of {name} could not reserve its shadow memory. Start the executable \
         directly and not through a script, or pass --memory-limit 200000000"
    )))
}

/// Returns a `HostOrProgram` reason if a process that was not traced has ended as it would on a
/// machine that is out of memory or processes.
pub(crate) fn from_untraced_exit(
    name: &str,
    status: ExitStatus,
    stderr: &[String],
) -> Option<StopReason> {
    let suspicion = if is_kill(status) {
        format!("{name} was killed by SIGKILL, possibly for lack of memory")
    } else {
        let error = find_fatal_lack(Lack::Processes, status, stderr)?;
        format!("{name} reported \"{error}\", so the machine may be out of processes")
    };
    Some(StopReason::HostOrProgram(suspicion))
}

/// Returns a `HostOrProgram` reason if a process has exited because a library is not installed.
pub(crate) fn from_missing_library(status: ExitStatus, stderr: &[String]) -> Option<StopReason> {
    let error = find_fatal_lack(Lack::Library, status, stderr)?;
    Some(StopReason::HostOrProgram(format!(
        "a library is missing: {error}. Install it, or list it in the project's dependencies. For \
         Python, use requirements.txt or pyproject.toml, because setup.py is not read"
    )))
}

/// Describes a limit that programs inherit from Splitbrain, if it is below the documented one.
pub(crate) fn describe_low_limit(settings: &Settings) -> Option<String> {
    let LowLimit {
        flag,
        actual,
        expected,
    } = sandbox::find_low_limit(memory_limit_bytes(settings), disk_limit_bytes(settings))?;
    let alternative = match flag {
        'v' | 'd' => format!(", or pass --memory-limit {}", actual >> 10),
        _ => String::new(),
    };
    Some(format!(
        "`ulimit -{flag}` is {actual}, but programs may need {expected}. Raise it{alternative}"
    ))
}

/// Returns the line in which a process that has failed reports `lack`.
fn find_fatal_lack(lack: Lack, status: ExitStatus, stderr: &[String]) -> Option<String> {
    if !status.is_failure() {
        return None;
    }
    let output = stderr.join("\n");
    Some(escape_and_truncate_end(
        lack.find_in(&output)?,
        MAX_QUOTED_CHARS,
    ))
}

/// Returns a `HostFailure` reason if the host, and not the program, caused this start error.
pub(crate) fn from_start_error(error: &StartError) -> Option<StopReason> {
    let advice = "Check `ulimit -a` and the available memory, then try again";
    match error {
        StartError::HostFailure { .. } => {
            Some(StopReason::HostFailure(format!("{error}. {advice}")))
        }
        StartError::HostSetup { reason } => Some(StopReason::HostFailure(reason.clone())),
        _ => None,
    }
}

/// Returns a `HostFailure` reason if the file system that contains `dir` is out of space or
/// inodes.
pub(crate) fn detect_full_disk(dir: &Path) -> Option<StopReason> {
    let disk = nix::sys::statvfs::statvfs(dir).ok()?;
    let free_bytes = u128::from(disk.blocks_available()) * u128::from(disk.fragment_size());
    // Some file systems report no sizes or no inode counts.
    let lacks_space = disk.blocks() > 0 && free_bytes < MIN_FREE_BYTES;
    let lacks_inodes = disk.files() > 0 && disk.files_available() == 0;

    let is_full = lacks_space || lacks_inodes;
    is_full
        .then(|| StopReason::HostFailure(format!("the disk that holds {} is full", dir.display())))
}

/// Returns whether SIGKILL ended a process, or the last command of a shell.
pub(crate) fn is_kill(status: ExitStatus) -> bool {
    is_ended_by(status, SIGKILL)
}

/// Like [`is_kill`], for the signals that also interrupt Splitbrain.
pub(crate) fn is_termination(status: ExitStatus) -> bool {
    let signals = [SIGHUP, SIGINT, SIGTERM];
    signals.iter().any(|&signal| is_ended_by(status, signal))
}

fn is_ended_by(status: ExitStatus, signal: i32) -> bool {
    status == ExitStatus::Signal(signal) || status == ExitStatus::Code(128 + signal)
}
