//! The disks of all nodes, with their active faults and unreported events.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;

use std::path::Path;

use hardware::{DiskFault, DiskHit, DiskMode, FileSystem};

use super::TrackedDisk;
use crate::command::TimeNs;
use crate::model::disk::{FileId, SyncScope};
use crate::model::entropy::Entropy;
use crate::model::footprint::{Footprint, total_bytes};
use crate::tracer::state::{Node, ProcessId};

/// The simulated disks of a world. Nodes with the same working directory share one.
pub(crate) struct Disks {
    /// The disks by working directory. Strings compare much faster than paths.
    by_root: BTreeMap<OsString, TrackedDisk>,
    nodes: Vec<NodeState>,
    seed: u64,
    file_system: FileSystem,
}

/// The state that a node does not share with the other users of its disk.
#[derive(Default)]
struct NodeState {
    /// The active faults by ID.
    faults: BTreeMap<usize, ActiveFault>,
    /// The last fault that has stopped failing syncs, with its ID.
    last_sync_fault: Option<(usize, DiskFault)>,
    /// The effects of faults that have not been reported yet.
    hits: Vec<DiskHit>,
    /// The completion times of the syncs that have not been reported yet.
    started_syncs: Vec<TimeNs>,
    /// The descriptors that were open when a sync of their file failed. The next sync through each
    /// fails too.
    unreported_errors: BTreeMap<Descriptor, DiskHit>,
}

/// An open file of a process.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Descriptor {
    pub(crate) process: ProcessId,
    pub(crate) fd: i32,
    pub(crate) file: FileId,
}

struct ActiveFault {
    fault: DiskFault,
    /// The values of `DiskHit::is_text_log` that have been reported since the node last started.
    reported: BTreeSet<bool>,
}

impl Disks {
    pub(crate) fn new(nodes: usize, seed: u64, file_system: FileSystem) -> Self {
        Self {
            by_root: BTreeMap::new(),
            nodes: (0..nodes).map(|_| NodeState::default()).collect(),
            seed,
            file_system,
        }
    }

    /// Returns the disk of a node that has been started, with all completed changes and syncs
    /// applied.
    pub(crate) fn get(&mut self, nodes: &[Node], node: usize, now_ns: TimeNs) -> &mut TrackedDisk {
        let root = &nodes[node].directory;
        let disk = self.by_root.entry(root.into()).or_insert_with(|| {
            // No process has this stream, because starts are numbered from 1.
            let random = Entropy::new(self.seed, node, 0, u32::MAX);
            TrackedDisk::new(root.clone(), self.file_system, random)
        });
        disk.advance_to(now_ns);
        disk
    }

    /// Notices the changes that cause no stop, before time passes. A later look could not tell
    /// whether they came before a periodic commit or writeback.
    pub(crate) fn write_back(&mut self, now_ns: TimeNs) {
        for disk in self.by_root.values_mut() {
            if disk.model.is_writeback_due(now_ns) {
                disk.record_stores(&SyncScope::Everything);
            } else if !disk.model.is_commit_due(now_ns) {
                continue;
            }
            disk.notice_closed_files();
            disk.advance_to(now_ns);
        }
    }

    pub(crate) fn remove(&mut self, root: &Path) {
        self.by_root.remove(root.as_os_str());
    }

    /// Makes all changes so far durable on every disk, at once.
    pub(crate) fn sync_all(&mut self) {
        for disk in self.by_root.values_mut() {
            disk.sync_now();
        }
    }

    /// Starts a fault that makes calls fail or slows them down.
    pub(crate) fn start_fault(&mut self, node: usize, id: usize, fault: DiskFault) {
        let active = ActiveFault {
            fault,
            reported: BTreeSet::new(),
        };
        self.nodes[node].faults.insert(id, active);
    }

