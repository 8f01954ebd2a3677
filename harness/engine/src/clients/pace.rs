//! Chooses the times of the operations of a round that has only a rate.

use super::Clients;
use crate::context::Context;
use crate::ids::ClientId;
use crate::phases::Phase;
use crate::{TimeNs, Timer};

impl Clients<'_> {
    /// Samples the interval between two operations of a client: uniform in [0, 2 * mean).
    pub(super) fn sample_interval_ns(&mut self, cx: &Context<'_>, client: ClientId) -> TimeNs {
        let mean_ns = self.all.len() as f64 / cx.round.rate * 1e9;
        (self.all[client.0].random.pace.next_f64() * 2.0 * mean_ns) as TimeNs
    }

    /// Sets the timer for a client's next operation. If the run explores schedules, it moves up to
    /// the preceding burst, so that handlers overlap. Half of the clients take part in an average
    /// burst.
    pub(super) fn schedule_op(&mut self, cx: &mut Context<'_>, client: ClientId) {
        if let Some(&start_ns) = cx.milestones.rounds.last() {
            let next_ns = &mut self.all[client.0].next_op_ns;
            *next_ns = start_ns + self.idle_periods.postpone(next_ns.saturating_sub(start_ns));
        }

        let options = &cx.plan.options;
        let mut at_ns = self.all[client.0].next_op_ns;
        if options.explore.is_some()
            && let Some(start_ns) = cx.milestones.main_phase_ns
        {
            at_ns -= (at_ns - start_ns) % self.burst_period_ns(cx);
        }
        // A later timer could fire in the next round.
        if matches!(cx.phase, Phase::Main { end_ns } if at_ns <= end_ns) {
            cx.timers
                .schedule(at_ns.max(cx.now_ns), Timer::Client(client));
        }
    }

    fn burst_period_ns(&self, cx: &Context<'_>) -> TimeNs {
        let period_ns = self.all.len() as f64 / cx.round.rate * 1e9 / 2.0;
        (period_ns as TimeNs).max(1)
    }

    /// Sends the next burst to `node` at once, so that it overlaps the work of the node's timer.
    pub(crate) fn advance_burst(&self, cx: &mut Context<'_>, node: usize) {
        let Phase::Main { end_ns } = cx.phase else {
            return;
        };
        if self.scripts.is_some() || self.agenda.is_active() {
            return;
        }
        let until_ns = end_ns.min(cx.now_ns.saturating_add(self.burst_period_ns(cx)));
        cx.timers.advance(
            cx.now_ns,
            until_ns,
            |timer| matches!(timer, Timer::Client(client) if self.all[client.0].node == node),
        );
    }
}
