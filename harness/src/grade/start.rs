//! Starts the program once before all items: one that does not run, or does not answer `init`,
//! would fail every item for the same reason.

use checker::Verdict;
use results::VerdictDocument;
use results::run_dir::remove_tree;
use serde_json::Value;
use workloads::event::{NodeEvent, NodeEventKind, ProblemEvent};
use workloads::problem::Problem;
use workloads::suite::{Item, ItemKind};
use workloads::{Event, RunOptions, Workload, workload_of};

use super::Grader;
use crate::run::{Place, RunRequest, run};
use crate::supervisor::Program;

/// Name of the directory of this run.
const START: &str = "start";

impl Grader<'_> {
    /// Starts one node and sends it `init`. Returns the run if the program cannot take part.
    pub(super) async fn start(&mut self) -> Option<VerdictDocument> {
        let items = &self.request.suite.items;
        let has_others = |item: &Item| item.is_part() || matches!(item.kind, ItemKind::Cluster(_));
        let program = self.request.program.as_ref();
        let is_one = |program: &&Program| program.for_item("", "") == **program;
        let program = program.filter(|one| is_one(one) && !items.iter().any(has_others))?;
        let dir = self.request.dir.join(START);
        // The `init` of a workload may have fields that the program cannot do without.
        let of_run = items.iter().find_map(|item| match &item.kind {
            ItemKind::Run(run) => Some(&run.options),
            _ => None,
        });
        let own = of_run.filter(|options| workload_of(options).is_ok_and(Workload::has_own_init));
        let request = RunRequest {
            program: program.clone(),
            seed: self.request.seed,
            options: RunOptions {
                workload: own.map_or("echo", |own| &own.workload).to_owned(),
                workload_text: own.and_then(|own| own.workload_text.clone()),
                node_count: 1,
                rate: 0.0,
                time_limit: 0.001,
                recovery: 0.0,
                ..RunOptions::default()
            },
            place: Place::At(dir.clone()),
            verify: false,
            clock: self.request.clock,
        };
        let (mut is_ready, mut is_there) = (false, true);
        let mut watcher = |event: &Event| {
            let Event::Node(NodeEvent { kind, .. }) = event else {
                return;
            };
            is_ready |= matches!(kind, NodeEventKind::Ready);
            if let NodeEventKind::Problem(ProblemEvent { problem, .. }) = kind {
                is_there &= *problem != Problem::StartFailed;
            }
        };
        // An error that keeps this run from starting also occurs in the items, which report it.
        let document = run(&request, &mut watcher, self.stop).await.ok()?;
        self.interrupted = document.interrupted;
        let all_send_init = items.iter().all(sends_init);
        let can_take_part = is_ready || is_there && !all_send_init;
        if can_take_part || document.verdict != Verdict::Invalid {
            // The items show all of it better; if it cannot be removed, that is harmless.
            let _ = remove_tree(&dir);
            return None;
        }
        Some(document)
    }
}

/// Whether an item begins with `init`, as every run does.
fn sends_init(item: &Item) -> bool {
    let is_init = |line: &String| {
        let message = serde_json::from_str::<Value>(line);
        message.is_ok_and(|message| message.get("body").unwrap_or(&message)["type"] == "init")
    };
    match &item.kind {
        ItemKind::Transcript(case) => case.input.first().is_some_and(is_init),
        ItemKind::Run(_) => true,
        ItemKind::Cluster(_) | ItemKind::Suite(_) => false,
    }
}
