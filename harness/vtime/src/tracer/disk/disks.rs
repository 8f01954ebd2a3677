//! The disks of all nodes, with their active faults and unreported events.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::io;
use std::path::{Path, PathBuf};

use hardware::{DiskFault, DiskHit, DiskMode};

use super::{TrackedDisk, WHOLE_FILE};
use crate::command::TimeNs;
use crate::model::disk::SyncScope;
use crate::model::entropy::Entropy;
use crate::model::footprint::{Footprint, total_bytes};
use crate::tracer::state::Node;

/// The simulated disks of a world. Nodes with the same working directory share one.
pub(crate) struct Disks {
    /// The disks by working directory. Strings compare much faster than paths.
    by_root: BTreeMap<OsString, TrackedDisk>,
    nodes: Vec<NodeState>,
    seed: u64,
}

/// The state that a node does not share with the other users of its disk.
#[derive(Default)]
struct NodeState {
    /// The active faults by ID.
    faults: BTreeMap<usize, ActiveFault>,
    /// The effects of faults that have not been reported yet.
    hits: Vec<DiskHit>,
    /// The completion times of the syncs that have not been reported yet.
    started_syncs: Vec<TimeNs>,
}

struct ActiveFault {
    fault: DiskFault,
    /// Whether the fault has taken effect since the node last started.
    has_hit: bool,
}

impl Disks {
    pub(crate) fn new(nodes: usize, seed: u64) -> Self {
        Self {
            by_root: BTreeMap::new(),
            nodes: (0..nodes).map(|_| NodeState::default()).collect(),
            seed,
        }
    }

    /// Returns the disk of a node that has been started, with all completed changes and syncs
    /// applied.
    pub(crate) fn get(&mut self, nodes: &[Node], node: usize, now_ns: TimeNs) -> &mut TrackedDisk {
        let root = &nodes[node].directory;
        let disk = self.by_root.entry(root.into()).or_insert_with(|| {
            // No process has this stream, because starts are numbered from 1.
            let random = Entropy::new(self.seed, node, 0, u32::MAX);
            TrackedDisk::new(root.clone(), random)
        });
        disk.advance_to(now_ns);
        disk
    }

    /// Starts the background writeback on time. A later look at a mapped file could not tell which
    /// stores came before it.
    pub(crate) fn write_back(&mut self, now_ns: TimeNs) {
        for disk in self.by_root.values_mut() {
            if disk.model.is_writeback_due(now_ns) {
                disk.record_stores(SyncScope::AllFiles, WHOLE_FILE);
                disk.advance_to(now_ns);
            }
        }
    }

    /// Makes all changes so far durable on every disk, at once.
    pub(crate) fn sync_all(&mut self, now_ns: TimeNs) {
        for disk in self.by_root.values_mut() {
            disk.confirm_entry_change();
            disk.record_stores(SyncScope::AllFiles, WHOLE_FILE);
            disk.model.has_overflowed = false;
            disk.model.begin_sync(SyncScope::AllFiles, now_ns);
        }
    }

    /// Starts a fault that makes calls fail or slows them down.
    pub(crate) fn start_fault(&mut self, node: usize, id: usize, fault: DiskFault) {
        let active = ActiveFault {
            fault,
            has_hit: false,
        };
        self.nodes[node].faults.insert(id, active);
    }

    pub(crate) fn end_fault(&mut self, node: usize, id: usize) {
        self.nodes[node].faults.remove(&id);
    }

    /// Damages a file that `node` has written, and records that the fault `id` took effect.
    pub(crate) fn corrupt(
        &mut self,
        nodes: &[Node],
        node: usize,
        now_ns: TimeNs,
        id: usize,
        fault: &DiskFault,
    ) -> io::Result<()> {
        let (path, offset) = self.get(nodes, node, now_ns).corrupt(node, fault)?;
        self.nodes[node].hits.push(DiskHit {
            fault: id,
            mode: fault.mode,
            path: path.to_string_lossy().into_owned(),
            offset,
        });
        Ok(())
    }

    /// Finds an active fault on the file `path` for which `effect` has a result, and records that
    /// it took effect.
    pub(crate) fn hit_fault<T>(
        &mut self,
        node: usize,
        path: &Path,
        effect: impl Fn(DiskMode) -> Option<T>,
    ) -> Option<T> {
        let state = &mut self.nodes[node];
        for (&id, active) in &mut state.faults {
            let result = effect(active.fault.mode);
            if result.is_none() || !active.fault.selects(path) {
                continue;
            }

            if !active.has_hit {
                active.has_hit = true;
                state.hits.push(DiskHit {
                    fault: id,
                    mode: active.fault.mode,
                    path: stable_path(path).to_string_lossy().into_owned(),
                    offset: 0,
                });
            }
            return result;
        }
        None
    }

    /// Lets each fault of a node that has just started be reported once more.
    pub(crate) fn on_node_start(&mut self, node: usize) {
        for active in self.nodes[node].faults.values_mut() {
            active.has_hit = false;
        }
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

/// Hides the name of a deleted file. That of an `O_TMPFILE` is its inode number, which varies
/// between runs.
fn stable_path(path: &Path) -> PathBuf {
    if path.to_string_lossy().ends_with(" (deleted)") {
        path.with_file_name("(deleted)")
    } else {
        path.to_owned()
    }
}

impl Footprint for Disks {
    fn footprint_bytes(&self) -> usize {
        total_bytes(self.by_root.values())
    }
}
