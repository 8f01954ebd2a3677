//! The nodes whose disks have failed, and their outages.
//!
//! A node that detects a disk fault may exit or refuse requests. It must begin to do so while the
//! fault is active, or within [`GRACE_NS`] afterwards. A corrupted file stays corrupted, so its
//! node gets that time again at each start. The outage lasts until the node serves again.
//! A node that is restarted after the last error must come back.

use std::collections::{BTreeMap, BTreeSet};

use checker::history::Operation;
use hardware::DiskHit;

use super::{GRACE_NS, has_server_response};
use crate::event::{Event, FaultEvent, NodeEvent, NodeEventKind};
use crate::fault::Fault;

/// A process, and the node whose disk it uses.
pub(crate) struct DiskUser {
    pub(crate) process: String,
    pub(crate) node: String,
    pub(crate) is_task: bool,
}

/// The damage to the disks of a run. The processes of a node share its disk, and depend on each
/// other. A task must succeed regardless, so it never counts as damaged.
#[derive(Debug, Default)]
pub struct DiskDamage {
    /// The node of each process.
    nodes: BTreeMap<String, String>,
    tasks: BTreeSet<String>,
    damaged: BTreeMap<String, DamagedNode>,
    /// The IDs of the active faults.
    active_faults: BTreeSet<usize>,
    /// The time at which an outage last ended.
    recovered_ns: Option<u64>,
}

#[derive(Debug, Default)]
struct DamagedNode {
    /// The IDs of the active faults that have made one of its writes or syncs fail.
    active_errors: BTreeSet<usize>,
    /// The time until which earlier such errors excuse it.
    errors_expire_ns: u64,
    /// The time until which a corrupted file excuses it, if it has one.
    corruption_expires_ns: Option<u64>,
    /// The processes that have exited, and have not become ready again.
    stopped: BTreeSet<String>,
    /// The functions whose latest request has failed. A read-only node refuses only some.
    refused: BTreeSet<String>,
}

impl DamagedNode {
    fn has_recent_error(&self, time_ns: u64) -> bool {
        !self.active_errors.is_empty() || time_ns < self.errors_expire_ns
    }

    fn may_stop(&self, time_ns: u64) -> bool {
        let is_newly_corrupted = self
            .corruption_expires_ns
            .is_some_and(|expires_ns| time_ns < expires_ns);
        is_newly_corrupted || self.has_recent_error(time_ns)
    }

    fn is_out_of_service(&self) -> bool {
        !self.stopped.is_empty() || !self.refused.is_empty()
    }
}

impl DiskDamage {
    pub(super) fn new(users: Vec<DiskUser>) -> Self {
        let mut damage = Self::default();
        for user in users {
            if user.is_task {
                damage.tasks.insert(user.process.clone());
            }
            damage.nodes.insert(user.process, user.node);
        }
        damage
    }

    pub(super) fn on_event(&mut self, event: &Event) {
        let had_outage = self.has_outage();
        match event {
            Event::Fault(fault) => self.on_fault(fault),
            Event::Node(event) => self.on_node_event(event),
            Event::Complete(op) if !self.damaged.is_empty() => self.on_complete(op),
            _ => {}
        }

        if had_outage && !self.has_outage() {
            self.recovered_ns = Some(event.time_ns());
        }
    }

    /// Returns whether a fault has damaged any disk.
    #[must_use]
    pub fn has_damage(&self) -> bool {
        !self.damaged.is_empty()
    }

    fn on_fault(&mut self, fault: &FaultEvent) {
        if fault.is_start {
            self.active_faults.insert(fault.id);
            return;
        }

        self.active_faults.remove(&fault.id);
        for node in self.damaged.values_mut() {
            let was_hit = node.active_errors.remove(&fault.id);
            if was_hit {
                node.errors_expire_ns = fault.time_ns + GRACE_NS;
            }
        }
    }

