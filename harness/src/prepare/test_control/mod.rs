//! Finds out whether the machine has what a course's own tests need, before an item with a
//! `command` counts against a submission.
//!
//! Each experiment follows from the suite alone, and runs in an empty directory. The names of the
//! submission's files only decide what its result means.
//!
//! - `runners`: the programs that the command starts.
//! - `imports`: the modules that the teacher's files import.
//! - `modules`: the modules that must be there, and the libraries that the teacher declares.

mod imports;
mod modules;
mod runners;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use results::run_dir::walk_tree;
use sandbox::lookup;
use workloads::Scenario;
use workloads::language::Language;
use workloads::scenario::{Layout, Variables};

use super::control::{machine_error, run_in_empty_dir};
use super::{PrepareError, PrepareErrorKind};
use crate::program::{Grant, Program, Settings};
use imports::{LOADERS, Loader};
use modules::{TestFiles, belongs_to, is_module};
use runners::Runner;

/// The teacher's side of an item with a `command`.
pub(crate) struct CourseTests<'a> {
    scenario: &'a Scenario,
    /// The call of `env` with which the command starts, if any.
    env_prefix: Vec<String>,
    /// The rest of the command.
    command: Vec<String>,
    /// The text of each of the teacher's files, by path.
    files: BTreeMap<PathBuf, String>,
}

impl<'a> CourseTests<'a> {
    /// Returns `None` unless `scenario` is that of an item with a `command`.
    pub(crate) fn new(scenario: &'a Scenario, layout: &Layout) -> Option<Self> {
        let variables = Variables::new(scenario, layout, 0, ".");
        let words = &scenario.given_command()?.command;
        let mut env_prefix = Vec::from_iter(words.iter().map(|word| variables.expand(word)));
        let command = env_prefix.split_off(runners::env_prefix_length(words));
        let files = scenario.files_on(layout, 0, ".").into_iter();
        Some(Self {
            scenario,
            env_prefix,
            command,
            files: files.map(|(path, text)| (path.into(), text)).collect(),
        })
    }

    /// Returns the program that runs `words` with the variables and the grants of the command.
    fn program(&self, words: &[String], settings: &Settings) -> Program {
        let words = [&self.env_prefix, words].concat();
        let mut program = Program::with_derived_args(&words[0], words[1..].to_vec());
        for word in self.env_prefix.iter().chain(&self.command) {
            program.grants.extend(Grant::from_user_word(word));
        }
        program.to_absolute("/".as_ref(), settings)
    }

    /// Lists the directories and source files that remain of `submission`, by relative path.
    fn own_entries(&self, submission: &Path) -> Vec<PathBuf> {
        let mut entries = Vec::new();
        for entry in walk_tree(submission).min_depth(1) {
            let Some(entry) = lookup::ok(submission, entry.map_err(Into::into)) else {
                continue;
            };
            let path = entry.path().strip_prefix(submission);
            let path = path.expect("the walk stays below its top");
            let is_dir = entry.file_type().is_dir();
            let is_code = is_dir || Language::of_source(path).is_some();
            if is_code && !self.scenario.replaces(path, is_dir) {
                entries.push(path.to_owned());
            }
        }
        entries
    }
}

/// The experiments of one grade. None runs twice.
#[derive(Default)]
pub(crate) struct TestControl {
    /// The output or the failure of each command so far.
    results: Vec<(Program, Result<String, PrepareError>)>,
}

