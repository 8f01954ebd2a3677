//! The phases of a run and the transitions between them.
//!
//! Boot (start and `init`) → setup → main → recovery (faults healed, pending operations completed)
//! → final reads → shutdown → the checks of a scenario → probation (after a recent crash) → done.
//!
//! The phases from main to the final reads form a round, and a plan may have several.

use checker::history::EndReason;
use tracing::debug;
use workloads::scenario::TaskPhase;

use super::closing_round::ClosingRound;
use super::final_reads::FinalPass;
use super::servers::RESTART_DELAY_NS;
use super::{Engine, NS_PER_MS, Output, TimeNs, Timer};
use crate::plan::{PlannedFault, Trigger};

/// The current phase of a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Phase {
    /// Nodes start and respond to `init`.
    Boot,
    /// Nodes respond to the workload's setup requests.
    Setup,
    /// The nodes are ready. The workload waits for a round time, which does not depend on how often
    /// a runtime has read the clock during its start.
    Ready {
        /// The start time of the main phase.
        at_ns: TimeNs,
    },
    /// Clients issue operations and the nemesis injects faults.
    Main {
        /// The time at which the phase ends.
        end_ns: TimeNs,
    },
    /// All faults are healed. Pending operations complete and restarted nodes become ready.
    Recovery,
    /// Clients perform the final reads, in steps.
    Final(FinalPass),
    /// A delay before the next final pass, to give the replicas time to converge.
    Wait {
        /// The next pass.
        next: FinalPass,
        /// The start time of the next pass.
        at_ns: TimeNs,
    },
    /// Messages between nodes are held back, which tells a storm from periodic gossip.
    Hold {
        /// The pass that has shown convergence.
        pass: FinalPass,
        /// The time at which the messages are released.
        until_ns: TimeNs,
    },
    /// The nodes have converged in the last round. Clients send a few more updates, in steps.
    Closing(ClosingRound),
    /// Some processes get SIGTERM. The final tasks then run once, instead of with the final reads.
    Shutdown,
    /// The checks of a scenario are evaluated.
    Checks {
        /// The time at which the phase started.
        start_ns: TimeNs,
        /// Whether a failing check is repeated. That is pointless if a program has not started.
        can_wait: bool,
    },
    /// A process has crashed recently. The run continues to show whether it is in a crash loop.
    Probation {
        /// The next time at which the processes are examined.
        at_ns: TimeNs,
        /// The time at which the run ends in any case.
        deadline_ns: TimeNs,
    },
    /// The run has finished.
    Done,
}

/// The main phase starts at a multiple of this time.
const START_GRID_NS: TimeNs = 10 * NS_PER_MS;
/// The longest probation. It leaves time for several crashes after all excuses have expired.
const MAX_PROBATION_NS: TimeNs = 3 * workloads::timeline::GRACE_NS;

impl Phase {
    /// Returns the phase's label for the progress line.
    pub(super) fn as_str(self) -> &'static str {
        match self {
            Self::Boot => "starting",
            Self::Setup | Self::Ready { .. } => "setting up",
            Self::Main { .. } => "running",
            Self::Recovery => "healing",
            Self::Final(_) | Self::Wait { .. } | Self::Hold { .. } | Self::Closing(_) => {
                "final reads"
            }
            Self::Checks { .. } | Self::Probation { .. } => "checking",
            Self::Shutdown => "stopping",
            Self::Done => "done",
        }
    }

    /// Returns whether the phase belongs to the final reads.
    fn is_final(self) -> bool {
        matches!(
            self,
            Self::Final(_) | Self::Wait { .. } | Self::Hold { .. } | Self::Closing(_)
        )
    }

    /// Returns whether a run can go directly from this phase to `next`.
    fn can_precede(self, next: Self) -> bool {
        match next {
            Self::Boot => false,
            Self::Setup => self == Self::Boot,
            Self::Ready { .. } => self == Self::Setup,
            Self::Main { .. } => matches!(self, Self::Ready { .. }) || self.is_final(),
            Self::Recovery => matches!(self, Self::Main { .. }),
            Self::Final(_) | Self::Wait { .. } => self == Self::Recovery || self.is_final(),
            Self::Hold { .. } | Self::Closing(_) | Self::Shutdown => self.is_final(),
            Self::Checks { .. } => {
                self.is_final()
                    || matches!(
                        self,
                        Self::Shutdown | Self::Boot | Self::Setup | Self::Main { .. }
                    )
            }
            Self::Probation { .. } => matches!(self, Self::Checks { .. } | Self::Probation { .. }),
            Self::Done => self != Self::Done,
        }
    }
}

