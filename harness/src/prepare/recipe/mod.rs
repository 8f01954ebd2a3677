//! The steps of the build and the command line for each language.
//!
//! Wherever a recipe departs from what the project says, it notes that in [`Program::guess`] and in
//! the [`Blame`] of its steps. A failure is then no evidence against the program.

mod interpreted;
mod java;
mod native;
mod node;
mod python;

use std::path::{Path, PathBuf};

use workloads::event::StartError;
use workloads::language::Language;

use super::build::{Blame, Dependencies, Step, shell_program};
use super::error::{PrepareError, PrepareErrorKind};
use super::project::{Project, SourceFile};
use super::{BuildOptions, entry_point};
use crate::program::fingerprint::shell_words;
use crate::program::sandbox_policy::submission_root;
use crate::program::{
    DerivedArgs, Grant, HEAD_BYTES, Program, Settings, check_tool, find_in_path, program_argv,
    read_head,
};
use interpreted::interpreter;
pub(super) use native::GO_MODULE_SCRIPT;
pub(super) use python::has_inline_dependencies;

/// The advice for a project that Splitbrain may have built or started in the wrong way.
const BUILD_REMEDY: &str = "To use the project's own commands, set `build` and `program` in \
                            splitbrain.toml or in --overrides FILE";
/// The advice for a failure of the teacher's own command that has no known cause.
pub(super) const POINTS_REMEDY: &str =
    "If the submission is at fault, set its `points` in --overrides FILE";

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
    pub(super) language: Language,
    pub(super) steps: Vec<Step>,
    program: Program,
    /// A simpler command with the same effect, if the real one has a script of Splitbrain's.
    shown_command: Option<Vec<String>>,
}

/// The program for which a recipe is made.
#[derive(Clone, Copy)]
struct Target<'a> {
    project: &'a Project,
    entry: &'a SourceFile,
    settings: &'a Settings,
}

impl Recipe {
    /// Returns the recipe for a script or a jar that the user named. `path` is absolute.
    pub(super) fn for_file(path: &Path, language: Language, settings: &Settings) -> Self {
        let head = read_head(path, HEAD_BYTES).unwrap_or_default();
        let text = String::from_utf8_lossy(&head);
        let mut program = interpreter(language, &text, &[path.display().to_string()], settings);
        program.grants.push(Grant::Code(path.to_owned()));
        program.guess = program.guess.or_else(|| node::typescript_guess(path));
        Self {
            entry: path.to_owned(),
            language,
            steps: Vec::new(),
            program,
            shown_command: None,
        }
    }

    /// Chooses the entry point of `project`, and returns its recipe.
    pub(super) fn detect(
        project: &Project,
        exercise: &str,
        settings: &Settings,
    ) -> Result<Self, PrepareError> {
        let entry = entry_point::find(project, exercise)?;
        let mut recipe = Self::new(project, entry, settings);
        if recipe.program.guess.is_none() && entry_point::is_guess(project, entry) {
            recipe.program.guess = Some(format!(
                "{} is only a guess at the program. To choose it or another file, set \
                 `program` in splitbrain.toml or in --overrides FILE",
                entry.path.display()
            ));
        }
        Ok(recipe)
    }

    /// Returns the recipe for the entry point `entry` of `project`.
    pub(super) fn new(project: &Project, entry: &SourceFile, settings: &Settings) -> Self {
        let target = Target {
            project,
            entry,
            settings,
        };
        let mut recipe = match entry.language {
            Language::Python => python::recipe(target),
            Language::JavaScript => node::recipe(target),
            Language::Go => native::go_recipe(target),
            Language::Rust => native::rust_recipe(target),
            Language::C | Language::Cpp => native::c_recipe(target),
            Language::Java => java::recipe(target),
            Language::Ruby => interpreted::ruby_recipe(target),
            language if language.has_recipe() => target.recipe(Vec::new(), target.interpreted()),
            _ => target.recipe(Vec::new(), Program::new(target.path(), &[])),
        };
        let program = &mut recipe.program;
        let folder = submission_root(&project.root).unwrap_or(&project.root);
        program.folder = Some(folder.to_owned());

        if recipe.steps.is_empty()
            && recipe.shown_command.is_none()
            && let Some(name) = interpreted::unknown_interpreter(&entry.text)
            && !entry.language.is_compiled()
            && entry.language.has_recipe()
        {
            let direct = Program {
                bin: target.path(),
                derived_args: DerivedArgs::default(),
                guess: Some(format!(
                    "the script is for `{name}`, which may need --sandbox-read or --env"
                )),
                ..program.clone()
            };
            // If the kernel cannot start the script, the language's usual interpreter may.
            if direct.validate(settings).is_ok() {
                *program = direct;
            }
        }

        if program.guess.is_none() {
            program.guess = target.describe_ignored_manifest();
        }
        recipe
    }

