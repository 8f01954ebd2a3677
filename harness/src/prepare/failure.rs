//! Decides whether a failed build is the fault of the submission or of the machine.

use workloads::event::{BuildFailure, ResourceLimit};

use super::build::{CommandError, CommandFailure};
use super::error::{PrepareError, PrepareErrorKind};
use crate::diagnose::{StopReason, is_kill};

/// Number of lines of compiler output that an error keeps.
const MAX_OUTPUT_LINES: usize = 20;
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
    is_header || is_symbol || line.contains("error: package ") && line.ends_with(" does not exist")
}

/// Returns the line of `stderr` in which Python, Node.js or Ruby reports a missing library. A
/// missing file of the program itself has a path for a name.
pub fn find_missing_library<'a>(
    stderr: impl IntoIterator<Item = &'a String>,
) -> Option<&'a String> {
    let prefixes = [
        "ModuleNotFoundError: No module named '",
        "Error: Cannot find module '",
        "Cannot find package '",
        "cannot load such file -- ",
    ];
    stderr.into_iter().find(|line| {
        let mut names = prefixes
            .iter()
            .filter_map(|it| Some(line.split_once(it)?.1));
        names.any(|name| !name.starts_with(['.', '/']))
    })
}

pub(super) fn machine_error(failure: &StopReason) -> PrepareError {
    PrepareError::new(PrepareErrorKind::MachineFailed, failure.to_string())
}

/// Returns a description of a failed build if the machine may be the cause. The build controls its
/// `output`, so this is never certain.
pub(crate) fn find_excuse(error: &CommandError, output: &str) -> Option<String> {
    let find = |parts: &[&str]| {
        let mut lines = output.lines().map(str::trim);
        lines.find(|line| parts.iter().any(|part| line.contains(part)))
    };
    let network_error = find(NETWORK_ERRORS);
    if let Some(line) = network_error {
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
    }
    let was_killed = matches!(
        error.failure,
        CommandFailure::Failed(BuildFailure::Exited(status)) if is_kill(status)
    );
    if was_killed {
        return Some("the build was killed, possibly for lack of memory".to_owned());
    }

    let missing_library = || output.lines().find(|line| is_missing_library(line));
    let line = network_error
        .or_else(|| find(MACHINE_ERRORS))
        .or_else(missing_library)?;
    Some(format!(
        "this machine could not build the program: {}",
        line.trim()
    ))
}

/// Decides whose fault a failed build is, and describes it.
pub(super) fn classify_failure(error: &CommandError, output: &str, limit_s: u32) -> PrepareError {
    use PrepareErrorKind::{BuildFailed, BuildLimit, MachineOrProgram};
    let lines = output.lines().filter(|line| !line.trim().is_empty());
    let lines = lines.filter(|line| {
        !line.starts_with('#')
            && !line.starts_with("npm notice")
            && !line.starts_with("go: downloading")
    });
    let find = |is_match: &dyn Fn(&str) -> bool| lines.clone().find(|line| is_match(line));

    let first_error = find(&|line| {
        line.contains("error:") || line.contains(": error ") || line.starts_with("error")
    });
    let (kind, message) = match (&error.failure, find_excuse(error, output)) {
        (CommandFailure::Host(failure), _) => return machine_error(failure),
        (CommandFailure::Limit(ResourceLimit::Cpu(_)), _) => (
            BuildLimit,
            format!("the build used more than {limit_s} s of CPU time (--build-limit)"),
        ),
        (CommandFailure::Limit(limit), _) => (BuildLimit, limit.describe_for("the build")),
        (CommandFailure::TimedOut(limit), _) => (
            MachineOrProgram,
            format!(
                "the build did not finish within {} s of real time (--build-limit)",
                limit.as_secs()
            ),
        ),
        // Another submission may have locked a shared, read-only file.
        (CommandFailure::Stalled(_), _) => (
            MachineOrProgram,
            format!("the build made no progress for {limit_s} s (--build-limit)"),
        ),
        (CommandFailure::Failed(_), Some(excuse)) => (MachineOrProgram, excuse),
        (CommandFailure::Failed(failure), None) => {
            let reason = failure.to_string();
            let line = first_error.or(lines.clone().next()).unwrap_or(&reason);
            (BuildFailed, format!("the build failed: {}", line.trim()))
        }
    };
    let truncate = |line| results::quote::escape_and_truncate_end(line, 300);
    let lines = lines
        .take(MAX_OUTPUT_LINES)
        .map(|line| line.replace('\t', "    "));
    PrepareError {
        output: lines
            .collect::<Vec<_>>()
            .iter()
            .map(|line| truncate(line))
            .collect(),
        ..PrepareError::new(kind, message)
    }
}
