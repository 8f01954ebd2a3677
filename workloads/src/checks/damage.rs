//! Excuses the nodes that go out of service after a disk fault.
//!
//! A node that detects the damage may exit or refuse requests. That is never an anomaly, but wrong
//! or missing data in the responses that it does give is.

use std::collections::{BTreeMap, BTreeSet};

use checker::Verdict;
use checker::formatting::{format_list, format_seconds, format_truncated_list};
use checker::report::{CheckCategory, CheckResult, Step};

use super::adapter::has_server_response;
use crate::event::{Event, NodeEvent, NodeEventKind};
use crate::fault::Fault;
use crate::workload::scenario::Layout;

/// Maximum number of effects of disk faults that an anomaly lists.
const MAX_LISTED_HITS: usize = 3;

/// The damage to the disks of a run.
pub(super) struct DiskDamage {
    /// The node of each process.
    nodes: BTreeMap<String, String>,
    /// The descriptions of the effects, in order.
    hits: Vec<String>,
    damaged: BTreeSet<String>,
    /// The damaged nodes that have exited, or whose last request has failed.
    out_of_service: BTreeSet<String>,
}

impl DiskDamage {
    pub(super) fn new(layout: &Layout) -> Self {
        let mut nodes = BTreeMap::new();
        for (id, process) in layout.ids.iter().zip(&layout.processes) {
            nodes.insert(id.clone(), layout.ids[process.host].clone());
        }

        Self {
            nodes,
            hits: Vec::new(),
            damaged: BTreeSet::new(),
            out_of_service: BTreeSet::new(),
        }
    }

    pub(super) fn on_event(&mut self, event: &Event) {
        match event {
            Event::Node(event) => self.on_node_event(event),
            Event::Complete(op) if op.invocation.is_final => {
                self.set_serving(&op.invocation.node, has_server_response(op));
            }
            _ => {}
        }
    }

    /// Records damage to a disk, and the exit or the start of a process.
    fn on_node_event(&mut self, event: &NodeEvent) {
        let process = &*event.node;
        match &event.kind {
            NodeEventKind::DiskFault(hit) if Fault::from_disk_mode(hit.mode).damages_disk() => {
                let time = format_seconds(event.time_ns);
                self.hits.push(format!("{process} {hit} ({time})"));
                if let Some(node) = self.nodes.get(process) {
                    self.damaged.insert(node.clone());
                }
            }
            NodeEventKind::Exited(_) => self.set_serving(process, false),
            NodeEventKind::Ready => self.set_serving(process, true),
            _ => {}
        }
    }

    /// Records whether the node of `process` is in service, if its disk is damaged.
    fn set_serving(&mut self, process: &str, is_serving: bool) {
        if let Some(node) = self.nodes.get(process)
            && self.damaged.contains(node)
        {
            if is_serving {
                self.out_of_service.remove(node);
            } else {
                self.out_of_service.insert(node.clone());
            }
        }
    }

    /// Returns whether the node of `process` is damaged and has stopped serving.
    fn is_out_of_service(&self, process: &str) -> bool {
        self.nodes
            .get(process)
            .is_some_and(|node| self.out_of_service.contains(node))
    }

    /// Adds the damage to each anomaly, and withdraws those that blame a node for not serving.
    pub(super) fn apply(&self, checks: &mut [CheckResult]) {
        if self.hits.is_empty() {
            return;
        }

        let hits = format_truncated_list(self.hits.iter().cloned(), MAX_LISTED_HITS);
        for check in checks {
            if !self.out_of_service.is_empty() {
                self.excuse(check);
            }
            for anomaly in &mut check.anomalies {
                anomaly.steps.push(Step {
                    text: format!("Disk faults in this run: {hits}."),
                    edge: None,
                });
            }
        }
    }

    fn excuse(&self, check: &mut CheckResult) {
        let nodes = format_list(&Vec::from_iter(self.out_of_service.iter().cloned()));
        let summary = format!("{nodes} stopped serving after a disk fault, which is allowed.");
        if check.verdict == Verdict::Unknown {
            check.summary += &format!(" {summary}");
            return;
        }
        if check.name != "progress" {
            return;
        }

        let is_excused = |process: &String| self.is_out_of_service(process);
        let other_anomaly = check
            .anomalies
            .iter()
            .find(|anomaly| !anomaly.nodes.iter().any(is_excused));
        let result = match other_anomaly {
            // The other nodes may depend on the damaged ones.
            Some(anomaly) => {
                let reason = format!(
                    "Not tested: {summary} That may explain the following. {}",
                    anomaly.summary
                );
                CheckResult::untested(&check.name, reason)
            }
            None => return check.excuse(summary),
        };
        *check = result.with_category(CheckCategory::Progress);
    }
}
