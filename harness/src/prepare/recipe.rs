//! The build command and the command line for each language.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use serde_json::Value;
use workloads::event::StartError;

use super::build::Dependencies;
use super::error::{PrepareError, PrepareErrorKind};
use super::language::{Language, Shebang};
use super::project::{
    Project, SourceFile, java_main_class, java_package, python_top_level_imports,
};
use super::python::PythonNeeds;
use crate::program::environment::env_var;
use crate::program::{Grant, HEAD_BYTES, Program, find_in_path, program_argv, read_head};
use crate::sandbox_policy::submission_root;

/// The directory for build output, below the project's root. Each program has a subdirectory,
/// which its script gets as `$OUT`.
pub(crate) const OUTPUT_DIR: &str = ".built";
/// The directory for downloads and intermediate files that the builds of a project share. Scripts
/// get it as `$SCRATCH`.
pub(super) const SCRATCH_DIR: &str = ".built/scratch";

/// Maximum number of directories that a C compiler searches for headers.
const MAX_HEADER_DIRS: usize = 50;

const GO_SCRIPT: &str = include_str!("scripts/go.sh");
const CARGO_SCRIPT: &str = include_str!("scripts/cargo.sh");
const RUSTC_SCRIPT: &str = r#"rustc --edition 2021 -O -g --crate-name node -o "$OUT/node" "$1""#;
const JAVA_SCRIPT: &str = include_str!("scripts/java.sh");
const C_SCRIPT: &str = include_str!("scripts/c.sh");
const PYTHON_SCRIPT: &str = include_str!("scripts/python.sh");
const NPM_SCRIPT: &str = r#"test -d node_modules || npm install --no-audit --no-fund --loglevel=error $OMIT || exit
test -f "$1" || npm run --silent build"#;
/// Runs the module `argv[2]` of the packages in `argv[1]`, as `python3 -m` does in that directory.
const RUN_PYTHON_MODULE: &str = "import os, runpy, sys; base, name = sys.argv[1:3]; \
    del sys.argv[1:3]; sys.path[:1] = [base, os.path.join(base, *name.split('.')[:-1])]; \
    runpy.run_module(name, None, '__main__', True)";

/// Instructions for building and starting one program.
#[derive(Debug, Clone)]
pub struct Recipe {
    /// The entry point, relative to the root of the submission.
    pub entry: PathBuf,
    pub(super) build: Option<BuildStep>,
    program: Program,
}

/// A shell script that builds a program.
#[derive(Debug, Clone)]
pub(super) struct BuildStep {
    /// The programs that must be installed. The first one names the build in listings.
    pub(super) tools: Vec<&'static str>,
    pub(super) script: &'static str,
    /// The absolute path of the working directory.
    pub(super) dir: PathBuf,
    /// The arguments of the script, which are absolute paths inside the project.
    pub(super) files: Vec<PathBuf>,
    pub(super) env: Vec<(&'static str, String)>,
    /// The packages that the script would download if it had a network.
    pub(super) dependencies: Option<Dependencies>,
}

impl Recipe {
    /// Returns the recipe for a script or a jar that the user named. `path` is absolute.
    pub(super) fn for_file(path: &Path, language: Language) -> Self {
        let head = read_head(path, HEAD_BYTES).unwrap_or_default();
        let text = String::from_utf8_lossy(&head);
        Self {
            entry: path.to_owned(),
            build: None,
            program: Program {
                grants: vec![Grant::Named(path.to_owned())],
                ..interpreter(language, &text, &[path.display().to_string()])
            },
        }
    }

