//! The flags that choose the program of a recorded run, shared by `replay`, `shrink` and `debug`.

use std::io::IsTerminal;
use std::path::{Path, PathBuf};

use clap::Args;
use engine::plan::Plan;
use results::Exit;
use results::quote::{escape_control, shell_quote};
use results::run_dir::{PLAN_FILE, has_recording};
use workloads::resolve_scenario;

use crate::cli::output::Output;
use crate::cli::program::bin_parser;
use crate::cli::store::unpack_if_bundle;
use crate::cli::{FatalError, scenario};
use crate::os::terminal::Stream;
use crate::prepare::{UntrustedPart, kept_copy, refuse_outward_link};
use crate::program::sandbox_policy::prepare_process;
use crate::program::{Program, Settings, program_argv, split_entry};
use crate::rerun::replay::restore::restore;
use crate::run::plan_file::{self, StoredPlan};
use crate::run::recorded_run::RecordedRun;
use crate::workers::{Executor, LimitFlags};

/// Arguments that replace the recorded program.
#[derive(Debug, Args, Default)]
pub(crate) struct RerunProgram {
    /// Run this program instead of the recorded one.
    ///
    /// Use this option for a bundle or a run whose program has moved.
    #[arg(long, value_name = "PATH", value_parser = bin_parser())]
    bin: Option<PathBuf>,

    /// Arguments for the --bin program.
    #[arg(last = true, value_name = "ARGS", requires = "bin")]
    args: Vec<String>,

    /// Use the scenario's programs in DIR instead of the recorded ones.
    #[arg(long, value_name = "DIR")]
    dir: Option<PathBuf>,

    /// Run the commands of a run or plan that someone else recorded, without asking.
    #[arg(long)]
    trust: bool,
}

impl RerunProgram {
    /// Opens a run or a bundle. If files were deleted to save space, first recreates them by
    /// replay. A command that runs no programs otherwise has no `limits`.
    pub(crate) fn open_run(
        &self,
        run: &Path,
        limits: Option<&LimitFlags>,
        output: &Output,
        settings: &Settings,
    ) -> Result<RecordedRun, FatalError> {
        let recorded = RecordedRun::open(&unpack_if_bundle(run)?)?;
        if limits.is_some() {
            self.announce_directory(&recorded, output);
        }

        let is_replayable = recorded
            .verdict
            .as_ref()
            .is_some_and(|verdict| verdict.replayable);
        if !is_replayable || has_recording(recorded.directory.path()) {
            return Ok(recorded);
        }

        output.info("Replaying the run, because its files were deleted to save space.");
        let default_limits = LimitFlags::without_arguments()?;
        let settings = match limits {
            Some(_) => settings,
            None => &default_limits.init_sandbox(&[])?,
        };

        // `--bin` may be a repaired program, so the recorded one comes first.
        let original = Self {
            trust: self.trust,
            ..Self::default()
        };
        let (program, settings) = match original.resolve(&recorded, "replay", run, settings) {
            Err(_) if self.bin.is_some() || self.dir.is_some() => {
                self.resolve(&recorded, "replay", run, settings)?
            }
            result => result?,
        };
        let limits = limits.unwrap_or(&default_limits).to_run_limits();
        let mut executor = Executor::new(limits, None, *output, &settings)?;
        restore(&recorded, &program, &mut executor)?;
        Ok(recorded)
    }

    /// Says where the programs come from, if the user may expect those of the current directory.
    fn announce_directory(&self, recorded: &RecordedRun, output: &Output) {
        if self.bin.is_none()
            && self.dir.is_none()
            && let Some(dir) = recorded.other_project_dir()
        {
            let flag = if recorded.plan.bin.is_empty() {
                "--dir DIR"
            } else {
                "--bin PATH"
            };
            output.info(&format!(
                "Using the programs in {dir:?}, where the run was recorded. To use those of \
                 another checkout, pass {flag}."
            ));
        }
    }

