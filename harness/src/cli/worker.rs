//! `splitbrain worker`, which only Splitbrain starts: one run of a campaign, or one submission.

use std::path::{Path, PathBuf};

use checker::Verdict;
use results::campaign::RunRecord;
use results::document::GradeDocument;
use results::outcome::Outcome;
use results::quote::beginning;
use results::run_dir::{PROGRAMS, VERDICT, WORKLOAD, read_json, remove_tree, write_json};
use results::{Exit, VerdictDocument};
use serde::{Deserialize, Serialize};
use workloads::RunOptions;
use workloads::random::Seed;

use super::Failure;
use super::interrupt::Interrupts;
use super::limit_flags::LimitFlags;
use super::output::Output;
use super::strictness::Strictness;
use super::suite::{self, Subject};
use crate::batch::{Recipe, Unusable, join_pool};
use crate::grade::{grade, ungraded};
use crate::report::{save_grade, save_page};
use crate::run::{self, Clock, Place, RunRequest, grade_command, test_command};
use crate::stop::Stops;
use crate::supervisor::Program;

/// The input of a worker process.
#[derive(Serialize, Deserialize)]
pub(super) struct Job {
    /// Where its results go.
    pub(super) dir: PathBuf,
    pub(super) seed: Seed,
    /// The argument of `--seed`, whose notation is used in reports.
    pub(super) given_seed: Option<String>,
    pub(super) clock: Clock,
    pub(super) limits: LimitFlags,
    pub(super) task: Task,
}

#[derive(Serialize, Deserialize)]
pub(super) enum Task {
    /// Its result is a [`RunRecord`], as far as the run tells it.
    Run(Box<RunTask>),
    /// Its result is a [`GradeDocument`].
    Grade(Box<GradeTask>),
}

#[derive(Serialize, Deserialize)]
pub(super) struct RunTask {
    pub(super) program: Program,
    pub(super) options: RunOptions,
    pub(super) workload_text: Option<String>,
    /// Whether it is meant to fail, so that a failure is nothing to look into.
    pub(super) must_fail: bool,
    pub(super) shrinks: bool,
}

#[derive(Serialize, Deserialize)]
pub(super) struct GradeTask {
    pub(super) suite: String,
    pub(super) items: Vec<String>,
    pub(super) submission: PathBuf,
    pub(super) recipe: Recipe,
    pub(super) args: Vec<String>,
    pub(super) verify: bool,
    pub(super) strictness: Strictness,
}

pub(super) fn run(command: i32, dir: &Path, output: &Output) -> Result<Exit, Failure> {
    let _hold = join_pool(command, dir)?;
    let job: Job = serde_json::from_reader(std::io::stdin().lock())?;
    if let Some(text) = &job.given_seed {
        results::seed::set_given(text);
    }
    let (runtime, mut shrinks) = (super::runtime()?, None);
    let mut hidden = vec![dir.to_owned()];
    if let Task::Grade(task) = &job.task {
        hidden.extend(task.submission.parent().map(Path::to_owned));
    }
    job.limits.confine(&hidden)?;
    let mut interrupts = runtime.block_on(async { Interrupts::listen(job.limits.budget()) })?;
    let result = match &job.task {
        Task::Grade(task) => {
            serde_json::to_string(&runtime.block_on(job.grade(task, &mut interrupts.stops))?)?
        }
        Task::Run(task) => {
            let record = runtime.block_on(job.run(task, &mut interrupts.stops))?;
            let is_worth_it = task.shrinks
                && !task.must_fail
                && record.verdict == Verdict::Invalid
                && !record.flaky;
            shrinks = is_worth_it.then_some(&task.program);
            serde_json::to_string(&record)?
        }
    };
    // What cannot be shrunk, such as a run in real time, is kept as it is.
    let shrunk = |program| super::shrink::in_silence(&job.dir, program, &job.limits, output).ok();
    match interrupts.exit().or_else(|| shrinks.and_then(shrunk)) {
        Some(stopped @ (Exit::Interrupted | Exit::Terminated)) => Ok(stopped),
        _ => output.print(&result).map(|()| Exit::Valid),
    }
}

