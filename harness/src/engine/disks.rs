//! The lifecycle of processes whose disks fail.
//!
//! Such a process may exit. If it has seen a disk error, it is restarted once the disk works again,
//! as an operator would do. Otherwise it has found lasting damage, and stays down.

use checker::history::ErrorCause;
use hardware::{DiskFault, DiskHit};
use workloads::event::{DropReason, NodeEventKind};
use workloads::fault::Fault;
use workloads::scenario::Role;

use super::ids::FaultId;
use super::node_state::NodeState;
use super::{Engine, ExitInfo, Output};

impl Engine<'_> {
    pub(super) fn set_disk_fault(
        &mut self,
        process: usize,
        FaultId(id): FaultId,
        fault: Option<DiskFault>,
    ) {
        self.cx
            .outputs
            .push(Output::SetDiskFault(process, id, fault));
        self.restart_after_disk_error(process);
    }

    pub(super) fn on_disk_hit(&mut self, process: usize, hit: DiskHit) {
        let kind = Fault::from_disk_mode(hit.mode);
        let layout = &self.plan.layout;
        // The processes of a node share its files, and depend on each other.
        for index in layout.processes_on(layout.processes[process].host) {
            let node = &mut self.nodes[index];
            node.has_damaged_disk |= kind.damages_disk() && node.role != Role::Task;
            node.has_seen_disk_error |= kind.causes_disk_errors();
        }

        self.cx
            .record_node_event(process, NodeEventKind::DiskFault(Box::new(hit)));
    }

    pub(super) fn on_damaged_node_exited(&mut self, process: usize, exit: ExitInfo) {
        let node = &mut self.nodes[process];
        node.state = if node.has_seen_disk_error {
            NodeState::Down
        } else {
            NodeState::Dead
        };
        node.paused = false;
        self.cx
            .record_node_event(process, NodeEventKind::Exited(Box::new(exit.summary)));

        self.abandon_work(
            process,
            DropReason::NodeExited,
            &ErrorCause::ExitedWhilePending,
        );
        self.restart_after_disk_error(process);
    }

    fn restart_after_disk_error(&mut self, process: usize) {
        if self.nodes[process].has_seen_disk_error
            && !self.nemesis.has_disk_error(process)
            && !self.nemesis.keeps_down(process)
        {
            self.nodes[process].restart(&mut self.cx);
        }
    }
}
