//! `splitbrain check-suite`: mutation testing for suites. A correct program and its correct
//! variants must keep every point, and every broken variant must lose some.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use clap::Args;
use results::document::SuiteCheckDocument;
use results::{Exit, render};
use workloads::random::Seed;
use workloads::suite::{ItemKind, Suite};
use workloads::{Bug, Variant, resolve_workload};

use super::grade::ProgressReporter;
use super::node::{ACK_ONLY_NODE, is_reference_bug, reference_program};
use super::test::random_seed;
use crate::batch::grade::{GradeRequest, check_start};
use crate::batch::mutation::{Baseline, Mutant, MutationTarget, derive_mutant, wrapper};
use crate::cli::flags::clock_choice::ClockChoice;
use crate::cli::flags::format::Format;
use crate::cli::flags::limit_flags::LimitFlags;
use crate::cli::interrupt::InterruptListener;
use crate::cli::output::Output;
use crate::cli::store::create_result_dir;
use crate::cli::suite::GradeTarget;
use crate::cli::{CliError, suite};
use crate::driver::cancellation::Cancellation;
use crate::supervisor::Program;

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
    #[arg(long, value_name = "PATH")]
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

    /// Random seed, shared by all variants.
    #[arg(long)]
    seed: Option<Seed>,

    /// Output format.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    format: Format,

    /// Time limits and sandbox options.
    #[command(flatten)]
    pub(crate) limits: LimitFlags,
}

fn variant_names() -> Vec<&'static str> {
    let names = Variant::ALL.iter().map(|variant| variant.as_str());
    names.chain(["all"]).collect()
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
pub(crate) fn run_variant(variant: &VariantArgs) -> Result<Exit, CliError> {
    match wrapper::run(&variant.config, &variant.bin, &variant.args) {
        Ok(code) => std::process::exit(code),
        Err(error) => {
            let message = format!("cannot run {}: {error}", variant.bin.display());
            Err(CliError::new(Exit::Io, message))
        }
    }
}

/// Runs `splitbrain check-suite`.
pub(crate) fn run(args: &CheckSuiteArgs, output: &Output) -> Result<Exit, CliError> {
    let suite = suite::select_items(suite::load(&args.suite)?, &[])?;
    let seed = args.seed.unwrap_or_else(random_seed);
    let request = |program: Option<Program>, dir| {
        let prepare = |program| crate::cli::program::prepare(program, &suite.name);
        let program = program.map(prepare).transpose()?;
        let target = GradeTarget {
            program,
            dir,
            seed,
            clock: ClockChoice::Auto.to_clock_mode(),
            verify: false,
        };
        target.build_request(suite.clone())
    };
    let correct = request(correct_program(args, &suite)?, args.dir.clone())?;
    let mut broken = Vec::new();
    for command in &args.broken {
        let (program, dir) = parse_broken_arg(command, args.dir.clone())?;
        broken.push((command.as_str(), request(program, dir)?));
    }
    let check = SuiteCheck {
        args,
        correct,
        broken,
        dir: create_result_dir(&format!("check-{}", suite.name), seed)?,
        output,
    };
    crate::cli::build_runtime()?.block_on(async {
        let mut interrupts = InterruptListener::install(args.limits.to_run_limits())?;
        let Some(mut document) = check.run(&mut interrupts.cancellation).await? else {
            return Ok(interrupts.exit_code().unwrap_or(Exit::Interrupted));
        };
        (document.seed, document.record) = (seed.to_string(), check.dir.display().to_string());
        document.exhaustive = !args.fail_fast && args.variant.is_empty();
        output.print(&match args.format {
            Format::Json => render::to_json(&document)?,
            Format::Human => render::suite_check_report(&document, output.style()),
        })?;
        Ok(Exit::from_verdict(document.verdict))
    })
}

struct SuiteCheck<'a> {
    args: &'a CheckSuiteArgs,
    correct: GradeRequest,
    /// The command and the grading request for each `--broken` program.
    broken: Vec<(&'a str, GradeRequest)>,
    dir: PathBuf,
    output: &'a Output,
}

