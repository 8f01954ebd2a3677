//! The startup check, which runs before all items. A program that cannot start or does not respond
//! to `init` would fail every item for the same reason.

use checker::Verdict;
use results::VerdictDocument;
use results::run_dir::{START_DIR, remove_result};
use serde_json::Value;
use workloads::event::{NodeEvent, NodeEventKind, Problem};
use workloads::suite::{Item, ItemKind};
use workloads::{Event, RunOptions, resolve_workload};

use super::{GradeRequest, Grader, within};
use crate::program::Program;
use crate::run::{RunLocation, RunRequest, run};

impl Grader<'_> {
    /// Starts one node and sends it `init`. Returns the run if its failure would fail every item.
    pub(super) async fn check_start(&mut self) -> Option<VerdictDocument> {
        let items = &self.request.suite.items;
        let program = common_program(self.request)?;
        let options = startup_options(self.request)?;
        let dir = self.request.dir.join(START_DIR);
        if self.observer.on_step_start(&dir).is_some() {
            return None;
        }

        let request = RunRequest {
            program: program.clone(),
            seed: self.request.seed,
            options,
            location: RunLocation::Exact(dir.clone()),
            verify: false,
            scenario_file: None,
            harmless_refusals: Vec::new(),
            clock: self.request.clock,
        };

        let mut is_ready = false;
        let mut was_spawned = true;
        let mut on_event = |event: &Event| {
            let Event::Node(NodeEvent { kind, .. }) = event else {
                return;
            };
            match kind {
                NodeEventKind::Ready => is_ready = true,
                NodeEventKind::Problem(details) if details.problem == Problem::StartFailed => {
                    was_spawned = false;
                }
                _ => {}
            }
        };
        let turn = self.request.deadline.map(|end| end.turn(items.len()));
        let work = run(&request, &mut on_event, self.stop, self.settings);
        let result = within(turn, Box::pin(work)).await;
        self.observer.on_step_finish(None);

        // Ignore an error here. The items hit the same error and report it.
        let document = result.ok()?.ok()?;
        self.interrupted = document.is_interrupted();
        self.has_started = is_ready;
        let all_send_init = items.iter().all(sends_init);
        let passed = is_ready || (was_spawned && !all_send_init);
        if passed || document.verdict != Verdict::Invalid {
            // The items' own runs are more informative. A failed removal is harmless.
            let _ = remove_result(&dir);
            return None;
        }
        Some(document)
    }
}

/// Returns the program of `request` if all items run exactly that program.
fn common_program(request: &GradeRequest) -> Option<&Program> {
    let program = request.program.as_ref()?;
    let has_placeholders = program.for_item("", "") != *program;
    let uses_other_programs =
        |item: &Item| item.is_sub_suite() || item.network_scenario().is_some();
    if has_placeholders
        || !request.item_programs.is_empty()
        || request.suite.items.iter().any(uses_other_programs)
    {
        return None;
    }
    Some(program)
}

/// Returns the options of a run that only initializes one node. Returns `None` if that would show
/// the `init` message of a hidden item.
fn startup_options(request: &GradeRequest) -> Option<RunOptions> {
    let mut options = RunOptions {
        workload: "echo".to_owned(),
        workload_text: None,
        node_count: 1,
        rate: 0.0,
        time_limit: 0.001,
        recovery: 0.0,
        ..RunOptions::default()
    };

    // A workload may add fields to `init` that the program requires.
    let first_run = request
        .suite
        .items
        .iter()
        .find_map(|item| match &item.kind {
            ItemKind::Run(run) => Some((item, run)),
            _ => None,
        });
    if let Some((item, run)) = first_run
        && let Ok(workload) = resolve_workload(&run.options)
        && workload.has_custom_init()
    {
        if request.hides_any_of(item) {
            return None;
        }
        options.workload = workload.options.workload.clone();
        options.workload_text = workload.options.workload_text.clone();
    }
    Some(options)
}

/// Returns whether an item starts by sending `init`, as every run does.
fn sends_init(item: &Item) -> bool {
    match &item.kind {
        ItemKind::Transcript(case) => case.input.first().is_some_and(|line| is_init(line)),
        ItemKind::Run(_) => true,
        ItemKind::Suite(_) => false,
    }
}

/// Returns whether a line is an `init` message, with or without an envelope.
fn is_init(line: &str) -> bool {
    let Ok(message) = serde_json::from_slice::<Value>(line.as_bytes()) else {
        return false;
    };
    let body = message.get("body").unwrap_or(&message);
    body["type"] == "init"
}
