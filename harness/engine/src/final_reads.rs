//! Decides when the nodes are read after the faults, and how often.
//!
//! Replicas that must converge do so in silence, as in Maelstrom: heal, wait, and read once. An
//! earlier read would help a node that replicates only when a request arrives. The next round
//! starts once they agree.
//!
//! Any other run repeats its final tasks and reads in passes, until they succeed or `recovery` is
//! over. See "Nodes converge in silence" in `docs/internals/decisions.md`.

use protocol::Service;
use workloads::event::NodeEventKind;
use workloads::scenario::TaskPhase;

use super::phases::Phase;
use super::{Engine, NS_PER_MS, TimeNs};
use crate::plan::PlannedFault;

/// Maelstrom's wait before the final reads.
const SILENCE_NS: TimeNs = 10_000 * NS_PER_MS;
/// The wait if another round follows. Most nodes converge within it, and the others get more time.
const SHORT_SILENCE_NS: TimeNs = SILENCE_NS / 4;
/// The largest cluster whose last round has the full wait. Idle gossip grows with the links.
const MAX_NODES_OF_LONG_SILENCE: usize = 5;
/// The delay after the first pass. It doubles with every pass.
const INITIAL_BACKOFF_NS: TimeNs = 100 * NS_PER_MS;
/// The longest delay between reads that measure the time of a recovery.
const MAX_BACKOFF_NS: TimeNs = 1000 * NS_PER_MS;
/// The delay after a final task has failed. Each attempt starts a process, so it quadruples.
const INITIAL_TASK_BACKOFF_NS: TimeNs = 500 * NS_PER_MS;
/// Limit on the doublings of the delay, which keeps it from overflowing.
const MAX_BACKOFF_DOUBLINGS: u32 = 8;
/// The further time in which drawn rounds may converge, as a multiple of the time since the first
/// one began. A node that triples its delay after each attempt waits for at most that long.
const PATIENCE_FACTOR: u64 = 2;

/// The progress of one pass of final reads, which consists of one or more steps.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct FinalPass {
    /// The position of the pass, from 0.
    pass: u32,
    pub(super) step: u32,
    /// The time at which the pass was due.
    start_ns: TimeNs,
    /// The time from which `recovery` counts.
    period_start_ns: TimeNs,
    /// Whether that period began with a silence.
    is_after_silence: bool,
    /// Whether the pass belongs to the closing round.
    is_closing: bool,
}

impl FinalPass {
    /// Returns the first pass of a closing round that follows this pass.
    pub(super) fn next_in_closing_round(self) -> Self {
        Self {
            pass: self.pass + 1,
            is_closing: true,
            ..Self::default()
        }
    }
}

