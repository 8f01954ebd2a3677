//! The startup check, which runs before all items. A program that cannot start or does not respond
//! to `init` would fail every item for the same reason.

use checker::Verdict;
use results::VerdictDocument;
use results::run_dir::{START_DIR, remove_tree};
use serde_json::Value;
use workloads::event::{NodeEvent, NodeEventKind, Problem};
use workloads::suite::{Item, ItemKind};
use workloads::{Event, RunOptions, resolve_workload};

use super::Grader;
use crate::program::Program;
use crate::run::{RunLocation, RunRequest, run};

impl Grader<'_> {
    /// Starts one node and sends it `init`. Returns the run if its failure would fail every item.
    pub(super) async fn check_start(&mut self) -> Option<VerdictDocument> {
        let items = &self.request.suite.items;
        let uses_other_programs =
            |item: &Item| item.is_sub_suite() || item.network_scenario().is_some();
        let program = self.request.program.as_ref();
        let has_no_placeholders = |program: &&Program| program.for_item("", "") == **program;
        let program = program.filter(|candidate| {
            has_no_placeholders(candidate)
                && self.request.item_programs.is_empty()
                && !items.iter().any(uses_other_programs)
        })?;
        let dir = self.request.dir.join(START_DIR);
        if self.observer.on_step_start(&dir).is_some() {
            return None;
        }
        // A workload may add fields to `init` that the program requires.
        let first_run_options = items.iter().find_map(|item| match &item.kind {
            ItemKind::Run(run) => Some(&run.options),
            _ => None,
        });
        let workload = first_run_options.and_then(|options| resolve_workload(options).ok());
        let custom_init = workload
            .filter(|it| it.has_custom_init())
            .map(|it| &it.options);
        let request = RunRequest {
            program: program.clone(),
            seed: self.request.seed,
            options: RunOptions {
                workload: custom_init.map_or("echo", |own| &own.workload).to_owned(),
                workload_text: custom_init.and_then(|own| own.workload_text.clone()),
                node_count: 1,
                rate: 0.0,
                time_limit: 0.001,
                recovery: 0.0,
                ..RunOptions::default()
            },
            location: RunLocation::Exact(dir.clone()),
            verify: false,
            clock: self.request.clock,
        };
        let (mut is_ready, mut was_spawned) = (false, true);
        let mut on_event = |event: &Event| {
            let Event::Node(NodeEvent { kind, .. }) = event else {
                return;
            };
            is_ready |= matches!(kind, NodeEventKind::Ready);
            if let NodeEventKind::Problem(event) = kind {
                was_spawned &= event.problem != Problem::StartFailed;
            }
        };
        let result = run(&request, &mut on_event, self.stop).await;
        self.observer.on_step_finish(None);
        // Ignore an error here. The items hit the same error and report it.
        let document = result.ok()?;
        self.interrupted = document.interrupted;
        let all_send_init = items.iter().all(sends_init);
        let passed = is_ready || was_spawned && !all_send_init;
        if passed || document.verdict != Verdict::Invalid {
            // The items' own runs are more informative. A failed removal is harmless.
            let _ = remove_tree(&dir);
            return None;
        }
        Some(document)
    }
}

/// Returns whether an item starts by sending `init`, as every run does.
fn sends_init(item: &Item) -> bool {
    let is_init = |line: &String| {
        let message = serde_json::from_str::<Value>(line);
        message.is_ok_and(|message| message.get("body").unwrap_or(&message)["type"] == "init")
    };
    match &item.kind {
        ItemKind::Transcript(case) => case.input.first().is_some_and(is_init),
        ItemKind::Run(_) => true,
        ItemKind::Suite(_) => false,
    }
}