    /// Returns the program to run, built if necessary, and its settings. `command` and `run` are
    /// for messages.
    ///
    /// Commands recorded by someone else run only with `--trust` or after interactive confirmation.
    /// The environment variables of a trusted run are restored.
    pub(crate) fn resolve(
        &self,
        recorded: &RecordedRun,
        command: &str,
        run: &Path,
        settings: &Settings,
    ) -> Result<(Program, Settings), FatalError> {
        let plan = &recorded.plan;
        let is_own = recorded.is_recorded_by_current_user(settings);
        let program = self.select(plan, recorded.program(settings), settings)?;
        let file = recorded
            .directory
            .definition_file()
            .unwrap_or_else(|| recorded.directory.path().join(PLAN_FILE));

        let is_trusted =
            is_own || self.confirm(plan, &program, &file, command, &[run.to_owned()])?;
        let mut settings = settings_for(plan, settings)?;
        if is_trusted && let Some(variables) = recorded.variables(&settings) {
            settings.set_variables(variables);
        }
        // Even the length of a path can change the order of threads.
        settings.project_path = recorded
            .environment
            .project_path
            .as_ref()
            .map(PathBuf::from);
        let program = restore_submission(program, recorded.directory.path(), &settings)?;
        Ok((self.prepare(plan, program, run, &settings)?, settings))
    }

    /// Like [`Self::resolve`], for the plan in `file`, which `replay` has found in `operands`.
    pub(crate) fn resolve_plan(
        &self,
        StoredPlan { plan, json }: &StoredPlan,
        file: &Path,
        operands: &[PathBuf],
        settings: &Settings,
    ) -> Result<(Program, Settings), FatalError> {
        let program = self.select(plan, plan_file::program(plan), settings)?;
        if !json.is_own_plan(settings) {
            self.confirm(plan, &program, file, "replay", operands)?;
        }
        let settings = settings_for(plan, settings)?;
        let program = restore_submission(program, file, &settings)?;
        Ok((self.prepare(plan, program, file, &settings)?, settings))
    }

    /// Returns today's location of the plan's scenario file, if it has one. Its paths are relative
    /// to `base`.
    pub(crate) fn scenario_file(&self, plan: &Plan, base: &Path) -> Option<PathBuf> {
        let file = Path::new(".").join(plan.scenario_file.as_ref()?);
        if let Some(given) = &self.dir
            && let Some(recorded) = &plan.dir
            && let Ok(relative) = file.strip_prefix(Path::new(".").join(recorded))
        {
            return Some(given.join(relative));
        }
        Some(base.join(file).components().collect())
    }

    /// Applies the flags to the `recorded` program.
    fn select(
        &self,
        plan: &Plan,
        recorded: Program,
        settings: &Settings,
    ) -> Result<Program, FatalError> {
        if let Some(dir) = &self.dir {
            scenario::validate_dir(dir)?;
        }

        let scenario = resolve_scenario(&plan.options)?;
        let has_commands = plan.has_commands();
        if self.dir.is_some() && !has_commands {
            return Err(FatalError::ignored_flag(
                "--dir",
                "the run has only the program of --bin",
            ));
        }

        let dir = if has_commands {
            self.dir.clone().or_else(|| recorded.cluster_dir.clone())
        } else {
            None
        };
        let Some(bin) = &self.bin else {
            return Ok(recorded.with_cluster_dir(dir));
        };

        scenario::validate_bin(scenario)?;
        let program = Program::new(bin, &self.args).with_cluster_dir(dir);
        // Resolve a bare name in the current `PATH`, before the recorded one replaces it.
        if program.is_bare_name() {
            return Ok(program.to_absolute(&std::env::current_dir()?, settings));
        }
        Ok(program)
    }

    /// Builds the program. A recorded path that is missing is not a failure of the program.
    fn prepare(
        &self,
        plan: &Plan,
        program: Program,
        origin: &Path,
        settings: &Settings,
    ) -> Result<Program, FatalError> {
        let absolute = program.to_absolute(&std::env::current_dir()?, settings);
        let mut paths_by_flag = Vec::new();
        if self.bin.is_none() && program.has_bin() {
            let (file, _) = split_entry(&absolute.bin);
            paths_by_flag.push(("--bin", file));
        }
        if let Some(dir) = &absolute.cluster_dir {
            paths_by_flag.push(("--dir", dir));
        }

        if let Some((flag, path)) = paths_by_flag.iter().find(|(_, path)| !path.exists()) {
            let error = format!(
                "{} needs {}, which does not exist",
                quote(origin),
                quote(path)
            );
            let hint = format!("Run the command in the project's directory, or pass {flag} PATH.");
            return Err(FatalError::new(Exit::NoInput, error).with_hint(&hint));
        }

        if plan.trust.is_graded() {
            // The recorded paths contain names that the submission chose.
            for (_, path) in paths_by_flag {
                refuse_outward_link(path, UntrustedPart::Unknown, settings)
                    .map_err(|error| FatalError::new(Exit::BadData, error.message))?;
            }
        }
        crate::cli::program::prepare(program, &resolve_scenario(&plan.options)?.name, settings)
    }

