//! Grades an item of kind `run`, with no more work than its score needs.

use std::io::ErrorKind;
use std::time::Instant;

use checker::report::{AnomalyKind, Verdict};
use results::document::{ItemResult, UncaughtError, VerdictDocument};
use workloads::campaign::Timing;
use workloads::options::LatencyDist;
use workloads::random::Seed;
use workloads::suite::{Item, RunItem, built_in, repeats_maelstrom};
use workloads::{RunOptions, resolve_scenario};

use super::{Grader, layout, points};
use crate::prepare::scenario::InstallError;
use crate::program::Program;
use crate::run::{CalibrationError, RunError, RunLocation, RunRequest, calibrate, reuse_run, run};

/// The shortest time limit for an exploring item that runs in real time instead. Such items are
/// brief, and on a busy machine they would end before each kind of request was sent.
const MIN_REAL_TIME_LIMIT_S: f64 = 2.0;

/// The most runs of a search in real time, their most rounds, and their longest time in seconds.
const MAX_REAL_TIME_SEARCHES: usize = 2;
const MAX_REAL_TIME_ROUNDS: u32 = 2;
const MAX_REAL_TIME_ROUND_S: f64 = 5.0;
/// The factor by which a run that tested too little gets longer.
const UNTESTED_RUN_FACTOR: f64 = 4.0;

/// What the runs of an exploring item had to do without.
#[derive(Default)]
struct Fallback {
    /// The warning that a lenient run did not pass under exploration.
    failure: Option<String>,
    /// The note about a feature that this machine lacks.
    note: Option<String>,
}

