//! Grades a program against a suite: runs every item and awards points for each result.
//!
//! A startup check (`start`) comes first, and nothing else runs if it fails. Transcripts follow,
//! because they are quick and the most basic, and then `runs`. `points` converts results
//! to points and has no side effects. `control` keeps a broken runtime from becoming a score.
//!
//! If a project has a program for each item, `item_programs` prepares them beforehand, with the
//! help of `finder` and `probe`. `layout` knows which files a submission must have. `deadline`
//! shares the real time among builds and items.
//!
//! - `ahead`: executes the runs of later items on other cores.
//! - `worker`: grades each submission in a confined worker.
//! - `cells`, `resume`, `regrade`: decide which results of an earlier grade are still current.
//! - `single`: keeps the results of one program.
//! - `class`: grades a directory of submissions.
//! - [`mutation`]: mutation testing of suites.

mod ahead;
mod cells;
pub(crate) mod class;
mod control;
mod deadline;
mod finder;
mod item_programs;
pub(crate) mod layout;
pub mod mutation;
mod observer;
mod partial;
mod points;
mod probe;
mod regrade;
mod resume;
mod runs;
pub(crate) mod single;
mod source;
mod start;
#[cfg(test)]
mod tests;
pub(crate) mod worker;

use std::collections::BTreeMap;
use std::path::PathBuf;

use checker::Verdict;
use results::document::{GradeDocument, ItemResult, StopReason, TimeMode, with_bounded_texts};
use results::run_dir::remove_result;
use results::{Exit, VerdictDocument};
use workloads::campaign::Timing;
use workloads::random::Seed;
use workloads::suite::transcript::Case;
use workloads::suite::{Item, ItemKind, Suite};

pub use crate::os::Deadline;
use crate::prepare::{BuildOptions, PrepareError, Runtime, TestControl, prepare_program};
use crate::program::{Program, Settings, program_argv};
use crate::run::RunRequest;
use crate::run::transcript::{Termination, run_transcript};
use crate::supervisor::ClockMode;
use crate::supervisor::cancellation::Cancellation;
pub(crate) use ahead::ItemRuns;
use ahead::RunsAhead;
use deadline::within;
pub(crate) use finder::Finder;
pub use item_programs::ItemProgram;
use observer::NestedObserver;
pub use observer::{GradeObserver, StepOutcome};
pub use partial::{check_start, grade_item};
pub use points::{placeholder_grade, unprepared_grade};
pub(crate) use source::{GradeTarget, SuiteSource};

/// The suite, program and settings for one grading.
#[derive(Debug, Clone)]
pub struct GradeRequest {
    /// The suite to grade against.
    pub suite: Suite,
    /// The program, for items that run one program.
    pub program: Option<Program>,
    /// The programs that replace `program` in individual items, by item id.
    pub item_programs: BTreeMap<String, ItemProgram>,
    /// Whether any candidate for `item_programs` failed to build.
    pub has_unbuilt_candidate: bool,
    /// Whether `program` is run in place of the background processes of each cluster.
    pub replaces_cluster_programs: bool,
    /// The directory that contains the cluster programs, or `None` if `program` is run in place of
    /// all of them.
    pub programs_dir: Option<PathBuf>,
    /// Requests for the items that are nested suites or have their own program, by item id.
    pub sub_suites: BTreeMap<String, Self>,
    /// The seed of the first run of every item that does not list its own.
    pub seed: Seed,
    /// The clock for all items.
    pub clock: ClockMode,
    /// The output directory, which gets a subdirectory for each item.
    pub dir: PathBuf,
    /// The command line that reproduces this grading.
    pub replay: String,
    /// Whether to repeat every run and verify that it is deterministic (virtual time only).
    pub verify: bool,
    /// The options for building the programs that items name.
    pub build: BuildOptions,
    /// The time at which grading must end.
    pub deadline: Option<Deadline>,
    /// The number of runs at a time.
    pub jobs: usize,
}

impl GradeRequest {
    /// Returns this request and those of all nested suites.
    pub(crate) fn with_nested(&self) -> Vec<&Self> {
        let mut requests = vec![self];
        for sub_suite in self.sub_suites.values() {
            requests.extend(sub_suite.with_nested());
        }
        requests
    }

    /// Leaves out all top-level items but those with these IDs.
    fn retain_items(&mut self, ids: &[String]) {
        self.suite.items.retain(|item| ids.contains(&item.id));
        self.sub_suites.retain(|id, _| ids.contains(id));
    }

    /// Returns the programs of an item, or `None` if it needs `program` and there is none.
    fn program_for(&self, item: &Item) -> Option<Program> {
        let template = match self.item_programs.get(&item.id) {
            Some(prepared) => prepared.program.as_ref().ok(),
            None => self.program.as_ref(),
        };
        let program =
            template.map(|template| template.for_item(&item.id, self.suite.workload_name(item)));
        let needs_bin = item
            .network_scenario()
            .is_none_or(|scenario| scenario.needs_bin());
        if needs_bin {
            return program;
        }

        let replacement = match program {
            Some(program) if self.replaces_cluster_programs => program,
            _ => Program::default(),
        };
        Some(replacement.with_cluster_dir(self.programs_dir.clone()))
    }