impl Engine<'_> {
    /// Gives the nodes `recovery` seconds from now, and returns the phase that leads to `first`.
    pub(super) fn start_recovery_period(&mut self, first: FinalPass) -> Phase {
        let mut silence_ns = self.silence_ns();
        let is_large = self.plan.options.node_count > MAX_NODES_OF_LONG_SILENCE;
        let planned_rounds = self.plan.rounds.len();
        if self.cx.milestones.rounds.len() < planned_rounds || (planned_rounds > 0 && is_large) {
            // That is too short to tell a storm from a backlog.
            silence_ns = silence_ns.min(SHORT_SILENCE_NS);
        } else {
            self.storm.on_silence(&self.cx, &self.router, silence_ns);
        }

        let at_ns = self.cx.now_ns + silence_ns;
        let next = FinalPass {
            start_ns: at_ns,
            period_start_ns: self.cx.now_ns,
            is_after_silence: silence_ns > 0,
            ..first
        };
        Phase::Wait { next, at_ns }
    }

    pub(super) fn recovery_ns(&self) -> TimeNs {
        (self.plan.options.recovery * 1e9) as TimeNs
    }

    /// Returns the time for which the nodes get no request before the first pass.
    fn silence_ns(&self) -> TimeNs {
        if !self.cx.checks.is_eventual() || self.clients.updates_in_every_pass(&self.cx) {
            return 0;
        }

        let recovery_ns = self.recovery_ns();
        // Only requests bring the stale view of a service closer to the latest value.
        if self.services.used().any(Service::allows_stale_reads) {
            return if self.workload.converges_without_reads() {
                recovery_ns
            } else {
                0
            };
        }

        // Idle time is expensive in these runs, and further reads would follow it in any case.
        let is_expensive = self.plan.layout.has_network || self.plan.options.explore.is_some();
        if is_expensive && recovery_ns > SILENCE_NS {
            return 0;
        }
        recovery_ns.min(SILENCE_NS)
    }

    /// Runs the final tasks once the clients are idle, and then starts the next step of reads.
    pub(super) fn advance_final_pass(&mut self, pass: FinalPass) -> Option<Phase> {
        if !self.all_clients_idle() {
            return None;
        }

        let have_tasks_ended =
            self.plan.layout.has_shutdown() || self.advance_tasks(TaskPhase::Final);
        if !have_tasks_ended {
            return None;
        }

        Some(self.start_next_step(pass))
    }

    /// Invokes the next step of final reads. A step without operations ends the pass.
    fn start_next_step(&mut self, pass: FinalPass) -> Phase {
        debug_assert!(
            self.nemesis.active().all(PlannedFault::outlasts_main_phase),
            "a fault is active during final reads"
        );

        if pass.step == 0 {
            self.clients.start_final_pass();
        }

        let mut has_ops = false;
        for client in self.clients.ids() {
            has_ops |=
                self.clients
                    .invoke_final(&mut self.cx, &self.nodes, client, pass.pass, pass.step);
            self.apply_client_actions();
        }
        if has_ops {
            return Phase::Final(FinalPass {
                step: pass.step + 1,
                ..pass
            });
        }
        self.phase_after_pass(pass)
    }

    fn phase_after_pass(&mut self, pass: FinalPass) -> Phase {
        let had_reads = pass.step > 0;
        let has_converged =
            !had_reads || (self.clients.is_final_pass_answered() && self.cx.checks.has_converged());
        let is_settled =
            has_converged && !self.cx.checks.is_awaiting_message() && !self.repeats_final_tasks();

        let deadline_ns = self.last_pass_ns(pass);
        if !is_settled && pass.start_ns < deadline_ns && !self.all_nodes_failed() {
            let at_ns = (self.cx.now_ns + self.backoff_ns(pass))
                .min(deadline_ns)
                .max(self.cx.now_ns);
            let next = FinalPass {
                pass: pass.pass + 1,
                step: 0,
                start_ns: at_ns,
                ..pass
            };
            return Phase::Wait { next, at_ns };
        }

        if !has_converged {
            if pass.start_ns >= deadline_ns {
                let event = NodeEventKind::NotRecovered {
                    start_ns: pass.period_start_ns,
                    end_ns: pass.start_ns,
                };
                self.cx.record_node_event(0, event);
            }
            return self.phase_after_final_reads();
        }
        match self.storm.try_hold(&self.cx, &self.router) {
            Some(until_ns) => Phase::Hold { pass, until_ns },
            None => self.phase_after_convergence(pass),
        }
    }

    /// Ends [`Phase::Hold`], and returns the next phase.
    pub(super) fn end_hold(&mut self, pass: FinalPass) -> Phase {
        let ops = self.clients.op_count();
        self.storm.end_hold(&mut self.cx, &self.router, ops);
        self.phase_after_convergence(pass)
    }

    fn repeats_final_tasks(&self) -> bool {
        !self.plan.layout.has_shutdown() && !self.have_final_tasks_succeeded()
    }

    /// Returns the time at which the last pass begins, given the one that has just ended.
    fn last_pass_ns(&self, pass: FinalPass) -> TimeNs {
        let mut period_ns = self.recovery_ns();
        if self.clients.is_final_pass_answered() {
            period_ns += self.patience_ns(pass);
        } else if pass.is_after_silence {
            // A read without a result proves nothing. It may have met a stale connection or a
            // conflict.
            period_ns = period_ns.max(2 * period_ns.min(SILENCE_NS));
        }
        pass.period_start_ns + period_ns
    }

    /// Returns the time beyond `recovery` in which the nodes may still converge. Drawn rounds look
    /// for lost updates, and a late update is not lost.
    fn patience_ns(&self, pass: FinalPass) -> TimeNs {
        match self.cx.milestones.main_phase_ns {
            Some(start_ns) if !self.plan.rounds.is_empty() => {
                PATIENCE_FACTOR * (pass.period_start_ns - start_ns)
            }
            _ => 0,
        }
    }

    /// Returns the delay between the pass that has just ended and the next one.
    fn backoff_ns(&self, pass: FinalPass) -> TimeNs {
        let doublings = pass.pass.min(MAX_BACKOFF_DOUBLINGS);
        let elapsed_ns = self.cx.now_ns - pass.period_start_ns;
        let has_waited = pass.is_after_silence || elapsed_ns >= self.recovery_ns();
        if self.repeats_final_tasks() {
            INITIAL_TASK_BACKOFF_NS << (2 * doublings)
        } else if has_waited && self.clients.is_final_pass_answered() {
            elapsed_ns.max(INITIAL_BACKOFF_NS)
        } else if pass.is_after_silence {
            INITIAL_BACKOFF_NS << doublings
        } else {
            (INITIAL_BACKOFF_NS << doublings).min(MAX_BACKOFF_NS)
        }
    }

    /// Returns the next round. A run stops at the first round that has failed.
    fn phase_after_convergence(&mut self, pass: FinalPass) -> Phase {
        if pass.is_closing {
            return self.phase_after_final_reads();
        }
        match self.plan.round(self.cx.milestones.rounds.len()) {
            None => self.start_closing_round(pass),
            Some(_) if self.cx.checks.has_round_failed() => self.phase_after_final_reads(),
            Some(round) => {
                self.cx.round = round;
                self.main_phase()
            }
        }
    }

    pub(super) fn phase_after_final_reads(&self) -> Phase {
        if self.plan.layout.has_shutdown() {
            Phase::Shutdown
        } else {
            self.phase_after_workload()
        }
    }
}
