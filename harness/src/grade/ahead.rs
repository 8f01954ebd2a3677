//! Executes the runs of later items in other workers, so that one grade uses all cores.
//!
//! The grader still decides about one item after another, and takes a finished run where it would
//! have executed it. The grade is therefore the same for any number of workers.

use std::path::Path;

use checker::Verdict;
use results::VerdictDocument;
use results::run_dir::remove_result;
use serde::{Deserialize, Serialize};
use workloads::campaign::Timing;
use workloads::suite::{Item, ItemKind};

use super::Grader;
use crate::error::FatalError;
use crate::run::{RunLocation, RunRequest, run};
use crate::workers::{Background, Executor, Task};

/// The runs of one item, up to the first that does not pass.
#[derive(Serialize, Deserialize)]
pub(crate) struct ItemRuns(Vec<RunRequest>);

impl Task for ItemRuns {
    const KIND: &'static str = "item";
    type Notice = ();
    type Output = Vec<VerdictDocument>;

    fn execute(self, _: &Path, executor: &mut Executor) -> Result<Self::Output, FatalError> {
        let mut runs = Vec::new();
        for request in &self.0 {
            let result = executor
                .block_on(async |stop, settings| run(request, &mut |_| {}, stop, settings).await);
            // The grader repeats such a run by itself.
            let Some(run) = result.ok().filter(|run| !run.is_worth_retrying()) else {
                break;
            };
            let has_passed = run.verdict == Verdict::Valid;
            runs.push(run);
            if !has_passed {
                break;
            }
        }
        Ok(runs)
    }
}

impl ItemRuns {
    /// Returns a number that grows with the work.
    fn estimate_work(&self) -> f64 {
        let work = |request: &RunRequest| {
            let options = &request.options;
            let seconds = options.time_limit * f64::from(options.rounds.unwrap_or(1));
            seconds * options.rate * options.node_count as f64
        };
        self.0.iter().map(work).sum()
    }
}

/// The runs of all visible items, or of all hidden ones.
pub(super) struct RunsAhead {
    is_hidden: bool,
    workers: Background<ItemRuns>,
    /// The requests of each task that the grader has not waited for.
    planned: Vec<Vec<RunRequest>>,
    finished: Vec<(RunRequest, VerdictDocument)>,
}

impl Grader<'_> {
    /// Plans the runs of `first` and of the later items that are as hidden, unless that is done.
    pub(super) async fn plan_ahead(&mut self, first: &Item, timing: Timing) {
        let request = self.request;
        let is_hidden = request.hides_any_of(first);
        let is_planned = self
            .ahead
            .as_ref()
            .is_some_and(|ahead| ahead.is_hidden == is_hidden);
        if request.jobs == 1 || is_planned || !self.looping_programs.is_empty() {
            return;
        }
        self.end_runs_ahead().await;

        let mut tasks: Vec<ItemRuns> = Vec::new();
        for item in request
            .suite
            .items
            .iter()
            .skip_while(|item| item.id != first.id)
        {
            if let ItemKind::Run(run_item) = &item.kind
                && !item.is_sub_suite()
                && request.hides_any_of(item) == is_hidden
                && let Ok(program) = self.runnable_program(item)
            {
                let mut runs = self.run_requests(item, run_item, &program, timing);
                let earlier = tasks.iter().flat_map(|task| &task.0);
                runs.retain(|run| !earlier.clone().any(|other| other.has_same_events(run)));
                tasks.push(ItemRuns(runs));
            }
        }
        tasks.retain(|task| !task.0.is_empty());
        if tasks.len() < 2 {
            return;
        }

        // One worker proceeds in order, so that results appear. The others begin with the longest.
        for position in 1..request.jobs.min(tasks.len()) {
            let by_work = |&left: &usize, &right: &usize| {
                tasks[left]
                    .estimate_work()
                    .total_cmp(&tasks[right].estimate_work())
            };
            let longest = (position..tasks.len()).rev().max_by(by_work);
            tasks[position..=longest.unwrap_or(position)].rotate_right(1);
        }
        self.ahead = Some(RunsAhead {
            is_hidden,
            planned: tasks.iter().map(|task| task.0.clone()).collect(),
            workers: Background::new(
                tasks,
                &request.dir,
                request.jobs,
                self.stop.limits,
                self.settings,
            ),
            finished: Vec::new(),
        });
    }

    /// Returns the run that another worker has executed for `request`. Otherwise this process may
    /// run a program.
    pub(super) async fn take_run_ahead(&mut self, request: &RunRequest) -> Option<VerdictDocument> {
        // After an endless loop, a program has lower limits than those runs had.
        if !self.looping_programs.is_empty() {
            self.end_runs_ahead().await;
        }

        let ahead = self.ahead.as_mut()?;
        if let Some(index) = ahead.planned.iter().position(|runs| runs.contains(request)) {
            let runs = ahead.workers.take(index, self.stop).await;
            let requests = std::mem::take(&mut ahead.planned[index]);
            ahead
                .finished
                .extend(requests.into_iter().zip(runs.unwrap_or_default()));
        }

        let Some(index) = ahead
            .finished
            .iter()
            .position(|(other, _)| other == request)
        else {
            self.pause_runs_ahead().await;
            return None;
        };
        let (_, run) = ahead.finished.swap_remove(index);
        Some(run)
    }

    /// Waits until this process may run a program.
    pub(super) async fn pause_runs_ahead(&mut self) {
        if let Some(ahead) = &mut self.ahead {
            ahead.workers.pause(self.stop).await;
        }
    }

    /// Stops the other workers, and deletes the runs that no item has taken.
    pub(super) async fn end_runs_ahead(&mut self) {
        let Some(mut ahead) = self.ahead.take() else {
            return;
        };
        ahead.workers.cancel(self.stop).await;

        let finished = ahead.finished.into_iter().map(|(request, _)| request);
        for request in ahead.planned.into_iter().flatten().chain(finished) {
            let is_used = self
                .finished_runs
                .iter()
                .any(|(other, _)| other.location == request.location);
            if let RunLocation::Exact(dir) = &request.location
                && !is_used
            {
                // The files only waste space.
                let _ = remove_result(dir);
            }
        }
    }
}