    fn on_node_event(&mut self, event: &NodeEvent) {
        let process = &*event.node;
        if let NodeEventKind::DiskFault(hit) = &event.kind {
            self.on_hit(process, hit, event.time_ns);
        }

        let Some(node) = self.get_mut(process) else {
            return;
        };
        match event.kind {
            NodeEventKind::Starting(_) if node.corruption_expires_ns.is_some() => {
                node.corruption_expires_ns = Some(event.time_ns + GRACE_NS);
            }
            NodeEventKind::Exited(_) if node.may_stop(event.time_ns) => {
                node.stopped.insert(process.to_owned());
            }
            // The disk works, so nothing excuses this start.
            NodeEventKind::RecoveryCheck => {
                node.errors_expire_ns = 0;
                node.stopped.remove(process);
                node.refused.clear();
                self.recovered_ns = Some(event.time_ns);
            }
            NodeEventKind::Ready => {
                node.stopped.remove(process);
                node.refused.clear();
            }
            _ => {}
        }
    }

    fn on_hit(&mut self, process: &str, hit: &DiskHit, time_ns: u64) {
        let Some(name) = self.nodes.get(process) else {
            return;
        };
        if !Fault::from_disk_mode(hit.mode).damages_disk() {
            return;
        }

        let node = self.damaged.entry(name.clone()).or_default();
        if hit.mode.is_corruption() {
            node.corruption_expires_ns = Some(time_ns + GRACE_NS);
        } else if self.active_faults.contains(&hit.fault) {
            node.active_errors.insert(hit.fault);
        } else {
            node.errors_expire_ns = time_ns + GRACE_NS;
        }
    }

    fn on_complete(&mut self, op: &Operation) {
        let request = &op.invocation;
        let Some(node) = self.get_mut(&request.node) else {
            return;
        };
        if has_server_response(op) {
            node.refused.remove(&request.f);
        } else if node.may_stop(request.time_ns) {
            node.refused.insert(request.f.clone());
        }
    }

    fn get(&self, process: &str) -> Option<&DamagedNode> {
        if self.tasks.contains(process) {
            return None;
        }
        self.damaged.get(self.nodes.get(process)?)
    }

    fn get_mut(&mut self, process: &str) -> Option<&mut DamagedNode> {
        if self.tasks.contains(process) {
            return None;
        }
        self.damaged.get_mut(self.nodes.get(process)?)
    }

    /// Returns whether a disk fault allows `process` to exit at `time_ns`.
    #[must_use]
    pub fn may_stop(&self, process: &str, time_ns: u64) -> bool {
        self.get(process).is_some_and(|node| node.may_stop(time_ns))
    }

    /// Returns whether a failed write or sync allows `process` to exit at `time_ns`.
    #[must_use]
    pub fn has_recent_error(&self, process: &str, time_ns: u64) -> bool {
        self.get(process)
            .is_some_and(|node| node.has_recent_error(time_ns))
    }

    /// Returns whether a file on the node of `process` has been corrupted.
    #[must_use]
    pub fn is_corrupted(&self, process: &str) -> bool {
        self.get(process)
            .is_some_and(|node| node.corruption_expires_ns.is_some())
    }

    /// Returns whether the node of `process` stopped serving when it was allowed to, and has not
    /// recovered.
    #[must_use]
    pub fn is_out_of_service(&self, process: &str) -> bool {
        self.get(process)
            .is_some_and(DamagedNode::is_out_of_service)
    }

    /// Iterates over the nodes that are out of service.
    pub(crate) fn out_of_service(&self) -> impl Iterator<Item = &String> {
        self.damaged
            .iter()
            .filter(|(_, node)| node.is_out_of_service())
            .map(|(name, _)| name)
    }

    fn has_outage(&self) -> bool {
        self.out_of_service().next().is_some()
    }

    /// Returns the latest time at which a node was out of service.
    pub(super) fn last_outage_ns(&self, now_ns: u64) -> Option<u64> {
        if self.has_outage() {
            Some(now_ns)
        } else {
            self.recovered_ns
        }
    }
}
