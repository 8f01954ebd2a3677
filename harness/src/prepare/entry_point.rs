//! Chooses the file to run among the files of a project.
//!
//! A wrong guess would cost a student all points. Each rule therefore removes only files that are
//! unlikely to be the program, and if several plausible ones remain, the teacher decides.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use checker::formatting::format_truncated_list;
use walkdir::{DirEntry, WalkDir};

use super::error::{PrepareError, PrepareErrorKind};
use super::language::Language;
use super::pattern::PathPattern;
use super::project::{Project, SourceFile};
use super::upload::walk;

/// File stems that mark an entry point by convention, in lowercase and without punctuation.
const CONVENTIONAL_STEMS: [&str; 2] = ["main", "index"];
/// Number of candidates that an error lists.
const MAX_LISTED: usize = 5;
/// Maximum number of paths that are compared with a glob. A build can add any number of files.
const MAX_SEARCHED: usize = 500_000;
/// Maximum number of files that are read because they match a glob.
const MAX_MATCHES: usize = 100;

/// Returns the entry point of `project`. `exercise` is the name of the suite or workload.
pub(super) fn find<'a>(
    project: &'a Project,
    exercise: &str,
) -> Result<&'a SourceFile, PrepareError> {
    choose(project, plausible_files(project, Some(exercise)), exercise)
}

/// Returns the most likely entry point among `candidates`.
pub(super) fn choose<'a>(
    project: &Project,
    mut candidates: Vec<&'a SourceFile>,
    exercise: &str,
) -> Result<&'a SourceFile, PrepareError> {
    let has_manifest = |file: &SourceFile| match file.language {
        Language::Go => project.find_manifest(&file.path, "go.mod").is_some(),
        Language::Rust => project.find_manifest(&file.path, "Cargo.toml").is_some(),
        _ => false,
    };
    let has_exercise_in_path = |file: &SourceFile| {
        let path = file.path.with_extension("");
        path.iter()
            .any(|name| is_named(&name.to_string_lossy(), exercise))
    };
    narrow(&mut candidates, &has_exercise_in_path);
    narrow(&mut candidates, &|file| is_declared(project, file));
    narrow(&mut candidates, &SourceFile::is_launcher);
    narrow(&mut candidates, &has_manifest);
    // `v1/main.py` loses to `main.py`, but `v1/echo.py` and `v2/echo.py` remain ambiguous.
    if narrow(&mut candidates, &|file| is_conventional(file, exercise)) {
        let depth = |file: &SourceFile| file.path.components().count();
        let shallowest = candidates.iter().map(|file| depth(file)).min();
        narrow(&mut candidates, &|file| Some(depth(file)) == shallowest);
    }
    match candidates[..] {
        [only] => Ok(only),
        [] => Err(no_program_error(project)),
        _ => Err(ambiguous_error(&candidates)),
    }
}

/// Returns a file other than `entry` that may be the real program.
pub(super) fn find_rival<'a>(
    project: &'a Project,
    entry: &Path,
    exercise: &str,
) -> Option<&'a PathBuf> {
    let plausible = plausible_files(project, Some(exercise));
    let chosen = plausible.iter().find(|file| file.path == entry)?;
    let mut others = plausible
        .iter()
        .map(|file| &file.path)
        .chain(&project.unsupported);
    others.find(|path| *path != entry && !chosen.is_launcher())
}

/// Returns the files that could be a node, judging by their contents and their roles. Without an
/// `exercise`, the project may have many programs, which can import each other.
pub(super) fn plausible_files<'a>(
    project: &'a Project,
    exercise: Option<&str>,
) -> Vec<&'a SourceFile> {
    let others = project
        .files
        .iter()
        .filter(|file| !is_declared(project, file));
    let startable = others.filter(|file| file.has_main());
    let mut candidates: Vec<_> = project.declared.iter().chain(startable).collect();
    if candidates.is_empty() {
        // Let the compiler explain what is missing.
        candidates.extend(
            project
                .files
                .iter()
                .filter(|file| file.language.is_compiled()),
        );
    }
    let importers = project.files.iter().filter(|file| !file.is_auxiliary());
    let imported: BTreeSet<&str> = importers.flat_map(|file| project.imports(file)).collect();
    let is_module = |file: &SourceFile| {
        let dir = file.dir().file_name().and_then(|name| name.to_str());
        let is_index = file.stem() == "index" && dir.is_some_and(|dir| imported.contains(dir));
        // A benchmark or a demo may import the real program, which then has a guard.
        let is_guarded =
            exercise.is_none_or(|it| is_conventional(file, it)) && file.text.contains("__main__");
        // `echo.js` may import `handlers/echo.js`.
        let is_namesake = |it: &SourceFile| it.stem() == file.stem() && !it.text.starts_with("#!");
        let is_guarded =
            is_guarded || file.text.starts_with("#!") && project.files.iter().any(is_namesake);
        (imported.contains(file.stem()) || is_index) && !is_guarded && !is_declared(project, file)
    };
    let may_be_node = |file: &SourceFile| {
        !file.language.is_script()
            || file.mentions_stdin()
            || is_declared(project, file)
            || !project.imports(file).is_empty()
    };
    let is_source = |file: &SourceFile| file.language.is_script() || file.language.is_compiled();
    narrow(&mut candidates, &|file| !file.is_auxiliary());
    narrow(&mut candidates, &may_be_node);
    // Sources come before compiled files, which may be stale or built for another machine.
    narrow(&mut candidates, &|file| {
        is_source(file) || file.is_launcher()
    });
    narrow(&mut candidates, &|file| {
        file.language != Language::Shell || file.is_launcher()
    });
    narrow(&mut candidates, &|file| !is_module(file));
    // Next to Haskell sources, for example, a lone script is probably a tool.
    let is_tool = |file: &SourceFile| {
        file.language == Language::Shell || file.is_auxiliary() || !may_be_node(file)
    };
    candidates.retain(|file| project.unsupported.is_none() || !is_tool(file));
    candidates
}

