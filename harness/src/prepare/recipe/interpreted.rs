//! The interpreters of scripts, and the installation of their packages.

use std::collections::BTreeSet;
use std::path::Path;

use super::{BuildStep, is_installed, output_dir};
use crate::prepare::build::Dependencies;
use crate::prepare::language::{Language, Shebang};
use crate::prepare::project::{Project, SourceFile, python_top_level_imports};
use crate::prepare::python::PythonNeeds;
use crate::program::Program;

const PYTHON_SCRIPT: &str = include_str!("scripts/python.sh");
const NPM_SCRIPT: &str = r#"test -d node_modules || npm install --no-audit --no-fund --loglevel=error $OMIT || exit
test -f "$1" || npm run --silent build"#;
/// Runs the module `argv[2]` of the packages in `argv[1]`, as `python3 -m` does in that directory.
pub(super) const RUN_PYTHON_MODULE: &str = "import os, runpy, sys; base, name = sys.argv[1:3]; \
    del sys.argv[1:3]; sys.path[:1] = [base, os.path.join(base, *name.split('.')[:-1])]; \
    runpy.run_module(name, None, '__main__', True)";

/// Returns the command that runs a script with `args`. The shebang line selects the interpreter
/// only if it names a known one that is installed.
pub(super) fn interpreter(language: Language, text: &str, args: &[String]) -> Program {
    let shebang = Shebang::parse(text);
    let shebang = shebang.filter(|it| Language::from_interpreter(it.name) == Some(language));
    let is_system = |it: &Shebang<'_>| {
        Path::new(it.command) == Path::new("/usr/bin").join(it.name) && is_installed(it.command)
    };
    let bin = match (&shebang, language) {
        (Some(shebang), _) if is_system(shebang) => shebang.command,
        (Some(shebang), _) if is_installed(shebang.name) => shebang.name,
        (_, Language::Python) => "python3",
        (_, Language::JavaScript) => "node",
        (_, Language::Ruby) => "ruby",
        (_, Language::Jar) => "java",
        _ if is_installed("bash") => "bash",
        _ => "sh",
    };
    let options = shebang.iter().flat_map(|it| it.options.iter().copied());
    let options = options.chain((language == Language::Jar).then_some("-jar"));
    let all: Vec<String> = options.map(str::to_owned).chain(args.to_vec()).collect();
    Program::with_derived_args(bin, all)
}

/// Returns the arguments that run `entry` as a module, if it has a relative import or imports from
/// a directory above its own.
pub(super) fn python_module(project: &Project, entry: &SourceFile) -> Option<[String; 4]> {
    let has = |dir: &Path, name: &str| {
        let path = project.root.join(dir).join(name);
        path.is_dir() || path.with_extension("py").is_file()
    };
    let imports: BTreeSet<&str> = python_top_level_imports(&entry.text).collect();
    let distant: Vec<_> = imports
        .iter()
        .take(100)
        .filter(|name| !has(entry.dir(), name))
        .collect();
    let mut above = entry.dir().ancestors().skip(1);
    let is_relative = entry.text.lines().any(|line| line.starts_with("from ."));
    let base = above
        .clone()
        .find(|dir| distant.iter().any(|name| has(dir, name)));
    let is_outside_packages = |dir: &&Path| !project.root.join(dir).join("__init__.py").exists();
    let base = base.or_else(|| above.find(is_outside_packages).filter(|_| is_relative))?;
    let module = entry.path.strip_prefix(base).ok()?.with_extension("");
    let module = module
        .to_str()
        .filter(|it| !it.contains('.'))?
        .replace('/', ".");
    let is_identifier = module
        .chars()
        .all(|c| c.is_alphanumeric() || "._- ".contains(c));
    let search_path = project.root.join(base).display().to_string();
    is_identifier.then(|| {
        [
            "-c".to_owned(),
            RUN_PYTHON_MODULE.to_owned(),
            search_path,
            module,
        ]
    })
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
    let dir = project.find_manifest(&entry.path, "package.json")?;
    let (package, dir) = (project.package_json(dir), project.root.join(dir));
    let has_dependencies = package["dependencies"]
        .as_object()
        .is_some_and(|all| !all.is_empty());
    let file = project.root.join(&entry.path);
    let omit = match file.is_file() {
        true if !has_dependencies || dir.join("node_modules").is_dir() => return None,
        true => "--omit=dev",
        false => "",
    };
    Some(BuildStep {
        env: vec![("OMIT", omit.to_owned())],
        dependencies: Some(Dependencies::Npm {
            dir: dir.clone(),
            omits_dev: !omit.is_empty(),
        }),
        ..BuildStep::new("npm", NPM_SCRIPT, dir, vec![file])
    })
}