impl SuiteCheck<'_> {
    /// Grades the correct program and all mutants. Returns `None` if interrupted.
    async fn run(
        &self,
        cancellation: &mut Cancellation,
    ) -> Result<Option<SuiteCheckDocument>, CliError> {
        let broken = self.broken.iter().map(|(name, request)| (*name, request));
        for (name, request) in [("the correct program", &self.correct)]
            .into_iter()
            .chain(broken)
        {
            let mut request = request.clone();
            request.dir.clone_from(&self.dir);
            if let Some(start) = check_start(&request, cancellation).await {
                let message = format!(
                    "cannot check the suite, because {name} failed at startup: {}",
                    start.summary
                );
                return Err(CliError::usage(message));
            }
        }
        let (mut progress, mut baselines) = (ProgressReporter::new(self.output), Vec::new());
        for target in MutationTarget::split_request(&self.correct) {
            match target
                .run_baseline(&self.dir.join("0"), &mut progress, cancellation)
                .await
            {
                Some(baseline) => baselines.push(baseline),
                None => return Ok(None),
            }
        }
        let mut variants = Vec::new();
        for (number, mutant) in (1..).zip(self.collect_mutants(&baselines)?) {
            let dir = self.dir.join(number.to_string());
            let checked = mutant.check(
                &baselines,
                &dir,
                self.args.fail_fast,
                &mut progress,
                cancellation,
            );
            match checked.await {
                Some(variant) => variants.push(variant),
                None => return Ok(None),
            }
        }
        let items = baselines.iter().map(Baseline::to_row).collect();
        let suite = &self.correct.suite.name;
        Ok(Some(SuiteCheckDocument::new(suite, items, variants)))
    }

    fn collect_mutants(&self, baselines: &[Baseline]) -> Result<Vec<Mutant>, CliError> {
        let mut mutants = Vec::new();
        for variant in Variant::ALL
            .iter()
            .filter(|one| self.args.is_selected(**one))
        {
            mutants.extend(derive_mutant(*variant, baselines)?);
        }
        for (name, request) in &self.broken {
            let targets = MutationTarget::split_request(request).into_iter();
            let requests = targets.map(|target| Some(target.request));
            mutants.push(Mutant::new_broken(name, requests.collect()));
        }
        if !self.args.has_selection() {
            mutants.extend(bug_mutants(&MutationTarget::split_request(&self.correct))?);
        }
        if mutants.is_empty() {
            return Err(CliError::usage(
                "missing --broken DIR: specify a directory of broken programs, laid out like --dir",
            ));
        }
        Ok(mutants)
    }
}

/// Returns the `--bin` program, or else the reference node for the suite's workloads.
fn correct_program(args: &CheckSuiteArgs, suite: &Suite) -> Result<Option<Program>, CliError> {
    if let Some(bin) = &args.bin {
        return Ok(Some(Program::new(bin, &args.args)));
    }
    let workloads = suite.items.iter().filter_map(|item| match &item.kind {
        ItemKind::Run(run) if args.dir.is_none() => resolve_workload(&run.options).ok(),
        _ => None,
    });
    let bugs =
        workloads.filter_map(|workload| workload.bugs.iter().find(|bug| is_reference_bug(bug)));
    let mut nodes = bugs
        .map(|bug| bug.node)
        .collect::<BTreeSet<_>>()
        .into_iter();
    Ok(match (nodes.next(), nodes.next()) {
        (None, _) => None,
        (Some(node), None) => Some(reference_program(node, None)?),
        (Some(_), Some(_)) => Some(reference_program("{workload}", None)?),
    })
}

/// Parses a `--broken` value, which is a directory, a file or a command line. Returns the program
/// and the directory of programs.
fn parse_broken_arg(
    command: &str,
    dir: Option<PathBuf>,
) -> Result<(Option<Program>, Option<PathBuf>), CliError> {
    let path = Path::new(command);
    match shlex::split(command).as_deref() {
        _ if path.is_dir() => Ok((None, Some(path.to_owned()))),
        _ if path.is_file() => Ok((Some(Program::new(path, &[])), dir)),
        Some([bin, rest @ ..]) => Ok((Some(Program::new(bin, rest)), dir)),
        _ => Err(CliError::usage(format!(
            "invalid --broken value `{command}`: expected a path, or a command with balanced quotes"
        ))),
    }
}

/// Returns a mutant for each bug listed in the workload files. If there are none, falls back to
/// `ACK_ONLY_NODE`, a node that only acknowledges requests.
fn bug_mutants(targets: &[MutationTarget]) -> Result<Vec<Mutant>, CliError> {
    let target_bugs = |target: &MutationTarget| -> &'static [Bug] {
        target.workload.map_or(&[], |workload| &workload.bugs)
    };
    let bugs = targets.iter().flat_map(target_bugs);
    let names = bugs.filter(|bug| !bug.rare).map(|bug| bug.name);
    let mut mutants = Vec::new();
    for name in names.collect::<BTreeSet<_>>() {
        let mut requests = Vec::new();
        for target in targets {
            let program = match target_bugs(target).iter().find(|bug| bug.name == name) {
                Some(bug) if is_reference_bug(bug) => {
                    Some(reference_program(bug.node, Some(name))?)
                }
                Some(_) => target.request.program.clone().map(|mut program| {
                    program.args.extend(["--bug", name].map(String::from));
                    program
                }),
                None => None,
            };
            requests.push(program.and_then(|program| target.request_with_program(program)));
        }
        mutants.push(Mutant::new_broken(name, requests));
    }
    if mutants.is_empty() {
        let program = reference_program(ACK_ONLY_NODE, None)?;
        let requests = targets
            .iter()
            .map(|target| target.request_with_program(program.clone()));
        let requests: Vec<_> = requests.collect();
        if requests.iter().any(Option::is_some) {
            mutants.push(Mutant::new_broken(ACK_ONLY_NODE, requests));
        }
    }
    Ok(mutants)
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