    /// Returns the command line of the program, or else the directory of the programs.
    fn bin_for_document(&self) -> Vec<String> {
        if let Some(program) = &self.program {
            program_argv(program.as_given())
        } else if let Some(dir) = &self.programs_dir {
            vec![dir.to_string_lossy().into_owned()]
        } else {
            Vec::new()
        }
    }

    /// Returns the result of an item for which [`Self::program_for`] has no program.
    fn result_without_program(&self, item: &Item) -> ItemResult {
        if let Some(prepared) = self.item_programs.get(&item.id)
            && let Err(error) = &prepared.program
        {
            return points::unprepared_result(item, error);
        }
        points::unknown_result(item, "no program given (use --bin)".to_owned())
    }

    /// Returns whether students may not see `item`, or an item of the suite that it nests.
    fn hides_any_of(&self, item: &Item) -> bool {
        item.is_hidden()
            || self.sub_suites.get(&item.id).is_some_and(|nested| {
                nested
                    .suite
                    .items
                    .iter()
                    .any(|item| nested.hides_any_of(item))
            })
    }
}

/// Runs all items of a suite and returns the grade. If a stop is requested, the current run is
/// checked on its partial history, and the remaining items are `unknown`.
pub async fn grade(
    request: &GradeRequest,
    observer: &mut dyn GradeObserver,
    stop: &mut Cancellation,
    settings: &Settings,
) -> GradeDocument {
    let suite = &request.suite;
    let mut grader = Grader::new(request, observer, stop, settings);
    let failed_start = with_bounded_texts(grader.check_start().await);
    if failed_start.is_none() && !grader.interrupted {
        grader.grade_items().await;
        grader.end_runs_ahead().await;
    }

    let mut items = Vec::new();
    for (item, result) in suite.items.iter().zip(std::mem::take(&mut grader.results)) {
        items.push(match (result, &failed_start) {
            (Some(result), _) => result,
            (None, Some(start)) => {
                grader
                    .confirm(item, points::start_failure_result(item, start))
                    .await
            }
            (None, None) => points::unknown_result(item, "not run".to_owned()),
        });
    }

    let has_network = items.iter().any(has_used_real_network);
    let have_all_failed = items.iter().all(|item| item.verdict == Verdict::Invalid);
    let bin = request.bin_for_document();
    GradeDocument {
        replay: request.replay.clone(),
        confinement: crate::program::sandbox_policy::current_sandbox_info(has_network, settings),
        interrupted: grader.interrupted,
        start: if have_all_failed {
            failed_start.map(Box::new)
        } else {
            None
        },
        ..GradeDocument::new(&suite.name, &suite.title, &bin, items)
    }
}

/// Returns whether an item, or one nested in it, ran a cluster in real time.
fn has_used_real_network(item: &ItemResult) -> bool {
    item.leaves()
        .into_iter()
        .flat_map(|leaf| &leaf.runs)
        .any(|run| run.stats.links.is_some() && run.time_mode == TimeMode::Real)
}

/// Returns the exit code for a grade, or `Exit::NothingToRun` if the suite has no items.
#[must_use]
pub fn exit_code(document: &GradeDocument) -> Exit {
    if document.items.is_empty() {
        Exit::NothingToRun
    } else {
        Exit::from_verdict(document.verdict)
    }
}

/// Returns the run to show first: the failed startup check, else the first run that is not valid,
/// else the last run.
#[must_use]
pub fn most_relevant_run(document: &GradeDocument) -> Option<&VerdictDocument> {
    if let Some(start) = &document.start {
        return Some(start);
    }
    let runs = || document.items.iter().flat_map(|item| &item.runs);
    runs()
        .find(|run| run.verdict != Verdict::Valid)
        .or_else(|| runs().last())
}

struct Grader<'a> {
    settings: &'a Settings,
    request: &'a GradeRequest,
    observer: &'a mut dyn GradeObserver,
    stop: &'a mut Cancellation,
    interrupted: bool,
    /// Whether the program of all items has passed the startup check.
    has_started: bool,
    /// The result of each control so far.
    controls: Vec<(Runtime, Result<(), PrepareError>)>,
    test_control: TestControl,
    /// The programs that hit an infinite loop in an earlier run.
    looping_programs: Vec<Program>,
    /// The runs so far, which a later item may reuse.
    finished_runs: Vec<(RunRequest, VerdictDocument)>,
    ahead: Option<RunsAhead>,
    /// The time of the current item's runs in other workers, minus the time spent waiting for them.
    time_ahead_s: f64,
    /// The timing of the program, once it has been measured.
    timing: Option<Timing>,
    /// The end of the time for the current item.
    turn: Option<Deadline>,
    /// The result of each finished item, in suite order.
    results: Vec<Option<ItemResult>>,
}

