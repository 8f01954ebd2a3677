//! The flags that choose the program of a recorded run, shared by `replay`, `shrink` and `blame`.

use std::io::IsTerminal;
use std::path::{Path, PathBuf};

use clap::Args;
use results::quote::{escape_control, shell_quote};
use results::run_dir::SCENARIO_FILE;
use workloads::resolve_scenario;

use crate::cli::{FatalError, scenario};
use crate::run::recorded_run::RecordedRun;
use crate::supervisor::sandbox_policy::restore_environment;
use crate::supervisor::{Program, program_argv};

/// Arguments that replace the recorded program.
#[derive(Debug, Args, Default)]
pub(crate) struct RerunProgram {
    /// Run this program instead of the recorded one.
    ///
    /// Use this option for a bundle or a run whose program has moved.
    #[arg(long, value_name = "PATH")]
    bin: Option<PathBuf>,

    /// Arguments for the --bin program.
    #[arg(last = true, value_name = "ARGS", requires = "bin")]
    args: Vec<String>,

    /// Use the scenario's programs in DIR instead of the recorded ones.
    #[arg(long, value_name = "DIR")]
    dir: Option<PathBuf>,

    /// Run the commands of a run that someone else recorded, without asking.
    #[arg(long)]
    trust: bool,
}

impl RerunProgram {
    /// Returns the program to run, built if necessary. `command` and `run` are for messages.
    ///
    /// If the current user recorded the run, also restores its environment variables. Commands
    /// recorded by someone else run only with `--trust` or after interactive confirmation.
    pub(crate) fn resolve(
        &self,
        recorded: &RecordedRun,
        command: &str,
        run: &Path,
    ) -> Result<Program, FatalError> {
        self.dir
            .as_deref()
            .map(scenario::validate_dir)
            .transpose()?;
        let scenario = resolve_scenario(&recorded.plan.options).map_err(FatalError::usage)?;
        let has_commands = scenario.commands(false).next().is_some();
        if self.dir.is_some() && !has_commands {
            return Err(FatalError::ignored_flag(
                "--dir",
                "the run has only the program of --bin",
            ));
        }
        if self.bin.is_some() {
            scenario::validate_bin(scenario)?;
        }
        let mut given = self.bin.as_ref().map(|bin| Program::new(bin, &self.args));
        if recorded.is_recorded_by_current_user() {
            // Resolve a bare name in the current `PATH`, before the recorded one replaces it.
            if let Some(program) = given.as_mut().filter(|it| it.is_bare_name()) {
                *program = program.to_absolute(&std::env::current_dir()?);
            }
            restore_environment(&recorded.environment.variables);
        } else if !self.trust && (given.is_none() || has_commands) {
            confirm(recorded, has_commands, command, run)?;
        }
        let program = recorded.program();
        let dir = self.dir.clone().or_else(|| program.cluster_dir.clone());
        let dir = dir.filter(|_| has_commands);
        crate::cli::program::prepare(
            given.unwrap_or(program).with_cluster_dir(dir),
            &scenario.name,
        )
    }
}

/// Asks whether to run the commands of a run that someone else recorded.
fn confirm(
    recorded: &RecordedRun,
    is_scenario: bool,
    command: &str,
    run: &Path,
) -> Result<(), FatalError> {
    let quote = |word: &str| shell_quote(&escape_control(word));
    let words: Vec<String> = program_argv(&recorded.program())
        .iter()
        .map(|word| quote(word))
        .collect();
    let mut lines = Vec::from_iter((!words.is_empty()).then(|| words.join(" ")));
    if is_scenario {
        let file = recorded.directory.path().join(SCENARIO_FILE);
        lines.push(format!(
            "the commands in {}",
            quote(&file.to_string_lossy())
        ));
        lines.extend(
            recorded
                .plan
                .dir
                .iter()
                .map(|dir| format!("on a copy of {}", quote(&dir.to_string_lossy()))),
        );
    }
    let (run, lines) = (shell_quote(&run.to_string_lossy()), lines.join("\n  "));
    let warning = format!("{run} was not recorded by you on this machine. It runs:\n  {lines}");
    if std::io::stdin().is_terminal() && std::io::stderr().is_terminal() {
        anstream::eprint!("{warning}\nRun it? [y/N] ");
        let answer = std::io::stdin().lines().next().transpose()?;
        if matches!(answer.unwrap_or_default().trim(), "y" | "Y" | "yes") {
            return Ok(());
        }
    }
    let (advice, flags) = match words.len() {
        _ if is_scenario => ("read that file and add --trust", "--trust"),
        0 | 1 => ("specify the program explicitly", "--bin PATH"),
        _ => ("specify the program explicitly", "--bin PATH -- ARGS"),
    };
    Err(FatalError::usage(format!(
        "{warning}\nTo continue, {advice}:\n  splitbrain {command} {run} {flags}"
    )))
}
