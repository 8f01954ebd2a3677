//! Splits a suite into single items, and records the correct program's baseline behavior in each.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use protocol::Service;
use results::document::{ItemCoverage, ItemResult};
use results::run_dir::NODES_DIR;
use workloads::event::NodeEventKind;
use workloads::random::Seed;
use workloads::suite::{Item, ItemKind, Seeds};
use workloads::{Event, VariantTable, VariantTables, Workload, resolve_workload};

use crate::grade::{GradeObserver, GradeRequest, grade_item};
use crate::program::{Program, Settings};
use crate::supervisor::cancellation::Cancellation;

/// A single suite item that variants are tested against. Nested suites are flattened into their
/// items.
#[derive(Debug, Clone)]
pub struct MutationTarget {
    /// The item's id, prefixed with the ids of the enclosing items: `OUTER/INNER`.
    pub id: String,
    /// The request that grades only this item. Its `dir` is relative to the suite's results
    /// directory.
    pub request: GradeRequest,
    /// The item's workload. An item that is not a run uses the workload of the first run in its
    /// suite.
    pub workload: Option<Arc<Workload>>,
    /// The `[variant.NAME]` tables that apply: outer suites first, the workload last.
    tables: Vec<(String, VariantTable)>,
}

impl MutationTarget {
    /// Splits a grading request into one target per item, in suite order.
    #[must_use]
    pub fn split_request(request: &GradeRequest) -> Vec<Self> {
        let items = &request.suite.items;
        let mut targets = Vec::new();
        for item in items {
            let mut tables = applicable_tables(&request.suite.variants, item);
            if let Some(sub_suite) = request.sub_suites.get(&item.id) {
                for inner in Self::split_request(sub_suite) {
                    targets.push(inner.nested_in(item, &tables));
                }
                continue;
            }

            let workload = item_workload(item).or_else(|| items.iter().find_map(item_workload));
            if let Some(workload) = &workload {
                tables.extend(applicable_tables(&workload.variants, item));
            }

            let mut item_request = request.clone();
            item_request.suite.items = vec![item.clone()];
            item_request.sub_suites = BTreeMap::new();
            item_request.dir = PathBuf::new();
            targets.push(Self {
                id: item.id.clone(),
                request: item_request,
                workload,
                tables,
            });
        }
        targets
    }

    /// Converts a target of the sub-suite `outer` to a target of the enclosing suite.
    fn nested_in(mut self, outer: &Item, outer_tables: &[(String, VariantTable)]) -> Self {
        if matches!(outer.kind, ItemKind::Suite(_)) {
            self.id = format!("{}/{}", outer.id, self.id);
        }
        self.request.dir = Path::new(&outer.id).join(&self.request.dir);
        self.tables = [outer_tables, &self.tables].concat();
        self
    }

    /// Grades the correct program on this item and writes the results under `dir`. Returns `None`
    /// if interrupted.
    pub async fn run_baseline(
        self,
        dir: &Path,
        seeds: &[Seed],
        watcher: &mut dyn GradeObserver,
        stop: &mut Cancellation,
        settings: &Settings,
    ) -> Option<Baseline> {
        let mut observer = BaselineObserver {
            watcher,
            has_peer_messages: false,
            has_restart: false,
        };
        let results = self
            .grade(&self.request, dir, seeds, &mut observer, stop, settings)
            .await?;
        // Unlike `max_by_key`, this takes the first of the worst results.
        let result = results
            .into_iter()
            .min_by_key(|result| Reverse(result.verdict))?;

        let writes_files = result.runs.iter().any(|run| {
            let nodes = Path::new(&run.run_dir).join(NODES_DIR);
            run.nodes
                .iter()
                .any(|node| contains_file(&nodes.join(&node.id)))
        });

        // Transcripts have no events, so their nodes are assumed to communicate.
        let may_communicate = result.runs.is_empty() && self.node_count() > 1;
        Some(Baseline {
            has_peer_messages: observer.has_peer_messages || may_communicate,
            has_restart: observer.has_restart,
            writes_files,
            target: self,
            result,
        })
    }

    /// Returns a request that grades `program` on this item, or `None` if the item is a cluster
    /// test.
    #[must_use]
    pub fn request_with_program(&self, program: Program) -> Option<GradeRequest> {
        (self.node_count() > 0).then(|| GradeRequest {
            program: Some(program),
            ..self.request.clone()
        })
    }

    /// Returns the bugs that the item's workload lists.
    pub(super) fn bugs(&self) -> &[workloads::Bug] {
        match &self.workload {
            Some(workload) => &workload.bugs,
            None => &[],
        }
    }

    /// Returns the suite item.
    pub(super) fn item(&self) -> &Item {
        &self.request.suite.items[0]
    }