    /// Returns the tool that builds the program, such as `go`, if it needs a build.
    #[must_use]
    pub fn build_tool(&self) -> Option<&'static str> {
        self.steps.first()?.tools.first().copied()
    }

    /// Returns the command line that starts the program, for display.
    #[must_use]
    pub fn command(&self) -> Vec<String> {
        let shown = self.shown_command.clone();
        shown.unwrap_or_else(|| program_argv(&self.program))
    }

    /// Checks that the compiler and the interpreter are installed.
    ///
    /// # Errors
    ///
    /// Fails with the name of the first tool that is not in `PATH`.
    pub fn check_tools(&self, settings: &Settings) -> Result<(), PrepareError> {
        for step in self.steps.iter().filter(|step| !step.is_optional) {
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

/// Returns the step that runs the `command` of `--build`, or else of the project's own file.
pub(super) fn custom_step(command: &str, options: &BuildOptions) -> Step {
    let program = Program {
        grants: options.grants(),
        ..shell_program(command, Vec::new())
    };
    // The teacher's command may not suit the project.
    let blame = match options.build {
        Some(_) => Blame::SourceLine,
        None => Blame::Always,
    };
    Step {
        dependencies: Some(Dependencies::Declared),
        tools: tools_in(command),
        remedy: POINTS_REMEDY.to_owned(),
        ..Step::new(program, blame)
    }
}

/// Returns the compilers and build tools that a shell command mentions.
pub(super) fn tools_in(command: &str) -> Vec<&'static str> {
    let words = shell_words(command);
    let languages = Language::all().filter(|language| *language != Language::Shell);
    let mut tools = Vec::new();
    for &tool in languages.flat_map(|language| language.facts().tools) {
        if words.contains(&tool) && !tools.contains(&tool) {
            tools.push(tool);
        }
    }
    tools
}

impl Target<'_> {
    /// Returns the absolute path of the entry point.
    fn path(self) -> PathBuf {
        self.project.root.join(&self.entry.path)
    }

    /// Returns the directory that the scripts of this program get as `$OUT`.
    fn out(self) -> PathBuf {
        output_dir(&self.project.root, &self.entry.path)
    }

    /// Returns the absolute form of a path in the project, as text.
    fn absolute(self, path: impl AsRef<Path>) -> String {
        self.project.root.join(path).display().to_string()
    }

    /// Returns the command that gives the entry point to its interpreter.
    fn interpreted(self) -> Program {
        let args = [self.absolute(&self.entry.path)];
        interpreter(self.entry.language, &self.entry.text, &args, self.settings)
    }

    fn recipe(self, steps: Vec<Step>, program: Program) -> Recipe {
        Recipe {
            entry: self.entry.path.clone(),
            language: self.entry.language,
            steps,
            program,
            shown_command: None,
        }
    }

    /// Returns a step that runs `script` in the project's directory `dir`. No failure of it counts
    /// against the submission.
    fn step(self, script: &str, dir: &Path, args: Vec<String>, env: &[(&str, &str)]) -> Step {
        let script = format!("mkdir -p \"$OUT\" && cd \"$DIR\" || exit\n{script}");
        let mut program = shell_program(&script, args);
        let dirs = [
            ("OUT", &*self.absolute(self.out())),
            ("SCRATCH", &self.absolute(SCRATCH_DIR)),
            ("DIR", &self.absolute(dir)),
        ];
        for (name, value) in env.iter().chain(&dirs) {
            program.env.push(((*name).to_owned(), (*value).to_owned()));
        }
        Step {
            remedy: BUILD_REMEDY.to_owned(),
            ..Step::new(program, Blame::Never)
        }
    }

    /// Makes the errors of a `step` that runs the compiler count, unless a manifest is ignored.
    fn compiling(self, step: Step) -> Step {
        match self.describe_ignored_manifest() {
            Some(remedy) => Step { remedy, ..step },
            None => Step {
                blame: Blame::SourceLine,
                ..step
            },
        }
    }

    fn describe_ignored_manifest(self) -> Option<String> {
        let manifest = self.project.find_ignored_manifest(self.entry)?;
        Some(describe_ignored(&manifest))
    }

    /// Returns the absolute paths of the entry point and of the files that `is_related` selects,
    /// except tests and other programs.
    fn with_modules(self, is_related: impl Fn(&SourceFile) -> bool) -> Vec<String> {
        let mut paths = vec![self.absolute(&self.entry.path)];
        for file in &self.project.files {
            let is_module = !file.has_main() && !file.is_auxiliary();
            if file.path != self.entry.path && is_related(file) && is_module {
                paths.push(self.absolute(&file.path));
            }
        }
        paths
    }
}

fn describe_ignored(manifest: &Path) -> String {
    format!(
        "Splitbrain does not follow all of {}. {BUILD_REMEDY}",
        manifest.display()
    )
}