    /// Ends a fault, and returns whether it has made syncs fail.
    pub(crate) fn end_fault(&mut self, node: usize, id: usize) -> bool {
        let state = &mut self.nodes[node];
        match state.faults.remove(&id) {
            Some(ended) if ended.fault.mode == DiskMode::Sync => {
                state.last_sync_fault = Some((id, ended.fault));
                true
            }
            _ => false,
        }
    }

    /// Describes a late effect of the last fault that made syncs fail, if it applied to `path`.
    pub(crate) fn late_hit(&self, node: usize, path: &Path) -> Option<DiskHit> {
        let (id, fault) = self.nodes[node].last_sync_fault.as_ref()?;
        fault.selects(path).then(|| fault.hit(*id, path, false))
    }

    /// Returns the ID and the mode of the oldest active fault on `path` whose mode `matches`.
    pub(crate) fn find_fault(
        &self,
        node: usize,
        path: &Path,
        matches: impl Fn(DiskMode) -> bool,
    ) -> Option<(usize, DiskMode)> {
        self.nodes[node]
            .faults
            .iter()
            .find(|(_, active)| matches(active.fault.mode) && active.fault.selects(path))
            .map(|(id, active)| (*id, active.fault.mode))
    }

    /// Returns whether no file of a node can grow.
    pub(crate) fn is_full(&self, node: usize) -> bool {
        self.find_fault(node, Path::new(""), |mode| mode == DiskMode::Full)
            .is_some()
    }

    /// Records that the active fault `id` has affected a call on `path`.
    pub(crate) fn hit(
        &mut self,
        node: usize,
        id: usize,
        path: &Path,
        is_text_log: bool,
    ) -> DiskHit {
        let active = self.nodes[node]
            .faults
            .get_mut(&id)
            .expect("the fault is active");
        let hit = active.fault.hit(id, path, is_text_log);
        let is_new = active.reported.insert(hit.is_text_log);
        if is_new {
            self.report(node, hit.clone());
        }
        hit
    }

    pub(crate) fn report(&mut self, node: usize, hit: DiskHit) {
        self.nodes[node].hits.push(hit);
    }

    /// Makes the next sync through a descriptor fail.
    pub(crate) fn defer_error(&mut self, node: usize, descriptor: Descriptor, hit: DiskHit) {
        self.nodes[node].unreported_errors.insert(descriptor, hit);
    }

    pub(crate) fn retain_deferred_errors(
        &mut self,
        node: usize,
        keep: impl Fn(&Descriptor) -> bool,
    ) {
        self.nodes[node]
            .unreported_errors
            .retain(|descriptor, _| keep(descriptor));
    }

    pub(crate) fn take_deferred_error(
        &mut self,
        node: usize,
        descriptor: Descriptor,
    ) -> Option<DiskHit> {
        self.nodes[node].unreported_errors.remove(&descriptor)
    }

    /// Lets each fault of a node that has just started be reported once more.
    pub(crate) fn on_node_start(&mut self, node: usize) {
        for active in self.nodes[node].faults.values_mut() {
            active.reported.clear();
        }
        self.nodes[node].unreported_errors.clear();
    }

    /// Removes and returns the effects of faults that have not been reported yet.
    pub(crate) fn drain_hits(&mut self, node: usize) -> impl Iterator<Item = DiskHit> {
        self.nodes[node].hits.drain(..)
    }

    /// Records that a node has started a sync that completes at `end_ns`.
    pub(crate) fn record_sync(&mut self, node: usize, end_ns: TimeNs) {
        self.nodes[node].started_syncs.push(end_ns);
    }

    /// Removes and returns the completion times of the syncs that have not been reported yet.
    pub(crate) fn drain_syncs(&mut self, node: usize) -> impl Iterator<Item = TimeNs> {
        self.nodes[node].started_syncs.drain(..)
    }

    /// Discards the unreported syncs of a node that was killed.
    pub(crate) fn forget_syncs(&mut self, node: usize) {
        self.nodes[node].started_syncs.clear();
    }
}

impl Footprint for Disks {
    fn footprint_bytes(&self) -> usize {
        total_bytes(self.by_root.values())
    }
}