fn is_declared(project: &Project, file: &SourceFile) -> bool {
    project
        .declared
        .iter()
        .any(|declared| declared.path == file.path)
}

fn is_conventional(file: &SourceFile, exercise: &str) -> bool {
    let stem = words(file.stem());
    CONVENTIONAL_STEMS.iter().any(|it| stem == [*it]) || is_named(file.stem(), exercise)
}

/// Returns the only file that matches `pattern`, a glob relative to the project's root.
pub(super) fn find_matching(project: &Project, pattern: &str) -> Result<SourceFile, PrepareError> {
    let glob = PathPattern::new(pattern)
        .map_err(|error| PrepareError::new(PrepareErrorKind::NoProgram, error.to_string()))?;
    let load = |path: &Path| {
        let relative = path.strip_prefix(&project.root).ok()?;
        if !glob.matches(relative) || !project.is_file(relative) {
            return None;
        }
        let language = Language::detect_file(path).unwrap_or(Language::Executable);
        Some(project.load(relative, language))
    };
    let search = |entries: &mut dyn Iterator<Item = walkdir::Result<DirEntry>>| {
        let entries = entries.take(MAX_SEARCHED).flatten();
        Vec::from_iter(
            entries
                .filter_map(|entry| load(entry.path()))
                .take(MAX_MATCHES),
        )
    };

    let mut files = search(&mut walk(&project.root));
    if files.is_empty() {
        // No search follows a link to a directory, such as SwiftPM's `.build/release`.
        files.extend(load(&project.root.join(pattern)));
    }
    if files.is_empty() {
        // The first search skips build output, such as `target/release/`.
        files = search(&mut WalkDir::new(&project.root).sort_by_file_name().into_iter());
    }
    match files.len() {
        1 => Ok(files.remove(0)),
        0 => Err(PrepareError::new(
            PrepareErrorKind::NoProgram,
            format!("no program found: no file matches {pattern}"),
        )),
        _ => Err(ambiguous_error(&files.iter().collect::<Vec<_>>())),
    }
}

/// Keeps the candidates that satisfy `rule`, unless none does. Returns whether any does.
fn narrow(candidates: &mut Vec<&SourceFile>, rule: &dyn Fn(&SourceFile) -> bool) -> bool {
    let is_useful = candidates.iter().any(|file| rule(file));
    candidates.retain(|file| !is_useful || rule(file));
    is_useful
}

/// Returns whether `name` contains the last word of the exercise, as `4_Counter` does for
/// `g-counter`, or all its words written together.
fn is_named(name: &str, exercise: &str) -> bool {
    let exercise = words(exercise);
    (words(name).iter()).any(|word| Some(word) == exercise.last() || *word == exercise.concat())
}

/// Splits a name into lowercase words at everything but letters.
fn words(name: &str) -> Vec<String> {
    let parts = name.split(|c: char| !c.is_alphabetic());
    parts
        .filter(|part| !part.is_empty())
        .map(str::to_lowercase)
        .collect()
}

pub(super) fn no_program_error(project: &Project) -> PrepareError {
    let message = match &project.unsupported {
        Some(file) => format!(
            "no program found: {} is in a language that is not built automatically",
            file.display()
        ),
        None => "no program found: expected an executable, or source files in Python, \
                 JavaScript, Ruby, Go, Rust, Java, C or C++"
            .to_owned(),
    };
    PrepareError::new(PrepareErrorKind::NoProgram, message)
}

fn ambiguous_error(candidates: &[&SourceFile]) -> PrepareError {
    let names = candidates
        .iter()
        .map(|file| file.path.display().to_string());
    let names = format_truncated_list(names, MAX_LISTED);
    PrepareError::new(
        PrepareErrorKind::AmbiguousProgram,
        format!("several files could be the program: {names}"),
    )
}
