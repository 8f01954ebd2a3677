//! Happened-before (Lamport, *Time, clocks, and the ordering of events in a distributed system*,
//! 1978), also called happens-before, by vector clocks whose times are the numbers of messages.

use std::sync::Arc;

use super::message::{Participant, Sent};

/// By participant: all its messages with smaller numbers happened before. Messages share the clock
/// of their sender until that changes.
pub(super) type Clock = Arc<Vec<u64>>;

/// The vector clocks of all participants.
#[derive(Debug, Default)]
pub(super) struct Clocks(Vec<Clock>);

impl Clocks {
    /// The clock that a message carries.
    pub(super) fn of(&self, sender: Participant) -> Option<Clock> {
        self.0.get(sender).cloned()
    }

    /// A message is received. Takes time in proportion to the number of participants.
    pub(super) fn receive(&mut self, sent: &Sent, carried: Option<&Clock>) {
        if self.0.len() <= sent.dest {
            self.0.resize_with(sent.dest + 1, Clock::default);
        }
        let carried = carried.map_or(&[][..], |clock| clock);
        let clock = Arc::make_mut(&mut self.0[sent.dest]);
        clock.resize(clock.len().max(carried.len()).max(sent.src + 1), 0);
        for (own, other) in clock.iter_mut().zip(carried) {
            *own = (*own).max(*other);
        }
        clock[sent.src] = clock[sent.src].max(sent.id + 1);
    }

    /// Whether the sending of a message happened before the present of a participant.
    pub(super) fn precedes(&self, sent: &Sent, participant: Participant) -> bool {
        let time = self
            .0
            .get(participant)
            .and_then(|clock| clock.get(sent.src));
        sent.src == participant || time.is_some_and(|time| *time > sent.id)
    }
}
