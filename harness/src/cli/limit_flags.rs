//! The flags for limits of time and for the sandbox, on every command that runs programs.

use clap::Args;

use super::Failure;
use crate::confine::SandboxFlags;
use crate::stop::Budget;

/// How long a run may take. One that meets a limit is unknown, or invalid if that is certain by
/// then.
#[derive(Debug, Args, Clone, serde::Serialize, serde::Deserialize)]
pub(crate) struct LimitFlags {
    /// Stop a run after S seconds of real time [default: 300 plus twice the run's time limit]
    #[arg(long, value_name = "S", value_parser = clap::value_parser!(u64).range(1..))]
    wall_limit: Option<u64>,

    /// Stop a run when a node has used S seconds of CPU time [default: 60 plus twice the run's time
    /// limit]. If a node computes for S/2 seconds without making a system call while a request is
    /// pending, it is reported as stuck in an infinite loop. Without this option, the request
    /// timeout is used instead of S/2.
    #[arg(long, value_name = "S", value_parser = clap::value_parser!(u64).range(1..))]
    cpu_limit: Option<u64>,

    #[command(flatten)]
    sandbox: SandboxFlags,
}

impl LimitFlags {
    /// From now on programs start in the sandbox that was asked for, which hides these directories.
    pub(super) fn confine(&self, hidden: &[std::path::PathBuf]) -> Result<(), Failure> {
        crate::system::raise_open_file_limit();
        self.sandbox
            .apply(hidden)
            .map_err(|why| Failure::new(results::Exit::Config, why))
    }

    pub(super) fn budget(&self) -> Budget {
        Budget {
            wall_limit_s: self.wall_limit,
            cpu_limit_s: self.cpu_limit,
            has_looped: false,
        }
    }
}