impl TestControl {
    /// Checks that `tests` can run on this machine.
    ///
    /// # Errors
    ///
    /// Fails with the cause and the remedy. The kind is [`PrepareErrorKind::MachineOrProgram`] if
    /// the student may have had to write the module that is missing.
    pub(crate) async fn check(
        &mut self,
        tests: &CourseTests<'_>,
        submission: &Path,
        settings: &Settings,
    ) -> Result<(), PrepareError> {
        let entries = tests.own_entries(submission);
        let runners = runners::find(&tests.command, &tests.files);
        for runner in &runners {
            if !runner.is_among(&entries) {
                self.start_runner(tests, runner, settings).await?;
            }
        }

        for loader in &LOADERS {
            let files = TestFiles::new(loader, &tests.command, &tests.files);
            let mut names = files.required_modules();
            // A runner provides its own modules, which may not be found without it.
            names.retain(|name| !runners.iter().any(|runner| runner.provides(name)));
            let Some(interpreter) = runners::find_interpreter(loader, &runners, settings) else {
                continue;
            };

            let mut missing = self
                .find_missing(tests, loader, &interpreter, names, settings)
                .await?;
            missing.retain(|name| !entries.iter().any(|entry| is_module(entry, name)));
            if missing.is_empty() {
                continue;
            }

            let Some(libraries) = files.declared_libraries() else {
                return Err(describe_doubt(&missing[0], loader));
            };
            let is_declared =
                |name: &&String| libraries.iter().any(|library| belongs_to(name, library));
            if let Some(name) = missing.iter().find(is_declared) {
                return Err(describe_library(name, loader));
            }

            // Except in npm, a library may have another name than its module, as PyYAML does.
            if loader.language == Language::JavaScript {
                continue;
            }
            let unconfirmed = self
                .find_missing(tests, loader, &interpreter, libraries, settings)
                .await?;
            if !unconfirmed.is_empty() {
                return Err(describe_doubt(&missing[0], loader));
            }
        }
        Ok(())
    }

    async fn start_runner(
        &mut self,
        tests: &CourseTests<'_>,
        runner: &Runner,
        settings: &Settings,
    ) -> Result<(), PrepareError> {
        let result = if runner.has_version_flag() {
            let words = [&runner.words[..], &["--version".to_owned()]].concat();
            let program = tests.program(&words, settings);
            self.run_once(program, settings).await.map(drop)
        } else if tests.env_prefix.is_empty() {
            let program = tests.program(&runner.words, settings);
            program.validate(settings).map_err(machine_error)
        } else {
            // The prefix may change `PATH`.
            Ok(())
        };

        result.map_err(|cause| {
            machine_error(format!(
                "`{}` does not start, even without the submission: {cause}. Install it, put a \
                 working one first in PATH, or grant what it needs with --sandbox-read or --env",
                runner.words.join(" ")
            ))
        })
    }

    /// Returns those of the modules `names` that `interpreter` cannot load.
    async fn find_missing(
        &mut self,
        tests: &CourseTests<'_>,
        loader: &Loader,
        interpreter: &str,
        mut names: Vec<String>,
        settings: &Settings,
    ) -> Result<Vec<String>, PrepareError> {
        if names.is_empty() {
            return Ok(names);
        }

        let start = [interpreter, loader.script_flag, loader.script].map(String::from);
        let program = tests.program(&[&start[..], &names].concat(), settings);
        let output = self.run_once(program, settings).await.map_err(|cause| {
            machine_error(format!(
                "`{interpreter}` fails on the imports of the suite's tests, even without the \
                 submission: {cause}. Put a working one first in PATH, or grant what it needs \
                 with --sandbox-read or --env"
            ))
        })?;

        names.retain(|name| output.lines().any(|line| line == name));
        Ok(names)
    }

    async fn run_once(
        &mut self,
        program: Program,
        settings: &Settings,
    ) -> Result<String, PrepareError> {
        if let Some((_, result)) = self.results.iter().find(|(known, _)| *known == program) {
            return result.clone();
        }
        let result = run_in_empty_dir(&program, settings).await;
        self.results.push((program, result.clone()));
        result
    }
}

fn describe_library(name: &str, loader: &Loader) -> PrepareError {
    machine_error(format!(
        "the suite's tests import `{name}`, which cannot be loaded on this machine. Install the \
         libraries of its {}",
        loader.manifest
    ))
}

fn describe_doubt(name: &str, loader: &Loader) -> PrepareError {
    let message = format!(
        "the suite's tests import `{name}`, which cannot be loaded on this machine, and is not in \
         the submission. If it is a library, install it. If the student had to write it, the item \
         earns no points. A {} among the item's `files` can settle that",
        loader.manifest
    );
    PrepareError::new(PrepareErrorKind::MachineOrProgram, message)
}
