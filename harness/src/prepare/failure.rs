//! Describes a failed build for a grade.

use checker::formatting::in_parentheses;
use results::document::StopReason;
use results::quote::escape_and_truncate_end;
use workloads::event::ResourceLimit;

use super::build::{CommandFailure, FailedStep, Finding, significant_lines};
use super::error::{PrepareError, PrepareErrorKind};

/// Number of lines of compiler output that an error keeps.
const MAX_OUTPUT_LINES: usize = 20;

pub(super) fn machine_error(failure: &StopReason) -> PrepareError {
    PrepareError::new(PrepareErrorKind::MachineFailed, failure.to_string())
}

pub(super) fn describe_failure(step: &FailedStep, limit_s: u32) -> PrepareError {
    use PrepareErrorKind::{BuildFailed, BuildLimit, MachineOrProgram};

    let (kind, message) = match &step.error.failure {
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
        CommandFailure::Failed(_) => match &step.finding {
            Finding::Undecided(reason) => (MachineOrProgram, reason.trim_end().to_owned()),
            Finding::Fault { error, tools } => (
                BuildFailed,
                format!("the build failed{}: {error}", in_parentheses(tools)),
            ),
        },
    };

    let first_lines = significant_lines(&step.output)
        .take(MAX_OUTPUT_LINES)
        .map(|line| escape_and_truncate_end(&line.replace('\t', "    "), 300))
        .collect();
    PrepareError {
        output: first_lines,
        ..PrepareError::new(kind, message)
    }
}
