//! Finds, builds and starts a program, given an executable, a source file, a project directory or
//! an archive. `--bin`, `grade --all` and campaigns all use this module.
//!
//! ```text
//! uploads ──► stage ──► Project ──► entry point ──► Recipe ──► build ──► Program
//! ```
//!
//! - `upload`, `related_files`, `archive`, `export`, `stage`, `nesting`: list the files, and copy
//!   or unpack them within limits.
//! - `roles`: turns one program per role into one directory per node.
//! - `language`, `project`, `entry_point`, `pattern`: classify the files and choose the one to run.
//! - `candidates`, `project_file`: the programs of a project with several, and its own choice.
//! - `bundle`: the signs that a program is not the student's.
//! - `declared`: the programs that a manifest names.
//! - `recipe`: the steps of the build and the command line for each language.
//! - `workspace`, `options`, `failure`: a staged copy, its builds, and why they fail.
//! - `kept_copy`: the archive of that copy, which a class keeps for replays.
//! - `upload_copy`: the archive of an upload, from which a class can grade it again.
//! - `build`: runs build commands, and caches their results.
//! - `control`: tries a known-good program before a submission is blamed.
//! - `test_control`: does the same for the runner and the libraries of a course's own tests.
//! - `race_detector`: the second build that an exploring run uses.
//! - `links`: refuses paths that lead out of a submission.
//! - `copy`: makes the exact copies in which the programs of a scenario work.
//! - [`scenario`]: builds and installs the programs of a scenario.
//! - `check_program`: builds and runs custom models and the scripts of rules.
//!
//! File names and contents are untrusted. They reach a command line only as
//! [`DerivedArgs`](crate::program::DerivedArgs), which grant no access.

mod archive;
pub(crate) mod build;
mod bundle;
mod candidates;
pub(crate) mod check_program;
mod control;
mod copy;
mod declared;
mod entry_point;
mod error;
mod export;
mod failure;
pub(crate) mod kept_copy;
mod language;
mod links;
mod nesting;
mod options;
mod pattern;
mod project;
mod project_file;
mod race_detector;
mod recipe;
mod related_files;
mod roles;
pub mod scenario;
mod stage;
mod test_control;
#[cfg(test)]
mod tests;
mod upload;
pub(crate) mod upload_copy;
mod workspace;

use std::path::{Path, PathBuf};

use sandbox::lookup;
use workloads::language::Language;

use crate::program::cache::guard_build_at;
use crate::program::fingerprint::Fingerprint;
use crate::program::sandbox_policy::{is_shared, submission_root};
use crate::program::{Program, Settings, join_entry, split_entry};
pub use archive::is_archive;
pub use bundle::Bundle;
pub use candidates::Candidates;
pub(crate) use control::Runtime;
pub(crate) use copy::{copy_project, copy_tree};
pub use error::{PrepareError, PrepareErrorKind};
pub(crate) use export::Export;
use language::detect_language;
pub(crate) use links::{UntrustedPart, refuse_outward_link};
pub(crate) use nesting::has_document_name;
pub use options::BuildOptions;
pub(crate) use pattern::PathPattern;
use project::Project;
pub use project_file::{PROJECT_FILE, ProjectFile};
pub(crate) use race_detector::{NoRaceDetector, check_go_detector, with_race_detector};
pub(crate) use recipe::OUTPUT_DIR;
pub use recipe::Recipe;
use recipe::has_inline_dependencies;
pub(crate) use roles::top_level_names;
pub(crate) use test_control::{CourseTests, TestControl};
pub use upload::{Upload, decode_name};
pub(crate) use upload::{compiled_sources, hash_contents, is_source_name};
pub use workspace::Workspace;

/// Returns whether the user named a directory or an archive.
#[must_use]
pub fn is_project(given: &Program, settings: &Settings) -> bool {
    let path = given.to_absolute(Path::new("."), settings).bin;
    lookup::is_dir(&path) || (is_archive(&path) && lookup::exists(&path))
}

/// Returns the files and directories that [`prepare_program`] may copy for the absolute path `bin`.
pub(crate) fn source_paths(bin: &Path) -> Vec<PathBuf> {
    let (path, _) = split_entry(bin);
    match detect_language(path) {
        Some(language) if language.is_compiled() || language == Language::Shell => {
            let (uploads, _) = related_files::project_of(path, language);
            uploads
                .iter()
                .map(|upload| upload.path().to_owned())
                .collect()
        }
        _ => vec![path.to_owned()],
    }
}

