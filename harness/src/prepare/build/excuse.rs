//! Recognizes the failures of a build that the machine may have caused.

use results::quote::escape_and_truncate_middle;
use workloads::event::BuildFailure;

use super::error::{CommandError, CommandFailure, DownloadFailure};
use crate::program::diagnose::{Lack, is_kill, is_termination};

/// Maximum length of the quoted output of a download. It leaves room for the advice.
const MAX_CAUSE_CHARS: usize = 220;

const TERMINATED: &str = "the build was ended by a signal, possibly from a job scheduler";

/// Returns a description of a failed build if the machine may be the cause. The build controls its
/// `output`, so this is never certain.
pub(super) fn find_excuse(error: &CommandError, output: &str) -> Option<String> {
    if let Some(DownloadFailure::Refused(address)) = &error.download {
        let address = escape_and_truncate_middle(address, MAX_CAUSE_CHARS);
        return Some(format!(
            "the dependency {address} is not in a registry of this machine, so it was not \
             downloaded. If you trust that address, pass --allow-url-dependencies."
        ));
    }
    if let Some(DownloadFailure::Failed(download)) = &error.download {
        let advice = if error.lacked_network {
            " If the build needs the network, pass --build-network."
        } else {
            ""
        };
        let cause = escape_and_truncate_middle(&download.join(" "), MAX_CAUSE_CHARS);
        // The build may not have needed the download, and may have failed for another reason.
        let own_error = error.messages().first().map_or_else(String::new, |line| {
            let line = escape_and_truncate_middle(line, MAX_CAUSE_CHARS);
            format!(" The build itself reported: {line}")
        });
        return Some(format!(
            "the dependencies could not be downloaded: {cause}. If you use a proxy or a mirror, \
             pass its variables with --env, as in --env GOPROXY. Other local files need \
             --sandbox-read.{advice}{own_error}"
        ));
    }

    if let CommandFailure::Failed(BuildFailure::Exited(status)) = error.failure {
        if is_kill(status) {
            return Some("the build was killed, possibly for lack of memory".to_owned());
        }
        if is_termination(status) {
            return Some(TERMINATED.to_owned());
        }
    }
    if let Some(line) = Lack::Time.find_in(output) {
        return Some(format!("{TERMINATED}: {line}"));
    }

    if let Some(line) = Lack::Network.find_in(output) {
        return Some(if error.lacked_network {
            format!("the build has no network. To allow it, pass --build-network. {line}")
        } else {
            format!("the build could not download a dependency: {line}")
        });
    }

    let lacks = [Lack::Space, Lack::Processes, Lack::Toolchain];
    let line = lacks.iter().find_map(|lack| lack.find_in(output))?;
    Some(format!(
        "the build failed, perhaps because this machine lacks something: {line}"
    ))
}
