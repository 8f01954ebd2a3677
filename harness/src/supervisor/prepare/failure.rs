//! Decides whether a failed build is the fault of the submission or of the machine.

use super::error::{PrepareError, PrepareErrorKind};
use crate::supervisor::{CommandError, CommandFailure, ResourceLimit, StopReason};

/// Number of lines of compiler output that an error keeps.
const MAX_OUTPUT_LINES: usize = 20;
/// Parts of the messages with which build tools report that the machine lacks something.
const MACHINE_ERRORS: &[&str] = &[
    // The network or the disk.
    "Could not resolve host",
    "Could not transfer artifact",
    "No plugin found for prefix",
    "EAI_AGAIN",
    "ECONNREFUSED",
    "ENOTFOUND",
    "ETIMEDOUT",
    "GOPROXY=off",
    "No space left on device",
    "Read-only file system",
    "SSL certificate",
    "UNABLE_TO_GET_ISSUER_CERT",
    "dial tcp",
    "download of config.json failed",
    "failed to download",
    "x509: ",
    "Failed to clone repository",
    "could not resolve the dependencies",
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
    let is_header = line.contains("fatal error: ") && line.ends_with("No such file or directory");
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

/// Decides whose fault a failed build is, and describes it.
pub(super) fn classify_failure(error: &CommandError, output: &str, limit_s: u32) -> PrepareError {
    use PrepareErrorKind::{BuildFailed, BuildLimit, MachineFailed};
    let lines = output.lines().filter(|line| !line.trim().is_empty());
    let lines = lines.filter(|line| {
        !line.starts_with('#')
            && !line.starts_with("npm notice")
            && !line.starts_with("go: downloading")
    });
    let find = |is_match: &dyn Fn(&str) -> bool| lines.clone().find(|line| is_match(line));
    let machine = find(&|line| MACHINE_ERRORS.iter().any(|known| line.contains(known)));
    let machine = machine.or_else(|| find(&is_missing_library));
    let first_error = find(&|line| {
        line.contains("error:") || line.contains(": error ") || line.starts_with("error")
    });
    let (kind, message) = match (&error.failure, machine) {
        (CommandFailure::Host(failure), _) => return machine_error(failure),
        (CommandFailure::Limit(ResourceLimit::Cpu(_)), _) => (
            BuildLimit,
            format!("the build used more than {limit_s} s of CPU time (--build-limit)"),
        ),
        (CommandFailure::Limit(limit), _) => (BuildLimit, limit.describe_for("the build")),
        (CommandFailure::Stalled(_), _) => (
            BuildLimit,
            format!("the build made no progress for {limit_s} s (--build-limit)"),
        ),
        (CommandFailure::Failed(_), Some(line)) => (
            MachineFailed,
            format!("this machine could not build the program: {}", line.trim()),
        ),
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
