//! The lifecycle of processes whose disks fail.
//!
//! Such a process may exit for as long as the timeline of faults excuses it. After a disk error, it
//! is restarted once the disk works again, as an operator would do. Otherwise it has found lasting
//! damage, and stays down.

use checker::history::ErrorCause;
use hardware::{DiskFault, DiskHit};
use workloads::event::{DropReason, NodeEventKind};

use super::ids::FaultId;
use super::node_state::NodeState;
use super::servers::RESTART_DELAY_NS;
use super::{Engine, ExitInfo, Output, Timer};

impl Engine<'_> {
    pub(super) fn set_disk_fault(
        &mut self,
        process: usize,
        FaultId(id): FaultId,
        fault: Option<DiskFault>,
    ) {
        let has_ended = fault.is_none();
        self.cx
            .outputs
            .push(Output::SetDiskFault(process, id, fault));
        if has_ended && !self.nemesis.has_disk_error(process) && !self.nemesis.keeps_down(process) {
            self.nodes[process].restart(&mut self.cx);
        }
    }

    pub(super) fn on_disk_hit(&mut self, process: usize, hit: DiskHit) {
        self.cx
            .record_node_event(process, NodeEventKind::DiskFault(Box::new(hit)));
    }

    pub(super) fn on_damaged_node_exited(&mut self, process: usize, exit: ExitInfo) {
        let node = &mut self.nodes[process];
        let is_temporary = self
            .cx
            .disk_damage()
            .has_recent_error(&node.id, self.cx.now_ns);
        node.state = if is_temporary {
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

        if is_temporary && !self.nemesis.has_disk_error(process) {
            self.cx
                .schedule_in(RESTART_DELAY_NS, Timer::Restart(process));
        }
    }
}
