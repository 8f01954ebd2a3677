//! Chooses the file to run among the files of a project.
//!
//! A wrong guess would cost a student all points. Each rule therefore removes only files that are
//! unlikely to be the program, and if several plausible ones remain, the teacher decides.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use checker::formatting::format_truncated_list;
use results::run_dir::walk_tree;
use walkdir::DirEntry;
use workloads::language::Language;

use super::bundle::Bundle;
use super::error::{PrepareError, PrepareErrorKind};
use super::language::{detect_language, is_typescript};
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
    let candidates = plausible_files(project, Some(exercise));
    let entry = choose(project, candidates.clone(), exercise)?;

    let is_bundled = |file: &SourceFile| {
        Bundle::detect(project, &file.path, &|path| has_exercise_in(path, exercise)).is_some()
    };
    if is_bundled(entry)
        && let Some(rival) = candidates.iter().find(|file| !is_bundled(file))
    {
        return Err(ambiguous_error(&[rival, entry]));
    }
    Ok(entry)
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
    narrow(&mut candidates, &|file| {
        has_exercise_in(&file.path, exercise)
    });
    narrow(&mut candidates, &|file| is_declared(project, file));
    narrow(&mut candidates, &|file| project.is_launcher(file));
    narrow(&mut candidates, &has_manifest);

    // `v1/main.py` loses to `main.py`, but `v1/echo.py` and `v2/echo.py` remain ambiguous.
    let has_conventional_name = narrow(&mut candidates, &|file| is_conventional(file, exercise));
    if has_conventional_name {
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

/// Returns a file that may be the real program, unless `entry` certainly is. A shell script that
/// may only be a tool is its own rival.
pub(super) fn find_rival<'a>(
    project: &'a Project,
    entry: &'a SourceFile,
    exercise: &str,
) -> Option<&'a PathBuf> {
    if project.is_launcher(entry) {
        return None;
    }

    // Such a script may give the program an argument.
    let scripts = project
        .files
        .iter()
        .filter(|file| file.may_start_node() && !file.is_auxiliary());
    let rival = plausible_files(project, Some(exercise))
        .into_iter()
        .chain(scripts)
        .map(|file| &file.path)
        .chain(&project.unsupported)
        .find(|path| **path != entry.path);
    let mut files = walk(&project.root)
        .flatten()
        .filter(|file| !file.file_type().is_dir());
    let may_be_tool = entry.language == Language::Shell
        && !is_conventional(entry, exercise)
        && files.nth(1).is_some();
    rival.or(may_be_tool.then_some(&entry.path))
}

/// Returns the files that could be a node, judging by their contents and their roles. Without an
/// `exercise`, the project may have many programs, which can import each other.
pub(super) fn plausible_files<'a>(
    project: &'a Project,
    exercise: Option<&str>,
) -> Vec<&'a SourceFile> {
    let mut candidates = startable_files(project);
    narrow(&mut candidates, &|file| !file.is_auxiliary());
    narrow(&mut candidates, &|file| may_be_node(project, file));
    // Sources come before compiled files, which may be stale or built for another machine.
    narrow(&mut candidates, &|file| {
        let is_source = file.language.is_script() || file.language.is_compiled();
        is_source || file.is_other_script() || project.is_launcher(file)
    });
    narrow(&mut candidates, &|file| {
        file.language != Language::Shell || project.is_launcher(file)
    });

    // A launcher outranks the one program that it starts.
    let mut launched_paths = BTreeSet::new();
    for file in &candidates {
        if let [launched] = project.launched_by(file)[..] {
            launched_paths.insert(&launched.path);
        }
    }
    narrow(&mut candidates, &|file| {
        !launched_paths.contains(&file.path)
    });

    // JavaScript with the name of a TypeScript file is its compiled form, which Node.js can run.
    let is_compiled_form =
        |file: &&&SourceFile| file.language == Language::JavaScript && !is_typescript(&file.path);
    let compiled_stems = BTreeSet::from_iter(
        candidates
            .iter()
            .filter(is_compiled_form)
            .map(|file| file.stem()),
    );
    narrow(&mut candidates, &|file| {
        !is_typescript(&file.path)
            || !compiled_stems.contains(file.stem())
            || is_declared(project, file)
    });

    let imported_names = imported_names(project);
    narrow(&mut candidates, &|file| {
        !is_imported(file, &imported_names) || is_marked_as_program(project, file, exercise)
    });

    // Next to Haskell sources, for example, a lone script is probably a tool.
    if project.unsupported.is_some() {
        candidates.retain(|file| {
            let is_tool = file.language == Language::Shell && !project.is_launcher(file);
            !is_tool && !file.is_auxiliary() && may_be_node(project, file)
        });
    }
    candidates
}

