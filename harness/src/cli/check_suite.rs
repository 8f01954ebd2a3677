//! `splitbrain check-suite`: mutation testing for suites. A right program must pass, every broken
//! one must lose points, and every item should catch one.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use clap::Args;
use results::document::SuiteCheckDocument;
use results::{Exit, render};
use workloads::random::Seed;
use workloads::suite::{ItemKind, Suite};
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
use crate::grade::grade;
use crate::supervisor::Program;

/// `splitbrain check-suite`.
#[derive(Debug, Args)]
pub(crate) struct CheckSuiteArgs {
    /// One of `splitbrain list suites`, or the path of a suite or of a workload file.
    suite: String,

    /// A program that is right; for a built-in workload, its reference node by default.
    #[arg(long, value_name = "PATH")]
    bin: Option<PathBuf>,

    /// Arguments for it.
    #[arg(last = true, value_name = "ARGS", requires = "bin")]
    args: Vec<String>,

    /// A directory of right programs, for clusters and for items that name their program.
    #[arg(long, value_name = "DIR")]
    dir: Option<PathBuf>,

    /// A broken program with its arguments, or a directory of programs; can be given several times.
    /// By default: the bugs that the workload's file lists, or else `splitbrain node yes-man`.
    #[arg(long, value_name = "COMMAND")]
    broken: Vec<String>,

    /// The seed of all gradings.
    #[arg(long)]
    seed: Option<Seed>,

    /// What to print on stdout.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    format: Format,

    /// How long a run may take.
    #[command(flatten)]
    pub(super) limits: LimitFlags,
}

pub(super) fn run(args: &CheckSuiteArgs, output: &Output) -> Result<Exit, Failure> {
    let suite = suite::chosen(suite::load(&args.suite)?, &[])?;
    let seed = args.seed.unwrap_or_else(draw_seed);
    let mut requests = Vec::new();
    for (name, subject) in subjects(args, &suite, seed)? {
        requests.push((name, subject.request(suite.clone())?));
    }
    let dir = directory(&format!("check-{}", suite.name), seed)?;
    super::runtime()?.block_on(async {
        let mut interrupts = Interrupts::listen(args.limits.budget())?;
        let mut grades = Vec::new();
        for (number, (name, mut request)) in requests.into_iter().enumerate() {
            request.dir = dir.join(number.to_string());
            let graded = grade(&request, &mut Watcher::new(output), &mut interrupts.stops).await;
            if let Some(exit) = interrupts.exit() {
                return Ok(exit);
            }
            if let Some(start) = &graded.start {
                return Err(Failure::usage(format!(
                    "{name} shows nothing about the suite: {}",
                    start.summary
                )));
            }
            output.say(&format!(
                "{name}: {} of {} points",
                graded.points, graded.max_points
            ));
            grades.push((name, graded));
        }
        let mut document = SuiteCheckDocument::new(&grades[0].1, &grades[1..]);
        (document.seed, document.record) = (seed.to_string(), dir.display().to_string());
        for (item, checked) in suite.items.iter().zip(&mut document.items) {
            if let ItemKind::Transcript(case) = &item.kind {
                checked.blind_spots = case.blind_spots();
            }
        }
        output.print(&match args.format {
            Format::Json => render::to_json(&document)?,
            Format::Human => render::suite_check_report(&document, output.style()),
        })?;
        Ok(Exit::from_verdict(document.verdict))
    })
}

/// The right program, and then the broken ones, each with its name.
fn subjects(
    args: &CheckSuiteArgs,
    suite: &Suite,
    seed: Seed,
) -> Result<Vec<(String, Subject)>, Failure> {
    let subject = |program, dir| Subject {
        program,
        dir,
        seed,
        clock: Time::Auto.clock(),
        verify: false,
    };
    let bugs = bugs_of(suite);
    let right = match (&args.bin, bugs.iter().find(|bug| is_reference(bug))) {
        (Some(bin), _) => Some(Program::new(bin, &args.args)),
        (None, Some(bug)) if args.dir.is_none() => Some(reference(bug.node, None)?),
        (None, _) => None,
    };
    let mut all = vec![(
        "the right program".to_owned(),
        subject(right.clone(), args.dir.clone()),
    )];
    for command in &args.broken {
        let words: Vec<String> = command.split_whitespace().map(str::to_owned).collect();
        all.push((
            command.clone(),
            match (Path::new(command), words.split_first()) {
                (dir, _) if dir.is_dir() => subject(None, Some(dir.to_owned())),
                (path, Some((bin, rest))) if !path.is_file() => {
                    subject(Some(Program::new(bin, rest)), args.dir.clone())
                }
                (path, _) => subject(Some(Program::new(path, &[])), args.dir.clone()),
            },
        ));
    }
    if args.broken.is_empty()
        && suite
            .items
            .iter()
            .any(|item| item.program.is_some() || item.kind.word() == "cluster")
    {
        return Err(Failure::usage(
            "--broken DIR is missing: a directory like --dir, with broken programs",
        ));
    }
    for bug in bugs.iter().filter(|_| args.broken.is_empty()) {
        let program = match right.clone().filter(|_| !is_reference(bug)) {
            Some(mut right) => {
                right.args.extend(["--bug", bug.name].map(String::from));
                right
            }
            None => reference(bug.node, Some(bug.name))?,
        };
        all.push((bug.name.to_owned(), subject(Some(program), None)));
    }
    if all.len() == 1 {
        all.push((
            YES_MAN.to_owned(),
            subject(Some(reference(YES_MAN, None)?), None),
        ));
    }
    Ok(all)
}

/// The bugs that the workloads of a suite list.
fn bugs_of(suite: &Suite) -> Vec<&'static Bug> {
    let workloads = suite.items.iter().filter_map(|item| match &item.kind {
        ItemKind::Run(run) => workload_of(&run.options).ok(),
        _ => None,
    });
    let bugs = workloads
        .flat_map(|workload| &workload.bugs)
        .map(|bug| (bug.name, bug));
    bugs.collect::<BTreeMap<_, _>>().into_values().collect()
}