impl Grader<'_> {
    /// Runs an item with each of its seeds, until its score is certain.
    pub(super) async fn grade_runs(&mut self, item: &Item, run_item: &RunItem) -> ItemResult {
        #[expect(clippy::disallowed_methods, reason = "wall time is reported")]
        let start_time = Instant::now();
        let program = match self.runnable_program(item) {
            Ok(program) => program,
            Err(result) => return *result,
        };
        let timing = match self.measure_timing(&program, run_item).await {
            Ok(timing) => timing,
            Err(error) => return points::suspected_machine_failure(item, error.to_string()),
        };

        self.plan_ahead(item, timing).await;

        let requests = self.run_requests(item, run_item, &program, timing);
        let seed_count = requests.len();
        let stops_early = is_all_or_nothing(run_item);
        let mut runs = Vec::new();
        let mut fallback = Fallback::default();
        self.time_ahead_s = 0.0;
        for request in requests {
            let result = self
                .run_at_both_latencies(request, run_item, &mut fallback)
                .await;
            // A submission can put a link or a file in the way of the scenario's own files.
            if let Err(error @ RunError::Install(InstallError::Copy { source, .. })) = &result
                && source.kind() != ErrorKind::StorageFull
            {
                return points::suspected_machine_failure(item, error.to_string());
            }

            let has_failed = run_item.expect == Verdict::Valid
                && result
                    .as_ref()
                    .is_ok_and(|run| run.verdict == Verdict::Invalid);
            if has_failed && let Ok(run) = &result {
                self.observer.on_failed_run(run.run_dir.as_ref(), &program);
            }
            // After an infinite loop, each further seed costs seconds.
            let has_looped = result.as_ref().is_ok_and(has_infinite_loop);
            runs.push(result.map_err(|error| error.to_string()));
            if self.interrupted || (has_failed && (stops_early || has_looped)) {
                break;
            }
        }

        let mut result = points::score_runs(item, run_item, runs, seed_count);
        result.time_s = start_time.elapsed().as_secs_f64() + self.time_ahead_s;
        if let Some(note) = fallback.failure.as_ref().or(fallback.note.as_ref())
            && result.verdict == Verdict::Valid
        {
            result.note.clone_from(note);
            result.is_excused |= fallback.failure.is_some();
        }

        let uncaught = find_uncaught(&result);
        result.with_uncaught(uncaught)
    }

    /// Returns the program of an item, or its result if it cannot run.
    pub(super) fn runnable_program(&self, item: &Item) -> Result<Program, Box<ItemResult>> {
        let Some(program) = self.request.program_for(item) else {
            return Err(self.request.result_without_program(item).into());
        };
        if let Some(dir) = &program.cluster_dir
            && let Err(error) = layout::check_files(item, dir, program.has_bin())
        {
            return Err(points::unprepared_result(item, &error).into());
        }
        Ok(program)
    }

    /// Returns a request for each seed of an item.
    pub(super) fn run_requests(
        &self,
        item: &Item,
        run_item: &RunItem,
        program: &Program,
        timing: Timing,
    ) -> Vec<RunRequest> {
        let mut runs = run_item.runs(self.request.seed);
        if !self.request.clock.is_virtual() && run_item.options.rounds.is_some() {
            runs.truncate(MAX_REAL_TIME_SEARCHES);
        }

        let dir = self.request.dir.join(&item.id);
        let to_request = |(seed, options): &(Seed, RunOptions)| {
            let mut options = timing.apply(options, |_| false);
            options.stop_on_violation |= is_all_or_nothing(run_item);
            if options.lenient && options.latency.is_none() {
                options.latency_dist = LatencyDist::Uniform;
            }
            RunRequest {
                program: program.clone(),
                seed: *seed,
                options,
                location: RunLocation::Exact(match runs.len() {
                    1 => dir.clone(),
                    _ => dir.join(seed.to_string()),
                }),
                verify: self.request.verify,
                scenario_file: None,
                harmless_refusals: Vec::new(),
                clock: self.request.clock,
            }
        };
        runs.iter().map(to_request).collect()
    }

    /// Returns the timing of the program. It is measured once, if the suite asks for that.
    async fn measure_timing(
        &mut self,
        program: &Program,
        item: &RunItem,
    ) -> Result<Timing, CalibrationError> {
        if self.request.suite.calibrate && self.timing.is_none() {
            let clock = self.request.clock;
            let measured =
                calibrate(program, &item.options, clock, self.stop, self.settings).await?;
            let timing = measured.unwrap_or_default();
            self.observer.on_calibration(timing);
            self.timing = Some(timing);
        }
        Ok(self.timing.unwrap_or_default())
    }

    /// Executes a run with the usual latency, and then without any if [`has_both_latencies`].
    async fn run_at_both_latencies(
        &mut self,
        request: RunRequest,
        item: &RunItem,
        fallback: &mut Fallback,
    ) -> Result<VerdictDocument, RunError> {
        if !has_both_latencies(&self.request.suite.name, item) {
            return self.run_until_tested(request, fallback).await;
        }

        let mut without_latency = request.clone();
        without_latency.options.latency = Some(0.0);
        without_latency.options.latency_dist = LatencyDist::Constant;
        if let Some(document) = self.reuse(&without_latency) {
            return Ok(document);
        }

        let first = self.run_until_tested(request, fallback).await?;
        if first.verdict != Verdict::Valid || first.stats.messages.servers == 0 {
            return Ok(first);
        }
        self.forget(&first);
        self.run_until_tested(without_latency, fallback).await
    }

    /// Executes a run. A built-in suite repeats it for longer if a check had nothing to examine,
    /// which can depend on the timing of a correct program.
    async fn run_until_tested(
        &mut self,
        mut request: RunRequest,
        fallback: &mut Fallback,
    ) -> Result<VerdictDocument, RunError> {
        let first = self.run_with_fallback(request.clone(), fallback).await?;
        let may_help =
            first.is_untested() && first.stats.ops.ok > 0 && request.options.rounds.is_none();
        if !may_help || built_in(&self.request.suite.name).is_none() {
            return Ok(first);
        }
        self.forget(&first);
        request.options.time_limit *= UNTESTED_RUN_FACTOR;
        self.run_with_fallback(request, fallback).await
    }

    /// Keeps a run from being reused, because the next one replaces its files.
    fn forget(&mut self, run: &VerdictDocument) {
        self.finished_runs
            .retain(|(_, earlier)| earlier.run_dir != run.run_dir);
    }

    /// Executes a run. Falls back to the fair schedule, and says so in `fallback`, if this machine
    /// cannot explore, or if exploration fails a lenient run. A failure that remains is not a race.
    async fn run_with_fallback(
        &mut self,
        mut request: RunRequest,
        fallback: &mut Fallback,
    ) -> Result<VerdictDocument, RunError> {
        if !request.clock.is_virtual() && request.options.rounds.is_some() {
            fallback.note = shorten_search(&mut request.options);
        }
        if request.options.explore.is_none() {
            return self.run_or_reuse(request).await;
        }

        if request.clock.is_virtual() {
            let explored = self.run_or_reuse(request.clone()).await?;
            if explored.verdict == Verdict::Valid || !request.options.lenient || self.interrupted {
                if !explored.warnings.is_empty() {
                    fallback.note = Some(format!("Note: {}.", explored.warnings.join("; ")));
                }
                return Ok(explored);
            }
            self.forget(&explored);
            fallback.failure = Some(format!(
                "Warning: it does not pass if threads switch at any lock (see --strict). {}",
                explored.summary
            ));
        } else {
            let time_limit = request.options.time_limit.max(MIN_REAL_TIME_LIMIT_S);
            request.options.time_limit = time_limit;
            fallback.note = Some(format!(
                "Warning: threads are explored only in virtual time. This item ran in real time, \
                 with a time limit of {time_limit} s."
            ));
        }

        request.options.explore = None;
        self.run_or_reuse(request).await
    }

    fn reuse(&self, request: &RunRequest) -> Option<VerdictDocument> {
        let mut runs = self.finished_runs.iter();
        runs.find_map(|(earlier, run)| reuse_run(earlier, run, request, self.settings))
    }

    /// Executes a run, unless an earlier item has recorded the same events.
    async fn run_or_reuse(&mut self, request: RunRequest) -> Result<VerdictDocument, RunError> {
        if let Some(document) = self.reuse(&request) {
            return Ok(document);
        }

        #[expect(clippy::disallowed_methods, reason = "wall time is reported")]
        let start_time = Instant::now();
        let ahead = self.take_run_ahead(&request).await;
        self.time_ahead_s -= start_time.elapsed().as_secs_f64();
        let document = match ahead {
            Some(document) => {
                self.time_ahead_s += document.stats.wall_s;
                document
            }
            None => self.run_here(&request).await?,
        };
        self.interrupted = document.is_interrupted();
        if has_infinite_loop(&document) {
            self.looping_programs.push(request.program.clone());
        }
        self.finished_runs.push((request, document.clone()));
        Ok(document)
    }

    async fn run_here(&mut self, request: &RunRequest) -> Result<VerdictDocument, RunError> {
        let observer = &mut *self.observer;
        self.stop.limits.has_looped = self.looping_programs.contains(&request.program);
        let mut on_event = |event: &_| observer.on_event(event);
        let result = run(request, &mut on_event, self.stop, self.settings).await;
        self.stop.limits.has_looped = false;
        result
    }
}

