//! A build command with its logs and limits, and the result that follows from its end.

use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use results::document::StopReason;
use workloads::event::{BuildFailure, ExitStatus, StartError};

use super::error::{CommandError, CommandFailure};
use crate::program::diagnose::stop_reason;
use crate::program::sandbox_policy::passthrough_names;
use crate::program::{Program, Settings};
use crate::supervisor::{NodeLimits, StderrLog};

/// A command that runs to completion.
pub(crate) struct BuildCommand<'a> {
    pub(crate) settings: &'a Settings,
    pub(crate) program: Program,
    /// The name of its logs, which are `NAME.stdout.log` and `NAME.stderr.log`.
    pub(crate) name: &'a str,
    pub(crate) logs_dir: &'a Path,
    pub(crate) cpu_limit: Duration,
}

/// The way in which a command ended.
pub(super) enum CommandEnd {
    NotStarted(StartError),
    Exited(ExitStatus),
    /// It made no progress for a period as long as its CPU time limit.
    Stalled,
    /// It reached [`wall_limit_of_command`].
    TimedOut,
}

impl BuildCommand<'_> {
    /// Returns the log of `stream`, which is `stdout` or `stderr`.
    pub(crate) fn log_path(&self, stream: &str) -> PathBuf {
        self.logs_dir.join(format!("{}.{stream}.log", self.name))
    }

    /// Gives Maven and Gradle a directory in the command's home, and returns it. Java ignores
    /// `HOME`, and a sandbox hides the user's real one.
    pub(super) fn redirect_java_caches(&mut self) -> PathBuf {
        let dir = self.logs_dir.join(self.name).join("java-caches");
        let defaults = [
            (
                "MAVEN_OPTS",
                format!("-Dmaven.repo.local={}/maven", dir.display()),
            ),
            ("GRADLE_USER_HOME", format!("{}/gradle", dir.display())),
        ];
        for (name, value) in defaults {
            // Later entries take precedence.
            if !passthrough_names(self.settings).contains(&name) {
                self.program.env.insert(0, (name.to_owned(), value));
            }
        }
        dir
    }

    /// Opens the log of `stream` for appending.
    pub(super) fn open_log(&self, stream: &str) -> io::Result<StderrLog> {
        let limits = self.limits();
        StderrLog::open(
            &self.log_path(stream),
            limits.max_stderr_bytes,
            limits.stderr_tail_lines,
        )
    }

    /// Returns the limits of the command's process.
    pub(super) fn limits(&self) -> NodeLimits {
        NodeLimits {
            // The first error of a compiler can be far from the end.
            stderr_tail_lines: 500,
            max_cpu_time: self.cpu_limit,
            ..NodeLimits::default()
        }
    }

    /// Returns the result of the command. `output` has the last lines of its logs.
    pub(super) fn result(&self, end: CommandEnd, output: Vec<String>) -> Result<(), CommandError> {
        use CommandFailure::{Failed, Host, Limit, Stalled, TimedOut};

        let mut failure = match end {
            CommandEnd::Exited(ExitStatus::Code(0)) => return Ok(()),
            CommandEnd::Exited(ExitStatus::LimitExceeded(limit)) => Limit(limit),
            CommandEnd::Exited(status) => Failed(BuildFailure::Exited(status)),
            CommandEnd::NotStarted(StartError::NotInPath { name }) => {
                let message = format!("`{name}` is not installed on this machine");
                Host(StopReason::HostFailure(message))
            }
            CommandEnd::NotStarted(error) => match stop_reason::from_start_error(&error) {
                Some(reason) => Host(reason),
                None => Failed(BuildFailure::NotStarted(error)),
            },
            CommandEnd::Stalled => Stalled(self.cpu_limit),
            CommandEnd::TimedOut => TimedOut(wall_limit_of_command(self.cpu_limit)),
        };

        if matches!(failure, Failed(_) | Limit(_) | Stalled(_))
            && let Some(full_disk) = stop_reason::detect_full_disk(self.logs_dir)
        {
            failure = Host(full_disk);
        }
        Err(CommandError::new(failure, output))
    }
}

/// Returns the limit on the real time of a command that may use `cpu` of CPU time. It is generous,
/// because a busy machine must not make correct builds fail.
pub(crate) fn wall_limit_of_command(cpu: Duration) -> Duration {
    cpu.saturating_mul(3)
        .saturating_add(Duration::from_secs(10))
}

/// Returns the program that runs a shell script with `args`, none of which grants access.
pub(crate) fn shell_program(script: &str, args: Vec<String>) -> Program {
    let start = ["-c", script, "sh"].map(String::from);
    Program::with_derived_args("/bin/sh", start.into_iter().chain(args).collect())
}
