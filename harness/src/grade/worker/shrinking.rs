//! Shrinks the distinct failures of a grade, after all items have their points.
//!
//! Each search is a step of its own. If it kills the worker, the next one finds every item settled,
//! and shrinks nothing. Searches run in pairs that split the remaining work, however many workers
//! there are, so that their results do not depend on that.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Instant;

use checker::Verdict;
use results::VerdictDocument;
use results::document::{GradeDocument, ItemCause, ItemResult};
use results::run_dir::CANDIDATE_DIR;
use serde::{Deserialize, Serialize};

use super::notices::NoticeSender;
use super::{GradeNotice, Subject};
use crate::error::FatalError;
use crate::grade::points::nested_note;
use crate::grade::{Deadline, GradeObserver, GradeRequest, SuiteSource};
use crate::program::Program;
use crate::rerun::shrink::quick::{Budget, estimate_search, shrink_failure};
use crate::workers::{Executor, Task};

/// The work for all failures of one grade. Grading a seed exercise takes about half as much.
const WORK_PER_GRADE: f64 = 120.0;
const SEARCHES_AT_A_TIME: usize = 2;

/// One cause of lost points.
struct Failure {
    cause: ItemCause,
    program: Program,
    /// The run with the lowest [`rank`].
    run: VerdictDocument,
}

/// Shrinks one run for each cause of lost points, and enters the results in `grade`.
pub(super) fn shrink_failures<S: SuiteSource, P: Subject>(
    grade: &mut GradeDocument,
    observer: &mut NoticeSender<'_, S, P>,
    request: &GradeRequest,
    executor: &mut Executor,
) {
    // Without namespaces, a hidden item can leave its tests for a later run to show, if only in the
    // modes of its files.
    let could_leak = grade.has_hidden_items() && executor.settings.host_user().is_some();
    if grade.interrupted || could_leak {
        return;
    }

    let mut budget = Budget {
        work: WORK_PER_GRADE,
        deadline: observer
            .budget
            .deadline(Deadline::next_turn(request.deadline)),
    };
    let failures = find_failures(grade, &observer.failed_programs, &budget);
    if !failures.is_empty() {
        NoticeSender::<S, P>::send(GradeNotice::Scored {
            points: grade.points,
            max_points: grade.max_points,
        });
    }

    for pair in failures.chunks(SEARCHES_AT_A_TIME) {
        let tasks = share_work(pair, &budget);
        let Some(first) = tasks.first().filter(|_| executor.signal_exit().is_none()) else {
            continue;
        };
        let step = Path::new(&first.run.run_dir).join(CANDIDATE_DIR);
        if observer.on_step_start(&step).is_some() {
            continue;
        }

        let mut results = Vec::new();
        if tasks.len() > 1 && request.jobs > 1 {
            let finished = executor.run_all(&request.dir, tasks).ok().flatten();
            results.extend(finished.into_iter().flatten().flatten());
        } else {
            results.extend(tasks.into_iter().map(|task| task.search(executor)));
        }
        observer.on_step_finish(None);
        for result in results {
            budget.work -= result.work;
            enter_run(&mut grade.items, &result.run);
        }
    }
}

/// The search for a smaller run. As a result, it has that run and the work that it has taken.
#[derive(Serialize, Deserialize)]
pub(crate) struct ShrinkTask {
    program: Program,
    run: VerdictDocument,
    work: f64,
    end: Option<Deadline>,
}

impl ShrinkTask {
    fn search(mut self, executor: &mut Executor) -> Self {
        #[expect(clippy::disallowed_methods, reason = "this limit is in real time")]
        let deadline = self.end.map(|end| Instant::now() + end.remaining());
        let mut budget = Budget {
            work: self.work,
            deadline,
        };
        shrink_failure(&mut self.run, &self.program, &mut budget, executor);
        self.work -= budget.work;
        self
    }
}

impl Task for ShrinkTask {
    const KIND: &'static str = "shrink";
    type Notice = ();
    type Output = Self;

    fn execute(self, _: &Path, executor: &mut Executor) -> Result<Self, FatalError> {
        Ok(self.search(executor))
    }
}

/// Splits `budget` evenly among as many of the first `failures` as it covers.
fn share_work(failures: &[Failure], budget: &Budget) -> Vec<ShrinkTask> {
    let mut chosen = Vec::from_iter(
        failures
            .iter()
            .filter(|failure| budget.covers(&failure.run)),
    );
    let mut share = Budget { ..*budget };
    loop {
        share.work = budget.work / chosen.len().max(1) as f64;
        if chosen.iter().all(|failure| share.covers(&failure.run)) {
            break;
        }
        chosen.pop();
    }

    #[expect(clippy::disallowed_methods, reason = "this limit is in real time")]
    let remaining = budget
        .deadline
        .map(|end| end.saturating_duration_since(Instant::now()));
    let to_task = |failure: &Failure| ShrinkTask {
        program: failure.program.clone(),
        run: failure.run.clone(),
        work: share.work,
        end: remaining.map(Deadline::after),
    };
    chosen.into_iter().map(to_task).collect()
}

/// Returns the failures of the visible items that can be shrunk, in the order of the report.
fn find_failures(
    grade: &GradeDocument,
    programs: &BTreeMap<PathBuf, Program>,
    budget: &Budget,
) -> Vec<Failure> {
    let mut failures: Vec<Failure> = Vec::new();
    for item in grade.without_hidden_items().items {
        let Some(run) = item.failed_run().filter(|run| budget.covers(run)) else {
            continue;
        };
        let Some(program) = programs.get(Path::new(&run.run_dir)) else {
            continue;
        };

        let is_same = |known: &&mut Failure| known.cause == item.cause && known.program == *program;
        match failures.iter_mut().find(is_same) {
            Some(known) if rank(run) < rank(&known.run) => {
                known.run = run.clone();
            }
            Some(_) => {}
            None => failures.push(Failure {
                cause: item.cause.clone(),
                program: program.clone(),
                run: run.clone(),
            }),
        }
    }
    failures
}

/// Prefers a run without thread switches, which distract from a plain mistake, then one without
/// drawn rounds, whose faults overlap, and then the one that is the cheapest to shrink.
fn rank(run: &VerdictDocument) -> (bool, bool, f64) {
    let explores = !run.options["explore"].is_null();
    (explores, run.stats.rounds.is_some(), estimate_search(run))
}

/// Replaces the run in its item, and in those of the nested suites that repeat it.
fn enter_run(items: &mut [ItemResult], shrunk: &VerdictDocument) {
    for item in items {
        enter_run(&mut item.items, shrunk);
        let mut runs = item.runs.iter_mut();
        let Some(run) = runs.find(|run| run.run_dir == shrunk.run_dir) else {
            continue;
        };
        run.reduction.clone_from(&shrunk.reduction);

        let mut inner_items = item.items.iter();
        item.note = match inner_items.find(|inner| inner.verdict != Verdict::Valid) {
            Some(failed) => nested_note(failed, &item.items),
            // The note of an item that was expected to fail is about that expectation.
            None if item.cause == ItemCause::None => continue,
            None => match &item.uncaught {
                Some(error) => format!("{error} {}", run.reported().summary),
                None => run.reported().summary.clone(),
            },
        };
    }
}