/// Returns whether an item of this suite stands in for a test of Maelstrom, and must therefore pass
/// without latency too. Each latency finds bugs that the other misses.
pub(super) fn has_both_latencies(suite: &str, item: &RunItem) -> bool {
    let options = &item.options;
    (options.lenient || repeats_maelstrom(suite))
        && options.latency.is_none()
        && options.explore.is_none()
        && options.rounds.is_none()
        && item.expect == Verdict::Valid
        && resolve_scenario(options).is_ok_and(|scenario| scenario.is_from_maelstrom())
}

/// Returns the uncaught error of the run that failed, or else of any run.
fn find_uncaught(result: &ItemResult) -> Option<UncaughtError> {
    match result.failed_run() {
        Some(run) => run.evidence.uncaught.clone(),
        None => result
            .runs
            .iter()
            .find_map(|run| run.evidence.uncaught.clone()),
    }
}

/// Returns whether any violation costs all points of an item. The checks of a scenario give partial
/// credit, and an expected failure must have the right cause.
fn is_all_or_nothing(item: &RunItem) -> bool {
    item.expect == Verdict::Valid
        && resolve_scenario(&item.options)
            .is_ok_and(|scenario| scenario.checks.iter().all(|check| check.points == 0))
}

fn has_infinite_loop(run: &VerdictDocument) -> bool {
    run.checks
        .iter()
        .flat_map(|check| &check.anomalies)
        .any(|anomaly| anomaly.kind == AnomalyKind::EndlessLoop)
}

/// Adapts a run with rounds to real time, in which it would take many minutes. Returns a warning if
/// it then has fewer rounds.
fn shorten_search(options: &mut RunOptions) -> Option<String> {
    if options.nemesis.is_empty() {
        options.nemesis = resolve_scenario(options).ok()?.random_faults(options);
        options.nemesis.retain(|fault| !fault.needs_virtual_time());
    }

    let planned = options
        .rounds
        .filter(|&count| count > MAX_REAL_TIME_ROUNDS)?;
    options.rounds = Some(MAX_REAL_TIME_ROUNDS);
    options.time_limit = options.time_limit.min(MAX_REAL_TIME_ROUND_S);
    Some(format!(
        "Warning: in real time, this item ran only {MAX_REAL_TIME_ROUNDS} of its {planned} rounds."
    ))
}
