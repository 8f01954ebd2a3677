//! The phases of a run, and when one ends and the next begins.
//!
//! Boot (start and `init`) → set-up → main → recovery (everything healed, open operations ended)
//! → final passes → done. Final passes are repeated until every node has responded and the replicas
//! have converged, or until the recovery deadline. A silent network proves nothing, because a node
//! may gossip only every few seconds.

use checker::run::Operation;
use protocol::Service;

use super::{Core, MS, Output, TimeNs, Timer};

/// Where a run is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Phase {
    /// Nodes are started and answer `init`.
    Boot,
    /// Nodes answer the workload's set-up request.
    SetUp,
    /// Clients issue operations and the nemesis acts.
    Main {
        /// When it ends.
        end_ns: TimeNs,
    },
    /// Everything is healed; open operations end and restarted nodes get ready.
    Recovery,
    /// Final operations, round by round.
    Final(FinalPass),
    /// The last pass did not show agreement; the next one begins later.
    Wait {
        /// The pass to come.
        next: FinalPass,
        /// When it begins.
        at_ns: TimeNs,
    },
    /// Over.
    Done,
}

/// One pass of final operations.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct FinalPass {
    pass: u32,
    round: u32,
    /// The recovery deadline. The last pass begins at this time, or as soon after it as possible.
    limit_ns: TimeNs,
    /// Whether this pass began at or after the deadline.
    is_last: bool,
}

/// The pause after the first pass; it doubles with every pass.
const FIRST_PAUSE_NS: TimeNs = 100 * MS;
const LONGEST_PAUSE_NS: TimeNs = 1000 * MS;

impl Phase {
    /// Its name in the progress line.
    pub(super) fn word(self) -> &'static str {
        match self {
            Self::Boot => "starting",
            Self::SetUp => "setting up",
            Self::Main { .. } => "running",
            Self::Recovery => "healing",
            Self::Final(_) | Self::Wait { .. } => "final reads",
            Self::Done => "done",
        }
    }
}

impl Core<'_> {
    /// Moves on as far as possible.
    pub(super) fn advance_phase(&mut self) {
        while let Some(next) = self.next_phase() {
            self.phase = next;
            self.enter_phase();
        }
    }

    /// The next phase, if this one is over.
    fn next_phase(&mut self) -> Option<Phase> {
        if self.over.is_some() && self.phase != Phase::Done {
            return Some(Phase::Done);
        }
        match self.phase {
            Phase::Boot => self.all_initialised_or_lost().then_some(Phase::SetUp),
            Phase::SetUp => self.nobody_is_getting_ready().then(|| {
                let length_ns = (self.plan.options.time_limit * 1e9) as TimeNs;
                Phase::Main {
                    end_ns: self.now_ns + length_ns,
                }
            }),
            // Without a node there is nothing left to find out.
            Phase::Main { .. } if self.all_lost() => Some(Phase::Done),
            Phase::Main { end_ns } => (self.now_ns >= end_ns).then_some(Phase::Recovery),
            Phase::Recovery => (self.all_idle() && self.nobody_is_getting_ready()).then(|| {
                let limit_ns = self.now_ns + (self.plan.options.recovery * 1e9) as TimeNs;
                let next = FinalPass {
                    pass: 0,
                    round: 0,
                    limit_ns,
                    is_last: false,
                };
                match self.reads_would_heal() {
                    true => Phase::Wait {
                        next,
                        at_ns: limit_ns,
                    },
                    false => Phase::Final(next),
                }
            }),
            Phase::Final(pass) if self.all_idle() => Some(self.next_round(pass)),
            Phase::Wait { next, at_ns } => (self.now_ns >= at_ns).then_some(Phase::Final(next)),
            Phase::Final(_) | Phase::Done => None,
        }
    }

    fn enter_phase(&mut self) {
        match self.phase {
            Phase::SetUp => self.set_up_all(),
            Phase::Main { end_ns } => {
                self.timers.at(end_ns, Timer::Phase);
                self.arm_faults();
                self.start_clients();
            }
            Phase::Recovery => self.heal_everything(),
            Phase::Wait { at_ns, .. } => self.timers.at(at_ns, Timer::Phase),
            Phase::Done => {
                if self.over.is_none() {
                    self.tell_missing_fields();
                }
                self.end_run(self.over.unwrap_or("the run is over"));
            }
            Phase::Boot | Phase::Final(_) => {}
        }
    }

    /// Whether repeated final reads could bring about the convergence that they look for: each
    /// request moves a weak service forward. Then nodes are read once, after all the recovery time.
    fn reads_would_heal(&self) -> bool {
        self.converges_by_itself && self.services.asked().any(Service::is_weak)
    }

    /// Begins the operations of a round; a round without any ends the pass.
    fn next_round(&mut self, mut pass: FinalPass) -> Phase {
        if pass.round == 0 {
            pass.is_last = self.now_ns >= pass.limit_ns;
            self.unanswered = 0;
        }
        let mut any = false;
        for slot in 0..self.clients.len() {
            if let Some(op) = self.final_read(pass.pass, pass.round, slot) {
                any = true;
                self.invoke(slot, op, true);
            }
        }
        if any {
            return Phase::Final(FinalPass {
                round: pass.round + 1,
                ..pass
            });
        }
        self.after_pass(pass)
    }

    /// Counts a final operation that a node which still runs did not answer.
    pub(super) fn count_unanswered(&mut self, node: usize, op: &Operation) {
        let is_unanswered = op.invocation.is_final && !op.is_answered();
        self.unanswered += u64::from(is_unanswered && !self.nodes[node].is_gone());
    }

    fn after_pass(&mut self, pass: FinalPass) -> Phase {
        let has_converged = || self.unanswered == 0 && self.checks.has_converged();
        let is_settled = || (pass.round == 0 || has_converged()) && !self.checks.awaits_message();
        if pass.is_last || self.all_lost() || is_settled() {
            return Phase::Done;
        }
        let pause_ns = (FIRST_PAUSE_NS << pass.pass.min(8)).min(LONGEST_PAUSE_NS);
        let at_ns = (self.now_ns + pause_ns).min(pass.limit_ns).max(self.now_ns);
        let next = FinalPass {
            pass: pass.pass + 1,
            round: 0,
            ..pass
        };
        Phase::Wait { next, at_ns }
    }

    /// The run is stopped from outside.
    pub(super) fn interrupt(&mut self, reason: &str) {
        if self.phase != Phase::Done {
            self.phase = Phase::Done;
            self.end_run(reason);
        }
    }

    fn end_run(&mut self, reason: &str) {
        self.note_needless_messages();
        self.give_up_everything(reason);
        self.out.push(Output::Done);
    }
}
