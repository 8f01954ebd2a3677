//! What is done once before programs start.

use std::path::Path;
use std::time::Duration;

use workloads::scenario::Process;

use super::hints::hint;
use super::members::program;
use crate::stop::Cause;
use crate::supervisor::{Unfinished, run_to_end};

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
    if process.build.is_empty() {
        return Ok(());
    }
    let name = format!("{}.build", process.name);
    let command = process.build.join(" ");
    let program = program(process, &process.build, &[], &[], programs);
    let Err(Unfinished {
        why,
        status,
        output,
    }) = run_to_end(&program, &name, logs, cpu).await
    else {
        return Ok(());
    };
    Err(
        match status.and_then(|status| Cause::of_exit(&format!("`{command}`"), status)) {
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
