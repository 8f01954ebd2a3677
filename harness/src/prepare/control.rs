//! Builds and runs a known-good program, to find out whether a runtime works in the sandbox.

use std::fmt::Display;
use std::fs;
use std::path::Path;
use std::time::Duration;

use workloads::language::Language;

use super::build::{BuildCommand, Builder, CommandError, CommandFailure};
use super::project::Project;
use super::{BuildOptions, PrepareError, PrepareErrorKind, Upload, Workspace};
use crate::program::sandbox_policy::ScratchDir;
use crate::program::{Program, Settings, find_in_path, shebang_interpreters};
use crate::supervisor::ClockMode;

/// The limit on the CPU time and the virtual time of a control.
const RUN_LIMIT: Duration = Duration::from_secs(30);

/// An interpreter or a compiler for which there is a control.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Runtime {
    language: Language,
    /// The name or the path of the tool.
    command: String,
}

impl Runtime {
    /// Returns the runtime to which a command such as `python3.12` or `/usr/bin/gcc` belongs.
    pub(crate) fn from_command(command: &str) -> Option<Self> {
        let name = command.rsplit('/').next()?;
        if let Some(language) = Language::from_interpreter(name) {
            let mut runtime = Self::from_language(language)?;
            command.clone_into(&mut runtime.command);
            return Some(runtime);
        }
        Self::from_language(Language::all().find(|language| language.has_tool(name))?)
    }

    pub(crate) fn from_language(language: Language) -> Option<Self> {
        let facts = language.facts();
        facts.toolchain.as_ref().map(|_| Self {
            language,
            command: facts.tools[0].to_owned(),
        })
    }

    /// Returns the runtimes of the source files in `dir`.
    pub(crate) fn of_project(dir: &Path) -> Vec<Self> {
        let files = Project::scan(dir).files;
        Language::all()
            .filter(|language| files.iter().any(|file| file.language == *language))
            .filter_map(Self::from_language)
            .collect()
    }

    /// Returns the interpreter of `program`, or else the runtimes of its project.
    pub(crate) fn of_program(program: &Program, settings: &Settings) -> Vec<Self> {
        let interpreter = if program.is_bare_name() || program.bin.starts_with("/usr/bin") {
            Some(program.bin.clone())
        } else {
            shebang_interpreters(&program.bin, settings).pop()
        };
        if let Some(runtime) = interpreter.and_then(|file| Self::from_command(file.to_str()?)) {
            return vec![runtime];
        }
        program
            .folder
            .iter()
            .flat_map(|dir| Self::of_project(dir))
            .collect()
    }

    /// Builds and runs the control, unless the runtime is not installed.
    ///
    /// # Errors
    ///
    /// Fails with [`PrepareErrorKind::MachineFailed`], the cause and the remedy.
    pub(crate) async fn check(
        &self,
        clock: ClockMode,
        settings: &Settings,
    ) -> Result<(), PrepareError> {
        if find_in_path(self.command.as_ref(), "/".as_ref(), settings).is_none() {
            return Ok(());
        }
        let Err(cause) = self
            .run_control(&BuildOptions::default(), clock, settings)
            .await
        else {
            return Ok(());
        };

        let message = format!(
            "`{}` fails even for a known-good program: {cause}. Put a working one first in PATH, \
             or grant what it needs with --sandbox-read or --env. `splitbrain doctor` repeats \
             this test",
            self.command
        );
        Err(PrepareError {
            output: cause.output,
            ..machine_error(message)
        })
    }

    /// Builds the control with `options`, and runs it. Its result is never cached.
    pub(super) async fn run_control(
        &self,
        options: &BuildOptions,
        clock: ClockMode,
        settings: &Settings,
    ) -> Result<(), PrepareError> {
        let toolchain = self.language.facts().toolchain.as_ref();
        let toolchain = toolchain.expect("a runtime has a toolchain");
        let file = toolchain.control_file;
        let code = toolchain.control;
        let text = if self.language.is_script() {
            format!("#!/usr/bin/env {}\n{code}\n", self.command)
        } else {
            format!("{code}\n")
        };
        let dir = ScratchDir::create(settings).map_err(machine_error)?;
        let source = dir.path().join(file);
        fs::write(&source, text).map_err(machine_error)?;

        let work_dir = dir.path().join("control");
        let workspace = Workspace::stage(&[Upload::new(&source)], &work_dir, &[], settings)?;
        let recipe = workspace.detect_matching(file, options)?;
        let program = workspace.build_without_control(&recipe, options).await?;

        let builder = Builder::new(&workspace.root, &work_dir, true);
        let command = BuildCommand {
            settings,
            program: Program {
                dir: Some(workspace.root.clone()),
                ..program
            },
            name: "control",
            logs_dir: &work_dir,
            cpu_limit: RUN_LIMIT,
        };
        let result = if clock.is_virtual() {
            builder.run_in_virtual_time(&command, 0).await.map(drop)
        } else {
            builder.run(command, None).await
        };
        result.map_err(|error| describe_failure(&error))
    }
}

/// Returns `error`, unless it is the failed build of a graded program and the control of one of
/// its `runtimes` fails too.
pub(super) async fn confirm_build_error(
    error: PrepareError,
    runtimes: Vec<Runtime>,
    settings: &Settings,
) -> PrepareError {
    if error.kind == PrepareErrorKind::BuildFailed && settings.trust().is_graded() {
        for runtime in runtimes {
            if let Err(failure) = Box::pin(runtime.check(ClockMode::Real, settings)).await {
                return failure;
            }
        }
    }
    error
}

/// Runs a known-good command in the sandbox, and returns its stdout.
pub(super) async fn run_in_empty_dir(
    program: &Program,
    settings: &Settings,
) -> Result<String, PrepareError> {
    let work_dir = ScratchDir::create(settings).map_err(machine_error)?;
    let dir = work_dir.path().join("empty");
    fs::create_dir(&dir).map_err(machine_error)?;

    let command = BuildCommand {
        settings,
        program: Program {
            dir: Some(dir.clone()),
            folder: Some(dir.clone()),
            ..program.clone()
        },
        name: "control",
        logs_dir: work_dir.path(),
        cpu_limit: RUN_LIMIT,
    };
    let log = command.log_path("stdout");
    let builder = Builder::new(&dir, work_dir.path(), true);
    let result = builder.run(command, None).await;
    result.map_err(|error| describe_failure(&error))?;

    let output = fs::read(log).map_err(machine_error)?;
    Ok(String::from_utf8_lossy(&output).into_owned())
}

/// Describes the end of a control that was built, but did not succeed.
fn describe_failure(error: &CommandError) -> PrepareError {
    match (&error.failure, error.output.last()) {
        (CommandFailure::Host(reason), _) => machine_error(reason),
        (CommandFailure::Limit(limit), _) => machine_error(limit.describe_for("it")),
        (CommandFailure::Stalled(_) | CommandFailure::TimedOut(_), _) => machine_error("it hangs"),
        (CommandFailure::Failed(_), Some(line)) => machine_error(line),
        (CommandFailure::Failed(failure), None) => machine_error(failure),
    }
}

pub(super) fn machine_error(error: impl Display) -> PrepareError {
    PrepareError::new(PrepareErrorKind::MachineFailed, error.to_string())
}
