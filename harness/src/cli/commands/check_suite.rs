//! `splitbrain check-suite`: mutation testing for suites. A correct program and its correct
//! variants must keep every point, and every broken variant must lose some.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use clap::Args;
use results::{Exit, render};
use workloads::random::Seed;
use workloads::suite::{ItemKind, Suite};
use workloads::{Variant, resolve_workload};

use super::grade_progress::ProgressReporter;
use crate::cli::flags::format::Format;
use crate::cli::output::Output;
use crate::cli::program::{bin_parser, refuse_ambiguous_name};
use crate::cli::{FatalError, suite};
use crate::grade::mutation::reference::{is_reference_bug, reference_program};
use crate::grade::mutation::suite_check::SuiteCheck;
use crate::grade::mutation::wrapper;
use crate::grade::{GradeRequest, GradeTarget};
use crate::program::{Program, Settings};
use crate::run::store::result_dir;
use crate::supervisor::ClockMode;
use crate::workers::{Executor, LimitFlags};

/// Arguments for `splitbrain check-suite`.
#[derive(Debug, Args)]
pub(crate) struct CheckSuiteArgs {
    /// A suite name (see `splitbrain list suites`) or a TOML file.
    ///
    /// You can also pass a workload name or workload file.
    suite: String,

    /// Program that is known to be correct [default: the reference node]
    ///
    /// Only built-in workloads have a reference node.
    #[arg(long, value_name = "PATH", value_parser = bin_parser())]
    bin: Option<PathBuf>,

    /// Arguments for the --bin program.
    #[arg(last = true, value_name = "ARGS", requires = "bin")]
    args: Vec<String>,

    /// Directory containing the correct programs, used by clusters and by items that specify their
    /// own program.
    #[arg(long, value_name = "DIR")]
    dir: Option<PathBuf>,

    /// Variant of the correct program to grade, or `all` (repeatable). Without --variant or
    /// --broken, all variants are graded, along with the bugs listed in the workload file.
    #[arg(long, value_name = "NAME", value_parser = variant_names())]
    variant: Vec<String>,

    /// A program that the suite must reject (repeatable).
    ///
    /// Pass either a command line or a directory of programs.
    #[arg(long, value_name = "COMMAND")]
    broken: Vec<String>,

    /// Stop grading a variant at its first failed item.
    #[arg(long)]
    fail_fast: bool,

    /// First random seed.
    #[arg(long, default_value = "1")]
    seed: Seed,

    /// Number of consecutive seeds with which each program is graded.
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = 1..=1000)]
    seeds: i64,

    /// Output format.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    format: Format,

    /// Time limits and sandbox options.
    #[command(flatten)]
    pub(crate) limits: LimitFlags,
}

fn variant_names() -> Vec<&'static str> {
    Variant::ALL
        .iter()
        .map(|variant| variant.as_str())
        .chain(["all"])
        .collect()
}

impl CheckSuiteArgs {
    fn has_selection(&self) -> bool {
        !self.variant.is_empty() || !self.broken.is_empty()
    }

    fn is_selected(&self, variant: Variant) -> bool {
        let is_named = |name: &String| name == "all" || name == variant.as_str();
        !self.has_selection() || self.variant.iter().any(is_named)
    }
}

/// Arguments for the hidden `splitbrain variant` command.
#[derive(Debug, Args)]
pub(crate) struct VariantArgs {
    #[command(flatten)]
    config: wrapper::WrapperConfig,
    /// The correct program.
    bin: PathBuf,
    /// Arguments for the program.
    args: Vec<String>,
}

/// Runs a program as a variant, and exits with the program's code.
pub(crate) fn run_variant(variant: &VariantArgs) -> Result<Exit, FatalError> {
    match wrapper::run(&variant.config, &variant.bin, &variant.args) {
        Ok(code) => std::process::exit(code),
        Err(error) => {
            let message = format!("cannot run {}: {error}", variant.bin.display());
            Err(FatalError::new(Exit::Io, message))
        }
    }
}

