//! Keeps the requests of a scenario's script from meeting the timers of a program by accident.
//!
//! Scripts and timers both favor round times. A request that falls between a periodic message and
//! its acknowledgment exposes a race, so one period would fail many tests, and another none. A
//! request therefore waits until such an exchange is over. Rounds and exploration look for races.

use std::collections::{BTreeSet, VecDeque};

use workloads::scenario::ScriptedRequest;

use crate::plan::Plan;
use crate::router::{REACTION_NS, Router};
use crate::{NS_PER_MS, TimeNs};

/// The longest wait, which is enough for several round trips at the default latency.
const MAX_WAIT_NS: TimeNs = 50 * NS_PER_MS;

/// Decides when scripted requests are sent.
pub(super) struct ScriptTiming {
    /// The times of all requests and faults since the start of the main phase. No request waits
    /// beyond the next, so their order stays.
    events_ns: BTreeSet<TimeNs>,
    /// The scripted time of the latest request, and the time at which it was sent.
    last_sent_ns: Option<(TimeNs, TimeNs)>,
}

impl ScriptTiming {
    pub(super) fn new(plan: &Plan, scripts: &[VecDeque<ScriptedRequest>]) -> Self {
        let requests = scripts.iter().flatten().map(|request| request.at_ns);
        let faults = plan.faults.iter();
        let faults = faults.flat_map(|fault| [fault.begin_ns, fault.end_ns]);
        let end_ns = (plan.options.time_limit * 1e9) as TimeNs;
        Self {
            events_ns: requests.chain(faults).chain([end_ns]).collect(),
            last_sent_ns: None,
        }
    }

    /// Returns the time until which a request waits that was due `at_ns` after `start_ns`. After
    /// `None`, it counts as sent.
    pub(super) fn postpone(
        &mut self,
        router: &Router,
        now_ns: TimeNs,
        start_ns: TimeNs,
        at_ns: TimeNs,
    ) -> Option<TimeNs> {
        let next_ns = self.events_ns.range(at_ns + 1..).next().unwrap_or(&at_ns);
        let wait_ns = MAX_WAIT_NS.min((next_ns - at_ns).saturating_sub(REACTION_NS));
        let latest_ns = start_ns + at_ns + wait_ns;

        // Requests for the same time stay together, and a script may mean to meet the messages
        // that its own requests have caused.
        let is_accident = |exchange_start_ns| {
            self.last_sent_ns.is_none_or(|(last_at_ns, sent_ns)| {
                last_at_ns != at_ns && exchange_start_ns > sent_ns + REACTION_NS
            })
        };
        if let Some((exchange_start_ns, end_ns)) = router.exchange_ns(now_ns)
            && is_accident(exchange_start_ns)
            && now_ns < latest_ns
        {
            return Some(end_ns.min(latest_ns));
        }
        self.last_sent_ns = Some((at_ns, now_ns));
        None
    }
}