/// Returns whether `entry` could be the wrong file although no other one is plausible: the project
/// imports it, or has another program.
pub(super) fn is_guess(project: &Project, entry: &SourceFile) -> bool {
    if is_declared(project, entry) || project.is_launcher(entry) {
        return false;
    }

    let imported_names = imported_names(project);
    let is_other_program = |file: &SourceFile| {
        let is_source = file.language.is_script() || file.language.is_compiled();
        file.path != entry.path
            && is_source
            && file.has_main()
            && !file.is_auxiliary()
            && !is_imported(file, &imported_names)
            && !is_stub(project, file)
    };
    is_imported(entry, &imported_names) || project.files.iter().any(is_other_program)
}

/// Returns the names that the project imports, except in its tests.
fn imported_names(project: &Project) -> BTreeSet<&str> {
    project
        .files
        .iter()
        .filter(|file| !file.is_auxiliary())
        .flat_map(|file| project.imports(file))
        .collect()
}

/// Returns the declared entry points, and the other files that can be started.
fn startable_files(project: &Project) -> Vec<&SourceFile> {
    let scripts = project.declared.iter().flat_map(|file| &file.script);
    let script_modules = BTreeSet::from_iter(scripts.map(|script| &script.module));
    let undeclared = project.files.iter().filter(|file| {
        !is_declared(project, file) && !script_modules.contains(&file.path) && file.has_main()
    });
    let mut files: Vec<_> = project.declared.iter().chain(undeclared).collect();
    if files.iter().all(|file| file.is_auxiliary()) {
        // A Python package may have all its code in `__init__.py`.
        let is_guarded = |file: &&SourceFile| !file.has_main() && file.text.contains("__main__");
        files.extend(project.files.iter().filter(is_guarded));
    }
    if !files.is_empty() {
        return files;
    }

    // Let the compiler explain what is missing.
    project
        .files
        .iter()
        .filter(|file| file.language.is_compiled())
        .collect()
}

/// Returns whether `file` is a program that cannot receive messages, because it only prints.
fn is_stub(project: &Project, file: &SourceFile) -> bool {
    file.only_prints() && !file.mentions_stdin() && project.imports(file).is_empty()
}

/// Returns false for a stub, and for a script that has no visible way to receive messages.
fn may_be_node(project: &Project, file: &SourceFile) -> bool {
    if is_stub(project, file) {
        return false;
    }
    !file.language.is_script()
        || file.mentions_stdin()
        || is_declared(project, file)
        || !project.imports(file).is_empty()
}

/// Returns whether `file` is imported by its own name, or as the index of its directory.
fn is_imported(file: &SourceFile, imported_names: &BTreeSet<&str>) -> bool {
    let dir_name = file.dir().file_name().and_then(|name| name.to_str());
    let is_dir_imported = dir_name.is_some_and(|name| imported_names.contains(name));
    imported_names.contains(file.stem()) || (file.stem() == "index" && is_dir_imported)
}

/// Returns whether `file` looks like a program even if its name is imported.
fn is_marked_as_program(project: &Project, file: &SourceFile, exercise: Option<&str>) -> bool {
    // A benchmark or a demo may import the real program, which then has a guard.
    let has_plausible_name = exercise.is_none_or(|exercise| is_conventional(file, exercise));
    if has_plausible_name && file.text.contains("__main__") {
        return true;
    }

    // `echo.js` may import `handlers/echo.js`.
    let is_module_of_same_name =
        |other: &SourceFile| other.stem() == file.stem() && !other.text.starts_with("#!");
    if file.text.starts_with("#!") && project.files.iter().any(is_module_of_same_name) {
        return true;
    }

    is_declared(project, file)
}

fn is_declared(project: &Project, file: &SourceFile) -> bool {
    project
        .declared
        .iter()
        .any(|declared| declared.path == file.path)
}

fn is_conventional(file: &SourceFile, exercise: &str) -> bool {
    let stem = words(file.stem());
    CONVENTIONAL_STEMS.iter().any(|name| stem == [*name]) || is_named(file.stem(), exercise)
}

