//! The time limit and sandbox flags, shared by all commands that run programs.

use clap::{Args, FromArgMatches};
use workloads::options::duration::Seconds;

use crate::error::FatalError;
use crate::program::Settings;
use crate::program::sandbox_policy::{SandboxFlags, prepare_process};
use crate::supervisor::cancellation::RunLimits;

/// Time limits and sandbox options. A run that reaches a limit has an unknown verdict, unless a
/// violation has already been established.
#[derive(Debug, Args, Clone)]
pub(crate) struct LimitFlags {
    /// Stop a run after this much real time (bare number: s) [default: 5m plus twice the run's time
    /// limit, and at least 25m for programs on sockets]
    #[arg(long, value_name = "DURATION", value_parser = Seconds::<u64>::parse_limit)]
    pub(crate) wall_limit: Option<u64>,

    /// Stop a run when a node has used this much CPU time (bare number: s) [default: 1m plus twice
    /// the run's time limit, and at least 21m on sockets]. If a node computes for half of it
    /// without making a system call while a request is pending, it is reported as stuck in an
    /// infinite loop. Without this option, that happens after the request timeout.
    #[arg(long, value_name = "DURATION", value_parser = Seconds::<u64>::parse_limit)]
    cpu_limit: Option<u64>,

    #[command(flatten)]
    sandbox: SandboxFlags,
}

impl LimitFlags {
    /// Returns the limits of a command line that has none of the flags.
    pub(crate) fn without_arguments() -> Result<Self, FatalError> {
        Self::augment_args(clap::Command::new("splitbrain"))
            .try_get_matches_from(["splitbrain"])
            .and_then(|matches| Self::from_arg_matches(&matches))
            .map_err(|error| FatalError::usage(error.to_string()))
    }

    /// Returns the settings for programs that must not see the `hidden` directories, and prepares
    /// this process for starting them.
    pub(crate) fn init_sandbox(
        &self,
        hidden: &[std::path::PathBuf],
    ) -> Result<Settings, FatalError> {
        let mut settings = self
            .sandbox
            .to_settings()
            .map_err(|error| FatalError::new(results::Exit::Config, error.to_string()))?;
        settings.hidden = hidden.to_vec();
        prepare_process(&settings)?;
        Ok(settings)
    }

    /// Returns the wall-clock and CPU time limits.
    pub(crate) fn to_run_limits(&self) -> RunLimits {
        RunLimits {
            wall_limit_s: self.wall_limit,
            cpu_limit_s: self.cpu_limit,
            has_looped: false,
        }
    }
}
