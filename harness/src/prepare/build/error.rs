//! The ways in which a build command can fail.

use std::io;
use std::time::Duration;

use results::document::StopReason;
use workloads::event::{BuildFailure, ResourceLimit};

/// The error for a command that failed to start or did not exit with code 0.
pub(crate) struct CommandError {
    pub(crate) failure: CommandFailure,
    /// The last lines of stdout and of stderr.
    pub(crate) output: Vec<String>,
    /// Whether `--build-network` would let the build download its own packages.
    pub(crate) lacked_network: bool,
    /// The failure of the download before the build, if that failed too.
    pub(super) download: Option<DownloadFailure>,
}

/// The reason why a build may lack dependencies.
pub(super) enum DownloadFailure {
    /// The download has failed, with these last lines.
    Failed(Vec<String>),
    /// The dependency at this address was left out, because it is not in a registry.
    Refused(String),
}

impl CommandError {
    pub(super) fn new(failure: CommandFailure, output: Vec<String>) -> Self {
        Self {
            failure,
            output,
            lacked_network: false,
            download: None,
        }
    }

    /// Returns the [`significant_lines`] of the output.
    pub(super) fn messages(&self) -> Vec<String> {
        significant_lines(&self.output.join("\n"))
            .map(str::to_owned)
            .collect()
    }
}

/// Returns the lines of a build's output, except blank ones and progress messages.
pub(crate) fn significant_lines(output: &str) -> impl Iterator<Item = &str> {
    output.lines().filter(|line| {
        !line.trim().is_empty()
            && !line.starts_with('#')
            && !line.starts_with("npm notice")
            && !line.starts_with("go: downloading")
    })
}

impl From<io::Error> for CommandError {
    fn from(error: io::Error) -> Self {
        let reason = StopReason::HostFailure(error.to_string());
        Self::new(CommandFailure::Host(reason), Vec::new())
    }
}

/// The cause of a [`CommandError`].
pub(crate) enum CommandFailure {
    /// The command could not be started or reported an error.
    Failed(BuildFailure),
    /// The command reached a limit.
    Limit(ResourceLimit),
    /// The command used almost no CPU time for this long.
    Stalled(Duration),
    /// The command was still running after this much real time.
    TimedOut(Duration),
    /// The machine ran out of a resource.
    Host(StopReason),
}
