//! Finds a task of a submission that has failed by itself.

use std::collections::BTreeSet;

use checker::report::{Anomaly, AnomalyKind};

use crate::event::{Event, NodeEventKind};
use crate::workload::scenario::{Layout, TaskPhase};

/// The tasks of the main phase that have not done their work.
pub(super) struct UnfinishedTasks {
    /// The tasks that no fault has hit.
    undisturbed: BTreeSet<String>,
    unfinished: BTreeSet<String>,
}

impl UnfinishedTasks {
    pub(super) fn new(layout: &Layout) -> Self {
        let processes = layout.ids.iter().zip(&layout.processes);
        let tasks = processes.filter(|(_, process)| process.runs_in(TaskPhase::Test));
        Self {
            undisturbed: tasks.map(|(id, _)| id.clone()).collect(),
            unfinished: BTreeSet::new(),
        }
    }

    pub(super) fn on_event(&mut self, event: &Event) {
        match event {
            Event::Fault(fault) if fault.spec.kind.targets_nodes() => {
                self.undisturbed
                    .retain(|task| !fault.spec.nodes.contains(task));
            }
            Event::Node(event) if self.undisturbed.contains(&*event.node) => match &event.kind {
                NodeEventKind::Starting(_) => {
                    self.unfinished.insert(event.node.to_string());
                }
                NodeEventKind::Exited(exit) if !exit.status.is_failure() => {
                    self.unfinished.remove(&*event.node);
                }
                _ => {}
            },
            _ => {}
        }
    }

    /// Returns the anomaly of a task that has failed although the fault that could excuse that has
    /// never started.
    pub(super) fn find_early_failure(&self) -> Option<Anomaly> {
        let task = self.unfinished.intersection(&self.undisturbed).next()?;
        let summary = format!(
            "{task} failed before the fault of this test could start. Until then, it must succeed. \
             Its output is in nodes/{task}.stdout.log and .stderr.log."
        );
        Some(Anomaly {
            nodes: vec![task.clone()],
            ..Anomaly::new(AnomalyKind::WrongExit, summary)
        })
    }
}
