//! Leases, which a client releases without a message when they expire.

use checker::history::{ErrorCause, OpError};
use workloads::{Event, OpOutcome};

use crate::engine::{Engine, TimeNs, Timer};

impl Engine<'_> {
    /// Schedules the expiry of the client's lease, if the last response granted one. The lease
    /// counts from `requested_ns`, so this returns an `expired` error if the response arrived too
    /// late.
    pub(super) fn start_lease(&mut self, slot: usize, requested_ns: TimeNs) -> Result<(), OpError> {
        let Some((release, lease_ns)) = self.generator.lease_expiry(self.client_context(slot))
        else {
            return Ok(());
        };
        if requested_ns + lease_ns <= self.now_ns {
            return Err(ErrorCause::LeaseExpired.into());
        }
        self.clients[slot].lease_release = Some(release);
        self.timers
            .schedule(requested_ns + lease_ns, Timer::LeaseExpiry(slot));
        Ok(())
    }

    /// Records the release of an expired lease in the history. No message is sent.
    pub(in crate::engine) fn on_lease_expired(&mut self, slot: usize) {
        if let Some(release) = self.clients[slot].lease_release.take() {
            let invocation = self.new_invocation(slot, &release, false);
            self.emit(Event::Invoke(Box::new(invocation.clone())));
            self.complete(slot, invocation, OpOutcome::Ok(release.value), None);
            self.schedule_next_op(slot);
        }
    }
}
