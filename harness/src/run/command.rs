//! Builds the shell commands that reproduce a run.

use std::path::Path;

use results::document::TimeMode;
use results::quote::shell_quote;
use results::run_dir::{SCENARIO_FILE, WORKLOAD_FILE};
use workloads::random::Seed;
use workloads::{RunOptions, resolve_scenario};

use crate::program::sandbox_policy::Trust;
use crate::program::{Program, Settings, sandbox_policy};

/// The execution mode of `test` or `grade`. Rerun commands include it because it can change the
/// verdict.
#[derive(Clone, Copy, Debug)]
pub enum ExecutionMode {
    /// Once, with the default clock.
    Default,
    /// Once, in real time.
    RealTime,
    /// Twice in virtual time, to verify determinism.
    Verified,
}

impl ExecutionMode {
    /// Returns the flag that selects this mode with a leading space, or an empty string.
    #[must_use]
    pub fn flag(self) -> &'static str {
        match self {
            Self::Default => "",
            Self::RealTime => " --time real",
            Self::Verified => " --verify",
        }
    }
}

impl From<TimeMode> for ExecutionMode {
    fn from(time_mode: TimeMode) -> Self {
        match time_mode {
            TimeMode::Virtual => Self::Default,
            TimeMode::Real => Self::RealTime,
        }
    }
}

/// Returns the `splitbrain grade` command that grades the program again with the same seed. `flags`
/// must be shell-quoted, with a leading space.
#[must_use]
pub fn grade_command(
    program: Option<&Program>,
    dir: Option<&Path>,
    seed: Seed,
    suite: &str,
    items: &[String],
    flags: &str,
    settings: &Settings,
) -> String {
    let mut command = format!("splitbrain grade {}", shell_quote(suite));
    for id in items {
        command += &format!(" --item {}", shell_quote(id));
    }
    command += flags;

    let program = program.map(Program::as_given);
    if let Some(program) = program {
        command += &format!(" --bin {}", quote_path(&program.bin));
    }
    if let Some(dir) = dir {
        command += &format!(" --dir {}", quote_path(dir));
    }

    command += &format_seed_and_sandbox(seed, settings);
    if let Some(program) = program {
        command += &format_program_args(&program.args);
    }
    command
}

/// Returns the `splitbrain replay` command for the run in `directory`, with the sandbox flags.
#[must_use]
pub fn replay_command(directory: &Path, settings: &Settings) -> String {
    results::run_dir::replay_command(directory) + &sandbox_policy::format_flags(settings)
}

/// Returns the `splitbrain test` command that repeats a run, with a flag for each non-default
/// option.
///
/// For a workload or scenario file, the command refers to the copy in the run directory `run`. That
/// copy includes any rules that a suite added to the workload.
#[must_use]
pub fn test_command(
    program: &Program,
    seed: Seed,
    options: &RunOptions,
    mode: ExecutionMode,
    run: &Path,
    settings: &Settings,
) -> String {
    // `test` would take a submission for the user's own program.
    if settings.trust() == Trust::Submission {
        return replay_command(run, settings);
    }

    let mut command = match options.workload_text.as_deref() {
        Some(text) if workloads::loader::is_scenario_file(text) => {
            format!("splitbrain test {}", quote_path(&run.join(SCENARIO_FILE)))
        }
        Some(_) => format!(
            "splitbrain test -w {}",
            quote_path(&run.join(WORKLOAD_FILE))
        ),
        None => format!("splitbrain test -w {}", options.workload),
    };

    let program = program.as_given();
    if program.has_bin() {
        command += &format!(" --bin {}", quote_path(&program.bin));
    }
    if let Some(dir) = &program.cluster_dir {
        command += &format!(" --dir {}", quote_path(dir));
    }

    let scenario = resolve_scenario(options).expect("the run has loaded its scenario");
    let effective_options = scenario.without_ignored_options(options);
    for argument in effective_options.to_arguments(&scenario.options) {
        command += &format!(" {}", shell_quote(&argument));
    }

    command += mode.flag();
    command += &format_seed_and_sandbox(seed, settings);
    command += &format_program_args(&program.args);
    command
}

/// Formats `--seed` and the sandbox flags, with a leading space.
fn format_seed_and_sandbox(seed: Seed, settings: &Settings) -> String {
    let seed = results::seed::display(&seed);
    format!(" --seed {seed}{}", sandbox_policy::format_flags(settings))
}

/// Formats `--` and the program's arguments with a leading space, if there are any.
fn format_program_args(args: &[String]) -> String {
    if args.is_empty() {
        return String::new();
    }
    let words: Vec<String> = args.iter().map(|arg| shell_quote(arg)).collect();
    format!(" -- {}", words.join(" "))
}

fn quote_path(path: &Path) -> String {
    shell_quote(&path.to_string_lossy())
}

#[cfg(test)]
mod tests {
    use super::*;
    use workloads::fault::Fault;
    use workloads::options::Concurrency;

    #[test]
    fn test_command_omits_default_options() {
        let program = Program {
            bin: "./my node.py".into(),
            args: vec!["-v".to_owned(), "it's".to_owned()],
            ..Default::default()
        };
        let options = RunOptions {
            workload: "broadcast".to_owned(),
            time_limit: 20.0,
            concurrency: Concurrency::PerNode(2),
            nemesis: vec![Fault::Partition, Fault::Kill],
            lenient: true,
            ..RunOptions::default()
        };
        assert_eq!(
            test_command(
                &program,
                Seed(42),
                &options,
                ExecutionMode::Default,
                Path::new("run"),
                &Settings::unsandboxed()
            ),
            "splitbrain test -w broadcast --bin './my node.py' --concurrency 2n --lenient \
             --nemesis partition,kill --time-limit 20 --seed 42 --sandbox off -- -v \"it's\""
        );
    }
}