impl<'a> Grader<'a> {
    fn new(
        request: &'a GradeRequest,
        observer: &'a mut dyn GradeObserver,
        stop: &'a mut Cancellation,
        settings: &'a Settings,
    ) -> Self {
        Self {
            settings,
            request,
            observer,
            stop,
            interrupted: false,
            has_started: false,
            controls: Vec::new(),
            test_control: TestControl::default(),
            looping_programs: Vec::new(),
            finished_runs: Vec::new(),
            ahead: None,
            time_ahead_s: 0.0,
            timing: None,
            turn: None,
            results: request.suite.items.iter().map(|_| None).collect(),
        }
    }

    /// Grades an item with `run`, unless an earlier attempt has settled it.
    async fn grade_step(
        &mut self,
        item: &Item,
        run: impl AsyncFnOnce(&mut Self) -> ItemResult,
    ) -> ItemResult {
        let dir = self.request.dir.join(&item.id);
        if let Some(outcome) = self.observer.on_step_start(&dir) {
            return outcome.into_result(item);
        }

        self.observer.on_item_start(item);
        let turn = self.turn;
        let work = async {
            let result = run(self).await;
            self.confirm(item, result).await
        };
        let result = match within(turn, Box::pin(work)).await {
            Ok(result) => with_bounded_texts(result),
            Err(error) => {
                // The files of a run that was dropped are incomplete.
                let _ = remove_result(&dir);
                points::unprepared_result(item, &error)
            }
        };
        self.observer.on_step_finish(Some(&result));
        result
    }

    /// Runs a transcript in the item's own directory and scores it.
    async fn grade_transcript(&mut self, item: &Item, case: &Case) -> ItemResult {
        let request = self.request;
        let dir = request.dir.join(&item.id);
        let Some(program) = request.program_for(item) else {
            return request.result_without_program(item);
        };

        self.pause_runs_ahead().await;
        self.stop.limits.has_looped = self.looping_programs.contains(&program);
        let result = run_transcript(
            case,
            &program,
            &dir,
            request.clock,
            self.stop,
            self.settings,
        )
        .await;
        self.stop.limits.has_looped = false;
        if result
            .as_ref()
            .is_ok_and(|run| run.termination == Termination::EndlessLoop)
        {
            self.looping_programs.push(program);
        }

        if let Ok(run) = &result {
            self.interrupted = run
                .stop_reason
                .as_ref()
                .is_some_and(StopReason::is_interrupt);
        }
        points::score_transcript(
            item,
            result.map_err(|error| format!("{}: {error}", dir.display())),
        )
    }

    /// Runs all items, one at a time. The hidden ones come last, so that a program has nothing of
    /// them to show in a visible one. Otherwise transcripts come first, because they are quick.
    async fn grade_items(&mut self) {
        let request = self.request;
        let mut items = Vec::from_iter(request.suite.items.iter().enumerate());
        items.sort_by_key(|(_, item)| {
            let is_transcript =
                matches!(item.kind, ItemKind::Transcript(_)) && !item.is_sub_suite();
            (request.hides_any_of(item), !is_transcript)
        });

        for (later_items, (index, item)) in (0..items.len()).rev().zip(items) {
            if self.interrupted {
                return;
            }
            self.turn = request.deadline.map(|end| end.turn(later_items));
            let result = match &item.kind {
                _ if item.is_sub_suite() => self.grade_sub_suite(item).await,
                ItemKind::Suite(_) => continue,
                ItemKind::Transcript(case) => {
                    let step = async |grader: &mut Self| grader.grade_transcript(item, case).await;
                    let result = self.grade_step(item, step).await;
                    if self.interrupted {
                        return;
                    }
                    result
                }
                ItemKind::Run(run_item) => {
                    let step = async |grader: &mut Self| grader.grade_runs(item, run_item).await;
                    self.grade_step(item, step).await
                }
            };
            self.record_result(index, result);
        }
    }

    /// Grades an item that is a nested suite or has its own program.
    async fn grade_sub_suite(&mut self, item: &Item) -> ItemResult {
        let Some(mut request) = self.request.sub_suites.get(&item.id).cloned() else {
            return points::unknown_result(item, "the suite was not loaded".to_owned());
        };
        request.dir = self.request.dir.join(&item.id);
        request.deadline = self.turn;
        request.jobs = self.request.jobs;
        self.pause_runs_ahead().await;

        if item.program.is_some()
            && let Some(given) = request.program
        {
            let build = prepare_program(given, &item.id, &self.request.build, self.settings);
            match within(self.turn, Box::pin(build)).await.flatten() {
                Ok(program) => request.program = Some(program),
                Err(error) => {
                    let document = unprepared_grade(&request.suite, &error);
                    return points::score_sub_suite(item, &document);
                }
            }
        }

        let mut observer = NestedObserver(self.observer);
        let document = Box::pin(grade(&request, &mut observer, self.stop, self.settings)).await;
        self.interrupted = document.interrupted;
        ItemResult {
            rules: request.suite.notes.unwrap_or_default(),
            ..points::score_sub_suite(item, &document)
        }
    }

    fn record_result(&mut self, index: usize, mut result: ItemResult) {
        let item = &self.request.suite.items[index];

        if let Some(prepared) = self.request.item_programs.get(&item.id) {
            result.program.clone_from(&prepared.name);
        }
        self.observer.on_item_finish(&result);
        self.results[index] = Some(result);
    }
}
