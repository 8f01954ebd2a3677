//! Decides whether a failed build is the fault of the submission or of the machine.

use results::document::StopReason;
use results::quote::escape_and_truncate_end;
use workloads::event::{ResourceLimit, is_compiler_error};

use super::build::{CommandError, CommandFailure, find_excuse, significant_lines};
use super::error::{PrepareError, PrepareErrorKind};

/// Number of lines of compiler output that an error keeps.
const MAX_OUTPUT_LINES: usize = 20;

pub(super) fn machine_error(failure: &StopReason) -> PrepareError {
    PrepareError::new(PrepareErrorKind::MachineFailed, failure.to_string())
}

/// Decides whose fault a failed build is, and describes it.
pub(super) fn classify_failure(error: &CommandError, output: &str, limit_s: u32) -> PrepareError {
    use PrepareErrorKind::{BuildFailed, BuildLimit, MachineOrProgram};

    let (kind, message) = match &error.failure {
        CommandFailure::Host(failure) => return machine_error(failure),
        CommandFailure::Limit(ResourceLimit::Cpu(_)) => (
            BuildLimit,
            format!("the build used more than {limit_s} s of CPU time (--build-limit)"),
        ),
        CommandFailure::Limit(limit) => (BuildLimit, limit.describe_for("the build")),
        CommandFailure::TimedOut(limit) => (
            MachineOrProgram,
            format!(
                "the build did not finish within {} s of real time (--build-limit)",
                limit.as_secs()
            ),
        ),
        // Another submission may have locked a shared, read-only file.
        CommandFailure::Stalled(_) => (
            MachineOrProgram,
            format!("the build made no progress for {limit_s} s (--build-limit)"),
        ),
        CommandFailure::Failed(_) if let Some(excuse) = find_excuse(error, output) => {
            (MachineOrProgram, excuse)
        }
        CommandFailure::Failed(failure) => {
            let reason = failure.to_string();
            let line = find_first_error(output).unwrap_or(&reason);
            (BuildFailed, format!("the build failed: {}", line.trim()))
        }
    };

    let first_lines = significant_lines(output)
        .take(MAX_OUTPUT_LINES)
        .map(|line| escape_and_truncate_end(&line.replace('\t', "    "), 300))
        .collect();
    PrepareError {
        output: first_lines,
        ..PrepareError::new(kind, message)
    }
}

/// Returns the first line that is marked as an error, or else the first significant one.
fn find_first_error(output: &str) -> Option<&str> {
    significant_lines(output)
        .find(|line| is_compiler_error(line))
        .or_else(|| significant_lines(output).next())
}
