//! Sends the requests of a round with conflicts, each at its turn.

use std::collections::{BTreeMap, VecDeque};

use workloads::Conflict;
use workloads::random::Seed;

use super::Clients;
use crate::context::Context;
use crate::ids::ClientId;
use crate::phases::Phase;
use crate::plan::Turn;
use crate::{NS_PER_MS, TimeNs, Timer};

/// The longest time until a client continues an operation. Others may be waiting for its lock.
const MAX_FOLLOW_UP_NS: TimeNs = 10 * NS_PER_MS;

/// The progress of the conflicts of a run.
#[derive(Default)]
pub(super) struct Agenda {
    /// The remaining turns of each client, if the current round has conflicts.
    turns: Option<Vec<VecDeque<Turn>>>,
    round_start_ns: TimeNs,
    /// The number of each conflict that has begun.
    numbers: BTreeMap<Seed, u64>,
}

impl Agenda {
    pub(super) fn on_round_start(&mut self, cx: &Context<'_>) {
        self.turns = cx.plan.agendas(&cx.round);
        self.round_start_ns = cx.now_ns;
    }

    pub(super) fn is_active(&self) -> bool {
        self.turns.is_some()
    }
}

impl Clients<'_> {
    /// Returns whether a client continues its last operation out of turn, even after the main
    /// phase. The next round would otherwise start with a lock that is held.
    pub(super) fn owes_follow_up(&self, cx: &Context<'_>, client: ClientId) -> bool {
        self.agenda.is_active()
            && matches!(cx.phase, Phase::Main { .. } | Phase::Recovery)
            && self.generator.has_follow_up(client.0)
    }

    /// Sets the timer for a client's follow-up or next turn, if it has one in this round.
    pub(super) fn schedule_turn(&mut self, cx: &mut Context<'_>, client: ClientId) {
        // The client may be backing off from a node that is down.
        let earliest_ns = cx.now_ns.max(self.all[client.0].next_op_ns);
        if self.owes_follow_up(cx, client) {
            let gap_ns = self.all[client.0].random.pace.between(1, MAX_FOLLOW_UP_NS);
            cx.timers
                .schedule(earliest_ns + gap_ns, Timer::Client(client));
        } else if let Some(turns) = &self.agenda.turns
            && let Some(turn) = turns[client.0].front()
            && let Phase::Main { end_ns } = cx.phase
        {
            let at_ns = earliest_ns.max(self.agenda.round_start_ns + turn.at_ns);
            if at_ns <= end_ns {
                cx.timers.schedule(at_ns, Timer::Client(client));
            }
        }
    }

    /// Takes a client's next turn, and returns its part in a conflict, if it has one.
    pub(super) fn take_turn(&mut self, cx: &Context<'_>, client: ClientId) -> Option<Conflict> {
        if self.owes_follow_up(cx, client) {
            return None;
        }

        let agenda = &mut self.agenda;
        let part = agenda.turns.as_mut()?[client.0].pop_front()?.part?;
        let begun = agenda.numbers.len() as u64;
        Some(Conflict {
            number: *agenda.numbers.entry(part.seed).or_insert(begun),
            seed: part.seed,
            competitor: part.competitor,
        })
    }
}
