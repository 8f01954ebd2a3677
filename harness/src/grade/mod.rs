//! Grades a program by a whole suite: runs every item, and gives points for its result.
//!
//! The program is started once first (`start`); if it cannot take part, nothing else is run.
//! Transcripts follow, two at a time, because they are quick and the most basic. Runs and clusters
//! follow one by one, because they would take processor time from each other. `points` converts
//! results to points and has no effects.

mod partial;
mod points;
mod start;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use checker::Verdict;
use checker::run::display_text;
use results::document::{GradeDocument, ItemResult};
use results::{Exit, VerdictDocument};
use tokio::time::Instant;
use workloads::Event;
use workloads::problem::Problem;
use workloads::random::Seed;
use workloads::scenario::Scenario;
use workloads::suite::{ClusterItem, Item, ItemKind, RunItem, Suite};
use workloads::transcript::Case;

use crate::cluster::{ClusterRequest, run_cluster};
use crate::run::{Clock, Place, RunRequest, program_words, run};
use crate::stop::{Cause, Stops};
use crate::supervisor::Program;
use crate::transcript_run::run_transcript;
pub use partial::{check_start, grade_item};
pub use points::ungraded;

/// Length of a transcript for the time limits; its own timeout ends it earlier.
const TRANSCRIPT_S: f64 = 60.0;

/// What to grade, and how.
#[derive(Debug, Clone)]
pub struct GradeRequest {
    /// The suite.
    pub suite: Suite,
    /// The program, for items that run one program.
    pub program: Option<Program>,
    /// Whether it replaces the programs of clusters; the scenarios already include that.
    pub replaces: bool,
    /// Directory of the programs of clusters; `None` if all are replaced.
    pub programs: Option<PathBuf>,
    /// Scenarios of the clusters, by item id.
    pub scenarios: BTreeMap<String, Scenario>,
    /// Gradings of the items that are suites or have programs of their own, by item id.
    pub parts: BTreeMap<String, Self>,
    /// The seed of the first run of every item that does not list its own.
    pub seed: Seed,
    /// Clock of the runs; transcripts use the real one.
    pub clock: Clock,
    /// Directory of all results, with a subdirectory for each item.
    pub dir: PathBuf,
    /// The command that repeats this grading.
    pub replay: String,
    /// Whether every run is repeated and compared (virtual time only).
    pub verify: bool,
}

/// Receives the progress of a grading; the default methods do nothing.
pub trait GradeWatcher {
    /// An item begins. Two transcripts may run at once.
    fn begins(&mut self, item: &Item) {
        let _ = item;
    }

    /// An event in a run of the item that began last.
    fn event(&mut self, event: &Event) {
        let _ = event;
    }

    /// An item has ended.
    fn ends(&mut self, result: &ItemResult) {
        let _ = result;
    }
}

impl GradeWatcher for () {}

/// The watcher of a suite in a suite, whose items are no results of the outer one.
struct Nested<'a>(&'a mut dyn GradeWatcher);

impl GradeWatcher for Nested<'_> {
    fn begins(&mut self, item: &Item) {
        self.0.begins(item);
    }

    fn event(&mut self, event: &Event) {
        self.0.event(event);
    }
}

/// Runs all items of a suite. A request to stop ends it early: the current run is judged by its
/// recorded history, and items that were not run are unknown.
pub async fn grade(
    request: &GradeRequest,
    watcher: &mut dyn GradeWatcher,
    stop: &mut Stops,
) -> GradeDocument {
    let suite = &request.suite;
    let mut grader = Grader::new(request, watcher, stop);
    let start = grader.start().await;
    if start.is_none() && !grader.interrupted {
        grader.transcripts().await;
        grader.others().await;
    }
    let interrupted = grader.interrupted;
    let results = suite.items.iter().zip(grader.results);
    let items = results.map(|(item, result)| match (result, &start) {
        (Some(result), _) => result,
        (None, Some(start)) => points::without_start(item, start),
        (None, None) => points::undecided(item, "not run".to_owned()),
    });
    let items = items.collect();
    let dir = request
        .programs
        .as_ref()
        .map(|dir| dir.to_string_lossy().into_owned());
    let words = request.program.as_ref().map(program_words);
    let bin = words.unwrap_or_else(|| dir.into_iter().collect());
    GradeDocument {
        replay: request.replay.clone(),
        confinement: crate::confine::confinement(
            suite
                .items
                .iter()
                .any(|item| matches!(item.kind, ItemKind::Cluster(_))),
        ),
        interrupted,
        start: start.map(Box::new),
        ..GradeDocument::new(&suite.name, &suite.title, &bin, items)
    }
}