    /// Asks whether to run the commands that someone else recorded, some of which may be in `file`.
    /// Returns `false` if there is no need, because `--bin` replaces all of them.
    fn confirm(
        &self,
        plan: &Plan,
        program: &Program,
        file: &Path,
        command: &str,
        operands: &[PathBuf],
    ) -> Result<bool, FatalError> {
        if self.trust {
            return Ok(true);
        }
        if self.bin.is_some() && plan.selects_only_bin() {
            return Ok(false);
        }

        let run = quote_all(operands);
        let lines = describe_commands(plan, program, file).join("\n  ");
        let warning = format!("{run} was not recorded by you on this machine. It runs:\n  {lines}");
        let has_agreed = ask_to_run(&warning)?;
        if has_agreed {
            return Ok(true);
        }

        let advice = if plan.selects_only_bin() {
            "name the program with --bin PATH, or add --trust"
        } else {
            "read that file and add --trust"
        };
        Err(FatalError::usage(format!(
            "{warning}\nTo continue, {advice}:\n  splitbrain {command} {run} --trust"
        )))
    }
}

/// Returns the settings under which the programs of `plan` run again. A program of `--bin` or
/// `--dir` gets them too, because it is usually another version of the same submission.
fn settings_for(plan: &Plan, settings: &Settings) -> Result<Settings, FatalError> {
    let mut settings = settings.with_trust(plan.trust)?;
    settings.course_paths.clone_from(&plan.course_paths);
    prepare_process(&settings)?;
    Ok(settings)
}

/// Unpacks the files of a student, if `program` has run in a class. `record` is its run or plan.
fn restore_submission(
    mut program: Program,
    record: &Path,
    settings: &Settings,
) -> Result<Program, FatalError> {
    kept_copy::restore(&mut program, record, settings).map_err(|error| {
        let message = format!("cannot restore the files of {}: {error}", quote(record));
        FatalError::new(Exit::NoInput, message)
            .with_hint("Name the submission with --bin PATH, or with --dir DIR for a scenario.")
    })?;
    Ok(program)
}

/// Returns lines that say what a plan runs. `file` holds its workload or scenario.
fn describe_commands(plan: &Plan, program: &Program, file: &Path) -> Vec<String> {
    let mut lines = Vec::new();
    let argv = program_argv(program);
    if !argv.is_empty() {
        lines.push(quote_all(&argv));
    }
    if !plan.selects_only_bin() {
        lines.push(format!(
            "the commands, files and settings in {}",
            quote(file)
        ));
        if let Some(scenario_file) = &plan.scenario_file {
            lines.push(format!(
                "or those in {}, if it exists",
                quote(scenario_file)
            ));
        }
        if let Some(dir) = &program.cluster_dir {
            lines.push(format!("on a copy of {}", quote(dir)));
        }
    }
    lines
}

/// Shows `warning`, and returns whether the user agrees to go on. Without a terminal, the answer
/// is no.
fn ask_to_run(warning: &str) -> std::io::Result<bool> {
    if !std::io::stdin().is_terminal() || !std::io::stderr().is_terminal() {
        return Ok(false);
    }

    Stream::Stderr.print(&format!("{warning}\nRun it? [y/N] "))?;
    let mut answer = String::new();
    std::io::stdin().read_line(&mut answer)?;
    Ok(matches!(answer.trim(), "y" | "Y" | "yes"))
}

fn quote_all(words: &[impl AsRef<Path>]) -> String {
    words.iter().map(quote).collect::<Vec<_>>().join(" ")
}

fn quote(word: impl AsRef<Path>) -> String {
    shell_quote(&escape_control(&word.as_ref().to_string_lossy()))
}
