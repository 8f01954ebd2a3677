//! The phases of a run and the transitions between them.
//!
//! Boot (start and `init`) → setup → main → recovery (faults healed, pending operations completed)
//! → final reads → the checks of a scenario → done.
//!
//! The final reads are repeated in passes until every node has responded and
//! the replicas have converged, or until the recovery deadline. An idle network is not taken as a
//! sign of convergence, because a node may gossip only every few seconds.

use checker::history::{EndReason, Operation};
use protocol::Service;
use tracing::debug;
use workloads::checks::has_server_response;

use super::{Engine, NS_PER_MS, Output, TimeNs, Timer};
use crate::plan::Trigger;
use workloads::scenario::Role;

/// The current phase of a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Phase {
    /// Nodes start and respond to `init`.
    Boot,
    /// Nodes respond to the workload's setup requests.
    Setup,
    /// Clients issue operations and the nemesis injects faults.
    Main {
        /// The time at which the phase ends.
        end_ns: TimeNs,
    },
    /// All faults are healed. Pending operations complete and restarted nodes become ready.
    Recovery,
    /// Clients perform the final reads, in rounds.
    Final(FinalPass),
    /// A delay before the next final pass, to give the replicas time to converge.
    Wait {
        /// The next pass.
        next: FinalPass,
        /// The start time of the next pass.
        at_ns: TimeNs,
    },
    /// The checks of a scenario are evaluated.
    Checks {
        /// The time at which the phase started.
        start_ns: TimeNs,
    },
    /// The run has finished.
    Done,
}

/// The progress of one pass of final reads, which consists of one or more rounds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct FinalPass {
    pass: u32,
    round: u32,
    /// The recovery deadline. The last pass begins at this time, or as soon after it as possible.
    deadline_ns: TimeNs,
    /// Whether this pass began at or after the deadline.
    is_last: bool,
}

/// The delay after the first final pass. It doubles with every pass, up to the maximum.
const INITIAL_BACKOFF_NS: TimeNs = 100 * NS_PER_MS;
const MAX_BACKOFF_NS: TimeNs = 1000 * NS_PER_MS;

