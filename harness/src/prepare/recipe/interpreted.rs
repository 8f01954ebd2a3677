//! The interpreters of scripts, and the installation of their packages.

use std::collections::BTreeSet;
use std::path::Path;

use sandbox::lookup;
use workloads::language::Language;

use super::{BuildStep, is_installed, output_dir};
use crate::prepare::build::Dependencies;
use crate::prepare::project::{Project, SourceFile, python_top_level_imports};
use crate::prepare::python::PythonNeeds;
use crate::program::{Program, Settings, Shebang};

const PYTHON_SCRIPT: &str = include_str!("scripts/python.sh");
const NPM_SCRIPT: &str = include_str!("scripts/npm.sh");
/// Maximum number of imports that are looked up in the directories above a Python file.
const MAX_IMPORTS: usize = 100;
/// Runs the module `argv[2]` of the packages in `argv[1]`, as `python3 -m` does in that directory.
pub(super) const RUN_PYTHON_MODULE: &str = "import os, runpy, sys; base, name = sys.argv[1:3]; \
    del sys.argv[1:3]; sys.path[:1] = [base, os.path.join(base, *name.split('.')[:-1])]; \
    runpy.run_module(name, None, '__main__', True)";

/// Returns the command that runs a script with `args`. The shebang line selects the interpreter
/// only if it names a known one that is installed.
pub(super) fn interpreter(
    language: Language,
    text: &str,
    args: &[String],
    settings: &Settings,
) -> Program {
    let shebang = Shebang::parse(text)
        .filter(|shebang| Language::from_interpreter(shebang.name) == Some(language));
    let bin = shebang
        .as_ref()
        .and_then(|shebang| installed_interpreter(shebang, settings))
        .unwrap_or_else(|| default_interpreter(language, settings));

    let mut all_args = Vec::new();
    if let Some(shebang) = &shebang {
        all_args.extend(shebang.options.iter().copied().map(str::to_owned));
    }
    if language == Language::Jar {
        all_args.push("-jar".to_owned());
    }
    all_args.extend_from_slice(args);
    Program {
        unknown_interpreter: unknown_interpreter(text),
        ..Program::with_derived_args(bin, all_args)
    }
}

/// Returns the interpreter of a script's shebang line, unless it is a known one.
fn unknown_interpreter(text: &str) -> Option<String> {
    let name = Shebang::parse(text)?.name;
    Language::from_interpreter(name)
        .is_none()
        .then(|| name.to_owned())
}

/// Returns the interpreter of a shebang line if it is installed. Only a path in `/usr/bin` is used
/// as it is written.
fn installed_interpreter<'a>(shebang: &Shebang<'a>, settings: &Settings) -> Option<&'a str> {
    let is_system_path = Path::new(shebang.command) == Path::new("/usr/bin").join(shebang.name);
    if is_system_path && is_installed(shebang.command, settings) {
        return Some(shebang.command);
    }
    is_installed(shebang.name, settings).then_some(shebang.name)
}

/// Returns the interpreter for a file without a usable shebang line.
fn default_interpreter(language: Language, settings: &Settings) -> &'static str {
    if language == Language::Shell && is_installed("bash", settings) {
        return "bash";
    }
    language.facts().tools[0]
}

/// Returns the arguments that run `entry` as a module, if it has a relative import or imports from
/// a directory above its own.
pub(super) fn python_module(project: &Project, entry: &SourceFile) -> Option<Vec<String>> {
    let base = python_import_base(project, entry)?;
    let relative_path = entry.path.strip_prefix(base).ok()?.with_extension("");
    let module_path = relative_path.to_str()?;
    let is_plain = |character: char| character.is_alphanumeric() || "/_- ".contains(character);
    if !module_path.chars().all(is_plain) {
        return None;
    }

    let search_path = project.root.join(base).display().to_string();
    let module = module_path.replace('/', ".");
    Some(vec![
        "-c".to_owned(),
        RUN_PYTHON_MODULE.to_owned(),
        search_path,
        module,
    ])
}

/// Returns the directory from which the imports of `entry` start, if that is above its own.
fn python_import_base<'a>(project: &Project, entry: &'a SourceFile) -> Option<&'a Path> {
    let has_module = |dir: &Path, name: &str| {
        let path = project.root.join(dir).join(name);
        lookup::is_dir(&path) || lookup::is_file(path.with_extension("py"))
    };
    let imports: BTreeSet<&str> = python_top_level_imports(&entry.text).collect();
    let outside_imports: Vec<_> = imports
        .iter()
        .take(MAX_IMPORTS)
        .filter(|name| !has_module(entry.dir(), name))
        .collect();

    for dir in entry.dir().ancestors().skip(1) {
        if outside_imports.iter().any(|name| has_module(dir, name)) {
            return Some(dir);
        }
    }

    let has_relative_import = entry.text.lines().any(|line| line.starts_with("from ."));
    if !has_relative_import {
        return None;
    }
    let is_package = |dir: &Path| lookup::exists(project.root.join(dir).join("__init__.py"));
    entry.dir().ancestors().skip(1).find(|dir| !is_package(dir))
}

/// Returns the step that meets the project's declared needs for the interpreter `program`.
pub(super) fn python_step(
    project: &Project,
    entry: &SourceFile,
    program: &Program,
) -> Option<BuildStep> {
    let needs = PythonNeeds::find(project, entry)?;
    let packages = output_dir(&project.root, needs.dir).display().to_string();
    let imports = Vec::from_iter(needs.imports).join(" ");
    Some(BuildStep {
        dependencies: Some(Dependencies::Pip {
            python: program.bin.display().to_string(),
            requirements: needs.requirements.clone(),
            imports: Some(imports.clone()),
        }),
        env: vec![
            ("PYTHON", program.bin.display().to_string()),
            ("MIN_MINOR", needs.min_minor.to_string()),
            ("IMPORTS", imports),
            ("REQUIREMENTS", needs.requirements),
            ("PACKAGES", packages),
        ],
        ..BuildStep::new(
            "python3",
            PYTHON_SCRIPT,
            project.root.join(needs.dir),
            vec![project.root.join(entry.dir())],
        )
    })
}

pub(super) fn npm_step(project: &Project, entry: &SourceFile) -> Option<BuildStep> {
    let relative_dir = project.find_manifest(&entry.path, "package.json")?;
    let package = project.package_json(relative_dir);
    let dir = project.root.join(relative_dir);
    let has_dependencies = package["dependencies"]
        .as_object()
        .is_some_and(|dependencies| !dependencies.is_empty());
    let file = project.root.join(&entry.path);
    let needs_build = !lookup::is_file(&file);
    let needs_packages = has_dependencies && !lookup::is_dir(dir.join("node_modules"));
    if !needs_build && !needs_packages {
        return None;
    }

    let omit = if needs_build { "" } else { "--omit=dev" };
    Some(BuildStep {
        env: vec![("OMIT", omit.to_owned())],
        dependencies: Some(Dependencies::Npm {
            dir: dir.clone(),
            omits_dev: !needs_build,
        }),
        ..BuildStep::new("npm", NPM_SCRIPT, dir, vec![file])
    })
}
