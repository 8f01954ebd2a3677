//! Recognizes the failures of a build that the machine may have caused.

use workloads::event::BuildFailure;

use super::error::{CommandError, CommandFailure};
use crate::program::diagnose::is_kill;

/// Parts of the messages with which build tools report that they could not download something.
const NETWORK_ERRORS: &[&str] = &[
    "--offline",
    "Address family not supported",
    "Could not resolve host",
    "Could not transfer artifact",
    "Couldn't connect to server",
    "EAI_AGAIN",
    "ECONNREFUSED",
    "ENOTCACHED",
    "ENOTFOUND",
    "ETIMEDOUT",
    "Failed to clone repository",
    "GOPROXY=off",
    "No plugin found for prefix",
    "SSL certificate",
    "Temporary failure in name resolution",
    "UNABLE_TO_GET_ISSUER_CERT",
    "cannot find module providing package",
    "could not resolve the dependencies",
    "dial tcp",
    "download of config.json failed",
    "failed to download",
    "reading file://",
    "x509: ",
    // Go tries to add a missing module to the shared cache.
    "/cache/download/",
];
/// Parts of the messages with which build tools report that the machine lacks something else.
const MACHINE_ERRORS: &[&str] = &[
    // Disk space, memory or processes.
    "No space left on device",
    "Read-only file system",
    "Cannot allocate memory",
    "Cannot fork",
    "Killed",
    "SIGKILL",
    "signal: killed",
    "temporarily unavailable",
    // A library or a tool.
    "Could NOT find",
    "Could not find a package configuration file",
    "cannot find -l",
    "in the pkg-config search path",
    ": not found",
    // A newer toolchain.
    "Python is too old",
    "may not be used on the stable release channel",
    "or higher is required",
    "syncing channel updates",
    "unrecognized command-line option",
    "cannot find package",
    "is not in GOROOT",
    "module requires Go",
    "not supported in -source",
    "preview feature",
    "requires go >=",
    "requires rustc",
    "toolchain not available",
];

/// Returns whether a line of compiler output reports that a C or Java library is not installed.
fn is_missing_library(line: &str) -> bool {
    // A path that leaves the project does not name a library.
    let is_header = line.split_once("fatal error: ").is_some_and(|(_, rest)| {
        !rest.starts_with(['.', '/']) && rest.ends_with("No such file or directory")
    });
    let is_symbol = line.contains("undefined reference to") && !line.contains("`main'");
    let is_package = line.contains("error: package ") && line.ends_with(" does not exist");
    is_header || is_symbol || is_package
}

/// Returns the first line of `output` that contains one of `parts`.
fn find_line<'a>(output: &'a str, parts: &[&str]) -> Option<&'a str> {
    output
        .lines()
        .map(str::trim)
        .find(|line| parts.iter().any(|part| line.contains(part)))
}

/// Returns a description of a failed build if the machine may be the cause. The build controls its
/// `output`, so this is never certain.
pub(crate) fn find_excuse(error: &CommandError, output: &str) -> Option<String> {
    if let Some(line) = find_line(output, NETWORK_ERRORS) {
        let advice = if error.was_offline {
            " If the build needs the network, pass --build-network."
        } else {
            ""
        };
        if let Some(download) = &error.download_output {
            return Some(format!(
                "the dependencies could not be downloaded.{advice} {}",
                download.join(" ")
            ));
        }
        if error.was_offline {
            return Some(format!(
                "the build has no network. To allow it, pass --build-network. {line}"
            ));
        }
        return Some(format!("the build could not download a dependency: {line}"));
    }

    let was_killed = matches!(
        error.failure,
        CommandFailure::Failed(BuildFailure::Exited(status)) if is_kill(status)
    );
    if was_killed {
        return Some("the build was killed, possibly for lack of memory".to_owned());
    }

    let missing_library = || output.lines().find(|line| is_missing_library(line));
    let line = find_line(output, MACHINE_ERRORS).or_else(missing_library)?;
    Some(format!(
        "this machine could not build the program: {}",
        line.trim()
    ))
}