impl Phase {
    /// Returns the phase's label for the progress line.
    pub(super) fn as_str(self) -> &'static str {
        match self {
            Self::Boot => "starting",
            Self::Setup => "setting up",
            Self::Main { .. } => "running",
            Self::Recovery => "healing",
            Self::Final(_) | Self::Wait { .. } => "final reads",
            Self::Checks { .. } => "checking",
            Self::Done => "done",
        }
    }

    /// Returns whether a run can go directly from this phase to `next`.
    fn can_precede(self, next: Self) -> bool {
        match next {
            Self::Boot => false,
            Self::Setup => self == Self::Boot,
            Self::Main { .. } => self == Self::Setup,
            Self::Recovery => matches!(self, Self::Main { .. }),
            Self::Final(_) => matches!(self, Self::Recovery | Self::Final(_) | Self::Wait { .. }),
            Self::Wait { .. } => matches!(self, Self::Recovery | Self::Final(_)),
            Self::Checks { .. } => matches!(self, Self::Boot | Self::Main { .. } | Self::Final(_)),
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

    fn set_phase(&mut self, next: Phase) {
        let phase = self.phase;
        debug_assert!(phase.can_precede(next), "{next:?} cannot follow {phase:?}");
        debug!(time_ns = self.now_ns, phase = ?next, "phase changed");
        self.phase = next;
    }

    /// Returns the next phase, if the current one has finished.
    fn next_phase(&mut self) -> Option<Phase> {
        if self.abort_reason.is_some() && self.phase != Phase::Done {
            return Some(Phase::Done);
        }
        if let Some(script) = &self.script {
            return (script.end.is_some() && self.phase != Phase::Done).then_some(Phase::Done);
        }
        match self.phase {
            Phase::Boot if self.scenario.has_failed_to_start => Some(self.phase_after_workload()),
            Phase::Boot => self
                .all_nodes_initialized_or_failed()
                .then_some(Phase::Setup),
            Phase::Setup if !self.adapters.leader.is_settled() || !self.adapters.are_idle() => None,
            Phase::Setup => self.is_startup_complete().then(|| Phase::Main {
                end_ns: self.now_ns + self.main_phase_ns(),
            }),
            // With no working node left, there is nothing more to test.
            Phase::Main { .. } if self.all_nodes_failed() => Some(self.phase_after_workload()),
            Phase::Main { end_ns } => {
                (self.advance_tasks() && self.now_ns >= end_ns).then_some(Phase::Recovery)
            }
            Phase::Recovery => (self.all_clients_idle() && self.is_startup_complete()).then(|| {
                let deadline_ns = self.now_ns + (self.plan.options.recovery * 1e9) as TimeNs;
                let next = FinalPass {
                    pass: 0,
                    round: 0,
                    deadline_ns,
                    is_last: false,
                };
                match self.reads_could_cause_convergence() {
                    true => Phase::Wait {
                        next,
                        at_ns: deadline_ns,
                    },
                    false => Phase::Final(next),
                }
            }),
            Phase::Final(pass) if self.all_clients_idle() => Some(self.start_next_round(pass)),
            Phase::Wait { next, at_ns } => (self.now_ns >= at_ns).then_some(Phase::Final(next)),
            Phase::Checks { .. } => self.scenario.is_checked.then_some(Phase::Done),
            Phase::Final(_) | Phase::Done => None,
        }
    }

    /// Returns the minimum length of the main phase. A scenario without clients and random faults
    /// runs until its tasks have ended, or else until the last time in its fault schedule.
    fn main_phase_ns(&self) -> TimeNs {
        let plan = self.plan;
        if !self.clients.is_empty() || plan.options.has_faults() {
            return (plan.options.time_limit * 1e9) as TimeNs;
        }
        let has_tasks = plan
            .layout
            .processes
            .iter()
            .any(|process| process.role == Role::Task);
        let timed = plan
            .faults
            .iter()
            .filter(|it| !has_tasks && !matches!(it.trigger, Trigger::After(_)));
        timed.map(|fault| fault.end_ns).max().unwrap_or(0)
    }

    fn phase_after_workload(&self) -> Phase {
        Phase::Checks {
            start_ns: self.now_ns,
        }
    }

    fn enter_phase(&mut self) {
        match self.phase {
            Phase::Setup => {
                self.set_up_all_nodes();
                self.start_tracking_leader();
            }
            Phase::Main { end_ns } => {
                self.milestones.main_phase_ns = Some(self.now_ns);
                self.timers.schedule(end_ns, Timer::Phase);
                self.schedule_faults();
                self.start_clients();
            }
            Phase::Recovery => self.heal_all_faults(),
            Phase::Wait { at_ns, .. } => self.timers.schedule(at_ns, Timer::Phase),
            // The timer lets a response that is being delivered finish before a probe is sent.
            Phase::Checks { .. } if self.scenario.has_checks() => {
                self.timers.schedule(self.now_ns, Timer::CheckRound);
            }
            Phase::Checks { .. } => self.start_check_round(),
            Phase::Done => {
                if self.abort_reason.is_none() {
                    self.report_missing_fields();
                }
                self.end_run(self.abort_reason.unwrap_or(EndReason::Complete));
            }
            Phase::Boot | Phase::Final(_) => {}
        }
    }

    /// Returns whether repeated final reads could themselves make the nodes converge, because each
    /// request to a weakly consistent service brings its stale view closer to the latest value. If
    /// so, nodes are read only once, at the recovery deadline.
    fn reads_could_cause_convergence(&self) -> bool {
        self.converges_without_reads && self.services.used().any(Service::allows_stale_reads)
    }

    /// Invokes the next round of final reads. A round without operations ends the pass.
    fn start_next_round(&mut self, mut pass: FinalPass) -> Phase {
        debug_assert!(
            self.nemesis
                .active
                .iter()
                .all(|index| self.plan.faults[*index].outlasts_main_phase()),
            "a fault is active during final reads"
        );
        if pass.round == 0 {
            pass.is_last = self.now_ns >= pass.deadline_ns;
            self.unanswered_final_ops = 0;
        }
        let mut has_ops = false;
        for slot in 0..self.clients.len() {
            if let Some(op) = self.next_final_op(pass.pass, pass.round, slot) {
                has_ops = true;
                self.invoke(slot, op, true);
            }
        }
        if has_ops {
            return Phase::Final(FinalPass {
                round: pass.round + 1,
                ..pass
            });
        }
        self.phase_after_pass(pass)
    }

    /// Counts `op` if it is a final read that got no response from a node that is not dead.
    pub(super) fn count_unanswered_read(&mut self, node: usize, op: &Operation) {
        let is_answered = match self.plan.layout.has_adapters() {
            true => has_server_response(op),
            false => op.has_non_transient_response(),
        };
        let is_unanswered = op.invocation.is_final && !is_answered;
        self.unanswered_final_ops += u64::from(is_unanswered && !self.nodes[node].is_dead());
    }

    fn phase_after_pass(&mut self, pass: FinalPass) -> Phase {
        let has_converged = || self.unanswered_final_ops == 0 && self.checks.has_converged();
        let is_settled =
            || (pass.round == 0 || has_converged()) && !self.checks.is_awaiting_message();
        if pass.is_last || self.all_nodes_failed() || is_settled() {
            return self.phase_after_workload();
        }
        let backoff_ns = (INITIAL_BACKOFF_NS << pass.pass.min(8)).min(MAX_BACKOFF_NS);
        let at_ns = (self.now_ns + backoff_ns)
            .min(pass.deadline_ns)
            .max(self.now_ns);
        let next = FinalPass {
            pass: pass.pass + 1,
            round: 0,
            ..pass
        };
        Phase::Wait { next, at_ns }
    }

    /// Ends the run immediately, and abandons pending operations with `reason`.
    pub(super) fn interrupt(&mut self, reason: EndReason) {
        if self.phase != Phase::Done {
            self.set_phase(Phase::Done);
            self.end_run(reason);
        }
    }

    fn end_run(&mut self, reason: EndReason) {
        debug!(time_ns = self.now_ns, ?reason, "run ended");
        self.report_needless_messages();
        self.abandon_all_ops(reason);
        debug_assert!(
            (0..self.nodes.len()).all(|node| !self.clients.iter().any(|c| c.is_waiting_for(node))),
            "an operation is pending after the end of the run"
        );
        self.outputs.push(Output::Done);
    }
}
