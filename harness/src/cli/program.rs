//! Resolves `--bin`, building the program if necessary.

use results::Exit;
use sandbox::lookup;

use super::FatalError;
use crate::prepare::{BuildOptions, PrepareErrorKind, prepare_program};
use crate::program::Program;
use crate::workers::build_runtime;

/// Returns a program that can be started, given an executable, a source file, a project directory
/// or an archive. `exercise` is the name of the workload. Must be called outside a Tokio runtime.
pub(crate) fn prepare(given: Program, exercise: &str) -> Result<Program, FatalError> {
    let name = given.bin.display().to_string();
    let options = BuildOptions::default();
    let result = build_runtime()?.block_on(prepare_program(given, exercise, &options));
    lookup::check()?;

    result.map_err(|error| {
        let details = match error.kind {
            PrepareErrorKind::AmbiguousProgram => "\nPass the one to run with --bin.".to_owned(),
            _ if error.output.len() > 1 => format!("\n\n{}", error.output.join("\n")),
            _ => String::new(),
        };
        let exit = Exit::from_verdict(error.kind.verdict());
        FatalError::new(exit, format!("{name}: {error}{details}"))
    })
}

/// Returns the usage error for a missing `--bin`.
pub(crate) fn missing_bin_error() -> FatalError {
    FatalError::usage("missing --bin PATH: specify the node program, such as --bin ./node.py")
}
