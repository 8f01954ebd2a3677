//! `splitbrain grade`: runs a suite against a program or a class, and scores it.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::Args;
use results::outcome::{CommandOutcome, ResultDocument};
use results::quote::shell_quote;
use results::run_dir::ResultKind;
use results::{Exit, RunDir, render};
use serde_json::json;
use workloads::options::duration::Seconds;
use workloads::random::Seed;
use workloads::suite::Suite;

use super::campaign::resolve_shard;
use super::grade_lms::LmsArgs;
use super::grade_progress::LiveGrade;
use crate::cli::flags::format::Format;
use crate::cli::flags::program_args::ProgramArgs;
use crate::cli::flags::strictness::Strictness;
use crate::cli::output::Output;
use crate::cli::suite::{self, SuiteSelection};
use crate::cli::{FatalError, scenario};
use crate::grade::class::{ClassGrader, ClassRequest, SubmissionPlan, merge};
use crate::grade::layout::SubmissionLayout;
use crate::grade::regrade::GradeDir;
use crate::grade::worker::{GivenProgram, GradeTask, given_access, grade_all, submission_access};
use crate::grade::{Deadline, GradeTarget, SuiteSource, most_relevant_run, unprepared_grade};
use crate::prepare::{BuildOptions, PrepareError, is_project};
use crate::program::sandbox_policy::{Trust, WorkerAccess, is_shared};
use crate::program::{Program, Settings};
use crate::run::store::{DEFAULT_STORE_DIR, claim_dir, result_dir};
use crate::workers::Executor;

/// The next step for submissions whose program was not found.
const OVERRIDES_HINT: &str =
    "To choose the program or the build command of one submission, use --overrides FILE.";

/// The arguments that have no meaning with `--merge`.
const GRADING_ARGS: [&str; 17] = [
    "suite",
    "item",
    "dir",
    "all",
    "jobs",
    "shard",
    "dry_run",
    "overrides",
    "bin",
    "args",
    "seed",
    "time",
    "verify",
    "wall_limit",
    "cpu_limit",
    "BuildOptions",
    "Strictness",
];

/// Arguments for `splitbrain grade`.
#[derive(Debug, Args)]
pub(crate) struct GradeArgs {
    /// A suite name (see `splitbrain list suites`) or a TOML file.
    ///
    /// You can also pass a workload name or workload file.
    #[arg(required_unless_present = "merge")]
    suite: Option<String>,

    /// A program without `--bin`, which is refused with a hint.
    #[arg(hide = true)]
    stray_program: Option<String>,

    /// Run only this item (repeatable).
    ///
    /// If the result directory already has a grade, its other items stay.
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
    /// DIR can also be an archive from a learning management system. Run the same command again to
    /// resume, or to regrade the submissions that changed.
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
    shard: Option<String>,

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
    let table = args.lms.read_roster()?;
    let Some(name) = args.suite.clone() else {
        let (dir, class, _lock) = merge(&args.merge, args.program.out.clone(), output)?;
        let gradebook = args.lms.to_merged_gradebook(table.as_ref(), &class)?;
        return args
            .lms
            .publish((dir, class), gradebook, &args.program, output, settings);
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
    let Some(submissions) = &args.all else {
        return grade_program(args, source, &suite, target, output, settings);
    };

    let mut teacher_files = args.program.reports.files();
    teacher_files.extend(args.lms.outputs());
    teacher_files.extend(args.overrides.iter().chain(&args.lms.roster).cloned());
    let request = ClassRequest {
        submissions: submissions.clone(),
        gradebook: args
            .lms
            .to_gradebook(table.as_ref(), [&suite.title, &suite.name])?,
        table,
        source,
        suite,
        target,
        limits: args.program.limits.clone(),
        shard: resolve_shard(args.shard.as_deref(), output)?,
        args: args.program.args.clone(),
        overrides: args.overrides.clone(),
        out: args.program.out.clone(),
        teacher_files,
    };

    if args.dry_run {
        print_class_plan(&request.dry_run(settings)?, args.program.format, output)
    } else {
        grade_class(args, &request, output, settings)
    }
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
        format,
        ..
    } = &args.program;
    let dir = result_dir(out.clone(), &format!("grade-{}", suite.name), target.seed)?;
    let _lock = claim_dir(&dir, ResultKind::Grade)?;

