//! The build command and the command line for each language.

mod interpreted;
mod java;
mod native;

use std::path::{Path, PathBuf};

use workloads::event::StartError;
use workloads::language::Language;

use super::build::Dependencies;
use super::error::{PrepareError, PrepareErrorKind};
use super::project::{Project, SourceFile};
use crate::program::sandbox_policy::submission_root;
use crate::program::{
    DerivedArgs, Grant, HEAD_BYTES, Program, Settings, check_tool, find_in_path, program_argv,
    read_head,
};
use interpreted::{RUN_PYTHON_MODULE, interpreter, npm_step, python_module, python_step};
use java::{java_command, java_step};
pub(super) use native::GO_MODULE_SCRIPT;
use native::{c_step, go_step, rust_step};

/// The directory for build output, below the project's root. Each program has a subdirectory,
/// which its script gets as `$OUT`.
pub(crate) const OUTPUT_DIR: &str = ".built";
/// The directory for downloads and intermediate files that the builds of a project share. Scripts
/// get it as `$SCRATCH`.
pub(super) const SCRATCH_DIR: &str = ".built/scratch";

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
    pub(super) fn for_file(path: &Path, language: Language, settings: &Settings) -> Self {
        let head = read_head(path, HEAD_BYTES).unwrap_or_default();
        let text = String::from_utf8_lossy(&head);
        Self {
            entry: path.to_owned(),
            build: None,
            program: Program {
                grants: vec![Grant::Code(path.to_owned())],
                ..interpreter(language, &text, &[path.display().to_string()], settings)
            },
        }
    }

    /// Returns the recipe for the entry point `entry` of `project`.
    pub(super) fn new(project: &Project, entry: &SourceFile, settings: &Settings) -> Self {
        let path = project.root.join(&entry.path);
        let out = output_dir(&project.root, &entry.path);
        let mut program = match entry.language {
            Language::Python if let Some(args) = python_module(project, entry) => {
                interpreter(entry.language, &entry.text, &args, settings)
            }
            Language::Python
            | Language::JavaScript
            | Language::Ruby
            | Language::Shell
            | Language::Jar => interpreter(
                entry.language,
                &entry.text,
                &[path.display().to_string()],
                settings,
            ),
            Language::Go | Language::Rust | Language::C | Language::Cpp => {
                Program::new(out.join("node"), &[])
            }
            Language::Java => java_command(entry, &out, settings),
            _ => Program::new(path, &[]),
        };
        let folder = submission_root(&project.root).unwrap_or(&project.root);
        program.folder = Some(folder.to_owned());

        let build = match entry.language {
            Language::Python => python_step(project, entry, &program),
            Language::JavaScript => npm_step(project, entry),
            Language::Go => Some(go_step(project, entry)),
            Language::Rust => Some(rust_step(project, entry)),
            Language::C | Language::Cpp => Some(c_step(project, entry, settings)),
            Language::Java => Some(java_step(project, entry)),
            _ => None,
        };

        if program.unknown_interpreter.is_some() && build.is_none() {
            let direct = Program {
                bin: project.root.join(&entry.path),
                derived_args: DerivedArgs::default(),
                ..program.clone()
            };
            // If the kernel cannot start the script, the language's usual interpreter may.
            if direct.validate(settings).is_ok() {
                program = direct;
            }
        }

        Self {
            entry: entry.path.clone(),
            build,
            program,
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
        if let Some(script) = words.iter().position(|word| word == RUN_PYTHON_MODULE) {
            // Show `-c SCRIPT DIR` as `-m`.
            words.splice(script - 1..=script + 1, ["-m".to_owned()]);
        }
        words
    }

    /// Checks that the compiler and the interpreter are installed.
    ///
    /// # Errors
    ///
    /// Fails with the name of the first tool that is not in `PATH`.
    pub fn check_tools(&self, settings: &Settings) -> Result<(), PrepareError> {
        if let Some(step) = &self.build {
            for tool in &step.tools {
                self.check_tool(Path::new(tool), settings)?;
            }
        }
        if self.program.is_bare_name() {
            self.check_tool(&self.program.bin, settings)?;
        }
        Ok(())
    }

    /// Checks that `tool` is in `PATH`.
    fn check_tool(&self, tool: &Path, settings: &Settings) -> Result<(), PrepareError> {
        if let Some(file) = find_in_path(tool, Path::new("/"), settings) {
            return check_tool(&file, settings).map_err(|error| {
                PrepareError::new(PrepareErrorKind::MachineFailed, error.to_string())
            });
        }

        let message = format!(
            "{} needs `{}`, which is not installed on this machine",
            self.entry.display(),
            tool.display()
        );
        Err(PrepareError::new(
            PrepareErrorKind::MachineOrProgram,
            message,
        ))
    }

    /// Returns the program to start once the build, if any, has succeeded.
    pub(crate) fn into_program(self, settings: &Settings) -> Result<Program, PrepareError> {
        self.check_tools(settings)?;
        match self.program.validate(settings) {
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

fn is_installed(name: &str, settings: &Settings) -> bool {
    find_in_path(name.as_ref(), Path::new("/"), settings).is_some()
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
    let mut paths = vec![project.root.join(&entry.path)];
    for file in &project.files {
        if file.path != entry.path && is_related(file) && !file.has_main() && !file.is_auxiliary() {
            paths.push(project.root.join(&file.path));
        }
    }
    paths
}