/// Adds the files from which [`prepare_program`] makes a program, and those that it may read, to
/// `fingerprint`.
pub(crate) fn add_given_program(
    fingerprint: &mut Fingerprint,
    given: &Program,
    exercise: &str,
    settings: &Settings,
) {
    let mut program = given.to_absolute(Path::new("."), settings);
    let (path, entry) = split_entry(&program.bin);

    let is_in_place = || run_in_place(path, exercise, &BuildOptions::default(), settings).is_some();
    let mut uploads = Vec::new();
    if entry.is_some() || (is_project(&program, settings) && !is_in_place()) {
        uploads.push(Upload::new(path));
    } else if let Some(language) = Language::of_source(path)
        && language.is_compiled()
        && lookup::exists(path)
    {
        (uploads, _) = related_files::project_of(path, language);
    }

    for upload in &uploads {
        upload.add_to(fingerprint);
    }
    // A program that is built sees only its copy.
    if !uploads.is_empty() {
        program.bin.clear();
    }
    fingerprint.add_program(&program);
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
    settings: &Settings,
) -> Result<Program, PrepareError> {
    let resolved = given.to_absolute(&std::env::current_dir().unwrap_or_default(), settings);
    let path = resolved.bin.as_path();
    let (project, entry) = split_entry(path);
    // The cache of a worker is guarded by its parent.
    if settings.worker.is_none() {
        for used in [project].into_iter().chain(resolved.cluster_dir.as_deref()) {
            guard_build_at(used).map_err(|error| {
                PrepareError::new(PrepareErrorKind::MachineFailed, error.to_string())
            })?;
        }
    }
    refuse_outward_link(
        project,
        UntrustedPart::Below(resolved.folder.as_deref()),
        settings,
    )?;

    let is_executable = || {
        resolved.validate(settings).is_ok() && !is_archive(path) && !has_inline_dependencies(path)
    };
    if !given.has_bin() || resolved.is_bare_name() || is_executable() {
        return Ok(given);
    }

    // With an explicit directory, the name cannot be mistaken for a program in `PATH` later.
    let mut source = given.clone();
    if given.is_bare_name() {
        source.bin = Path::new(".").join(&given.bin);
    }

    let mut program = if let Some(entry) = entry {
        match find_in_copy(project, entry, settings) {
            Some(recipe) => Program {
                race_build: race_detector::find_build(project, entry, options),
                ..recipe.into_program(settings)?
            },
            None => {
                let options = options.with_entry(entry);
                build(&[Upload::new(project)], exercise, &options, settings).await?
            }
        }
    } else if is_project(&resolved, settings) {
        match run_in_place(path, exercise, options, settings) {
            Some(recipe) => recipe.into_program(settings)?,
            None => build(&[Upload::new(path)], exercise, options, settings).await?,
        }
    } else {
        match detect_language(path) {
            None | Some(Language::Other) => return Ok(given),
            Some(language) => {
                prepare_file(
                    &resolved,
                    language,
                    &mut source,
                    exercise,
                    options,
                    settings,
                )
                .await?
            }
        }
    };

    // `--bin` alone would not reproduce a custom build, so record the built copy instead.
    if !options.is_automatic()
        && let Some(built_copy) = program.source
    {
        source.bin = built_copy.bin;
    }
    program.source = Some(Box::new(source));
    program.args = given.args;
    program.cluster_dir = given.cluster_dir;
    Ok(program)
}

/// Prepares a single source file, whose path is absolute. Updates `source` if a replay needs more
/// than that file.
async fn prepare_file(
    file: &Program,
    language: Language,
    source: &mut Program,
    exercise: &str,
    options: &BuildOptions,
    settings: &Settings,
) -> Result<Program, PrepareError> {
    if language.runs_in_place() && options.build.is_none() && !has_inline_dependencies(&file.bin) {
        return Ok(Program {
            folder: file.folder.clone(),
            ..Recipe::for_file(&file.bin, language, settings).into_program(settings)?
        });
    }

    let needs_more = related_files::refers_to_parent_dirs(&file.bin, language);
    if needs_more
        && let Some(folder) = &file.folder
        && let Ok(entry) = file.bin.strip_prefix(folder)
    {
        source.bin = join_entry(folder, entry);
        return build(
            &[Upload::new(folder)],
            exercise,
            &options.with_entry(entry),
            settings,
        )
        .await;
    }

    let (uploads, entry) = related_files::project_of(&file.bin, language);
    let result = build(&uploads, exercise, &options.with_entry(&entry), settings).await;
    result.map_err(|mut error| {
        if needs_more {
            error.message += ". To use files above its directory, pass --bin 'PROJECT#FILE'";
        }
        error
    })
}

/// Builds a program in the user's cache.
async fn build(
    uploads: &[Upload],
    exercise: &str,
    options: &BuildOptions,
    settings: &Settings,
) -> Result<Program, PrepareError> {
    let workspace = Workspace::open_cached(uploads, options, &[], settings).await?;
    let recipe = workspace.detect(exercise, options)?;
    workspace.build(&recipe, options).await
}

/// Returns the recipe for the project in `dir` if it needs neither a build nor a repaired copy.
pub(crate) fn run_in_place(
    dir: &Path,
    exercise: &str,
    options: &BuildOptions,
    settings: &Settings,
) -> Option<Recipe> {
    let is_automatic = options.is_automatic() && !lookup::exists(dir.join(PROJECT_FILE));
    // Another user may be unable to reach the directory.
    let needs_copy = !is_automatic || settings.host_user().is_some();
    if needs_copy || !lookup::is_dir(dir) || is_shared(dir) {
        return None;
    }
    let project = Project::scan(dir);
    let recipe = Recipe::detect(&project, exercise, settings).ok()?;
    let is_utf8 = dir.join(&recipe.entry).to_str().is_some();
    (recipe.language.runs_in_place() && recipe.steps.is_empty() && is_utf8).then_some(recipe)
}

/// Returns the recipe of `entry` if `dir` is a copy from an earlier command, in which that program
/// is ready to run.
fn find_in_copy(dir: &Path, entry: &Path, settings: &Settings) -> Option<Recipe> {
    // Only the copies that Splitbrain has made have such a root.
    submission_root(dir)?;

    let project = Project::scan(dir);
    let pattern = globset::escape(entry.to_str()?);
    let file = entry_point::find_matching(&project, &pattern).ok()?;
    let recipe = Recipe::new(&project, &file, settings);
    recipe.steps.is_empty().then_some(recipe)
}
