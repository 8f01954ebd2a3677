//! Excuses the nodes that go out of service after a disk fault.
//!
//! A node that detects the damage may exit or refuse requests. That is never an anomaly, but wrong
//! or missing data in the responses that it does give is.

use std::collections::{BTreeMap, BTreeSet};

use checker::Verdict;
use checker::formatting::{format_list, format_seconds, format_truncated_list};
use checker::report::{CheckCategory, CheckResult, Step};

use crate::event::{Event, NodeEventKind};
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
        let hosts = layout
            .processes
            .iter()
            .map(|it| layout.ids[it.host].clone());
        Self {
            nodes: layout.ids.iter().cloned().zip(hosts).collect(),
            hits: Vec::new(),
            damaged: BTreeSet::new(),
            out_of_service: BTreeSet::new(),
        }
    }

    pub(super) fn on_event(&mut self, event: &Event) {
        let (process, is_serving) = match event {
            Event::Node(it) => match &it.kind {
                NodeEventKind::DiskFault(hit) if Fault::from_disk_mode(hit.mode).damages_disk() => {
                    self.hits.push(format!(
                        "{} {hit} ({})",
                        it.node,
                        format_seconds(it.time_ns)
                    ));
                    return self.damaged.extend(self.nodes.get(&*it.node).cloned());
                }
                NodeEventKind::Exited(_) => (&*it.node, false),
                NodeEventKind::Ready => (&*it.node, true),
                _ => return,
            },
            Event::Complete(op) if op.invocation.is_final => (
                &*op.invocation.node,
                super::adapter::has_server_response(op),
            ),
            _ => return,
        };
        match self
            .nodes
            .get(process)
            .filter(|it| self.damaged.contains(*it))
        {
            Some(node) if is_serving => drop(self.out_of_service.remove(node)),
            node => self.out_of_service.extend(node.cloned()),
        }
    }

    /// Adds the damage to each anomaly, and withdraws those that blame a node for not serving.
    pub(super) fn apply(&self, checks: &mut [CheckResult]) {
        let hits = format_truncated_list(self.hits.iter().cloned(), MAX_LISTED_HITS);
        for check in checks.iter_mut().filter(|_| !self.hits.is_empty()) {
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
        let is_excused = |process: &String| {
            self.nodes
                .get(process)
                .is_some_and(|it| self.out_of_service.contains(it))
        };
        let other = check
            .anomalies
            .iter()
            .find(|it| !it.nodes.iter().any(is_excused));
        let result = match other {
            _ if check.verdict == Verdict::Unknown => return check.summary.extend([" ", &summary]),
            _ if check.name != "progress" => return,
            // The other nodes may depend on the damaged ones.
            Some(it) => CheckResult::untested(
                &check.name,
                format!(
                    "Not tested: {summary} That may explain the following. {}",
                    it.summary
                ),
            ),
            None => CheckResult::valid(&check.name, summary),
        };
        *check = result.with_category(CheckCategory::Progress);
    }
}