/// Returns the only file that matches `pattern`, a glob relative to the project's root.
pub(super) fn find_matching(project: &Project, pattern: &str) -> Result<SourceFile, PrepareError> {
    let glob = PathPattern::new(pattern)
        .map_err(|error| PrepareError::new(PrepareErrorKind::NoProgram, error.to_string()))?;

    let mut files = search(project, &glob, &mut walk(&project.root));
    // No search follows a link to a directory, such as SwiftPM's `.build/release`.
    if files.is_empty()
        && let Some(file) = load_if_matching(project, &glob, &project.root.join(pattern))
    {
        files.push(file);
    }

    if files.is_empty()
        && let Some(declared) = project
            .declared
            .iter()
            .find(|file| glob.matches(&file.path))
    {
        return Ok(declared.clone());
    }

    if files.is_empty() {
        // The first search skips build output, such as `target/release/`.
        let mut all_entries = walk_tree(&project.root).sort_by_file_name().into_iter();
        files = search(project, &glob, &mut all_entries);
    }

    match files.len() {
        1 => check_language(project, files.remove(0)),
        0 => Err(PrepareError::new(
            PrepareErrorKind::NoProgram,
            format!("no program found: no file matches {pattern}"),
        )),
        _ => Err(ambiguous_error(&files.iter().collect::<Vec<_>>())),
    }
}

/// Fails if `file` is text that neither a recipe nor Linux can run.
fn check_language(project: &Project, file: SourceFile) -> Result<SourceFile, PrepareError> {
    let is_known = detect_language(&project.root.join(&file.path)).is_some();
    if is_known || file.text.contains('\0') {
        return Ok(file);
    }

    let message = format!(
        "{} is in a language that is not built automatically. Set `build` to the command that \
         builds it, and `program` to the result. A script needs a `#!` line.",
        file.path.display()
    );
    Err(PrepareError::new(
        PrepareErrorKind::AmbiguousProgram,
        message,
    ))
}

/// Returns the files among `entries` that match `glob`.
fn search(
    project: &Project,
    glob: &PathPattern,
    entries: &mut dyn Iterator<Item = Result<DirEntry, walkdir::Error>>,
) -> Vec<SourceFile> {
    entries
        .take(MAX_SEARCHED)
        .flatten()
        .filter_map(|entry| load_if_matching(project, glob, entry.path()))
        .take(MAX_MATCHES)
        .collect()
}

/// Reads the absolute `path` if it is a file of the project that matches `glob`.
fn load_if_matching(project: &Project, glob: &PathPattern, path: &Path) -> Option<SourceFile> {
    let relative = path.strip_prefix(&project.root).ok()?;
    if !glob.matches(relative) || !project.is_file(relative) {
        return None;
    }

    let language = detect_language(path).unwrap_or(Language::Other);
    Some(project.load(relative, language))
}

/// Keeps the candidates that satisfy `rule`, unless none does. Returns whether any does.
fn narrow(candidates: &mut Vec<&SourceFile>, rule: &dyn Fn(&SourceFile) -> bool) -> bool {
    let is_useful = candidates.iter().any(|file| rule(file));
    if is_useful {
        candidates.retain(|file| rule(file));
    }
    is_useful
}

/// Returns whether any component of `path` is named after the exercise.
fn has_exercise_in(path: &Path, exercise: &str) -> bool {
    path.with_extension("")
        .iter()
        .any(|name| is_named(&name.to_string_lossy(), exercise))
}

/// Returns whether `name` contains the last word of the exercise, as `4_Counter` does for
/// `g-counter`, or all its words written together.
fn is_named(name: &str, exercise: &str) -> bool {
    let exercise = words(exercise);
    words(name)
        .iter()
        .any(|word| Some(word) == exercise.last() || *word == exercise.concat())
}

/// Splits a name into lowercase words at everything but letters.
fn words(name: &str) -> Vec<String> {
    name.split(|character: char| !character.is_alphabetic())
        .filter(|part| !part.is_empty())
        .map(str::to_lowercase)
        .collect()
}

pub(super) fn no_program_error(project: &Project) -> PrepareError {
    let message = match &project.unsupported {
        Some(file) => format!(
            "no program found: {} is in a language that is not built automatically. It needs \
             --build and --program, or a `#!` line with an installed interpreter",
            file.display()
        ),
        None => "no program found: expected an executable, or source files in Python, \
                 JavaScript, TypeScript, Ruby, Go, Rust, Java, C or C++"
            .to_owned(),
    };
    PrepareError::new(PrepareErrorKind::NoProgram, message)
}

fn ambiguous_error(candidates: &[&SourceFile]) -> PrepareError {
    let names = candidates
        .iter()
        .map(|file| file.path.display().to_string());
    let list = format_truncated_list(names, MAX_LISTED);
    PrepareError::new(
        PrepareErrorKind::AmbiguousProgram,
        format!("several files could be the program: {list}"),
    )
}
