//! `splitbrain grade --all`: grades a directory of submissions in parallel.
//!
//! A submission is finished once its `grade.json` exists. That file is written atomically and holds
//! a hash of all inputs, so the same command resumes after a kill and skips unchanged submissions.

use std::collections::VecDeque;
use std::path::{Path, PathBuf};

use checker::Verdict;
use checker::formatting::pluralize;
use results::document::{ClassDocument, GradeDocument, MACHINE_FAILED, Submission};
use results::outcome::{
    CLASS_FILE, CommandOutcome, GRADE_FILE, ResultDocument, SUBMISSIONS_DIR, read_saved_grade,
    submission_dir,
};
use results::run_dir::{DirLock, read_json, remove_tree, write_json};
use results::{Exit, store};
use serde_json::json;
use workloads::suite::{ItemKind, Suite};

use super::roster::{self, RosterEntry};
use super::submission::{GradeTask, Layout};
use super::{GradeArgs, dry_run};
use crate::batch::WorkerPool;
use crate::batch::grade::{GradeRequest, placeholder_grade};
use crate::cli::CliError;
use crate::cli::commands::worker::{Job, Task};
use crate::cli::interrupt::InterruptListener;
use crate::cli::output::Output;
use crate::cli::output::progress::BatchProgress;
use crate::cli::store::{DEFAULT_STORE_DIR, create_result_dir};
use crate::cli::suite::GradeTarget;
use crate::run::report::save_grade_reports;
use crate::supervisor::Program;
use crate::supervisor::prepare::{
    PrepareErrorKind, Workspace, hash_sources, hash_uploads, is_archive,
};

/// The next step for submissions whose program was not found.
pub(super) const OVERRIDES_HINT: &str =
    "To choose the program or the build command of one submission, use --overrides FILE.";
/// The directory in the results into which an archive of the whole class is unpacked.
const EXPORT_DIR: &str = ".export";

/// Grades every submission in `source`, a directory or an archive, and writes the class report.
pub(crate) fn run(
    args: &GradeArgs,
    source: &Path,
    suite: &Suite,
    target: &GradeTarget,
    output: &Output,
) -> Result<Exit, CliError> {
    let request = validate_suite(args, suite, target)?;
    let layout = Layout::new(suite, target, &request);
    let location = source.canonicalize().map_err(|error| {
        CliError::new(
            Exit::NoInput,
            format!("--all {}: {error}", source.display()),
        )
    })?;
    if args.dry_run {
        let temp = tempfile::tempdir()?;
        let roster = load_roster(args, source, temp.path())?;
        return dry_run::run(&roster, (&layout, &suite.name), args.program.format, output);
    }
    let settings = describe_settings(args, &request);
    let settings_hash = hash(&format!("{location:?} {settings}"));
    let dir = args
        .program
        .out
        .clone()
        .or_else(|| find_earlier(suite, &settings_hash));
    let new_dir = || create_result_dir(&format!("class-{}", suite.name), target.seed);
    let dir = dir.map_or_else(new_dir, Ok)?;
    let _lock = DirLock::acquire(&dir)?;
    let roster = load_roster(args, source, &dir)?;
    let mut grader = ClassGrader {
        class: ClassDocument {
            schema: ClassDocument::SCHEMA.to_owned(),
            suite: suite.name.clone(),
            settings_hash,
            submissions: Vec::new(),
        },
        pool: open_pool(&dir, args.jobs)?,
        inputs_hashes: Vec::new(),
        hidden: vec![location, args.suite.clone().into()],
        context: (args, suite, target),
        dir,
        roster,
        layout,
    };
    let pending = grader.restore(&settings, output)?;
    let signal_exit = crate::cli::build_runtime()?.block_on(grader.grade_all(pending, output))?;
    let exit = publish(args, grader.dir, grader.class, output)?;
    Ok(signal_exit.unwrap_or(exit))
}

/// Prints the table and writes the reports, even if `class.json` cannot be written.
fn publish(
    args: &GradeArgs,
    dir: PathBuf,
    class: ClassDocument,
    output: &Output,
) -> Result<Exit, CliError> {
    let saved = write_json(&dir.join(CLASS_FILE), &class);
    let table = results::render::class_report(&class, output.style());
    let exit = Exit::from_verdict(class.verdict());
    let causes = [
        PrepareErrorKind::NoProgram,
        PrepareErrorKind::AmbiguousProgram,
    ];
    let needs_override = (class.not_graded().flat_map(|it| &it.grade.items))
        .any(|item| causes.iter().any(|it| it.as_str() == item.cause));
    let outcome = CommandOutcome {
        dir,
        document: ResultDocument::Class(class),
    };
    let reports = &args.program.reports;
    reports.print_and_publish(&outcome, &table, args.program.format, output)?;
    if needs_override {
        output.info(OVERRIDES_HINT);
    }
    saved?;
    Ok(exit)
}

