//! The closing round: a few updates without faults, after the nodes have converged.
//!
//! It has the writes of `liveness`, which show that the system works again, and any updates that
//! the workload saves for the end. They follow the other final reads, because they could cover up
//! lost data. Like every round, it ends with a recovery period and final reads.

use checker::formatting::truncate;
use checker::history::OpError;
use workloads::event::{Problem, Symptom};
use workloads::options::Liveness;

use super::final_reads::FinalPass;
use super::phases::Phase;
use super::recorder::ProblemDetails;
use super::{Engine, NS_PER_MS, TimeNs, Timer};

/// The time between two attempts to write.
const RETRY_INTERVAL_NS: TimeNs = 500 * NS_PER_MS;
/// Maximum number of characters that are quoted from an error.
const MAX_ERROR_CHARS: usize = 200;

/// The progress of the closing round.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct ClosingRound {
    /// The first pass of its final reads.
    reads: FinalPass,
    start_ns: TimeNs,
    /// The earliest time of the next write for `liveness`, until those writes are over.
    write_at_ns: Option<TimeNs>,
    /// The next step of the workload's own updates.
    step: u32,
    has_updates: bool,
}

impl Engine<'_> {
    /// Returns the closing round that follows `pass`.
    pub(super) fn start_closing_round(&self, pass: FinalPass) -> Phase {
        let options = &self.plan.options;
        // Replicas may converge once by luck, and then stop replicating.
        let needs_writes = options.liveness == Some(Liveness::Any)
            || (options.needs_write_on_each_node() && self.workload.converges_without_reads());
        Phase::Closing(ClosingRound {
            reads: pass.next_in_closing_round(),
            start_ns: self.cx.now_ns,
            write_at_ns: needs_writes.then_some(self.cx.now_ns),
            step: 0,
            has_updates: false,
        })
    }

    /// Invokes the next step of updates once the clients are idle, or returns the phase after them.
    pub(super) fn advance_closing_round(&mut self, round: ClosingRound) -> Option<Phase> {
        if !self.all_clients_idle() {
            return None;
        }
        if let Some(at_ns) = round.write_at_ns {
            return self.advance_writes(round, at_ns).map(Phase::Closing);
        }

        let has_ops = self
            .clients
            .invoke_closing_step(&mut self.cx, &self.nodes, round.step);
        self.apply_client_actions();
        let next = if has_ops {
            Phase::Closing(ClosingRound {
                step: round.step + 1,
                has_updates: true,
                ..round
            })
        } else if round.has_updates {
            self.start_recovery_period(round.reads)
        } else {
            self.phase_after_final_reads()
        };
        Some(next)
    }

    /// Writes on each node. With `liveness = "any"`, that is repeated until one write succeeds.
    fn advance_writes(&mut self, round: ClosingRound, at_ns: TimeNs) -> Option<ClosingRound> {
        let after_writes = ClosingRound {
            write_at_ns: None,
            ..round
        };
        if round.has_updates {
            let may_repeat = self.plan.options.liveness == Some(Liveness::Any);
            if !may_repeat || self.clients.has_served_write() {
                return Some(after_writes);
            }
            if self.cx.now_ns < at_ns {
                return None;
            }
            let elapsed_ns = self.cx.now_ns - round.start_ns;
            if elapsed_ns > self.recovery_ns() {
                self.report_refused_writes(elapsed_ns);
                return Some(after_writes);
            }
        }

        let has_ops = self.clients.invoke_writes(&mut self.cx, &self.nodes);
        self.apply_client_actions();
        if !has_ops {
            return Some(after_writes);
        }

        self.cx.schedule_in(RETRY_INTERVAL_NS, Timer::Phase);
        Some(ClosingRound {
            write_at_ns: Some(self.cx.now_ns + RETRY_INTERVAL_NS),
            has_updates: true,
            ..round
        })
    }

    fn report_refused_writes(&mut self, elapsed_ns: TimeNs) {
        let Some((node, op)) = self.clients.last_final_failure() else {
            return;
        };
        let describe = |error: &OpError| match error.message() {
            message if message.is_empty() => error.name.to_string(),
            message => format!("{}: {:?}", error.name, truncate(&message, MAX_ERROR_CHARS)),
        };
        let symptom = Symptom::NoWrite {
            waited_ms: elapsed_ns / NS_PER_MS,
            f: op.invocation.f.clone(),
            error: op
                .completion
                .error
                .as_ref()
                .map(describe)
                .unwrap_or_default(),
        };
        let details = ProblemDetails {
            message: op.completion.message,
            op: Some(op.invocation.index),
        };
        self.cx
            .report_problem(*node, Problem::Stuck, symptom, details);
    }
}