    /// Returns the recipe for the entry point `entry` of `project`.
    pub(super) fn new(project: &Project, entry: &SourceFile) -> Self {
        let (path, out) = (
            project.root.join(&entry.path),
            output_dir(&project.root, &entry.path),
        );
        let compiled = Program::new(out.join("node"), &[]);
        let interpreted = |args: &[String]| interpreter(entry.language, &entry.text, args);
        let file = [path.display().to_string()];
        let (build, program) = match entry.language {
            Language::Executable => (None, Program::new(path, &[])),
            Language::Ruby | Language::Shell | Language::Jar => (None, interpreted(&file)),
            Language::Python => {
                let module = python_module(project, entry);
                let program = interpreted(module.as_ref().map_or(&file, |args| args));
                (python_step(project, entry, &program), program)
            }
            Language::JavaScript => (npm_step(project, entry), interpreted(&file)),
            Language::Go => (Some(go_step(project, entry)), compiled),
            Language::Rust => (Some(rust_step(project, entry)), compiled),
            Language::C | Language::Cpp => (Some(c_step(project, entry)), compiled),
            Language::Java => (Some(java_step(project, entry)), java_command(entry, &out)),
        };
        Self {
            entry: entry.path.clone(),
            build,
            program: Program {
                folder: Some(
                    submission_root(&project.root)
                        .unwrap_or(&project.root)
                        .to_owned(),
                ),
                ..program
            },
        }
    }

    /// Returns the tool that builds the program, such as `go`, if it needs a build.
    #[must_use]
    pub fn build_tool(&self) -> Option<&'static str> {
        self.build.as_ref()?.tools.first().copied()
    }

    /// Returns the command line that starts the program, for display.
    #[must_use]
    pub fn command(&self) -> Vec<String> {
        let mut words = program_argv(&self.program);
        if let Some(at) = words.iter().position(|word| word == RUN_PYTHON_MODULE) {
            words.splice(at - 1..at + 2, ["-m".to_owned()]);
        }
        words
    }

    /// Checks that the compiler and the interpreter are installed.
    ///
    /// # Errors
    ///
    /// Fails with the name of the first tool that is not in `PATH`.
    pub fn check_tools(&self) -> Result<(), PrepareError> {
        let tools = self
            .build
            .iter()
            .flat_map(|step| &step.tools)
            .map(Path::new);
        let interpreter = self.program.is_bare_name().then_some(&*self.program.bin);
        let mut all = tools.chain(interpreter);
        match all.find(|tool| find_in_path(tool, Path::new("/")).is_none()) {
            None => Ok(()),
            Some(tool) => Err(PrepareError::new(
                PrepareErrorKind::MachineOrProgram,
                format!(
                    "{} needs `{}`, which is not installed on this machine",
                    self.entry.display(),
                    tool.display()
                ),
            )),
        }
    }

    /// Returns the program to start once the build, if any, has succeeded.
    pub(super) fn into_program(self) -> Result<Program, PrepareError> {
        self.check_tools()?;
        match self.program.validate() {
            Err(error @ StartError::MissingInterpreter { .. }) => Err(PrepareError::new(
                PrepareErrorKind::MachineOrProgram,
                error.to_string(),
            )),
            _ => Ok(self.program),
        }
    }
}

/// Returns the directory for the build output that belongs to the relative path `source`.
pub(super) fn output_dir(root: &Path, source: &Path) -> PathBuf {
    let hash = blake3::hash(source.as_os_str().as_encoded_bytes());
    root.join(OUTPUT_DIR).join(&hash.to_hex()[..8])
}