/// Exit code of a grading; without any item there is no verdict.
#[must_use]
pub fn exit_of(document: &GradeDocument) -> Exit {
    if document.items.is_empty() {
        Exit::NothingToRun
    } else {
        Exit::from_verdict(document.verdict)
    }
}

/// The most informative run: the failed start, the first run that is not valid, or the last one.
#[must_use]
pub fn telling_run(document: &GradeDocument) -> Option<&VerdictDocument> {
    let runs = || document.items.iter().flat_map(|item| &item.runs);
    let failed = runs().find(|run| run.verdict != Verdict::Valid);
    document
        .start
        .as_deref()
        .or(failed)
        .or_else(|| runs().last())
}

struct Grader<'a> {
    request: &'a GradeRequest,
    watcher: &'a mut dyn GradeWatcher,
    stop: &'a mut Stops,
    interrupted: bool,
    /// The programs that a run has found in an endless loop.
    looping: Vec<Program>,
    /// In the order of the suite.
    results: Vec<Option<ItemResult>>,
}

impl<'a> Grader<'a> {
    fn new(
        request: &'a GradeRequest,
        watcher: &'a mut dyn GradeWatcher,
        stop: &'a mut Stops,
    ) -> Self {
        Self {
            request,
            watcher,
            stop,
            interrupted: false,
            looping: Vec::new(),
            results: request.suite.items.iter().map(|_| None).collect(),
        }
    }

    /// Runs all transcripts, two at a time.
    async fn transcripts(&mut self) {
        let request = self.request;
        let cpu = self.stop.budget.cpu_limit(TRANSCRIPT_S);
        let items = request.suite.items.iter().enumerate();
        let cases: Vec<(usize, &Item, &Case)> = items
            .filter_map(|(i, item)| match &item.kind {
                ItemKind::Transcript(case) if !item.is_part() => Some((i, item, &**case)),
                _ => None,
            })
            .collect();
        for pair in cases.chunks(2) {
            for (_, item, _) in pair {
                self.watcher.begins(item);
            }
            let both = async {
                match pair {
                    [(_, a, case_a), (_, b, case_b)] => {
                        let both = tokio::join!(
                            transcript(request, a, case_a, cpu),
                            transcript(request, b, case_b, cpu)
                        );
                        vec![both.0, both.1]
                    }
                    [(_, a, case_a)] => vec![transcript(request, a, case_a, cpu).await],
                    _ => Vec::new(),
                }
            };
            self.stop.begin(TRANSCRIPT_S);
            let done = tokio::select! {
                done = both => done,
                cause = self.stop.next() => match cause {
                    Cause::Request(_) => {
                        self.interrupted = true;
                        return;
                    }
                    Cause::Limit(limit) | Cause::Machine(limit) => {
                        let limit = display_text(&limit).into_owned();
                        let undecided = |item| points::undecided(item, limit.clone());
                        pair.iter().map(|(_, item, _)| undecided(item)).collect()
                    }
                },
            };
            for ((i, ..), result) in pair.iter().zip(done) {
                self.keep(*i, result);
            }
        }
    }

    /// Runs all other items, one by one.
    async fn others(&mut self) {
        for (i, item) in self.request.suite.items.iter().enumerate() {
            if self.interrupted {
                return;
            }
            let result = match &item.kind {
                _ if item.is_part() => self.part(item).await,
                ItemKind::Transcript(_) | ItemKind::Suite(_) => continue,
                ItemKind::Run(order) => {
                    self.watcher.begins(item);
                    self.runs(item, order).await
                }
                ItemKind::Cluster(cluster) => {
                    self.watcher.begins(item);
                    self.cluster(item, cluster).await
                }
            };
            self.keep(i, result);
        }
    }