/// Validates the suite once, so that its errors are not repeated for every submission.
fn validate_suite(
    args: &GradeArgs,
    suite: &Suite,
    target: &GradeTarget,
) -> Result<GradeRequest, CliError> {
    let mut request = GradeTarget {
        program: Some(Program::new("", &[])),
        dir: Some(".".into()),
        ..target.clone()
    }
    .build_request(suite.clone())?;
    crate::cli::suite::apply_strictness(&args.strictness, &mut request)?;
    Ok(request)
}

/// Lists the submissions. If `source` is an archive, first unpacks it below `dir`.
fn load_roster(args: &GradeArgs, source: &Path, dir: &Path) -> Result<Vec<RosterEntry>, CliError> {
    let mut excluded = args.program.reports.files();
    excluded.extend(args.overrides.clone());
    let unpacked = match source.is_file() && is_archive(source) {
        true => Workspace::unpack_class(source, &dir.join(EXPORT_DIR)).map_err(|error| {
            CliError::new(
                Exit::BadData,
                format!("cannot unpack {}: {error}", source.display()),
            )
        })?,
        false => {
            let out = args.program.out.clone();
            excluded.push(out.unwrap_or(DEFAULT_STORE_DIR.into()));
            excluded.extend(Some(args.suite.clone().into()).filter(|it: &PathBuf| it.is_file()));
            source.to_owned()
        }
    };
    let mut roster = roster::list(&unpacked, &excluded, &args.recipe)?;
    if let Some(file) = &args.overrides {
        roster::apply_overrides(&mut roster, file)?;
    }
    Ok(roster)
}

/// Describes everything that affects the grades of all submissions, for hashing.
fn describe_settings(args: &GradeArgs, request: &GradeRequest) -> String {
    let (program, version) = (&args.program, env!("CARGO_PKG_VERSION"));
    let options = json!([
        version,
        request.seed,
        request.clock,
        request.verify,
        program.limits
    ]);
    let (mut text, mut pending) = (format!("{options} {:?}", program.args), vec![request]);
    while let Some(request) = pending.pop() {
        text += &format!("{:?}", request.suite.items);
        text.extend(request.scenarios.values().map(|scenario| scenario.text));
        for item in &request.suite.items {
            if let ItemKind::Transcript(case) = &item.kind {
                text.extend(case.peers.values().map(|peer| hash_sources(peer)));
            }
        }
        pending.extend(request.sub_suites.values());
    }
    text
}

fn hash(text: &str) -> String {
    format!("blake3:{}", blake3::hash(text.as_bytes()))
}

/// Finds the newest result in the default store that was graded with the same settings.
fn find_earlier(suite: &Suite, settings_hash: &str) -> Option<PathBuf> {
    let entries = store::list_entries(Path::new(DEFAULT_STORE_DIR));
    let has_same_settings = |dir: &PathBuf| {
        let class = read_json::<ClassDocument>(&dir.join(CLASS_FILE));
        class.is_ok_and(|it| it.suite == suite.name && it.settings_hash == settings_hash)
    };
    entries
        .into_iter()
        .map(|entry| entry.path)
        .find(has_same_settings)
}

/// Returns the worker pool. Refuses to write into anything but the results of `grade --all`.
fn open_pool(dir: &Path, jobs: Option<u16>) -> Result<WorkerPool<usize, GradeDocument>, CliError> {
    let mut entries = dir.join(SUBMISSIONS_DIR).read_dir().into_iter().flatten();
    if entries.next().is_some() && !dir.join(CLASS_FILE).exists() {
        let error = format!(
            "{} already contains an unrelated `{SUBMISSIONS_DIR}` directory. Choose another --out.",
            dir.display()
        );
        return Err(CliError::new(Exit::CannotCreate, error));
    }
    Ok(WorkerPool::new(&dir.join(SUBMISSIONS_DIR), jobs)?)
}

/// The state of grading. `roster`, `inputs_hashes` and `class.submissions` have the same order.
struct ClassGrader<'a> {
    context: (&'a GradeArgs, &'a Suite, &'a GradeTarget),
    dir: PathBuf,
    hidden: Vec<PathBuf>,
    layout: Layout,
    roster: Vec<RosterEntry>,
    inputs_hashes: Vec<String>,
    class: ClassDocument,
    pool: WorkerPool<usize, GradeDocument>,
}