/// Returns the command that runs a script with `args`. The shebang line selects the interpreter
/// only if it names a known one that is installed.
fn interpreter(language: Language, text: &str, args: &[String]) -> Program {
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

fn is_installed(name: &str) -> bool {
    find_in_path(name.as_ref(), Path::new("/")).is_some()
}

/// Returns the arguments that run `entry` as a module, if it has a relative import or imports from
/// a directory above its own.
fn python_module(project: &Project, entry: &SourceFile) -> Option<[String; 4]> {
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

impl BuildStep {
    fn new(tool: &'static str, script: &'static str, dir: PathBuf, files: Vec<PathBuf>) -> Self {
        Self {
            tools: vec![tool],
            script,
            dir,
            files,
            env: Vec::new(),
            dependencies: None,
        }
    }
}

/// Returns the absolute paths of `entry` and of the files that `is_related` selects, except tests
/// and other programs.
fn with_modules(
    project: &Project,
    entry: &SourceFile,
    is_related: impl Fn(&SourceFile) -> bool,
) -> Vec<PathBuf> {
    let is_module = |file: &&SourceFile| {
        file.path != entry.path && is_related(file) && !file.has_main() && !file.is_auxiliary()
    };
    let files = [entry]
        .into_iter()
        .chain(project.files.iter().filter(is_module));
    files.map(|file| project.root.join(&file.path)).collect()
}

/// Returns the step that meets the project's declared needs for the interpreter `program`.
fn python_step(project: &Project, entry: &SourceFile, program: &Program) -> Option<BuildStep> {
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

fn go_step(project: &Project, entry: &SourceFile) -> BuildStep {
    let module = project.find_manifest(&entry.path, "go.mod");
    let is_sibling = |file: &SourceFile| file.language == Language::Go && file.dir() == entry.dir();
    let is_other_program = |file| is_sibling(file) && file.has_main() && file.path != entry.path;
    // Building the package respects build constraints, but fails if it has two `main` functions.
    let files = match module.is_none() || project.files.iter().any(is_other_program) {
        true => with_modules(project, entry, is_sibling),
        false => vec![project.root.join(entry.dir())],
    };
    let dir = project.root.join(module.unwrap_or(entry.dir()));
    let mut step = BuildStep::new("go", GO_SCRIPT, dir.clone(), files);
    step.dependencies = Some(Dependencies::Go(dir));
    if project.find_manifest(&entry.path, "go.work").is_some() {
        step.env.push(("HAS_WORKSPACE", "1".to_owned()));
    }
    step
}

fn rust_step(project: &Project, entry: &SourceFile) -> BuildStep {
    let Some(dir) = project.find_manifest(&entry.path, "Cargo.toml") else {
        let file = project.root.join(&entry.path);
        return BuildStep::new("rustc", RUSTC_SCRIPT, project.root.clone(), vec![file]);
    };
    // Cargo reports the error if the manifest is invalid.
    let manifest: Value =
        toml::from_str(&project.read(&dir.join("Cargo.toml"))).unwrap_or_default();
    let path = entry.path.strip_prefix(dir).unwrap_or(&entry.path);
    let mut bins = manifest["bin"].as_array().into_iter().flatten();
    let declared = bins.find(|bin| {
        bin["path"]
            .as_str()
            .is_some_and(|it| Path::new(it.trim_start_matches("./")) == path)
    });
    let name = match (declared, path.strip_prefix("src/bin")) {
        (Some(bin), _) => bin["name"].as_str(),
        (None, Ok(rest)) => rest.iter().next().and_then(|name| name.to_str()),
        (None, Err(_)) => manifest["package"]["name"].as_str(),
    };
    let name = name.unwrap_or("node").trim_end_matches(".rs");
    BuildStep {
        env: vec![("NAME", name.to_owned())],
        dependencies: Some(Dependencies::Cargo),
        ..BuildStep::new("cargo", CARGO_SCRIPT, project.root.join(dir), Vec::new())
    }
}

fn c_step(project: &Project, entry: &SourceFile) -> BuildStep {
    let files = with_modules(project, entry, |file| {
        [entry.language, Language::C].contains(&file.language)
    });
    // Both `#include "a.h"` and `#include "lib/a.h"` must work. Deeper directories are not searched
    // directly, because a library's own `string.h` would shadow the system's.
    let dirs = project.header_dirs.iter().flat_map(|dir| dir.ancestors());
    let dirs = dirs.filter(|dir| {
        dir.components().count() == 1 || dir.ends_with("include") || dir.ends_with("src")
    });
    let dirs: BTreeSet<&Path> = dirs.collect();
    let headers: Vec<_> = dirs
        .iter()
        .take(MAX_HEADER_DIRS)
        .filter_map(|dir| dir.to_str())
        .collect();
    let (tool, command) = match entry.language {
        Language::C => ("cc", "cc"),
        _ => ("c++", "c++ -std=gnu++20"),
    };
    let mut step = BuildStep::new(tool, C_SCRIPT, project.root.clone(), files);
    step.env = vec![
        ("COMPILER", command.to_owned()),
        ("HEADERS", headers.join(":")),
    ];
    let cmake = project.find_top_manifest(&entry.path, "CMakeLists.txt");
    let make = ["Makefile", "makefile"]
        .iter()
        .find_map(|it| project.find_manifest(&entry.path, it));
    let (tool, variable, dir) = match (cmake, make) {
        // Without the tool, the compiler alone is enough for most projects.
        (Some(dir), _) if is_installed("cmake") => ("cmake", "CMAKE_DIR", dir),
        (_, Some(dir)) if is_installed("make") => ("make", "MAKE_DIR", dir),
        _ => return step,
    };
    step.tools.insert(0, tool);
    step.env
        .push((variable, project.root.join(dir).display().to_string()));
    step
}

fn npm_step(project: &Project, entry: &SourceFile) -> Option<BuildStep> {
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

fn java_step(project: &Project, entry: &SourceFile) -> BuildStep {
    let depth = java_package(&entry.text).map_or(0, |name| name.split('.').count());
    let sources = entry.dir().ancestors().nth(depth).unwrap_or(Path::new(""));
    let is_related =
        |file: &SourceFile| file.language == Language::Java && file.path.starts_with(sources);
    let mut related = project.files.iter().filter(|file| is_related(file));
    let is_latin1 = related.any(|file| file.text.contains('\u{fffd}'));
    let has_jars = project.files.iter().any(|file| {
        file.language == Language::Jar && file.dir().iter().any(|dir| dir == "lib" || dir == "libs")
    });
    let manifest = |name: &str| {
        let dir = project.find_manifest(&entry.path, name)?;
        Some((dir, project.read(&dir.join(name))))
    };
    let gradle = manifest("build.gradle").or_else(|| manifest("build.gradle.kts"));
    let is_dependency = |line: &str| {
        ["implementation", "api"]
            .iter()
            .any(|it| line.trim_start().starts_with(it))
    };
    let needs_gradle = gradle
        .as_ref()
        .is_some_and(|(_, text)| !has_jars && text.lines().any(is_dependency));
    let pom = manifest("pom.xml");
    let needs_maven = pom.as_ref().is_some_and(|(_, text)| {
        !has_jars && text.matches("<dependency>").count() > text.matches("<scope>test").count()
    });
    let dir = project
        .root
        .join(pom.or(gradle).map_or(Path::new(""), |(dir, _)| dir));
    let files = with_modules(project, entry, is_related);
    let mut step = BuildStep::new("javac", JAVA_SCRIPT, dir, files);
    step.env = vec![
        ("SOURCES", project.root.join(sources).display().to_string()),
        (
            "ENCODING",
            if is_latin1 { "ISO-8859-1" } else { "UTF-8" }.to_owned(),
        ),
    ];
    let wrapper = project.find_manifest(&entry.path, "gradlew");
    if let Some(dir) = wrapper.filter(|_| needs_gradle && !needs_maven) {
        step.env.push((
            "RESOLVER",
            project.root.join(dir).join("gradlew").display().to_string(),
        ));
    } else if needs_maven || needs_gradle {
        let tool = if needs_maven { "mvn" } else { "gradle" };
        step.tools.insert(0, tool);
        step.env.push(("RESOLVER", tool.to_owned()));
    }
    step
}

fn java_command(entry: &SourceFile, out: &Path) -> Program {
    let stem = || entry.stem().replace(|c: char| !c.is_alphanumeric(), "_");
    let class = java_main_class(&entry.text).map_or_else(stem, str::to_owned);
    let package = java_package(&entry.text).map_or(String::new(), |name| format!("{name}."));
    let mut class_path = format!("{0}:{0}/lib/*", out.display());
    if let Some(shared) = env_var("CLASSPATH") {
        class_path += &format!(":{}", shared.display());
    }
    Program::with_derived_args("java", vec!["-cp".to_owned(), class_path, package + &class])
}