    /// Returns the number of nodes that communicate over stdin and stdout, which is 0 for a cluster
    /// test.
    pub(super) fn node_count(&self) -> usize {
        match &self.item().kind {
            ItemKind::Run(_) if self.item().network_scenario().is_some() => 0,
            ItemKind::Run(run) => run.options.node_count,
            ItemKind::Transcript(case) => case.nodes.len().max(1),
            ItemKind::Suite(_) => 0,
        }
    }

    /// Grades `request` with each seed, or only with the first if the item ignores the seed. The
    /// results go to `dir`, or for a further seed to `dir/seed-N`. Returns `None` if
    /// interrupted.
    pub(super) async fn grade(
        &self,
        request: &GradeRequest,
        dir: &Path,
        seeds: &[Seed],
        observer: &mut dyn GradeObserver,
        stop: &mut Cancellation,
        settings: &Settings,
    ) -> Option<Vec<ItemResult>> {
        let uses_seed = match &self.item().kind {
            ItemKind::Run(run) => matches!(run.seeds, Seeds::Count(_)),
            _ => false,
        };
        let seed_count = if uses_seed { seeds.len() } else { 1 };

        let mut results = Vec::new();
        for &seed in seeds.iter().take(seed_count) {
            let mut seed_dir = dir.to_owned();
            if seed != seeds[0] {
                seed_dir.push(format!("seed-{}", results::seed::display(&seed)));
            }
            let request = GradeRequest {
                dir: seed_dir.join(&self.request.dir),
                seed,
                ..request.clone()
            };
            results.push(grade_item(&request, observer, stop, settings).await?);
        }
        Some(results)
    }

    /// Returns the declared reason why the variant `name` may have the opposite of its usual result
    /// in this item, if the suite or workload gives one.
    pub(super) fn exception(&self, name: &str) -> Option<&str> {
        self.variant_tables(name).find_map(VariantTable::exception)
    }

    /// Returns the delay that the suite or workload configures for the variant `name`, if any.
    pub(super) fn delay_ms(&self, name: &str) -> Option<u64> {
        self.variant_tables(name).find_map(|table| table.delay_ms)
    }

    fn variant_tables(&self, name: &str) -> impl Iterator<Item = &VariantTable> {
        self.tables
            .iter()
            .filter(move |(variant, _)| variant == name)
            .map(|(_, table)| table)
    }
}

fn applicable_tables(tables: &VariantTables, item: &Item) -> Vec<(String, VariantTable)> {
    tables
        .iter()
        .filter(|(_, table)| table.applies_to(&item.id))
        .map(|(name, table)| (name.clone(), table.clone()))
        .collect()
}

fn item_workload(item: &Item) -> Option<Arc<Workload>> {
    match &item.kind {
        ItemKind::Run(run) => resolve_workload(&run.options).ok().cloned(),
        _ => None,
    }
}

/// Returns true if there is a regular file below `dir`. Does not follow symbolic links.
fn contains_file(dir: &Path) -> bool {
    let Ok(entries) = dir.read_dir() else {
        return false;
    };
    entries.flatten().any(|entry| match entry.file_type() {
        Ok(kind) if kind.is_dir() => contains_file(&entry.path()),
        Ok(kind) => kind.is_file(),
        Err(_) => false,
    })
}

/// The worst result and the observed behavior of the correct program in one item.
#[derive(Debug)]
pub struct Baseline {
    pub(super) target: MutationTarget,
    pub(super) result: ItemResult,
    pub(super) has_peer_messages: bool,
    pub(super) has_restart: bool,
    pub(super) writes_files: bool,
}

impl Baseline {
    /// Converts the baseline to the item's row in the results document.
    #[must_use]
    pub fn to_row(&self) -> ItemCoverage {
        let blind_spots = match &self.target.item().kind {
            ItemKind::Transcript(case) => case.blind_spots(),
            _ => None,
        };
        ItemCoverage::new(&self.target.id, &self.result, blind_spots)
    }
}

/// Forwards grading events to `watcher`, and records whether peer messages or restarts occurred.
struct BaselineObserver<'a> {
    watcher: &'a mut dyn GradeObserver,
    has_peer_messages: bool,
    has_restart: bool,
}

impl GradeObserver for BaselineObserver<'_> {
    fn on_item_start(&mut self, item: &Item) {
        self.watcher.on_item_start(item);
    }

    fn on_event(&mut self, event: &Event) {
        match event {
            Event::Message(message) if message.is_internal => {
                let service =
                    Service::from_address(&message.src).or(Service::from_address(&message.dest));
                self.has_peer_messages |= service.is_none();
            }
            Event::Node(node) => {
                self.has_restart |= matches!(node.kind, NodeEventKind::Starting(2..));
            }
            _ => {}
        }
        self.watcher.on_event(event);
    }

    fn on_item_finish(&mut self, result: &ItemResult) {
        self.watcher.on_item_finish(result);
    }
}
