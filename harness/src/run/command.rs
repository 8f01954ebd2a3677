//! Builds the shell commands that reproduce a run.

use std::path::Path;

use results::quote::shell_quote;
use results::run_dir::{SCENARIO_FILE, WORKLOAD_FILE};
use workloads::random::Seed;
use workloads::{RunOptions, resolve_scenario};

use crate::program::Program;
use crate::sandbox_policy;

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
) -> String {
    let only = items
        .iter()
        .map(|id| format!(" --item {}", shell_quote(id)));
    let operands = shell_quote(suite) + &only.collect::<String>() + flags;
    rerun_command(("grade", &operands), program, dir, seed)
}

/// Returns a `splitbrain` command line that reruns `command` with the same seed on a program, a
/// directory of programs, or both. `operands` must already be shell-quoted.
#[must_use]
pub fn rerun_command(
    (command, operands): (&str, &str),
    program: Option<&Program>,
    dir: Option<&Path>,
    seed: Seed,
) -> String {
    let program = program.map(Program::as_given);
    let mut text = format!("splitbrain {command} {operands}");
    if let Some(program) = program {
        text += &format!(" --bin {}", shell_quote(&program.bin.to_string_lossy()));
    }
    if let Some(dir) = dir {
        text += &format!(" --dir {}", shell_quote(&dir.to_string_lossy()));
    }
    text += &format!(
        " --seed {}{}",
        results::seed::display(&seed),
        sandbox_policy::format_flags()
    );
    let args = program.map_or(&[][..], |program| &program.args);
    if !args.is_empty() {
        text.push_str(" --");
        for arg in args {
            text.push(' ');
            text.push_str(&shell_quote(arg));
        }
    }
    text
}

/// Returns the `splitbrain replay` command for the run in `directory`, with the sandbox flags.
#[must_use]
pub fn replay_command(directory: &Path) -> String {
    results::run_dir::replay_command(directory) + &sandbox_policy::format_flags()
}

/// Returns the `splitbrain test` command that repeats a run, with a flag for each non-default
/// option.
///
/// For a workload or scenario file, the command refers to the copy in the run directory `run`. That
/// copy includes any rules that a suite added to the workload.
#[must_use]
pub fn test_command(program: &Program, seed: Seed, options: &RunOptions, run: &Path) -> String {
    let program = program.as_given();
    let quote = |path: &Path| shell_quote(&path.to_string_lossy());
    let mut words = vec![match options.workload_text.as_deref() {
        Some(text) if workloads::loader::is_scenario_file(text) => {
            format!("splitbrain test {}", quote(&run.join(SCENARIO_FILE)))
        }
        Some(_) => format!("splitbrain test -w {}", quote(&run.join(WORKLOAD_FILE))),
        None => format!("splitbrain test -w {}", options.workload),
    }];
    words.extend(
        program
            .has_bin()
            .then(|| format!("--bin {}", quote(&program.bin))),
    );
    words.extend(
        program
            .cluster_dir
            .iter()
            .map(|dir| format!("--dir {}", quote(dir))),
    );
    let scenario = resolve_scenario(options).expect("the run has loaded its scenario");
    let arguments = scenario
        .without_ignored_options(options)
        .to_arguments(&scenario.options);
    words.extend(arguments.iter().map(|word| shell_quote(word)));
    words.push("--seed".to_owned());
    words.push(results::seed::display(&seed) + &sandbox_policy::format_flags());
    if !program.args.is_empty() {
        words.push("--".to_owned());
        words.extend(program.args.iter().map(|a| shell_quote(a)));
    }
    words.join(" ")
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
            test_command(&program, Seed(42), &options, Path::new("run")),
            "splitbrain test -w broadcast --bin './my node.py' --concurrency 2n --lenient \
             --nemesis partition,kill --time-limit 20 --seed 42 -- -v \"it's\""
        );
    }
}
