//! `splitbrain check-suite`: mutation testing for suites. A correct program and its correct
//! variants must keep every point, and every broken variant must lose some.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use clap::Args;
use results::document::SuiteCheckDocument;
use results::{Exit, render};
use workloads::random::Seed;
use workloads::suite::{ItemKind, Suite};
use workloads::variant::Variant;
use workloads::{Bug, workload_of};

use super::Failure;
use super::args::{Format, Time};
use super::grade::Watcher;
use super::interrupt::Interrupts;
use super::limit_flags::LimitFlags;
use super::node::{YES_MAN, is_reference, reference};
use super::output::Output;
use super::store::directory;
use super::suite::{self, Subject};
use super::test::draw_seed;
use crate::grade::{GradeRequest, check_start};
use crate::mutation::{Baseline, Mutant, Target, derive, wrapper};
use crate::stop::Stops;
use crate::supervisor::Program;

/// `splitbrain check-suite`.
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
    quick: bool,

    /// Random seed, shared by all variants.
    #[arg(long)]
    seed: Option<Seed>,

    /// Output format.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    format: Format,

    /// How long a run may take.
    #[command(flatten)]
    pub(super) limits: LimitFlags,
}

fn variant_names() -> Vec<&'static str> {
    let names = Variant::ALL.iter().map(|variant| variant.as_str());
    names.chain(["all"]).collect()
}

impl CheckSuiteArgs {
    fn has_selection(&self) -> bool {
        !self.variant.is_empty() || !self.broken.is_empty()
    }

    fn selects(&self, variant: Variant) -> bool {
        let is_named = |name: &String| name == "all" || name == variant.as_str();
        !self.has_selection() || self.variant.iter().any(is_named)
    }
}

/// `splitbrain variant`.
#[derive(Debug, Args)]
pub(crate) struct VariantArgs {
    #[command(flatten)]
    config: wrapper::Config,
    /// The correct program.
    bin: PathBuf,
    /// Its arguments.
    args: Vec<String>,
}

/// Runs a program as a variant, and exits with the program's code.
pub(super) fn run_variant(variant: &VariantArgs) -> Result<Exit, Failure> {
    match wrapper::run(&variant.config, &variant.bin, &variant.args) {
        Ok(code) => std::process::exit(code),
        Err(error) => {
            let message = format!("cannot run {}: {error}", variant.bin.display());
            Err(Failure::new(Exit::Io, message))
        }
    }
}

pub(super) fn run(args: &CheckSuiteArgs, output: &Output) -> Result<Exit, Failure> {
    let suite = suite::chosen(suite::load(&args.suite)?, &[])?;
    let seed = args.seed.unwrap_or_else(draw_seed);
    let request = |program, dir| {
        let subject = Subject {
            program,
            dir,
            seed,
            clock: Time::Auto.clock(),
            verify: false,
        };
        subject.request(suite.clone())
    };
    let correct = request(correct_program(args, &suite)?, args.dir.clone())?;
    let mut broken = Vec::new();
    for command in &args.broken {
        let (program, dir) = broken_program(command, args.dir.clone());
        broken.push((command.as_str(), request(program, dir)?));
    }
    let check = Check {
        args,
        correct,
        broken,
        dir: directory(&format!("check-{}", suite.name), seed)?,
        output,
    };
    super::runtime()?.block_on(async {
        let mut interrupts = Interrupts::listen(args.limits.budget())?;
        let Some(mut document) = check.run(&mut interrupts.stops).await? else {
            return Ok(interrupts.exit().unwrap_or(Exit::Interrupted));
        };
        (document.seed, document.record) = (seed.to_string(), check.dir.display().to_string());
        document.exhaustive = !args.quick && args.variant.is_empty();
        output.print(&match args.format {
            Format::Json => render::to_json(&document)?,
            Format::Human => render::suite_check_report(&document, output.style()),
        })?;
        Ok(Exit::from_verdict(document.verdict))
    })
}

struct Check<'a> {
    args: &'a CheckSuiteArgs,
    correct: GradeRequest,
    /// The programs of `--broken`, by their commands.
    broken: Vec<(&'a str, GradeRequest)>,
    dir: PathBuf,
    output: &'a Output,
}

