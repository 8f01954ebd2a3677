//! Chooses the file to run among the files of a project.
//!
//! A wrong guess would cost a student all points. Each rule therefore removes only files that are
//! unlikely to be the program, and if several plausible ones remain, the teacher decides.

use std::collections::BTreeSet;

use checker::formatting::format_truncated_list;
use glob::{MatchOptions, Pattern};

use super::error::{PrepareError, PrepareErrorKind};
use super::language::Language;
use super::project::{Project, SourceFile};
use super::upload::walk;

/// File stems that mark an entry point by convention, in lowercase and without punctuation.
const CONVENTIONAL_STEMS: [&str; 2] = ["main", "index"];
/// Number of candidates that an error lists.
const MAX_LISTED: usize = 5;

/// Returns the entry point of `project`. `exercise` is the name of the suite or workload.
pub(super) fn find<'a>(
    project: &'a Project,
    exercise: &str,
) -> Result<&'a SourceFile, PrepareError> {
    let mut candidates: Vec<_> = match &project.declared[..] {
        [] => project
            .files
            .iter()
            .filter(|file| file.has_main())
            .collect(),
        declared => declared.iter().collect(),
    };
    if candidates.is_empty() {
        // Let the compiler explain what is missing.
        candidates.extend(
            project
                .files
                .iter()
                .find(|file| file.language.is_compiled()),
        );
    }
    let is_conventional = |file: &SourceFile| {
        CONVENTIONAL_STEMS.contains(&&*simplify(file.stem())) || is_named(file.stem(), exercise)
    };
    let importers = project.files.iter().filter(|file| !file.is_auxiliary());
    let imported: BTreeSet<&str> = importers.flat_map(|file| project.imports(file)).collect();
    let is_module = |file: &SourceFile| {
        let is_index = file.stem() == "index" && imported.iter().any(|it| file.dir().ends_with(it));
        // A benchmark or a demo may import the real program, which then has a guard.
        let is_guarded = is_conventional(file) && file.text.contains("__main__");
        (imported.contains(file.stem()) || is_index) && !is_guarded
    };
    let may_be_node = |file: &SourceFile| {
        !file.language.is_script() || file.mentions_stdin() || !project.imports(file).is_empty()
    };
    let has_manifest = |file: &SourceFile| match file.language {
        Language::Go => project.find_manifest(&file.path, "go.mod").is_some(),
        Language::Rust => project.find_manifest(&file.path, "Cargo.toml").is_some(),
        _ => false,
    };
    let is_in_exercise_dir = |file: &SourceFile| {
        (file.dir().iter()).any(|dir| is_named(&dir.to_string_lossy(), exercise))
    };
    let rules: [&dyn Fn(&SourceFile) -> bool; 8] = [
        &|file| !file.is_auxiliary(),
        &may_be_node,
        &|file| file.is_launcher(),
        // Sources come before compiled files, which may be stale or built for another machine.
        &|file| file.language.is_script() || file.language.is_compiled(),
        &|file| file.language != Language::Shell,
        &|file| !is_module(file),
        &is_in_exercise_dir,
        &has_manifest,
    ];
    for rule in rules {
        narrow(&mut candidates, rule);
    }
    if narrow(&mut candidates, &is_conventional) {
        let depth = |file: &SourceFile| file.path.components().count();
        let shallowest = candidates.iter().map(|file| depth(file)).min();
        narrow(&mut candidates, &|file| Some(depth(file)) == shallowest);
    }
    // Next to Haskell sources, for example, a lone script is probably a tool.
    let is_tool = |file: &SourceFile| file.language == Language::Shell || !may_be_node(file);
    if project.unsupported.is_some() && project.declared.is_empty() {
        candidates.retain(|file| !is_tool(file));
    }
    match candidates[..] {
        [only] => Ok(only),
        [] => Err(no_program_error(project)),
        _ => Err(ambiguous_error(&candidates)),
    }
}

/// Returns the only file that matches `pattern`, a glob relative to the project's root.
pub(super) fn find_matching(project: &Project, pattern: &str) -> Result<SourceFile, PrepareError> {
    let glob = Pattern::new(pattern.trim_start_matches("./")).unwrap_or_default();
    let options = MatchOptions {
        require_literal_separator: true,
        ..MatchOptions::new()
    };
    let matching = |paths: Vec<std::path::PathBuf>| {
        let load = |path: &std::path::PathBuf| {
            let relative = path.strip_prefix(&project.root).ok()?;
            let is_match = glob.matches_path_with(relative, options)
                && path.is_file()
                && crate::supervisor::sandbox_policy::is_within(path, &project.root);
            let language = || Language::detect_file(path).unwrap_or(Language::Executable);
            is_match.then(|| project.load(relative, language()))
        };
        paths.iter().filter_map(load).collect::<Vec<_>>()
    };
    let mut files = matching(
        walk(&project.root)
            .flatten()
            .map(|e| e.into_path())
            .collect(),
    );
    if files.is_empty() {
        // The walk skips build output, such as `target/release/`.
        let root = Pattern::escape(&project.root.to_string_lossy());
        let found = glob::glob(&format!("{root}/{}", pattern.replace("**", "*")));
        files = matching(found.into_iter().flatten().flatten().collect());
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

/// Returns whether `name` is that of the exercise or of its last word, as `counter` is for
/// `g-counter`. A `maelstrom-` prefix is ignored.
fn is_named(name: &str, exercise: &str) -> bool {
    let name = simplify(name.trim_start_matches("maelstrom"));
    let last_word = exercise.rsplit('-').next().unwrap_or_default();
    !name.is_empty() && [exercise, last_word].map(simplify).contains(&name)
}

fn simplify(name: &str) -> String {
    let letters = name.chars().filter(|c| c.is_alphanumeric());
    letters.flat_map(char::to_lowercase).collect()
}

fn no_program_error(project: &Project) -> PrepareError {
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
