//! The single items of a suite, and the observed behavior of the correct program in each.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use protocol::Service;
use results::document::{CheckedItem, ItemResult};
use results::run_dir::NODES;
use workloads::event::NodeEventKind;
use workloads::suite::{Item, ItemKind};
use workloads::variant::{VariantTable, VariantTables};
use workloads::{Event, Workload, workload_of};

use crate::grade::{GradeRequest, GradeWatcher, grade_item};
use crate::stop::Stops;
use crate::supervisor::Program;

/// One item that is not a nested suite.
#[derive(Debug, Clone)]
pub struct Target {
    /// The item's id, after those of the enclosing items: `OUTER/INNER`.
    pub id: String,
    /// The grading of this item alone. Its `dir` is relative to that of the whole suite.
    pub request: GradeRequest,
    /// The workload of a run. Other items have that of their suite's first run.
    pub workload: Option<&'static Workload>,
    /// The `[variant.NAME]` tables that apply: outer suites first, the workload last.
    tables: Vec<(String, VariantTable)>,
}

impl Target {
    /// Splits a grading into its items, in the order of the suite.
    #[must_use]
    pub fn split(request: &GradeRequest) -> Vec<Self> {
        let items = &request.suite.items;
        let mut targets = Vec::new();
        for item in items {
            let mut tables = tables_for(&request.suite.variants, item);
            if let Some(part) = request.parts.get(&item.id) {
                targets.extend(Self::split(part).into_iter().map(|inner| Self {
                    id: match item.kind {
                        ItemKind::Suite(_) => format!("{}/{}", item.id, inner.id),
                        _ => inner.id,
                    },
                    request: GradeRequest {
                        dir: Path::new(&item.id).join(&inner.request.dir),
                        ..inner.request
                    },
                    tables: [tables.clone(), inner.tables].concat(),
                    workload: inner.workload,
                }));
                continue;
            }
            let workload = [item].into_iter().chain(items).find_map(workload_of_item);
            tables.extend(workload.iter().flat_map(|w| tables_for(&w.variants, item)));
            let mut request = request.clone();
            request.suite.items = vec![item.clone()];
            (request.parts, request.dir) = (BTreeMap::new(), PathBuf::new());
            targets.push(Self {
                id: item.id.clone(),
                request,
                workload,
                tables,
            });
        }
        targets
    }

    /// Grades the correct program, with the results in `dir`. Returns `None` if interrupted.
    pub async fn observe(
        self,
        dir: &Path,
        watcher: &mut dyn GradeWatcher,
        stop: &mut Stops,
    ) -> Option<Baseline> {
        let mut observer = Observer {
            watcher,
            has_peer_messages: false,
            has_restart: false,
        };
        let result = grade_item(&self.below(dir, &self.request), &mut observer, stop).await?;
        let writes_files = result.runs.iter().any(|run| {
            let nodes = Path::new(&run.run_dir).join(NODES);
            run.nodes.iter().any(|node| has_file(&nodes.join(&node.id)))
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

    /// Returns the item's grading with another program on stdin and stdout, unless it is a cluster.
    #[must_use]
    pub fn with_program(&self, program: Program) -> Option<GradeRequest> {
        (self.node_count() > 0).then(|| GradeRequest {
            program: Some(program),
            ..self.request.clone()
        })
    }

    pub(super) fn item(&self) -> &Item {
        &self.request.suite.items[0]
    }

    /// Returns the number of processes that run the program on stdin and stdout.
    pub(super) fn node_count(&self) -> usize {
        match &self.item().kind {
            ItemKind::Run(run) => run.options.node_count,
            ItemKind::Transcript(case) => case.nodes.len().max(1),
            ItemKind::Cluster(_) | ItemKind::Suite(_) => 0,
        }
    }

    /// Returns `request` with this item's directory below `dir`.
    pub(super) fn below(&self, dir: &Path, request: &GradeRequest) -> GradeRequest {
        GradeRequest {
            dir: dir.join(&self.request.dir),
            ..request.clone()
        }
    }

    pub(super) fn exception(&self, name: &str) -> Option<&str> {
        self.tables_of(name).find_map(VariantTable::exception)
    }

    pub(super) fn delay_ms(&self, name: &str) -> Option<u64> {
        self.tables_of(name).find_map(|table| table.delay_ms)
    }

    fn tables_of(&self, name: &str) -> impl Iterator<Item = &VariantTable> {
        let named = self.tables.iter().filter(move |(other, _)| other == name);
        named.map(|(_, table)| table)
    }
}

fn tables_for(tables: &VariantTables, item: &Item) -> Vec<(String, VariantTable)> {
    let all = tables.clone().into_iter();
    all.filter(|(_, table)| table.applies_to(&item.id))
        .collect()
}

fn workload_of_item(item: &Item) -> Option<&'static Workload> {
    match &item.kind {
        ItemKind::Run(run) => workload_of(&run.options).ok(),
        _ => None,
    }
}

/// Returns true if there is a regular file below `dir`. Does not follow symbolic links.
fn has_file(dir: &Path) -> bool {
    let mut entries = dir.read_dir().into_iter().flatten().flatten();
    entries.any(|entry| {
        let kind = entry.file_type();
        kind.is_ok_and(|kind| kind.is_file() || kind.is_dir() && has_file(&entry.path()))
    })
}

/// The result and the observed behavior of the correct program in one item.
#[derive(Debug)]
pub struct Baseline {
    pub(super) target: Target,
    pub(super) result: ItemResult,
    pub(super) has_peer_messages: bool,
    pub(super) has_restart: bool,
    pub(super) writes_files: bool,
}

impl Baseline {
    /// Returns the item's row of the document.
    #[must_use]
    pub fn to_row(&self) -> CheckedItem {
        let blind_spots = match &self.target.item().kind {
            ItemKind::Transcript(case) => case.blind_spots(),
            _ => None,
        };
        CheckedItem::new(&self.target.id, &self.result, blind_spots)
    }
}

struct Observer<'a> {
    watcher: &'a mut dyn GradeWatcher,
    has_peer_messages: bool,
    has_restart: bool,
}

impl GradeWatcher for Observer<'_> {
    fn begins(&mut self, item: &Item) {
        self.watcher.begins(item);
    }

    fn event(&mut self, event: &Event) {
        match event {
            Event::Message(message) if message.between_nodes => {
                let service = Service::at(&message.src).or(Service::at(&message.dest));
                self.has_peer_messages |= service.is_none();
            }
            Event::Node(node) => {
                self.has_restart |= matches!(node.kind, NodeEventKind::Starting(2..));
            }
            _ => {}
        }
        self.watcher.event(event);
    }

    fn ends(&mut self, result: &ItemResult) {
        self.watcher.ends(result);
    }
}
