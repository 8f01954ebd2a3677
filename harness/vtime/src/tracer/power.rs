//! The commands that make a node's machine fail. They require `Settings::disks`.

use std::collections::BTreeSet;

use hardware::{DiskFault, LostChange};

use super::World;
use super::disk::entries;
use crate::model::files::NODE_SHM_DIR;

impl World {
    /// Returns whether a node has been started on a simulated disk.
    pub(super) fn has_disk(&self, node: usize) -> bool {
        self.settings.disks.is_some() && self.nodes[node].start_count > 0
    }

    /// Makes all changes so far durable on every disk, at once.
    pub fn sync_disks(&mut self) {
        self.disks.sync_all();
    }

    /// Undoes a seeded part of the unsynced changes in a node's working directory, and returns that
    /// part. The rest becomes durable, so a second call changes nothing.
    ///
    /// Kill all nodes that lose power first. The changes of running nodes that share the directory
    /// are kept. A failure to undo a change is recorded in the diagnostics.
    pub fn lose_power(&mut self, node: usize) -> Vec<LostChange> {
        self.network.forget_ports(node);
        if !self.has_disk(node) {
            return Vec::new();
        }

        let machine = self
            .network
            .host(node)
            .map_or(vec![node], |host| host.nodes.clone());
        for other in machine {
            let state = &mut self.nodes[other];
            state.power_lost_ns = Some(self.now_ns);
            state.tmp_dirs.clear();
            if let Some(dir) = state.used_tmp_dir {
                let note = format!("wrote to {dir}, which a power loss empties");
                self.diagnostics.record_note(Some(other), note);
            }
        }

        if self.running_users_of_disk(node).is_empty() {
            // `/dev/shm` is in memory. The directory is missing unless the node has used it.
            let state = &self.nodes[node];
            let parent = state.shm_parent.as_ref().unwrap_or(&state.directory);
            let _missing = entries::open_root(parent)
                .and_then(|root| entries::remove(&root, NODE_SHM_DIR.as_ref()));
        } else {
            let note = "lost power, but kept the changes of other processes in its directory";
            self.diagnostics.record_note(Some(node), note);
        }
        self.roll_back_disk(node)
    }

    /// Writes the changes of a killed node to its disk, and empties the page cache. Returns the
    /// changes that this loses, which are those of failed syncs.
    pub fn remount(&mut self, node: usize) -> Vec<LostChange> {
        if !self.has_disk(node) {
            return Vec::new();
        }
        self.disk(node).sync_now();
        self.roll_back_disk(node)
    }

    /// Forgets the unsynced changes and the `/tmp` of a killed node, so that the caller can replace
    /// its files. This also works without simulated disks.
    pub fn forget_disk(&mut self, node: usize) {
        self.nodes[node].tmp_dirs.clear();
        self.disks.remove(&self.nodes[node].directory);
    }

    fn running_users_of_disk(&self, node: usize) -> BTreeSet<usize> {
        let directory = &self.nodes[node].directory;
        (0..self.nodes.len())
            .filter(|&other| {
                self.nodes[other].main.is_some() && self.nodes[other].directory == *directory
            })
            .collect()
    }

    fn roll_back_disk(&mut self, node: usize) -> Vec<LostChange> {
        let running = self.running_users_of_disk(node);
        let recovery = self.disk(node).lose_power(&running);
        for blind_spot in recovery.blind_spots {
            self.diagnostics
                .record_blind_spot(node, blind_spot.to_string());
        }
        if let Some(error) = recovery.error {
            let reason = format!("the power loss could not undo all of its changes: {error}");
            self.diagnostics.record_nondeterminism(Some(node), reason);
            self.diagnostics
                .record_blind_spot(node, "a power loss failed to undo some changes");
            self.failures.check_resources::<()>(Err(error));
        }
        recovery.lost
    }

    /// Starts the fault `id` on a node's disk, or ends it if `fault` is `None`. A corruption
    /// happens at once, and the node must not be running.
    pub fn set_disk_fault(&mut self, node: usize, id: usize, fault: Option<DiskFault>) {
        let has_filled_holes = self.has_disk(node) && self.disk(node).take_filled_holes(node);
        if has_filled_holes && self.disks.is_full(node) {
            let reason = "a full disk does not send SIGBUS for a store to a hole in a mapped file";
            self.diagnostics.record_blind_spot(node, reason);
        }

        match fault {
            None => {
                let has_failed_syncs = self.disks.end_fault(node, id);
                if has_failed_syncs && self.has_disk(node) {
                    self.disk(node).model.on_device_repaired();
                }
            }
            Some(fault) if fault.mode.is_corruption() => {
                let disk = self.disks.get(&self.nodes, node, self.now_ns);
                let result = disk.corrupt(node, id, &fault, self.files.opened_files());
                if let Some(hit) = self.failures.check_resources(result) {
                    self.disks.report(node, hit);
                    self.nodes.may_have_events.insert(node);
                }
            }
            Some(fault) => {
                if self.has_disk(node) {
                    self.disk(node).model.fill();
                }
                self.disks.start_fault(node, id, fault);
            }
        }
    }
}
