//! The programs that the manifests of a project declare.

use std::path::{Path, PathBuf};

use serde_json::Value;
use workloads::language::Language;

use super::project::{Project, SourceFile, runs_tests};

/// A function that `[project.scripts]` makes a command.
#[derive(Debug, Clone)]
pub(super) struct PythonScript {
    /// The function, as in `package.module:main`.
    pub(super) target: String,
    /// The file of its module, relative to the project's root.
    pub(super) module: PathBuf,
    /// The directory from which the name of the module starts.
    pub(super) base: PathBuf,
}

/// Returns whether the file at `path` can declare programs.
pub(super) fn is_manifest(path: &Path) -> bool {
    path.ends_with("package.json") || path.ends_with("pyproject.toml") || is_gemspec(path)
}

/// Returns the custom models and scripts that a copy of the teacher's file at `path` names.
pub(super) fn programs_of_checks(path: &Path, text: &str) -> Vec<PathBuf> {
    let programs = workloads::loader::find_programs(text).into_iter();
    let paths = programs.map(|program| path.with_file_name(program.path.trim_start_matches("./")));
    paths.collect()
}

fn is_gemspec(path: &Path) -> bool {
    path.extension() == Some("gemspec".as_ref())
}

/// Returns the programs that the manifest at `path` declares. One that is not a file, or not yet,
/// has the path that it would have next to the manifest.
pub(super) fn find_programs(project: &Project, path: &Path) -> Vec<SourceFile> {
    let dir = path.parent().unwrap_or(Path::new(""));
    if path.ends_with("package.json") {
        Vec::from_iter(node_program(project, dir))
    } else if is_gemspec(path) {
        gem_executables(project, dir)
    } else {
        python_scripts(project, dir)
    }
}

/// Returns the commands of a gem. A gemspec is code, so Bundler's directory for them stands in.
fn gem_executables(project: &Project, dir: &Path) -> Vec<SourceFile> {
    let executables = dir.join("exe");
    let files = project.files.iter();
    Vec::from_iter(files.filter(|file| file.dir() == executables).cloned())
}

/// Returns `scripts.start` of a `package.json`, unless that only runs the tests.
pub(super) fn start_script(package: &Value) -> Option<&str> {
    let script = package["scripts"]["start"].as_str()?;
    (!runs_tests(script)).then_some(script)
}

/// Returns the file that `scripts.start`, `bin` or `main` names.
fn node_program(project: &Project, dir: &Path) -> Option<SourceFile> {
    let package = project.package_json(dir);
    let scripts = &package["scripts"];
    let has_build = scripts["build"].is_string()
        || scripts["prestart"].is_string()
        || start_script(&package).is_some_and(|script| script.contains("&&"));

    for name in declared_names(&package) {
        if name.starts_with('/') || name.contains("..") {
            continue;
        }
        let path = dir.join(name.trim_start_matches("./"));
        let with_extension = path.with_added_extension("js");
        let is_source = Language::of_source(&path) == Some(Language::JavaScript);
        if project.is_file(&with_extension) {
            return Some(project.load(&with_extension, Language::JavaScript));
        }
        if (is_source && has_build) || is_node_script(project, &path) {
            return Some(project.load(&path, Language::JavaScript));
        }
        // The build may create the file that is named without its extension.
        if has_build && name.contains('/') && path.extension().is_none() {
            return Some(project.load(&with_extension, Language::JavaScript));
        }
    }
    start_script(&package).map(|_| project.load(&dir.join("start"), Language::JavaScript))
}

fn is_node_script(project: &Project, path: &Path) -> bool {
    let is_source = Language::of_source(path) == Some(Language::JavaScript);
    (is_source || path.extension().is_none()) && project.is_file(path)
}

/// Returns the words of a `package.json` that may name its entry point, the most likely first.
fn declared_names(package: &Value) -> Vec<&str> {
    // The files of flags such as `--import` come before the program.
    let words = start_script(package).unwrap_or_default().rsplit(' ');
    let mut names = Vec::from_iter(words.take_while(|word| *word != "node" && *word != "&&"));
    names.retain(|word| !word.is_empty() && !word.contains('='));

    match &package["bin"] {
        Value::String(bin) => names.push(bin),
        Value::Object(bins) if bins.len() == 1 => {
            names.extend(bins.values().filter_map(Value::as_str));
        }
        _ => {}
    }

    if let Some(main) = package["main"].as_str() {
        names.push(main);
    }
    names
}

/// Returns a program for each entry of `[project.scripts]` whose module exists.
fn python_scripts(project: &Project, dir: &Path) -> Vec<SourceFile> {
    let pyproject = project.read_toml(&dir.join("pyproject.toml"));
    let tables = [
        &pyproject["project"]["scripts"],
        &pyproject["tool"]["poetry"]["scripts"],
    ];

    let mut programs = Vec::new();
    for (name, target) in tables.into_iter().filter_map(Value::as_object).flatten() {
        let is_plain = !name.contains('/') && !name.starts_with('.') && !name.is_empty();
        if is_plain
            && let Some(target) = target.as_str()
            && let Some((module, base)) = find_module(project, dir, target)
        {
            let script = PythonScript {
                target: target.to_owned(),
                module: module.path.clone(),
                base: base.to_owned(),
            };
            programs.push(SourceFile {
                path: dir.join(name),
                script: Some(script),
                ..module.clone()
            });
        }
    }
    programs
}

/// Returns the module of `target` that is nearest to `dir`, and the directory of its top package.
fn find_module<'a>(
    project: &'a Project,
    dir: &Path,
    target: &str,
) -> Option<(&'a SourceFile, &'a Path)> {
    let (module, _) = target.split_once(':')?;
    let stem = PathBuf::from(module.replace('.', "/"));
    let mut found = Vec::new();
    for tail in [stem.join("__init__.py"), stem.with_extension("py")] {
        for file in &project.files {
            if file.path.ends_with(&tail)
                && let Some(base) = file.path.ancestors().nth(tail.components().count())
                && base.starts_with(dir)
            {
                found.push((file, base));
            }
        }
    }
    found
        .into_iter()
        .min_by_key(|(file, base)| (file.is_auxiliary(), base.components().count()))
}