impl Job {
    async fn run(&self, task: &RunTask, stops: &mut Stops) -> Result<RunRecord, Failure> {
        let mut run = self.run_at(&self.dir, task, stops).await?;
        let mut flaky = false;
        if run.verdict == Verdict::Invalid && !task.must_fail && !run.interrupted {
            let again = self.dir.with_extension("again");
            flaky = self.run_at(&again, task, stops).await?.verdict != Verdict::Invalid;
            remove_tree(&again)?;
        }
        let is_valid = run.verdict == Verdict::Valid;
        if is_valid {
            run.replay = test_command(&task.program, self.seed, &task.options(), &self.dir);
            write_json(&self.dir.join(VERDICT), &run)?;
            let files = self.dir.read_dir()?.flatten().map(|entry| entry.path());
            files
                .filter(|file| !file.ends_with(VERDICT) && !file.ends_with(WORKLOAD))
                .try_for_each(|file| remove_tree(&file))?;
        } else if !task.must_fail {
            // The verdict stands without its page, which `report` can make again.
            let _ = save_page(&Outcome::of_run(&run));
        }
        Ok(RunRecord {
            verdict: run.verdict,
            flaky,
            cause: run.cause().to_owned(),
            summary: if is_valid {
                String::new()
            } else {
                beginning(&run.summary, 400)
            },
            wall_ms: (run.stats.wall_s * 1e3) as u64,
            journal_hash: if run.replayable {
                run.journal_hash
            } else {
                String::new()
            },
            ..RunRecord::default()
        })
    }

    /// A run that ended before its campaign was killed is not done again.
    async fn run_at(
        &self,
        dir: &Path,
        task: &RunTask,
        stops: &mut Stops,
    ) -> Result<VerdictDocument, Failure> {
        if let Ok(
            ended @ VerdictDocument {
                interrupted: false,
                error: None,
                ..
            },
        ) = read_json(&dir.join(VERDICT))
        {
            return Ok(ended);
        }
        remove_tree(dir)?;
        let request = RunRequest {
            program: task.program.clone(),
            seed: self.seed,
            options: task.options(),
            clock: self.clock,
            place: Place::At(dir.to_owned()),
            verify: false,
        };
        Ok(run::run(&request, &mut |_| {}, stops).await?)
    }

    async fn grade(&self, task: &GradeTask, stops: &mut Stops) -> Result<GradeDocument, Failure> {
        let suite = suite::chosen(suite::load(&task.suite)?, &task.items)?;
        let copy = std::path::absolute(self.dir.join(PROGRAMS))?;
        std::fs::write(copy.with_added_extension(crate::confine::HANDED_IN), "")?;
        let mut subject = Subject {
            program: None,
            dir: Some(copy.clone()),
            seed: self.seed,
            clock: self.clock,
            verify: task.verify,
        };
        let prepare = async {
            task.recipe.copy(&task.submission, &copy).await?;
            // Clusters, and items that name their programs, take the folder as it is.
            if task.submission.is_file() || subject.request(suite.clone()).is_err() {
                let program = subject
                    .program
                    .insert(task.recipe.program(&task.submission, &copy).await?);
                program.args.extend(task.args.clone());
            }
            Ok(())
        };
        let prepared: Result<(), Unusable> = tokio::select! {
            prepared = prepare => prepared,
            cause = stops.next() => return Err(Failure::new(Exit::Terminated, cause.to_string())),
        };
        let document = match prepared {
            Err(why) => ungraded(&suite, why.verdict(), why.cause, &why.note),
            Ok(()) => {
                let mut request = subject.request(suite)?;
                suite::apply(&task.strictness, &mut request)?;
                request.dir.clone_from(&self.dir);
                request.replay = grade_command(
                    request.program.as_ref(),
                    request.programs.as_deref(),
                    self.seed,
                    &task.suite,
                    &task.items,
                    &task.strictness.to_flags(),
                );
                GradeDocument {
                    bin: vec![task.submission.display().to_string()],
                    ..grade(&request, &mut (), stops).await
                }
            }
        };
        // The points stand without their pages.
        let _ = save_grade(&self.dir, &document);
        Ok(document)
    }
}

impl RunTask {
    fn options(&self) -> RunOptions {
        RunOptions {
            workload_text: self.workload_text.as_deref().map(Into::into),
            ..self.options.clone()
        }
    }
}
