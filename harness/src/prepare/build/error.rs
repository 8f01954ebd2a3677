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
    /// Whether the command was a build without a network.
    pub(crate) was_offline: bool,
    /// The last lines of the download before the build, if that failed too.
    pub(crate) download_output: Option<Vec<String>>,
}

impl CommandError {
    pub(super) fn new(failure: CommandFailure, output: Vec<String>) -> Self {
        Self {
            failure,
            output,
            was_offline: false,
            download_output: None,
        }
    }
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
