//! Builds the programs of a cluster before they start.

use std::path::Path;
use std::time::Duration;

use workloads::scenario::Process;

use super::hints::find_hint;
use super::members::{is_go_command, program_for_command};
use crate::supervisor::{
    CommandError, CommandFailure, GoCacheAccess, StopReason, run_to_completion,
};

/// The reason why a build did not succeed.
pub(super) enum BuildError {
    /// The build failed. Contains the message for the user.
    Failed(String),
    /// The run was stopped during the build.
    Stopped(StopReason),
}

/// Runs the build steps of a program, each with the given CPU time limit.
pub(super) async fn build(
    process: &Process,
    programs: &Path,
    logs: &Path,
    cpu_limit: Duration,
) -> Result<(), BuildError> {
    for step in build_steps(process) {
        run_step(process, &step, programs, logs, cpu_limit).await?;
    }
    Ok(())
}

/// Returns the commands of a build.
///
/// When a program is started with `go run`, it cannot write to the shared Go build cache, and it
/// compiles with different flags than `go build`. To fill the cache, an extra step invokes `go run`
/// without executing the program.
fn build_steps(process: &Process) -> Vec<Vec<String>> {
    let mut steps = vec![process.build.clone()];
    if is_go_command(&process.build, "build") && is_go_command(&process.command, "run") {
        steps.retain(|build| build.iter().all(|arg| arg != "/dev/null"));
        let (go_run, args) = process.command.split_at(2);
        steps.push([go_run, &["-exec=true".to_owned()], args].concat());
    }
    steps.retain(|step| !step.is_empty());
    steps
}

async fn run_step(
    process: &Process,
    step: &[String],
    programs: &Path,
    logs: &Path,
    cpu_limit: Duration,
) -> Result<(), BuildError> {
    let name = format!("{}.build", process.name);
    let command = process.build.join(" ");
    let mut program = program_for_command(process, step, &[], &[], programs);
    if is_go_command(&process.build, "build") {
        program.go_cache = GoCacheAccess::Fills;
    }
    let Err(CommandError {
        reason,
        failure,
        output,
    }) = run_to_completion(&program, &name, logs, cpu_limit).await
    else {
        return Ok(());
    };
    let stopped = |text| BuildError::Stopped(StopReason::Limit(text));
    Err(match failure {
        CommandFailure::Host(cause) => BuildError::Stopped(cause),
        CommandFailure::Limit(limit) => stopped(format!("`{command}` ended with {limit}")),
        CommandFailure::Stalled => stopped(format!("`{command}` was stopped because {reason}")),
        CommandFailure::Failed => BuildError::Failed(format!(
            "Building {} with `{command}` failed: {reason}.{}",
            process.name,
            format_output_tail(&output)
        )),
    })
}

/// Formats the last lines of `output`, and a hint if one applies, for appending to a message. The
/// result starts with a space.
pub(super) fn format_output_tail(output: &[String]) -> String {
    const MAX_LINES: usize = 5;
    let last = &output[output.len().saturating_sub(MAX_LINES)..];
    let lines = match last {
        [] => " It wrote nothing.".to_owned(),
        lines => format!(" Its last output: {}.", lines.join(" | ")),
    };
    match find_hint(output) {
        Some(hint) => format!("{lines} Hint: {hint}."),
        None => lines,
    }
}