    /// Grades an item as a suite of its own.
    async fn part(&mut self, item: &Item) -> ItemResult {
        let Some(mut part) = self.request.parts.get(&item.id).cloned() else {
            return points::undecided(item, "the suite was not loaded".to_owned());
        };
        part.dir = self.request.dir.join(&item.id);
        let document = Box::pin(grade(&part, &mut Nested(self.watcher), self.stop)).await;
        self.interrupted = document.interrupted;
        points::of_part(item, &document)
    }

    /// Runs an item with each of its seeds.
    async fn runs(&mut self, item: &Item, order: &RunItem) -> ItemResult {
        #[expect(clippy::disallowed_methods, reason = "how long it took is shown")]
        let begun = Instant::now();
        let seeds = order.seeds.from(self.request.seed);
        let Some(program) = &self.request.program else {
            return points::undecided(item, "no program given (use --bin)".to_owned());
        };
        let dir = self.request.dir.join(&item.id);
        let mut runs = Vec::new();
        for seed in &seeds {
            let place = match seeds.len() {
                1 => dir.clone(),
                _ => dir.join(seed.to_string()),
            };
            let request = RunRequest {
                program: program.for_item(&item.id, &order.options.workload),
                seed: *seed,
                options: order.options.clone(),
                place: Place::At(place),
                verify: self.request.verify,
                clock: self.request.clock,
            };
            let watcher = &mut *self.watcher;
            self.stop.budget.has_looped = self.looping.contains(&request.program);
            let done = run(&request, &mut |event| watcher.event(event), self.stop).await;
            self.stop.budget.has_looped = false;
            let loops = done.as_ref().is_ok_and(has_endless_loop);
            self.interrupted = done.as_ref().is_ok_and(|document| document.interrupted);
            runs.push(done.map_err(|error| error.to_string()));
            self.looping.extend(loops.then_some(request.program));
            // After an endless loop, further seeds cost seconds and the item has failed anyway.
            if self.interrupted || loops {
                break;
            }
        }
        ItemResult {
            time_s: begun.elapsed().as_secs_f64(),
            ..points::of_runs(item, order.expect, runs)
        }
    }

    /// Runs a cluster of programs.
    async fn cluster(&mut self, item: &Item, cluster: &ClusterItem) -> ItemResult {
        #[expect(clippy::disallowed_methods, reason = "how long it took is shown")]
        let begun = Instant::now();
        let request = self.request;
        let scenario = request.scenarios.get(&item.id);
        let Some(scenario) = scenario else {
            return points::undecided(item, "the scenario was not loaded".to_owned());
        };
        let cluster = ClusterRequest {
            scenario,
            scenario_file: cluster.scenario.clone(),
            dir: request.programs.clone(),
            program: request.program.clone().filter(|_| request.replaces),
            seed: request.seed,
            place: Place::At(request.dir.join(&item.id)),
        };
        let done = run_cluster(&cluster, self.stop).await;
        self.interrupted = done.as_ref().is_ok_and(|document| document.interrupted);
        ItemResult {
            time_s: begun.elapsed().as_secs_f64(),
            ..points::of_cluster(item, done.map_err(|error| error.to_string()))
        }
    }

    fn keep(&mut self, index: usize, result: ItemResult) {
        self.watcher.ends(&result);
        self.results[index] = Some(result);
    }
}

fn has_endless_loop(run: &VerdictDocument) -> bool {
    let mut anomalies = run.checks.iter().flat_map(|check| &check.anomalies);
    anomalies.any(|anomaly| anomaly.kind == Problem::EndlessLoop.def().name)
}

/// Runs a transcript in a directory of its own.
async fn transcript(request: &GradeRequest, item: &Item, case: &Case, cpu: Duration) -> ItemResult {
    let dir = request.dir.join(&item.id);
    let Some(program) = &request.program else {
        return points::undecided(item, "no program given (use --bin)".to_owned());
    };
    let program = program.for_item(&item.id, &request.suite.name);
    let done = run_transcript(case, &program, &dir, cpu).await;
    let done = done.map_err(|error| format!("{}: {error}", dir.display()));
    points::of_transcript(item, done)
}
