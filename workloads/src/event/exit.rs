//! The exit of a process.

use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::StartError;

/// The exit of a program that the harness did not stop, with the evidence from its stderr.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExitSummary {
    /// The exit code or signal.
    pub status: ExitStatus,
    /// The error that terminated the program, if its stack trace was recognized.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
    /// The file and line of `error`, such as `node.py:31`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub location: Option<String>,
    /// The rule of the sandbox that may have caused `error`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub restriction: Option<SandboxRestriction>,
    /// The last line of stderr, if the program failed and no error was recognized.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_line: Option<String>,
    /// The last line of stdout, if a task failed and its stderr was empty.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_output: Option<String>,
}

impl ExitSummary {
    /// Creates a summary without any output.
    #[must_use]
    pub fn new(status: ExitStatus) -> Self {
        Self {
            status,
            error: None,
            location: None,
            restriction: None,
            last_line: None,
            last_output: None,
        }
    }

    /// Describes the status. For a failure without a recognized error, this also quotes stderr.
    #[must_use]
    pub fn describe_status(&self) -> String {
        let status = self.status;
        let is_explained = self.error.is_some() || matches!(status, ExitStatus::LimitExceeded(_));
        if is_explained || !status.is_failure() {
            return status.to_string();
        }

        match (&self.last_line, self.restriction) {
            (Some(line), Some(hint)) => format!("{status} (last line of stderr: `{line}`; {hint})"),
            (Some(line), None) => format!("{status} (last line of stderr: `{line}`)"),
            (None, _) => format!("{status} (stderr was empty)"),
        }
    }

    /// Describes the error with its location, if one was recognized.
    #[must_use]
    pub fn describe_error(&self) -> Option<String> {
        let mut text = self.error.clone()?;
        if let Some(location) = &self.location {
            text += &format!(" in {location}");
        }
        if let Some(restriction) = self.restriction {
            text += &format!(" ({restriction})");
        }
        Some(text)
    }
}

/// A rule of the sandbox. It is displayed as a hint.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, strum::Display)]
#[serde(rename_all = "kebab-case")]
pub enum SandboxRestriction {
    /// A submission cannot run the harness.
    #[strum(serialize = "a submission cannot run Splitbrain or its reference nodes")]
    Harness,
    /// Only the working directory is writable.
    #[strum(serialize = "the sandbox only allows writes to the working directory")]
    Write,
    /// Only some directories are readable.
    #[strum(serialize = "if it is outside the program's directory, pass --sandbox-read DIR")]
    Read,
    /// The directories above a program are not readable.
    #[strum(serialize = "to let it read above its own directory, pass --bin 'PROJECT#FILE'")]
    Parent,
    /// There is no network.
    #[strum(serialize = "network access requires --sandbox off --time real")]
    Network,
    /// System V IPC needs a namespace or the tracer.
    #[strum(serialize = "on this machine, System V IPC requires virtual time or --sandbox off")]
    Ipc,
}

/// The way in which a build command failed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum BuildFailure {
    /// The command could not be started.
    NotStarted(StartError),
    /// The command did not exit with code 0.
    Exited(ExitStatus),
}

impl fmt::Display for BuildFailure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NotStarted(error) => f.write_str(&error.describe_with_hint()),
            Self::Exited(ExitStatus::Code(code)) => write!(f, "it exited with code {code}"),
            Self::Exited(ExitStatus::Unknown) => f.write_str("it exited without a status"),
            Self::Exited(_) => f.write_str("it was killed by a signal"),
        }
    }
}

/// Exit status as the operating system reports it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ExitStatus {
    /// The process exited with this code.
    Code(i32),
    /// The process was killed by this signal.
    Signal(i32),
    /// The status is not available, because the process was reaped elsewhere.
    Unknown,
    /// The process was killed because it reached this limit.
    LimitExceeded(ResourceLimit),
}

/// A limit that the harness enforces by killing a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ResourceLimit {
    /// The CPU time of the node's processes.
    Cpu(Duration),
    /// The size of the node's files, in bytes.
    Disk(u64),
    /// The resident memory of one process, in bytes.
    Memory(u64),
    /// A directory whose size cannot be measured.
    UnreadableDirectory,
}

impl ResourceLimit {
    /// Describes that the process or command `subject` was killed for reaching this limit.
    #[must_use]
    pub fn describe_for(self, subject: &str) -> String {
        match self {
            Self::Cpu(_) => format!("{subject} {self}"),
            Self::Disk(_) | Self::Memory(_) | Self::UnreadableDirectory => {
                format!("{subject} ended with {self}")
            }
        }
    }
}

impl fmt::Display for ResourceLimit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Cpu(limit) => {
                let limit_s = limit.as_secs();
                write!(
                    f,
                    "exceeded the CPU time limit of {limit_s} s (--cpu-limit)"
                )
            }
            Self::Memory(bytes) => write!(
                f,
                "more than {} MiB of memory (--memory-limit)",
                bytes >> 20
            ),
            Self::UnreadableDirectory => f.write_str(
                "a folder that cannot be listed, so --disk-limit cannot be checked. It is nested \
                 too deeply, or its mode lacks u+rx (modes are octal: write 0o755, not 755)",
            ),
            Self::Disk(bytes) => write!(f, "more than {} MiB of files (--disk-limit)", bytes >> 20),
        }
    }
}

impl ExitStatus {
    /// Returns true for a nonzero exit code, a signal or an exceeded limit.
    #[must_use]
    pub fn is_failure(self) -> bool {
        !matches!(self, Self::Code(0) | Self::Unknown)
    }

    /// Returns true for a signal that the kernel sends when an instruction fails.
    pub(crate) fn is_hardware_fault(self) -> bool {
        let Self::Signal(number) = self else {
            return false;
        };
        matches!(
            signal_name(number),
            Some("SIGBUS" | "SIGFPE" | "SIGILL" | "SIGSEGV")
        )
    }
}

impl fmt::Display for ExitStatus {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Code(code) => write!(f, "exit code {code}"),
            Self::Signal(number) => match signal_name(*number) {
                Some(signal) => write!(f, "signal {number} ({signal})"),
                None => write!(f, "signal {number}"),
            },
            Self::Unknown => write!(f, "an unknown exit status"),
            Self::LimitExceeded(limit) => limit.fmt(f),
        }
    }
}

/// Returns the name of a signal that commonly terminates programs.
fn signal_name(number: i32) -> Option<&'static str> {
    let is_linux = cfg!(target_os = "linux");
    let name = match number {
        1 => "SIGHUP",
        2 => "SIGINT",
        3 => "SIGQUIT",
        4 => "SIGILL",
        5 => "SIGTRAP",
        6 => "SIGABRT",
        8 => "SIGFPE",
        9 => "SIGKILL",
        11 => "SIGSEGV",
        13 => "SIGPIPE",
        14 => "SIGALRM",
        15 => "SIGTERM",
        24 => "SIGXCPU",
        25 => "SIGXFSZ",

        7 if is_linux => "SIGBUS",
        10 if is_linux => "SIGUSR1",
        12 if is_linux => "SIGUSR2",
        31 if is_linux => "SIGSYS",

        10 if !is_linux => "SIGBUS",
        12 if !is_linux => "SIGSYS",
        30 if !is_linux => "SIGUSR1",
        31 if !is_linux => "SIGUSR2",

        _ => return None,
    };
    Some(name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn displays_exit_status() {
        assert_eq!(ExitStatus::Code(3).to_string(), "exit code 3");
        assert_eq!(ExitStatus::Signal(9).to_string(), "signal 9 (SIGKILL)");
    }
}
