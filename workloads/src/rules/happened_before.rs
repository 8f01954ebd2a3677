//! The happened-before relation (Lamport, *Time, Clocks, and the Ordering of Events in a
//! Distributed System*, 1978), tracked with vector clocks that use message IDs as timestamps.

use std::sync::Arc;

use super::message::{MessageMeta, ParticipantId};

/// A vector clock, indexed by participant. An entry `n` means that every message that the
/// participant sent with an ID below `n` is in the causal past. Messages share their sender's clock
/// until it changes (copy on write).
pub(super) type VectorClock = Arc<Vec<u64>>;

/// The vector clocks of all participants.
#[derive(Debug, Default)]
pub(super) struct VectorClocks {
    clocks: Vec<VectorClock>,
}

impl VectorClocks {
    /// Returns the current clock of `sender`, to attach to an outgoing message.
    pub(super) fn get(&self, sender: ParticipantId) -> Option<VectorClock> {
        self.clocks.get(sender).cloned()
    }

    /// Merges a message and its clock into the receiver's clock, in O(participants).
    pub(super) fn receive(&mut self, sent: &MessageMeta, carried: Option<&VectorClock>) {
        if self.clocks.len() <= sent.dest {
            self.clocks.resize_with(sent.dest + 1, VectorClock::default);
        }

        let carried = match carried {
            Some(clock) => clock.as_slice(),
            None => &[],
        };
        let clock = Arc::make_mut(&mut self.clocks[sent.dest]);
        let length = clock.len().max(carried.len()).max(sent.src + 1);
        clock.resize(length, 0);
        for (own, other) in clock.iter_mut().zip(carried) {
            *own = (*own).max(*other);
        }
        clock[sent.src] = clock[sent.src].max(sent.id + 1);
    }

    /// Returns whether the sending of a message happened before the current state of `participant`.
    pub(super) fn precedes(&self, sent: &MessageMeta, participant: ParticipantId) -> bool {
        let time = self
            .clocks
            .get(participant)
            .and_then(|clock| clock.get(sent.src));
        sent.src == participant || time.is_some_and(|time| *time > sent.id)
    }
}
