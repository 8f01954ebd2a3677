//! Shows that a system works again after its faults, for `liveness = "any"`.
//!
//! The writes follow the first final reads, because they could cover up lost data. They are
//! repeated until one succeeds, and the nodes are then read once more.

use checker::formatting::truncate;
use checker::history::OpError;
use workloads::event::{Problem, Symptom};

use super::final_reads::FinalPass;
use super::phases::Phase;
use super::recorder::ProblemDetails;
use super::{Engine, NS_PER_MS, TimeNs};

/// The time between two steps of writes.
const RETRY_INTERVAL_NS: TimeNs = 500 * NS_PER_MS;
/// Maximum number of characters that are quoted from an error.
const MAX_ERROR_CHARS: usize = 200;

/// The progress of the final writes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct FinalWrites {
    /// The pass of reads that they follow.
    pass: FinalPass,
    /// The number of steps so far.
    steps: u32,
    start_ns: TimeNs,
    /// The earliest time of the next step.
    pub(super) next_ns: TimeNs,
}

impl FinalWrites {
    pub(super) fn new(pass: FinalPass, now_ns: TimeNs) -> Self {
        Self {
            pass,
            steps: 0,
            start_ns: now_ns,
            next_ns: now_ns,
        }
    }
}

impl Engine<'_> {
    /// Invokes the next step of writes when it is due, or returns the phase after them.
    pub(super) fn advance_writes(&mut self, writes: FinalWrites) -> Option<Phase> {
        if !self.all_clients_idle() {
            return None;
        }
        if writes.steps > 0 && self.clients.has_served_write() {
            return Some(Phase::Update(writes.pass.after_writes()));
        }
        if self.cx.now_ns < writes.next_ns {
            return None;
        }

        let elapsed_ns = self.cx.now_ns - writes.start_ns;
        if writes.steps > 0 && elapsed_ns > self.recovery_ns() {
            self.report_refused_writes(elapsed_ns);
            return Some(Phase::Update(writes.pass.after_writes()));
        }

        let has_ops = self.clients.invoke_writes(&mut self.cx, &self.nodes);
        self.apply_client_actions();
        if !has_ops {
            return Some(Phase::Update(writes.pass));
        }
        Some(Phase::Write(FinalWrites {
            steps: writes.steps + 1,
            next_ns: self.cx.now_ns + RETRY_INTERVAL_NS,
            ..writes
        }))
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
