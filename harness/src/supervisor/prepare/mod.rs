//! Finds, builds and starts a program, given an executable, a source file, a project directory or
//! an archive. `--bin`, `grade --all` and campaigns all use this module.
//!
//! ```text
//! uploads ──► stage ──► Project ──► entry point ──► Recipe ──► build ──► Program
//! ```
//!
//! - `upload`, `related_files`, `archive`, `stage`: list the files, and copy or unpack them within
//!   limits.
//! - `language`, `project`, `entry_point`: classify the source files and choose the one to run.
//! - `candidates`, `project_file`: the programs of a project with several, and its own choice.
//! - `recipe`, `python`, `scripts/`: the build command and the command line for each language.
//! - `workspace`, `failure`: a staged copy, the builds that run in it, and why they fail.
//! - `cache`: keeps the workspaces of `--bin` programs between commands.
//!
//! File names and contents are untrusted. The sandbox exposes every absolute path on a command
//! line, so only paths inside the submission and validated identifiers may become arguments.

mod archive;
mod cache;
mod candidates;
mod entry_point;
mod error;
mod failure;
mod language;
mod project;
mod project_file;
mod python;
mod recipe;
mod related_files;
mod stage;
#[cfg(test)]
mod tests;
mod upload;
mod workspace;

use std::path::Path;

pub use archive::is_archive;
pub(crate) use cache::CacheEntry;
pub use candidates::Candidates;
pub use error::{PrepareError, PrepareErrorKind};
pub use failure::find_missing_library;
pub use project_file::{PROJECT_FILE, ProjectFile};
pub(crate) use recipe::OUTPUT_DIR;
pub use recipe::Recipe;
pub(crate) use upload::compiled_sources;
pub use upload::{Upload, decode_name, hash_sources, hash_uploads};
pub use workspace::{BuildOptions, Workspace};

use super::{Program, split_entry};
use language::Language;
use project::Project;

impl BuildOptions {
    /// Returns a given flag that [`prepare_program`] would not use for the program `bin`.
    pub(crate) fn find_ignored_flag(&self, bin: Option<&Path>) -> Option<&'static str> {
        let is_built = |path: &Path| {
            path.is_dir()
                || is_archive(path)
                || path.exists()
                    && Program::new(Path::new(".").join(path), &[])
                        .validate()
                        .is_err()
        };
        let flag = if self.build.is_some() {
            "--build"
        } else {
            "--program"
        };
        (!self.is_automatic() && !bin.is_some_and(is_built)).then_some(flag)
    }
}

/// Returns whether the user named a directory or an archive.
#[must_use]
pub fn is_project(given: &Program) -> bool {
    let path = given.to_absolute(Path::new(".")).bin;
    path.is_dir() || is_archive(&path) && path.exists()
}

/// Turns the program that the user named into one that can be started. `exercise` is the name of
/// the workload or suite, which helps to choose among several entry points.
///
/// An executable is returned unchanged. So is a missing or unrecognized file, which the run then
/// diagnoses. Scripts run in place. Anything else is built in the user's cache directory, once for
/// each version of its files. Paths are relative to the current directory, and `PROJECT#ENTRY`
/// names one program of a project.
///
/// # Errors
///
/// Fails if there is no single entry point, the build fails, or a tool is not installed.
pub async fn prepare_program(
    given: Program,
    exercise: &str,
    options: &BuildOptions,
) -> Result<Program, PrepareError> {
    let resolved = given.to_absolute(&std::env::current_dir().unwrap_or_default());
    let path = resolved.bin.as_path();
    let is_executable = || resolved.validate().is_ok() && !is_archive(path);
    if !given.has_bin() || resolved.is_bare_name() || is_executable() {
        return Ok(given);
    }
    let language = Language::detect_file(path);
    let build = async |uploads: &[Upload], options: &BuildOptions| {
        let workspace = Workspace::open_cached(uploads, options).await?;
        workspace
            .build(&workspace.detect(exercise, options)?, options)
            .await
    };
    let mut program = match language {
        _ if let (project, Some(entry)) = split_entry(path) => {
            build(&[Upload::new(project)], &options.with_entry(entry)).await?
        }
        _ if path.is_dir() => match run_in_place(path, exercise, options) {
            Some(recipe) => recipe.into_program()?,
            None => build(&[Upload::new(path)], options).await?,
        },
        _ if is_archive(path) && path.exists() => build(&[Upload::new(path)], options).await?,
        None | Some(Language::Executable) => return Ok(given),
        Some(language) if language.runs_in_place() && options.build.is_none() => {
            Recipe::for_file(path, language).into_program()?
        }
        Some(language) => {
            let (uploads, entry) = related_files::project_of(path, language);
            build(&uploads, &options.with_entry(&entry)).await?
        }
    };
    program.args.extend(given.args.iter().cloned());
    program.cluster_dir.clone_from(&given.cluster_dir);
    // With an explicit directory, the name cannot be mistaken for a program in `PATH` later.
    let bin = match given.is_bare_name() {
        true => Path::new(".").join(&given.bin),
        false => given.bin.clone(),
    };
    // `--bin` alone would not reproduce a custom build, so record the built program instead.
    program.source = options
        .is_automatic()
        .then(|| Box::new(Program { bin, ..given }));
    Ok(program)
}

/// Returns the recipe for the project in `dir` if it needs neither a build nor a repaired copy.
fn run_in_place(dir: &Path, exercise: &str, options: &BuildOptions) -> Option<Recipe> {
    let is_automatic = options.is_automatic() && !dir.join(PROJECT_FILE).exists();
    let project = is_automatic.then(|| Project::scan(dir))?;
    let entry = entry_point::find(&project, exercise).ok()?;
    let recipe = Recipe::new(&project, entry);
    let is_utf8 = dir.join(&entry.path).to_str().is_some();
    (entry.language.runs_in_place() && recipe.build.is_none() && is_utf8).then_some(recipe)
}
