//! Runs a test command with many seeds, in parallel.

use std::collections::BTreeMap;
use std::path::Path;

use checker::report::AnomalyKind;
use results::{Exit, VerdictDocument};
use workloads::event::NodeEventKind;
use workloads::{Event, resolve_scenario};

use super::timing;
use super::unexplored::Controls;
use crate::error::FatalError;
use crate::program::sandbox_policy::ScratchDir;
use crate::run::{self, EventCallback, RunRequest};
use crate::workers::{Batch, Executor, ProgressLine, Task, TaskResult};

/// Executes one run in this process. If a test command fails, finds out whether that needs
/// exploration.
pub(crate) fn run_one(
    request: &RunRequest,
    watcher: EventCallback<'_>,
    executor: &mut Executor,
) -> Result<VerdictDocument, FatalError> {
    let mut run = run_seed(request, watcher, executor)?;
    if is_test_command(request) {
        Controls::default().mark(request, &mut run, executor)?;
    }
    Ok(run)
}

fn is_test_command(request: &RunRequest) -> bool {
    resolve_scenario(&request.options).is_ok_and(|scenario| scenario.test_command().is_some())
}

/// Executes one run in this process. If a test command fails, finds out whether that needs a stall.
fn run_seed(
    request: &RunRequest,
    watcher: EventCallback<'_>,
    executor: &mut Executor,
) -> Result<VerdictDocument, FatalError> {
    let mut longest_stall_ns = 0;
    let mut on_event = |event: &Event| {
        if let Event::Node(event) = event
            && let NodeEventKind::Stalled { duration_ns, .. } = event.kind
        {
            longest_stall_ns = duration_ns.max(longest_stall_ns);
        }
        watcher(event);
    };
    let mut run = executor
        .block_on(async |stop, settings| run::run(request, &mut on_event, stop, settings).await)?;

    if is_test_command(request) && run.replayable {
        let longest_stall_ms = longest_stall_ns.div_ceil(1_000_000) as u32;
        timing::mark_assumptions(request, &mut run, longest_stall_ms, executor)?;
    }
    Ok(run)
}

/// Executes the runs in workers, and returns them in the same order. Some are missing after a
/// signal, or if the tests cannot be built or started.
pub(crate) fn run_all(
    requests: impl ExactSizeIterator<Item = RunRequest> + Clone,
    executor: &mut Executor,
) -> Result<Vec<VerdictDocument>, FatalError> {
    let mut requests = requests.peekable();
    if let Some(first) = requests.peek() {
        executor
            .block_on(async |stop, settings| run::prepare_seeds(first, stop, settings).await)?;
    }

    let mut progress = executor.reporter.progress("runs");
    progress.set_total(requests.len(), None);
    let mut batch = SeedBatch {
        waiting: &mut requests.clone().enumerate(),
        runs: BTreeMap::new(),
        is_futile: false,
        progress,
    };
    executor.run_batch(ScratchDir::create(&executor.settings)?.path(), &mut batch)?;
    let mut runs = batch.runs;
    drop(batch.progress);

    let mut controls = Controls::default();
    for (index, request) in requests.enumerate() {
        if let Some(run) = runs.get_mut(&index)
            && executor.signal_exit().is_none()
        {
            controls.mark(&request, run, executor)?;
        }
    }
    Ok(runs.into_values().collect())
}

impl Task for RunRequest {
    const KIND: &'static str = "seed";
    type Notice = ();
    type Output = VerdictDocument;

    fn execute(self, _: &Path, executor: &mut Executor) -> Result<VerdictDocument, FatalError> {
        run_seed(&self, &mut |_| {}, executor)
    }
}

struct SeedBatch<'a> {
    waiting: &'a mut dyn Iterator<Item = (usize, RunRequest)>,
    runs: BTreeMap<usize, VerdictDocument>,
    /// Whether a run has failed in a way that no seed changes.
    is_futile: bool,
    progress: Box<dyn ProgressLine>,
}

impl Batch for SeedBatch<'_> {
    type Task = RunRequest;
    type Tag = usize;

    fn next_task(&mut self, _: bool) -> Result<Option<(usize, RunRequest)>, FatalError> {
        Ok(self.waiting.next().filter(|_| !self.is_futile))
    }

    fn on_finish(
        &mut self,
        index: usize,
        result: TaskResult<RunRequest>,
    ) -> Result<(), FatalError> {
        let run = result.map_err(|error| FatalError::new(Exit::Io, error.to_string()))?;
        run::store::keep_from_pruning(run.run_dir.as_ref());
        let mut anomalies = run.checks.iter().flat_map(|check| &check.anomalies);
        self.is_futile |= run.nodes.iter().all(|node| node.starts == 0)
            || anomalies.any(|anomaly| anomaly.kind == AnomalyKind::StartFailed);

        let name = format!("seed {}", results::seed::display(&run.seed));
        self.progress.on_job_finished(&name, run.verdict);
        self.runs.insert(index, run);
        Ok(())
    }
}