impl Check<'_> {
    /// Grades the correct program and all mutants. Returns `None` if it was interrupted.
    async fn run(&self, stop: &mut Stops) -> Result<Option<SuiteCheckDocument>, Failure> {
        let broken = self.broken.iter().map(|(name, request)| (*name, request));
        for (name, request) in [("the correct program", &self.correct)]
            .into_iter()
            .chain(broken)
        {
            let mut request = request.clone();
            request.dir.clone_from(&self.dir);
            if let Some(start) = check_start(&request, stop).await {
                let message = format!(
                    "cannot check the suite, because {name} failed at startup: {}",
                    start.summary
                );
                return Err(Failure::usage(message));
            }
        }
        let (mut watcher, mut baselines) = (Watcher::new(self.output), Vec::new());
        for target in Target::split(&self.correct) {
            match target
                .observe(&self.dir.join("0"), &mut watcher, stop)
                .await
            {
                Some(baseline) => baselines.push(baseline),
                None => return Ok(None),
            }
        }
        let mut variants = Vec::new();
        for (number, mutant) in (1..).zip(self.mutants(&baselines)?) {
            let dir = self.dir.join(number.to_string());
            let checked = mutant.check(&baselines, &dir, self.args.quick, &mut watcher, stop);
            match checked.await {
                Some(variant) => variants.push(variant),
                None => return Ok(None),
            }
        }
        let items = baselines.iter().map(Baseline::to_row).collect();
        let suite = &self.correct.suite.name;
        Ok(Some(SuiteCheckDocument::new(suite, items, variants)))
    }

    fn mutants(&self, baselines: &[Baseline]) -> Result<Vec<Mutant>, Failure> {
        let mut mutants = Vec::new();
        for variant in Variant::ALL.iter().filter(|one| self.args.selects(**one)) {
            mutants.extend(derive(*variant, baselines)?);
        }
        for (name, request) in &self.broken {
            let targets = Target::split(request).into_iter();
            let requests = targets.map(|target| Some(target.request));
            mutants.push(Mutant::broken(name, requests.collect()));
        }
        if !self.args.has_selection() {
            mutants.extend(bugs(&Target::split(&self.correct))?);
        }
        if mutants.is_empty() {
            return Err(Failure::usage(
                "missing --broken DIR: specify a directory of broken programs, laid out like --dir",
            ));
        }
        Ok(mutants)
    }
}

/// Returns `--bin`, or else the reference node of the suite's workloads.
fn correct_program(args: &CheckSuiteArgs, suite: &Suite) -> Result<Option<Program>, Failure> {
    if let Some(bin) = &args.bin {
        return Ok(Some(Program::new(bin, &args.args)));
    }
    let workloads = suite.items.iter().filter_map(|item| match &item.kind {
        ItemKind::Run(run) if args.dir.is_none() => workload_of(&run.options).ok(),
        _ => None,
    });
    let bugs = workloads.filter_map(|workload| workload.bugs.iter().find(|bug| is_reference(bug)));
    let mut nodes = bugs
        .map(|bug| bug.node)
        .collect::<BTreeSet<_>>()
        .into_iter();
    Ok(match (nodes.next(), nodes.next()) {
        (None, _) => None,
        (Some(node), None) => Some(reference(node, None)?),
        (Some(_), Some(_)) => Some(reference("{workload}", None)?),
    })
}

/// Returns the program and the directory of programs for a value of `--broken`.
fn broken_program(command: &str, dir: Option<PathBuf>) -> (Option<Program>, Option<PathBuf>) {
    let words: Vec<String> = command.split_whitespace().map(str::to_owned).collect();
    match (Path::new(command), words.split_first()) {
        (path, _) if path.is_dir() => (None, Some(path.to_owned())),
        (path, Some((bin, rest))) if !path.is_file() => (Some(Program::new(bin, rest)), dir),
        (path, _) => (Some(Program::new(path, &[])), dir),
    }
}

/// Returns a mutant for each bug in the workloads' files, or `yes-man` if there is none.
fn bugs(targets: &[Target]) -> Result<Vec<Mutant>, Failure> {
    let bugs_of = |target: &Target| -> &'static [Bug] {
        target.workload.map_or(&[], |workload| &workload.bugs)
    };
    let names = targets.iter().flat_map(bugs_of).map(|bug| bug.name);
    let mut mutants = Vec::new();
    for name in names.collect::<BTreeSet<_>>() {
        let mut requests = Vec::new();
        for target in targets {
            let program = match bugs_of(target).iter().find(|bug| bug.name == name) {
                Some(bug) if is_reference(bug) => Some(reference(bug.node, Some(name))?),
                Some(_) => target.request.program.clone().map(|mut program| {
                    program.args.extend(["--bug", name].map(String::from));
                    program
                }),
                None => None,
            };
            requests.push(program.and_then(|program| target.with_program(program)));
        }
        mutants.push(Mutant::broken(name, requests));
    }
    if mutants.is_empty() {
        let program = reference(YES_MAN, None)?;
        let requests = targets.iter().map(|one| one.with_program(program.clone()));
        let requests: Vec<_> = requests.collect();
        if requests.iter().any(Option::is_some) {
            mutants.push(Mutant::broken(YES_MAN, requests));
        }
    }
    Ok(mutants)
}
