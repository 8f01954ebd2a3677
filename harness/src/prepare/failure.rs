//! Decides whether a failed build is the fault of the submission or of the machine.

use workloads::event::ResourceLimit;

use super::build::{CommandError, CommandFailure, find_excuse};
use super::error::{PrepareError, PrepareErrorKind};
use crate::diagnose::StopReason;

/// Number of lines of compiler output that an error keeps.
const MAX_OUTPUT_LINES: usize = 20;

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
