//! `splitbrain grade`: runs a suite against a program or a class, and scores it.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::Args;
use results::document::GradeDocument;
use results::outcome::{CommandOutcome, ResultDocument};
use results::quote::shell_quote;
use results::run_dir::ResultKind;
use results::{Exit, RunDir};
use workloads::options::duration::Seconds;
use workloads::random::Seed;
use workloads::suite::Suite;

use super::grade_class;
use super::grade_lms::LmsArgs;
use super::grade_progress::LiveGrade;
use super::grade_recall::{Recalled, forgettable_names};
use crate::cli::flags::option_flags::STRICTNESS_GROUP;
use crate::cli::flags::program_args::ProgramArgs;
use crate::cli::flags::report_flags::print_outcome;
use crate::cli::flags::strictness::Strictness;
use crate::cli::output::Output;
use crate::cli::suite::{self, SuiteSelection};
use crate::cli::{FatalError, scenario};
use crate::grade::class::{StudentTable, merge};
use crate::grade::layout::SubmissionLayout;
use crate::grade::single::{GradeDir, SingleRequest};
use crate::grade::worker::{GivenProgram, GradeTask, given_access, grade_all, submission_access};
use crate::grade::{Deadline, GradeTarget, SuiteSource, most_relevant_run, unprepared_grade};
use crate::prepare::{BuildOptions, PrepareError, is_project};
use crate::program::sandbox_policy::{Trust, WorkerAccess, is_shared};
use crate::program::{Program, Settings};
use crate::run::store::{DEFAULT_STORE_DIR, claim_dir, result_dir};
use crate::workers::Executor;

/// The arguments that have no meaning with `--merge`.
const GRADING_ARGS: [&str; 18] = [
    "suite",
    "item",
    "dir",
    "all",
    "jobs",
    "shard",
    "dry_run",
    "overrides",
    "forget",
    "bin",
    "args",
    "seed",
    "time",
    "verify",
    "wall_limit",
    "cpu_limit",
    "BuildOptions",
    STRICTNESS_GROUP,
];

/// Arguments for `splitbrain grade`.
#[derive(Debug, Args)]
pub(crate) struct GradeArgs {
    /// A suite name (see `splitbrain list suites`) or a TOML file.
    ///
    /// You can also pass a workload name or workload file.
    #[arg(required_unless_present = "merge")]
    pub(super) suite: Option<String>,

    /// A program without `--bin`, which is refused with a hint.
    #[arg(hide = true)]
    stray_program: Option<String>,

    /// Run only this item (repeatable).
    ///
    /// If the result directory already has a grade, its other items stay while they are current.
    #[arg(long, value_name = "ID")]
    pub(crate) item: Vec<String>,

    /// Grade the submission in DIR, as --all would.
    ///
    /// DIR is never modified. If you also pass --bin, its program replaces the background processes
    /// of scenarios.
    #[arg(long, value_name = "DIR")]
    pub(crate) dir: Option<PathBuf>,

    /// Grade each file, folder or archive in DIR as one submission.
    ///
    /// DIR can also be an archive from a learning management system. A later command adds to the
    /// class in --out, keeps the inputs that it leaves out, and runs only what has changed.
    #[arg(long, value_name = "DIR", group = "class", conflicts_with_all = ["bin", "dir"])]
    pub(crate) all: Option<PathBuf>,

    /// Submissions or items to grade in parallel [default: one per CPU, or 1 in real time]
    #[arg(short, long, value_name = "N")]
    #[arg(value_parser = clap::value_parser!(u16).range(1..=64))]
    pub(crate) jobs: Option<u16>,

    /// With --all: grade one shard of the submissions, such as 2/8.
    ///
    /// `auto` reads the shard from the environment variables of a CI system or job scheduler.
    /// Combine the shards with --merge.
    #[arg(long, value_name = "I/N", requires = "all")]
    pub(super) shard: Option<String>,

    /// Combine the results of shards instead of grading.
    ///
    /// Each DIR is the result of a shard or of an earlier merge. The order does not matter.
    #[arg(long, value_name = "DIR", num_args = 1..)]
    #[arg(group = "class", conflicts_with_all = GRADING_ARGS)]
    pub(crate) merge: Vec<PathBuf>,

    /// With --all: list what would run for each submission, without building or running it.
    #[arg(long, requires = "all")]
    pub(crate) dry_run: bool,

    /// With --all: a TOML file with the `program`, `build`, `args` or `points` of some submissions.
    #[arg(long, value_name = "FILE", requires = "all")]
    pub(crate) overrides: Option<PathBuf>,

    /// With --all: match the submissions with the students in this CSV file.
    ///
    /// It is the gradebook that Canvas or Blackboard exports, Moodle's grading worksheet, or a
    /// table with the columns `id` and `name`.
    #[arg(long, value_name = "FILE", requires = "class")]
    pub(super) roster: Option<PathBuf>,