    reports.create_event_log()?;
    let mut executor = Executor::new(limits.to_run_limits(), args.jobs, *output, settings)?;
    let mut live = LiveGrade::start(suite, reports, output)?;
    let grade_dir = GradeDir::begin(&dir, &source, suite, &target, output, settings)?;
    let document = match access {
        Ok(mut access) => {
            access.hidden.extend(reports.files());
            access.hidden.extend(reports.gradescope_metadata());
            access.writable.push(dir.clone());
            let jobs = if args.can_run_items_at_once(&target, output, settings) {
                executor.max_workers
            } else {
                1
            };
            let task = GradeTask {
                jobs,
                suite: source,
                target,
                subject,
                dir: dir.clone(),
                all_items: grade_dir.all_items.clone(),
                trust: args.trust(),
                is_watched: output.progress || output.verbose,
                steps: BTreeMap::new(),
                spent: Duration::ZERO,
                access,
            };
            grade_all(vec![task], suite, &dir, &mut live, &mut executor)?;
            live.finish()
        }
        Err(error) => unprepared_grade(suite, &error).with_other_items(&grade_dir.all_items),
    };

    if let Some(run) = most_relevant_run(&document)
        && out.is_none()
    {
        RunDir::update_latest_link(Path::new(DEFAULT_STORE_DIR), Path::new(&run.run_dir));
    }

    let is_interrupted = document.interrupted || executor.signal_exit().is_some();
    let outcome = CommandOutcome {
        dir: dir.clone(),
        document: ResultDocument::Grade(document),
    };
    let exit = reports.print_and_publish(&outcome, *format, output, settings);
    grade_dir.finish(is_interrupted, output)?;
    Ok(executor.signal_exit().unwrap_or(exit?))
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

fn grade_class(
    args: &GradeArgs,
    request: &ClassRequest<SuiteSelection>,
    output: &Output,
    settings: &Settings,
) -> Result<Exit, FatalError> {
    let ProgramArgs {
        reports, limits, ..
    } = &args.program;
    let mut grader = ClassGrader::open(request, output, settings)?;
    reports.create_event_log()?;
    // In real time, submissions would compete for the CPUs and for fixed ports.
    let default_jobs = (!request.target.clock.is_virtual()).then_some(1);
    let jobs = args.jobs.or(default_jobs);
    let mut executor = Executor::new(limits.to_run_limits(), jobs, *output, settings)?;
    grader.grade(
        &|kind, event| reports.log_event(kind, &event),
        &mut executor,
    )?;

    let result = (grader.dir, grader.class);
    let gradebook = request.gradebook.clone();
    let exit = args
        .lms
        .publish(result, gradebook, &args.program, output, settings)?;
    Ok(executor.signal_exit().unwrap_or(exit))
}

fn print_class_plan(
    plans: &[SubmissionPlan],
    format: Format,
    output: &Output,
) -> Result<Exit, FatalError> {
    let text = match format {
        Format::Json => {
            render::to_json(&json!({"schema": "splitbrain/class-plan/1", "submissions": plans}))?
        }
        Format::Human => {
            let rows: Vec<_> = plans.iter().map(SubmissionPlan::to_row).collect();
            output.render_table(&["submission", "program", "build", "command"], &rows)
        }
    };
    output.print(&text)?;

    if plans.iter().any(|plan| plan.error.is_some()) {
        output.info(OVERRIDES_HINT);
    }
    Ok(Exit::Valid)
}
