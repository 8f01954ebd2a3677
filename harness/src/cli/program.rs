//! Resolves `--bin`, building the program if necessary.

use std::path::{Path, PathBuf};

use clap::builder::{PathBufValueParser, TypedValueParser};
use results::Exit;
use sandbox::lookup;
use workloads::event::StartError;

use super::FatalError;
use crate::prepare::{BuildOptions, PrepareErrorKind, prepare_program};
use crate::program::{Program, Settings, find_in_own_path};
use crate::workers::build_runtime;

/// Returns a program that can be started, given an executable, a source file, a project directory
/// or an archive. `exercise` is the name of the workload. Must be called outside a Tokio runtime.
pub(crate) fn prepare(
    given: Program,
    exercise: &str,
    settings: &Settings,
) -> Result<Program, FatalError> {
    let name = given.bin.display().to_string();
    let options = BuildOptions::default();
    let result = build_runtime()?.block_on(prepare_program(given, exercise, &options, settings));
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

/// Parses the argument of `--bin`.
pub(crate) fn bin_parser() -> impl TypedValueParser<Value = PathBuf> {
    PathBufValueParser::new().try_map(|bin| {
        refuse_ambiguous_name(&bin, Path::new("."))?;
        Ok::<_, FatalError>(bin)
    })
}

/// Fails if `bin` is the name of an entry of `dir`, and of another program in `PATH`.
pub(crate) fn refuse_ambiguous_name(bin: &Path, dir: &Path) -> Result<(), FatalError> {
    if Program::new(bin, &[]).is_bare_name()
        && let Some(local) = lookup::canonicalize(dir.join(bin))
        && let Some(installed) = find_in_own_path(bin, dir)
        && lookup::canonicalize(&installed) != Some(local)
    {
        return Err(FatalError::usage(format!(
            "`{name}` is both a local path and an installed program. Write ./{name} for yours, or \
             {} for the installed one.",
            installed.display(),
            name = bin.display(),
        )));
    }
    Ok(())
}

/// Fails if `--bin` names nothing. That is a mistake in the command, and not in a program.
pub(crate) fn require_file(given: &Program, settings: &Settings) -> Result<(), FatalError> {
    // These name a part of a project.
    if given.bin.to_string_lossy().contains(['#', '{']) {
        return Ok(());
    }
    match given
        .to_absolute(Path::new("."), settings)
        .validate(settings)
    {
        Err(error @ (StartError::NotFound { .. } | StartError::NotInPath { .. })) => {
            Err(FatalError::new(
                Exit::NoInput,
                format!("--bin: {}", error.describe_with_hint()),
            ))
        }
        _ => Ok(()),
    }
}

/// Returns the usage error for a missing `--bin`.
pub(crate) fn missing_bin_error() -> FatalError {
    FatalError::usage("missing --bin PATH: specify the node program, such as --bin ./node.py")
}