    /// With --all: drop a remembered flag, such as `lenient` or `roster` (repeatable).
    #[arg(
        long,
        value_name = "FLAG",
        requires = "all",
        hide_possible_values = true
    )]
    #[arg(value_parser = forgettable_names())]
    pub(super) forget: Vec<String>,

    #[arg(skip)]
    pub(super) recalled: Option<Recalled>,

    #[command(flatten)]
    pub(crate) lms: LmsArgs,

    /// Finish within this real time (bare number: s).
    ///
    /// Builds and items share it. One that uses up its share is not graded, but the others are.
    #[arg(long, value_name = "DURATION", value_parser = Seconds::<u32>::parse_limit)]
    #[arg(conflicts_with_all = ["all", "merge"])]
    deadline: Option<u32>,

    #[command(flatten)]
    pub(crate) recipe: BuildOptions,

    #[command(flatten)]
    pub(crate) strictness: Strictness,

    /// Program and output options.
    #[command(flatten)]
    pub(crate) program: ProgramArgs,
}

impl GradeArgs {
    /// Returns the program of `--bin`. For a suite with a program per item, the default is the
    /// current directory, unless that is too broad to be a project.
    fn to_program(&self, suite: &Suite) -> Option<Program> {
        let uses_cwd = self.all.is_none()
            && self.dir.is_none()
            && !suite.challenges.is_empty()
            && !is_shared(Path::new("."));
        match self.program.to_program() {
            None if uses_cwd => Some(Program::new(".", &self.program.args)),
            program => program,
        }
    }

    /// Returns a usage error for a flag that has no effect on the programs.
    fn validate(&self, program: Option<&Program>, settings: &Settings) -> Result<(), FatalError> {
        let bin = program.map(|program| program.bin.as_path());
        self.program.validate(bin.is_some() || self.all.is_some())?;
        if let Some(given) = program.filter(|_| self.dir.is_none()) {
            crate::cli::program::require_file(given, settings)?;
        }

        if let Some(flag) = self.recipe.find_ignored_flag(bin, settings)
            && self.all.is_none()
            && (bin.is_some() || self.dir.is_none())
        {
            let reason = "--bin does not name a project to search or build";
            return Err(FatalError::ignored_flag(flag, reason));
        }
        Ok(())
    }

    /// Returns whether the items of one program can neither disturb each other, nor need turns.
    fn can_run_items_at_once(
        &self,
        target: &GradeTarget,
        output: &Output,
        settings: &Settings,
    ) -> bool {
        target.clock.is_virtual()
            && settings.layers.is_some_and(|layers| layers.namespaces)
            && self.trust() == Trust::Graded
            && target.deadline.is_none()
            // It prints the problems of the current run as they occur.
            && !output.verbose
    }

    /// Returns the trust in the programs. On Gradescope, `--bin` is a student's submission, unless
    /// the user names Splitbrain itself to try the setup with a reference node.
    fn trust(&self) -> Trust {
        let current_exe = std::env::current_exe().ok();
        let is_splitbrain = match &self.program.bin {
            Some(bin) => bin == Path::new("splitbrain") || Some(bin) == current_exe.as_ref(),
            None => false,
        };
        let is_submission = match self.all {
            Some(_) => !self.dry_run,
            None => self.program.reports.is_for_autograder() && !is_splitbrain,
        };
        if is_submission {
            Trust::Submission
        } else {
            Trust::Graded
        }
    }
}

/// Runs `splitbrain grade`.
pub(crate) fn run(
    args: &GradeArgs,
    output: &Output,
    settings: &Settings,
) -> Result<Exit, FatalError> {
    let table = args.roster.as_deref().map(StudentTable::read).transpose()?;
    let Some(name) = args.suite.clone() else {
        let out = args.program.out.clone();
        let (dir, class, _lock) = merge(&args.merge, out, table.as_ref(), output)?;
        return grade_class::publish(args, dir, class, output, settings);
    };

    if let Some(program) = &args.stray_program {
        let hint = format!(
            "To grade this program, run:\n  splitbrain grade {} --bin {}",
            shell_quote(&name),
            shell_quote(program)
        );
        return Err(FatalError::usage(format!("unexpected argument `{program}`")).with_hint(&hint));
    }

    let source = SuiteSelection {
        name,
        items: args.item.clone(),
        strictness: args.strictness.clone(),
    };
    let suite = source.load(settings)?;
    let program = args.to_program(&suite);
    args.validate(program.as_ref(), settings)?;
    // A refusal must come before anything is unpacked or written.
    settings.with_trust(args.trust())?;

    // With a fixed default, a student sees the score that the teacher will, and a class resumes.
    let seed = args.program.seed.unwrap_or(Seed(1));
    let target = GradeTarget {
        replaces_commands: true,
        program,
        dir: args.dir.clone(),
        seed,
        clock: args.program.time,
        verify: args.program.verify,
        shrinks: !args.program.no_shrink,
        build: args.recipe.clone(),
        deadline: args
            .deadline
            .map(|length_s| Deadline::after(Duration::from_secs(length_s.into()))),
    };
    let Some((submissions, recalled)) = args.all.clone().zip(args.recalled.clone()) else {
        args.lms.refuse()?;
        return grade_program(args, source, &suite, target, output, settings);
    };
    let request =
        grade_class::to_request(args, submissions, recalled, source, suite, target, table);
    grade_class::run(args, &request, output, settings)
}