/// Runs `splitbrain check-suite`.
pub(crate) fn run(
    args: &CheckSuiteArgs,
    output: &Output,
    settings: &Settings,
) -> Result<Exit, FatalError> {
    let suite = suite::select_items(suite::load(&args.suite, settings)?, &[])?;
    let seed = args.seed;
    let correct = grade_request(
        &suite,
        seed,
        correct_program(args, &suite)?,
        args.dir.clone(),
        settings,
    )?;

    let mut broken = Vec::new();
    for command in &args.broken {
        let (program, dir) = parse_broken_arg(command, args.dir.clone())?;
        broken.push((
            command.as_str(),
            grade_request(&suite, seed, program, dir, settings)?,
        ));
    }

    let check = SuiteCheck {
        correct,
        broken,
        variants: Variant::ALL
            .iter()
            .copied()
            .filter(|variant| args.is_selected(*variant))
            .collect(),
        named_variants: &args.variant,
        includes_bugs: !args.has_selection(),
        fail_fast: args.fail_fast,
        seeds: (0..args.seeds)
            .map(|offset| Seed(seed.0.wrapping_add_signed(offset)))
            .collect(),
        dir: result_dir(None, &format!("check-{}", suite.name), seed)?,
    };

    let mut executor = Executor::new(args.limits.to_run_limits(), None, *output, settings)?;
    let mut progress = ProgressReporter::new(output);
    let document =
        executor.block_on(async |stop, settings| check.run(&mut progress, stop, settings).await)?;
    drop(progress);
    let Some(mut document) = document else {
        return Ok(executor.signal_exit().unwrap_or(Exit::Interrupted));
    };
    document.seeds = check.seeds.iter().map(results::seed::display).collect();
    document.record = check.dir.display().to_string();
    document.exhaustive = !args.fail_fast && args.variant.is_empty();

    let text = match args.format {
        Format::Json => results::json::to_text(&document)?,
        Format::Human => render::suite_check_report(&document, output.style()),
    };
    output.print(&text)?;
    Ok(Exit::from_verdict(document.verdict))
}

/// Builds the program, if there is one, and returns the request for grading it.
fn grade_request(
    suite: &Suite,
    seed: Seed,
    program: Option<Program>,
    dir: Option<PathBuf>,
    settings: &Settings,
) -> Result<GradeRequest, FatalError> {
    let program = match program {
        Some(program) => Some(crate::cli::program::prepare(
            program,
            &suite.name,
            settings,
        )?),
        None => None,
    };

    let target = GradeTarget {
        replaces_commands: true,
        build: Default::default(),
        program,
        dir,
        seed,
        clock: ClockMode::Auto,
        verify: false,
        shrinks: false,
        deadline: None,
    };
    target.build_request(suite.clone(), settings)
}

/// Returns the `--bin` program, or else the reference node for the suite's workloads.
fn correct_program(args: &CheckSuiteArgs, suite: &Suite) -> Result<Option<Program>, FatalError> {
    if let Some(bin) = &args.bin {
        return Ok(Some(Program::new(bin, &args.args)));
    }
    if args.dir.is_some() {
        return Ok(None);
    }

    let mut nodes = BTreeSet::new();
    for item in &suite.items {
        if let ItemKind::Run(run) = &item.kind
            && let Ok(workload) = resolve_workload(&run.options)
            && let Some(bug) = workload.bugs.iter().find(|bug| is_reference_bug(bug))
        {
            nodes.insert(bug.node.as_str());
        }
    }

    let node = match nodes.first() {
        None => return Ok(None),
        Some(&node) if nodes.len() == 1 => node,
        Some(_) => "{workload}",
    };
    Ok(Some(reference_program(node, None)?))
}

/// Parses a `--broken` value, which is a directory, a file or a command line. Returns the program
/// and the directory of programs.
fn parse_broken_arg(
    command: &str,
    dir: Option<PathBuf>,
) -> Result<(Option<Program>, Option<PathBuf>), FatalError> {
    let path = Path::new(command);
    if path.is_dir() {
        return Ok((None, Some(path.to_owned())));
    }
    if path.is_file() {
        refuse_ambiguous_name(path, Path::new("."))?;
        return Ok((Some(Program::new(path, &[])), dir));
    }

    match shlex::split(command).as_deref() {
        Some([bin, rest @ ..]) => Ok((Some(Program::new(bin, rest)), dir)),
        _ => Err(FatalError::usage(format!(
            "invalid --broken value `{command}`: expected a path, or a command with balanced quotes"
        ))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn broken_command_is_split_like_a_shell_command() {
        let (program, _) = parse_broken_arg("python3 'my node.py' -v", None).unwrap();
        assert_eq!(program.unwrap().args, ["my node.py", "-v"]);
        let error = parse_broken_arg("python3 'my node.py", None).unwrap_err();
        assert_eq!(error.exit, Exit::Usage);
    }
}