impl Engine<'_> {
    /// Performs phase transitions until the current phase has to wait.
    pub(super) fn advance_phase(&mut self) {
        while let Some(next) = self.next_phase() {
            self.set_phase(next);
            self.enter_phase();
        }
    }

    /// Returns whether the run has yet to reach its workload, or a node is restarting.
    pub fn is_starting(&self) -> bool {
        if let Some(script) = &self.script {
            return script.output.lines.is_empty();
        }
        self.cx.milestones.main_phase_ns.is_none() || !self.is_startup_complete()
    }

    fn set_phase(&mut self, next: Phase) {
        let phase = self.cx.phase;
        debug_assert!(phase.can_precede(next), "{next:?} cannot follow {phase:?}");
        debug!(time_ns = self.cx.now_ns, phase = ?next, "phase changed");
        self.cx.flush_events();
        self.cx.stop_if_violated();
        self.cx.phase = next;
    }

    /// Returns the next phase, if the current one has finished.
    fn next_phase(&mut self) -> Option<Phase> {
        if self.cx.phase == Phase::Done {
            return None;
        }
        if self.cx.abort_reason.is_some() {
            return Some(Phase::Done);
        }
        if let Some(script) = &self.script {
            return script.end.is_some().then_some(Phase::Done);
        }

        match self.cx.phase {
            Phase::Boot | Phase::Setup if self.has_failed_to_start => {
                Some(self.phase_after_workload())
            }
            Phase::Boot if self.all_nodes_initialized_or_failed() => Some(Phase::Setup),
            Phase::Boot => {
                self.advance_early_setup();
                None
            }
            Phase::Setup => self.advance_setup(),
            Phase::Ready { at_ns } if self.cx.now_ns >= at_ns => Some(self.main_phase()),
            Phase::Main { end_ns } => self.advance_main_phase(end_ns),
            Phase::Recovery if self.is_stalled() || self.nemesis.has_temporary_fault() => None,
            Phase::Recovery if self.all_clients_idle() && self.is_startup_complete() => {
                let is_restarting = self.start_recovery_check();
                (!is_restarting).then(|| self.start_recovery_period(FinalPass::default()))
            }
            Phase::Final(pass) => self.advance_final_pass(pass),
            Phase::Wait { next, at_ns } if self.cx.now_ns >= at_ns => Some(Phase::Final(next)),
            Phase::Hold { pass, until_ns } => {
                (self.cx.now_ns >= until_ns).then(|| self.end_hold(pass))
            }
            Phase::Closing(round) => self.advance_closing_round(round),
            Phase::Shutdown => self.advance_shutdown().then(|| self.phase_after_workload()),
            Phase::Checks { .. } if self.final_checks.are_decided() => {
                self.nemesis.report_unstarted(&mut self.cx);
                self.final_checks.report(&mut self.cx);
                Some(self.phase_after_checks(self.cx.now_ns + MAX_PROBATION_NS))
            }
            Phase::Probation { at_ns, deadline_ns } if self.cx.now_ns >= at_ns => {
                Some(self.phase_after_checks(deadline_ns))
            }
            Phase::Ready { .. }
            | Phase::Recovery
            | Phase::Wait { .. }
            | Phase::Checks { .. }
            | Phase::Probation { .. }
            | Phase::Done => None,
        }
    }

    /// Runs the setup tasks once all processes are ready. Returns the next phase after them.
    fn advance_setup(&mut self) -> Option<Phase> {
        let are_adapters_ready = self.adapters.leader.is_settled() && self.adapters.are_idle();
        if !are_adapters_ready || !self.is_startup_complete() {
            return None;
        }

        let have_tasks_ended = self.advance_tasks(TaskPhase::Setup);
        if !have_tasks_ended {
            return None;
        }

        let at_ns = self.cx.now_ns.next_multiple_of(START_GRID_NS) + self.plan.start_delay_ns();
        Some(Phase::Ready { at_ns })
    }

    /// Runs the tests. Returns the next phase once they and the workload have ended.
    fn advance_main_phase(&mut self, end_ns: TimeNs) -> Option<Phase> {
        // With no working node left, there is nothing more to test.
        if self.all_nodes_failed() {
            return Some(self.phase_after_workload());
        }

        let have_tasks_ended = self.advance_tasks(TaskPhase::Test);
        if have_tasks_ended && self.plan.layout.is_driven_by_tests() {
            self.cx.milestones.work_end_ns.get_or_insert(self.cx.now_ns);
            let actions = self.nemesis.on_tests_ended();
            self.apply_faults(actions);

            // The servers may still have work that a long outage can break.
            let has_set_length = |fault: &PlannedFault| {
                !fault.outlasts_main_phase()
                    && (fault.table.is_some() || self.plan.waits_out_faults())
            };
            if self.nemesis.active().any(has_set_length) {
                return None;
            }
        }

        let is_finished = have_tasks_ended
            && self.clients.is_script_sent()
            && self.rollout.is_finished()
            && self.cx.now_ns >= end_ns;
        is_finished.then_some(Phase::Recovery)
    }

    /// Returns the main phase of the current round, which starts now.
    pub(super) fn main_phase(&self) -> Phase {
        Phase::Main {
            end_ns: self.cx.now_ns + self.main_phase_ns(),
        }
    }

    /// Returns the minimum length of the main phase. A scenario without clients and randomly timed
    /// faults runs until its tasks have ended, or else until the last time in its fault schedule.
    fn main_phase_ns(&self) -> TimeNs {
        let plan = self.plan;
        let has_random_times = plan.options.has_faults() && !plan.layout.is_driven_by_tests();
        if !plan.layout.clients.is_empty() || has_random_times {
            return self.cx.round.length_ns;
        }

        let has_tasks = plan
            .layout
            .processes
            .iter()
            .any(|process| process.runs_in(TaskPhase::Test));
        if has_tasks {
            return 0;
        }

        plan.faults
            .iter()
            .filter(|fault| !matches!(fault.trigger, Trigger::After(_)))
            .map(|fault| fault.end_ns)
            .max()
            .unwrap_or(0)
    }

    pub(super) fn phase_after_workload(&self) -> Phase {
        Phase::Checks {
            start_ns: self.cx.now_ns,
            can_wait: !self.has_failed_to_start,
        }
    }

    fn phase_after_checks(&self, deadline_ns: TimeNs) -> Phase {
        let is_undecided = self
            .long_running_nodes()
            .any(|node| self.may_be_in_crash_loop(node));
        if !is_undecided || self.has_failed_to_start || self.cx.now_ns >= deadline_ns {
            return Phase::Done;
        }
        Phase::Probation {
            at_ns: self.cx.now_ns + RESTART_DELAY_NS,
            deadline_ns,
        }
    }

    fn enter_phase(&mut self) {
        match self.cx.phase {
            Phase::Setup => {
                self.set_up_all_nodes();
                self.start_tracking_leader();
            }
            Phase::Main { end_ns } => self.start_round(end_ns),
            Phase::Recovery => {
                self.cx.milestones.work_end_ns.get_or_insert(self.cx.now_ns);
                self.router.end_random_loss();
                self.apply_faults(self.nemesis.on_recovery());
            }
            Phase::Ready { at_ns } | Phase::Wait { at_ns, .. } => {
                self.cx.timers.schedule(at_ns, Timer::Phase);
            }
            Phase::Hold { until_ns, .. } => self.cx.timers.schedule(until_ns, Timer::Phase),
            Phase::Shutdown => self.start_shutdown(),
            Phase::Checks { .. } => {
                self.record_stranded_servers();
                self.final_checks.start(&mut self.cx);
            }
            Phase::Probation { at_ns, .. } => {
                self.cx.timers.schedule(at_ns, Timer::Phase);
            }
            Phase::Done => {
                if self.cx.abort_reason.is_none() {
                    self.clients.report_missing_fields(&mut self.cx);
                }
                self.end_run(self.cx.abort_reason.unwrap_or(EndReason::Complete));
            }
            Phase::Final(pass) if pass.step == 0 => self.repeat_final_tasks(),
            Phase::Boot | Phase::Final(_) | Phase::Closing(_) => {}
        }
    }

    fn start_round(&mut self, end_ns: TimeNs) {
        let milestones = &mut self.cx.milestones;
        let is_first = milestones.rounds.is_empty();
        milestones.rounds.push(self.cx.now_ns);
        milestones.main_phase_ns.get_or_insert(self.cx.now_ns);
        self.cx.timers.schedule(end_ns, Timer::Phase);

        if !is_first {
            self.poll_leader();
        } else if self.plan.can_lose_power() && !self.plan.options.unsynced_boot {
            self.cx.outputs.push(Output::SyncDisks);
        }
        self.router.on_main_phase(&self.cx);
        self.nemesis.on_main_phase(&mut self.cx);
        self.clients.on_main_phase(&mut self.cx);
    }

    /// Returns whether no client has a pending operation, a lease or a busy adapter.
    pub(super) fn all_clients_idle(&self) -> bool {
        self.clients.are_idle() && self.adapters.are_idle()
    }

    /// Ends the run immediately, and abandons pending operations with `reason`.
    pub(super) fn interrupt(&mut self, reason: EndReason) {
        if self.cx.phase != Phase::Done {
            self.set_phase(Phase::Done);
            self.end_run(reason);
        }
    }

    fn end_run(&mut self, reason: EndReason) {
        debug!(time_ns = self.cx.now_ns, ?reason, "run ended");
        let ops = self.clients.op_count();
        let services = self.services.used().count();
        self.storm
            .report_needless_messages(&mut self.cx, ops, services);
        self.clients
            .abandon_all_ops(&mut self.cx, &self.nodes, reason);
        self.apply_client_actions();
        debug_assert!(
            self.clients.awaited_processes().next().is_none(),
            "an operation is pending after the end of the run"
        );

        self.cx.outputs.push(Output::Done);
    }
}
