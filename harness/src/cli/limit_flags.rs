//! The flags for limits of time and for the sandbox, on every command that runs programs.

use clap::Args;

use super::Failure;
use crate::confine::SandboxFlags;
use crate::stop::Budget;

/// How long a run may take. One that meets a limit is unknown, or invalid if that is certain by
/// then.
#[derive(Debug, Args, Clone, serde::Serialize, serde::Deserialize)]
pub(crate) struct LimitFlags {
    /// End a run after this many seconds. [default: 300 and twice its time limit]
    #[arg(long, value_name = "S", value_parser = clap::value_parser!(u64).range(1..))]
    wall_limit: Option<u64>,

    /// End a run when a node has had this many seconds of processor time. Half of it without a
    /// system call while a request waits is an endless loop. [default: 60 and twice the run's time
    /// limit; the request's timeout for an endless loop]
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