/// Grades the programs of `--bin` and `--dir`.
fn grade_program(
    args: &GradeArgs,
    source: SuiteSelection,
    suite: &Suite,
    target: GradeTarget,
    output: &Output,
    settings: &Settings,
) -> Result<Exit, FatalError> {
    // Report errors in the suite and the flags before spending time on a build.
    let (subject, access) = choose_subject(&source, suite, &target, settings)?;
    let ProgramArgs {
        out,
        reports,
        limits,
        ..
    } = &args.program;
    let dir = result_dir(out.clone(), &format!("grade-{}", suite.name), target.seed)?;
    let _lock = claim_dir(&dir, ResultKind::Grade)?;

    reports.create_event_log()?;
    let mut executor = Executor::new(limits.to_run_limits(), args.jobs, *output, settings)?;
    let mut live = LiveGrade::start(suite, reports, output)?;
    let request = SingleRequest {
        source: &source,
        suite,
        target: &target,
        subject: &subject,
        limits: limits.to_run_limits(),
        // A program that is refused is not read either.
        is_continued: out.is_some() && access.is_ok(),
        outputs: reports.files(),
    };
    let grade_dir = GradeDir::begin(&dir, &request, output, settings)?;
    live.keep(&grade_dir.grade.items, &grade_dir.ids);

    let (document, installed_paths) = match access {
        Ok(_) if grade_dir.ids.is_empty() => {
            let replay = source.command(&target, settings);
            (
                GradeDocument {
                    replay,
                    ..grade_dir.grade.clone()
                },
                Vec::new(),
            )
        }
        Ok(mut access) => {
            access.hidden.extend(reports.files());
            access.hidden.extend(reports.gradescope_metadata());
            access.writable.push(dir.clone());
            let has_jobs = args.can_run_items_at_once(&target, output, settings);
            let task = GradeTask {
                jobs: if has_jobs { executor.max_workers } else { 1 },
                suite: source,
                target,
                subject,
                dir: dir.clone(),
                ids: grade_dir.ids.clone(),
                all_items: grade_dir.grade.items.clone(),
                trust: args.trust(),
                is_watched: output.progress || output.verbose,
                steps: BTreeMap::new(),
                spent: Duration::ZERO,
                access,
            };
            grade_all(vec![task], suite, &dir, &mut live, &mut executor)?;
            live.finish()
        }
        Err(error) => {
            let grade = unprepared_grade(suite, &error);
            (grade.with_other_items(&grade_dir.grade.items), Vec::new())
        }
    };

    let is_interrupted = document.interrupted || executor.signal_exit().is_some();
    let keeps_earlier = grade_dir.keeps_earlier(is_interrupted);
    let exit = publish_grade(args, &dir, &document, keeps_earlier, output, settings);
    grade_dir.finish(&document, installed_paths, is_interrupted, output)?;
    Ok(executor.signal_exit().unwrap_or(exit?))
}

/// Prints `grade`. Saves it in `dir` and writes its exports, unless that `keeps_earlier`.
fn publish_grade(
    args: &GradeArgs,
    dir: &Path,
    grade: &GradeDocument,
    keeps_earlier: bool,
    output: &Output,
    settings: &Settings,
) -> Result<Exit, FatalError> {
    let program = &args.program;
    if let Some(run) = most_relevant_run(grade).filter(|_| program.out.is_none()) {
        RunDir::update_latest_link(Path::new(DEFAULT_STORE_DIR), Path::new(&run.run_dir));
    }

    let outcome = CommandOutcome {
        dir: dir.to_owned(),
        document: ResultDocument::Grade(grade.clone()),
    };
    if keeps_earlier {
        return print_outcome(&outcome, program.format, output);
    }
    program
        .reports
        .print_and_publish(&outcome, program.format, output, settings)
}

/// Validates `--bin` and `--dir`. Returns what they name, and the paths that its worker may use.
fn choose_subject(
    source: &SuiteSelection,
    suite: &Suite,
    target: &GradeTarget,
    settings: &Settings,
) -> Result<(GivenProgram, Result<WorkerAccess, PrepareError>), FatalError> {
    let (mut path, args) = match (&target.program, &target.dir) {
        (None, Some(dir)) => {
            scenario::validate_dir(dir)?;
            (dir.clone(), Vec::new())
        }
        (Some(program), None) if is_project(program, settings) => {
            (program.bin.clone(), program.args.clone())
        }
        _ => {
            let request = source.request(suite, target, settings)?;
            suite::validate_programs(&request, target)?;
            return Ok((
                GivenProgram::Named,
                given_access(&request, target, settings),
            ));
        }
    };
    // A bare name could be mistaken for a program in `PATH`.
    if !is_project(&Program::new(&path, &[]), settings) {
        path = Path::new(".").join(path);
    }

    let (layout, template) = SubmissionLayout::new(source, suite, target, settings)?;
    layout.validate(&target.build, &args)?;
    let access = submission_access(&template, &target.build, &path, &args, settings);
    Ok((GivenProgram::Submission { path, layout, args }, access))
}
