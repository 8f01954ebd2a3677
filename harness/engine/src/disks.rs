//! The lifecycle of processes whose disks fail.
//!
//! Such a process may exit for as long as the timeline of faults excuses it. After a disk error, it
//! is restarted once the disk works again, as an operator would do. Otherwise it has found lasting
//! damage, and stays down.
//!
//! Memory and the page cache can hide what an error has done to the files. Each affected host is
//! therefore restarted before the final reads.

use checker::history::ErrorCause;
use hardware::{DiskFault, DiskHit};
use workloads::event::{DropReason, NodeEventKind};
use workloads::fault::Fault;
use workloads::scenario::Role;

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
        if Fault::from_disk_mode(hit.mode).causes_disk_errors() && !hit.is_text_log {
            let host = self.plan.layout.processes[process].host;
            self.nodes[host].needs_recovery_check = true;
        }
        self.cx
            .record_node_event(process, NodeEventKind::DiskFault(Box::new(hit)));
    }

    /// Restarts the next host whose data a disk error has hit. Returns `false` if there is none.
    pub(super) fn start_recovery_check(&mut self) -> bool {
        for host in self.plan.layout.hosts() {
            let needs_check = std::mem::take(&mut self.nodes[host].needs_recovery_check);
            if !needs_check {
                continue;
            }
            let processes = Vec::from_iter(
                self.plan
                    .layout
                    .processes_on(host)
                    .filter(|&process| self.can_check_recovery(process)),
            );
            let Some(&first) = processes.first() else {
                continue;
            };

            for &process in &processes {
                self.cx
                    .record_node_event(process, NodeEventKind::RecoveryCheck);
                self.kill_node(process);
            }
            self.cx.outputs.push(Output::Remount(first));
            for process in processes {
                self.nodes[process].restart(&mut self.cx);
            }
            return true;
        }
        false
    }

    /// Returns whether a process should be running, and no fault stands in its way.
    fn can_check_recovery(&self, process: usize) -> bool {
        let node = &self.nodes[process];
        matches!(node.role, Role::Node | Role::Server)
            && !node.is_dead()
            && !self.nemesis.has_disk_error(process)
            && !self.nemesis.keeps_down(process)
            && !self.plan.is_left_broken(process)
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
