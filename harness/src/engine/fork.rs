//! Executes the [`Fork`](crate::plan::Fork) of a plan: switches the random streams to a new seed at
//! one message, and stops the run at a deadline. The plan already contains the resampled faults.

use checker::history::EndReason;
use workloads::Event;
use workloads::event::MessageEventKind;

use super::Engine;

impl Engine<'_> {
    /// Acts on the plan's fork, if it has one and `event` reaches its message or its deadline.
    pub(super) fn apply_fork(&mut self, event: &Event) {
        let Some(fork) = self.plan.fork else {
            return;
        };
        if let Event::Message(message) = event
            && (message.id, message.kind) == (fork.message, MessageEventKind::Send)
        {
            self.router.links.reseed(fork.seed);
            self.services.reseed(fork.seed);
            for (slot, client) in self.clients.iter_mut().enumerate() {
                client.pace_rng = fork.seed.stream(&format!("process/{slot}/pace"));
                client.op_rng = fork.seed.stream(&format!("process/{slot}/ops"));
            }
        }
        if self.abort_reason.is_none() && fork.stop_ns.is_some_and(|ns| self.now_ns > ns) {
            self.checks.on_interrupt();
            self.abort_reason = Some(EndReason::Deadline);
        }
    }
}
