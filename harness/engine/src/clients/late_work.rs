//! Lets a request overtake a thread that is late, however low the rate of requests is.

use super::Clients;
use crate::context::Context;
use crate::ids::ClientId;
use crate::{TimeNs, Timer};

impl Clients<'_> {
    pub(crate) fn on_late_work(&mut self, cx: &Context<'_>, process: usize, lateness_ns: TimeNs) {
        let host = cx.plan.layout.processes[process].host;
        self.late_until_ns.insert(host, cx.now_ns + lateness_ns);
    }

    /// Sends the next request of `client` at once, if its node has just responded although one of
    /// its threads is late. The requests after that one keep their times.
    pub(super) fn overtake_late_work(&mut self, cx: &mut Context<'_>, client: ClientId) {
        let host = cx.plan.layout.processes[self.all[client.0].node].host;
        let until_ns = self.late_until_ns.remove(&host);
        let has_own_pace = self.scripts.is_none() && !self.agenda.is_active();
        if has_own_pace && until_ns.is_some_and(|until_ns| cx.now_ns < until_ns) {
            let is_next = |timer| timer == Timer::Client(client);
            cx.timers.advance(cx.now_ns, TimeNs::MAX, is_next);
        }
    }
}
