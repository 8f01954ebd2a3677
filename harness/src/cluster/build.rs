//! What is done once before programs start.

use std::path::Path;
use std::time::Duration;

use workloads::scenario::Process;

use super::hints::hint;
use super::members::{is_go, program};
use crate::stop::Cause;
use crate::supervisor::{GoCache, Unfinished, run_to_end};

/// Why there is nothing to run.
pub(super) enum BuildError {
    /// What went wrong, in sentences.
    Failed(String),
    /// The run ended before it was ready.
    Stopped(Cause),
}

/// Builds a program, with so much processor time at most.
pub(super) async fn build(
    process: &Process,
    programs: &Path,
    logs: &Path,
    cpu: Duration,
) -> Result<(), BuildError> {
    for step in steps(process) {
        run_step(process, &step, programs, logs, cpu).await?;
    }
    Ok(())
}

/// The commands of a build. `go run` cannot write the shared cache, and compiles with other flags
/// than `go build`: so it is done once without executing the program.
fn steps(process: &Process) -> Vec<Vec<String>> {
    let mut steps = vec![process.build.clone()];
    if is_go(&process.build, "build") && is_go(&process.command, "run") {
        steps.retain(|build| build.iter().all(|word| word != "/dev/null"));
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
    cpu: Duration,
) -> Result<(), BuildError> {
    let name = format!("{}.build", process.name);
    let command = process.build.join(" ");
    let mut program = program(process, step, &[], &[], programs);
    if is_go(&process.build, "build") {
        program.go_cache = GoCache::Fills;
    }
    let Err(Unfinished {
        why,
        status,
        machine,
        output,
    }) = run_to_end(&program, &name, logs, cpu).await
    else {
        return Ok(());
    };
    Err(
        match machine.or_else(|| Cause::of_exit(&format!("`{command}`"), status?)) {
            Some(cause) => BuildError::Stopped(cause),
            None => BuildError::Failed(format!(
                "Building {} with `{command}` failed: {why}.{}",
                process.name,
                last_lines(&output)
            )),
        },
    )
}

/// The last lines of an output and what they tell, as more sentences.
pub(super) fn last_lines(output: &[String]) -> String {
    const SHOWN: usize = 5;
    let last = &output[output.len().saturating_sub(SHOWN)..];
    let lines = match last {
        [] => " It wrote nothing.".to_owned(),
        lines => format!(" Its last output: {}.", lines.join(" | ")),
    };
    match hint(output) {
        Some(hint) => format!("{lines} Hint: {hint}."),
        None => lines,
    }
}
