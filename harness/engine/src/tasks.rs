//! Runs the tasks of each phase in file order. The copies of a task run at once.

use workloads::event::{BuildFailure, NodeEventKind, Problem, Symptom, TaskOutcome};
use workloads::scenario::{Role, TaskPhase};

use super::node_state::{Node, NodeState};
use super::phases::Phase;
use super::{Engine, ExitInfo, NS_PER_MS, Output, TimeNs, Timer};

/// The delay after the first failure of a setup task. It doubles with each attempt.
const INITIAL_SETUP_BACKOFF_NS: TimeNs = 250 * NS_PER_MS;

impl Engine<'_> {
    fn tasks(&self, phase: TaskPhase) -> impl Iterator<Item = &Node> {
        self.nodes
            .iter()
            .filter(move |node| self.plan.layout.processes[node.index].runs_in(phase))
    }

    /// Starts the next task of a phase, unless one is running. Returns whether all have ended.
    pub(super) fn advance_tasks(&mut self, phase: TaskPhase) -> bool {
        let layout = &self.plan.layout;
        let first_unfinished = self
            .tasks(phase)
            .filter(|task| {
                let awaits_retry = phase == TaskPhase::Setup && task.state == NodeState::Down;
                task.state == NodeState::Queued || awaits_retry || !task.has_stopped()
            })
            .map(|task| task.index)
            .min_by_key(|&index| &layout.processes[index].table);
        let Some(next) = first_unfinished else {
            self.apply_faults(self.nemesis.on_task_change(None));
            return true;
        };
        if self.nodes[next].state == NodeState::Queued {
            self.apply_faults(self.nemesis.on_task_change(Some(next)));
            for copy in layout.copies_of(next) {
                self.nodes[copy].start(&mut self.cx);
            }
        }
        false
    }

    /// Runs the setup tasks early if a process waits for one, and all other servers are ready.
    pub(super) fn advance_early_setup(&mut self) {
        let is_needed = (0..self.nodes.len()).any(|index| {
            self.nodes[index].state == NodeState::Queued && self.waits_for_predecessor(index)
        });
        let is_starting = |node: &Node| {
            node.role == Role::Server && (node.is_booting() || node.state == NodeState::Down)
        };
        if is_needed && !self.nodes.iter().any(is_starting) {
            self.advance_tasks(TaskPhase::Setup);
        }
    }

    /// Starts a task of the phase `fault`, unless it is still running.
    pub(super) fn run_fault_task(&mut self, task: usize) {
        if !self.is_task_running(task) {
            self.nodes[task].state = NodeState::Queued;
            self.nodes[task].start(&mut self.cx);
        }
    }

    pub(super) fn is_task_running(&self, task: usize) -> bool {
        self.nodes[task].state != NodeState::Queued && !self.nodes[task].has_stopped()
    }

    pub(super) fn have_final_tasks_succeeded(&self) -> bool {
        self.tasks(TaskPhase::Final)
            .all(|task| task.has_exited_with(0))
    }

    /// Records the half-open connections of the servers if a task has failed, since it may have
    /// waited for one of them.
    pub(super) fn record_stranded_servers(&mut self) {
        let has_failed = |node: &Node| {
            let is_fault = self.plan.layout.processes[node.index].runs_in(TaskPhase::Fault);
            node.role == Role::Task && !is_fault && !node.has_exited_with(0)
        };
        if !self.nodes.iter().any(has_failed) {
            return;
        }
        for server in self
            .nodes
            .iter()
            .filter(|node| node.role == Role::Server && node.is_running())
        {
            self.connections.record_silence(&mut self.cx, server.index);
        }
    }

    /// Queues all final tasks again, because they must succeed in the same pass.
    pub(super) fn repeat_final_tasks(&mut self) {
        for node in &mut self.nodes {
            if self.plan.layout.processes[node.index].runs_in(TaskPhase::Final) {
                if node.outcome == Some(TaskOutcome::TimedOut) {
                    self.cx.outputs.push(Output::Kill(node.index));
                }
                node.state = NodeState::Queued;
            }
        }
    }

    /// Returns the delay before the next attempt of a setup task, if it gets one. A server may open
    /// its port first, and refuse requests for the rest of `init_timeout`.
    fn setup_backoff_ns(&mut self, task: usize) -> Option<TimeNs> {
        let node = &mut self.nodes[task];
        let since_ns = *node.failing_since_ns.get_or_insert(self.cx.now_ns);
        let elapsed_ns = self.cx.now_ns - since_ns;
        let remaining_ns = (self.plan.options.init_timeout * NS_PER_MS).saturating_sub(elapsed_ns);
        (node.has_used_sockets && remaining_ns > 0)
            .then_some(remaining_ns.min(elapsed_ns + INITIAL_SETUP_BACKOFF_NS))
    }

    pub(super) fn on_task_exited(&mut self, task: usize, exit: ExitInfo) {
        let status = exit.summary.status;
        self.cx
            .record_node_event(task, NodeEventKind::Exited(Box::new(exit.summary)));
        if status.is_failure() && self.plan.layout.processes[task].runs_in(TaskPhase::Setup) {
            if let Some(backoff_ns) = self.setup_backoff_ns(task) {
                self.nodes[task].state = NodeState::Down;
                self.cx.schedule_in(backoff_ns, Timer::Restart(task));
                return;
            }
            let symptom = Symptom::SetupTaskFailed {
                failure: BuildFailure::Exited(status),
                output: exit.output,
            };
            self.report_process_problem(task, Problem::BuildFailed, symptom);
        }
        if self.cx.phase == Phase::Boot {
            self.start_queued_nodes();
        }
    }
}