impl ClassGrader<'_> {
    /// Loads the grades that are still valid, and returns the indices of the other submissions.
    fn restore(&mut self, settings: &str, output: &Output) -> Result<VecDeque<usize>, CliError> {
        let (_, suite, _) = self.context;
        let mut pending = VecDeque::new();
        for (index, entry) in self.roster.iter().enumerate() {
            let files = hash_uploads(&entry.uploads);
            let inputs_hash = hash(&format!(
                "{settings} {:?} {files}",
                (&entry.options, &entry.args)
            ));
            let mut submission = Submission {
                name: entry.name.clone(),
                grade: placeholder_grade(suite, Verdict::Unknown, "not-run", "not run yet"),
            };
            match read_saved_grade(&self.dir, &submission) {
                Some(saved) if saved.inputs_hash == inputs_hash && !saved.has_machine_failure() => {
                    submission.grade = saved;
                }
                _ => {
                    // If this fails, so does the worker, which reports it for this submission.
                    let _ = remove_tree(&submission_dir(&self.dir, &submission).join(GRADE_FILE));
                    pending.push_back(index);
                }
            }
            self.inputs_hashes.push(inputs_hash);
            self.class.submissions.push(submission);
        }
        write_json(&self.dir.join(CLASS_FILE), &self.class)?;
        if pending.len() < self.roster.len() {
            let kept = pluralize(self.roster.len() - pending.len(), "grade");
            let (dir, remaining) = (self.dir.display(), pending.len());
            output.info(&format!(
                "Resuming {dir}: {kept} unchanged, {remaining} to do."
            ));
        }
        Ok(pending)
    }

    /// Grades the `pending` submissions. One that fails because of the machine is tried once more
    /// at the end, alone, because another submission may have used up the disk or the CPU.
    ///
    /// Returns the exit code for a signal, if one interrupted grading.
    async fn grade_all(
        &mut self,
        mut pending: VecDeque<usize>,
        output: &Output,
    ) -> Result<Option<Exit>, CliError> {
        let (args, suite, _) = self.context;
        let mut interrupts = InterruptListener::install(args.program.limits.to_run_limits())?;
        let mut progress = BatchProgress::new(output, "submissions", pending.len(), None);
        let (mut retries, mut is_retrying) = (VecDeque::new(), false);
        loop {
            is_retrying |= pending.is_empty() && self.pool.is_idle();
            let next = match is_retrying {
                _ if !self.pool.has_capacity() => None,
                true if self.pool.is_idle() => retries.pop_front(),
                _ => pending.pop_front(),
            };
            let (index, result) = match next.map(|index| (index, self.start(index))) {
                Some((_, Ok(()))) => continue,
                Some((index, Err(error))) => (index, Err(error.to_string())),
                None => match interrupts.wait_for_job(&mut self.pool).await {
                    Some(finished) => finished,
                    None => return Ok(interrupts.exit_code()),
                },
            };
            let grade = match result {
                Ok(grade) if !grade.interrupted => grade,
                _ if interrupts.exit_code().is_some() => continue,
                other => {
                    let reason = other.err().unwrap_or("its worker was stopped".to_owned());
                    let grade = placeholder_grade(suite, Verdict::Unknown, MACHINE_FAILED, &reason);
                    let dir = submission_dir(&self.dir, &self.class.submissions[index]);
                    let _ = save_grade_reports(&dir, &grade);
                    grade
                }
            };
            if grade.has_machine_failure() && !is_retrying {
                retries.push_back(index);
                continue;
            }
            self.finish(index, grade, &mut progress)?;
        }
    }

    /// Clears the results of a submission and starts its worker.
    fn start(&mut self, index: usize) -> std::io::Result<()> {
        let ((args, _, target), entry) = (self.context, &self.roster[index]);
        let dir = submission_dir(&self.dir, &self.class.submissions[index]);
        remove_tree(&dir).and_then(|()| std::fs::create_dir(&dir))?;
        let task = GradeTask {
            suite: args.suite.clone(),
            items: args.item.clone(),
            name: entry.name.clone(),
            uploads: entry.uploads.clone(),
            options: entry.options.clone(),
            layout: self.layout.clone(),
            hidden: self.hidden.iter().map(Into::into).collect(),
            args: [&entry.args[..], &args.program.args].concat(),
            verify: target.verify,
            strictness: args.strictness.clone(),
        };
        let job = Job {
            dir,
            seed: target.seed,
            given_seed: results::seed::cli_arg(),
            clock: target.clock,
            limits: args.program.limits.clone(),
            task: Task::Grade(Box::new(task)),
        };
        self.pool.spawn(index, &job)
    }

    /// Saves the grade of a submission and reports it.
    fn finish(
        &mut self,
        index: usize,
        grade: GradeDocument,
        progress: &mut BatchProgress,
    ) -> Result<(), CliError> {
        let submission = &mut self.class.submissions[index];
        submission.grade = GradeDocument {
            inputs_hash: self.inputs_hashes[index].clone(),
            ..grade
        };
        let file = submission_dir(&self.dir, submission).join(GRADE_FILE);
        let Submission { name, grade } = submission;
        if let Err(error) = write_json(&file, grade) {
            progress.println(&format!("The grade of {name} was not saved: {error}"));
        }
        progress.on_job_finished(name, grade.verdict);
        let event = json!({"name": name, "points": grade.score(), "verdict": grade.verdict});
        self.context
            .0
            .program
            .reports
            .log_event("submission", &event)
    }
}
