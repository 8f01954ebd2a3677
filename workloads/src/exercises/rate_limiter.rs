//! `rate-limiter`: the bounds that every token bucket keeps, however often it is refilled.
//!
//! A bucket may get its tokens continuously, one at a time, or `rate` of them once a second. In an
//! interval of `d` seconds it therefore allows at most `burst + rate * ceil(d)` requests. It
//! refuses a request only at the end of an interval in which it allowed `burst + rate * floor(d)`.

use std::collections::BTreeMap;

use checker::run::Anomaly;

use super::{Call, Check, Run, SECOND_NS, TOLERANCE_NS, seconds};
use crate::pattern::text_of;
use crate::words::counted;

/// The longest second of a bucket whose timer is late, or that rounds elapsed time down.
const SLOW_SECOND_NS: u64 = SECOND_NS + TOLERANCE_NS;

/// The allowed requests of one address. Appending and searching take constant time.
#[derive(Default)]
struct Allowed(Vec<Grant>);

#[derive(Clone, Copy)]
struct Grant {
    time_ns: u64,
    /// The maximum of `time(i - k * rate) + k * second` over all `k`, for the grant at index `i`.
    due_ns: u64,
    /// The index `i - k * rate` of that maximum.
    origin: usize,
}

impl Allowed {
    fn push(&mut self, time_ns: u64, second_ns: u64, run: &Run) {
        let own = (time_ns, self.0.len());
        let earlier = self.before(run.setting("rate") as usize);
        let carried = earlier.map(|grant| (grant.due_ns + second_ns, grant.origin));
        let (due_ns, origin) = carried.map_or(own, |carried| carried.max(own));
        self.0.push(Grant {
            time_ns,
            due_ns,
            origin,
        });
    }

    /// Returns the grant `count` places before the next one.
    fn before(&self, count: usize) -> Option<Grant> {
        self.0.get(self.0.len().checked_sub(count)?).copied()
    }
}

fn policy(run: &Run) -> String {
    let [rate, burst] = ["rate", "burst"].map(|name| run.setting(name));
    format!("{rate} per second with a burst of {burst}")
}

/// No address gets more than its rate and its burst.
#[derive(Default)]
pub(super) struct Limit(BTreeMap<String, Allowed>);

impl Check for Limit {
    const NAME: &str = "limit";
    const PASSED: &str = "No address exceeded its rate limit.";
    const UNTESTED: &str = "no request was allowed";

    fn on_call(&mut self, call: &Call<'_>, run: &mut Run) {
        if !call.op.is_ok() {
            return;
        }
        run.tested += 1;
        let address = text_of(&call.request["address"]);
        let allowed = self.0.entry(address.clone()).or_default();
        let per_second = (run.setting("burst") + run.setting("rate")) as usize;
        if let Some(grant) = allowed.before(per_second)
            && call.end_ns() + TOLERANCE_NS < grant.due_ns + SECOND_NS
        {
            let count = allowed.0.len() - grant.origin + 1;
            let span_s = seconds(call.end_ns() - allowed.0[grant.origin].time_ns);
            let (node, policy) = (call.node(), policy(run));
            run.findings.add(|| {
                call.anomaly(format!(
                    "Limit exceeded: {node} allowed {count} requests from {address} within \
                     {span_s:.3} s, but the limit is {policy}."
                ))
            });
        }
        // A pending request may have taken effect earlier, and still complete later.
        let oldest = run.pending.values().next().map(|(op, _)| op.time_ns);
        let start_ns = oldest.map_or(call.start_ns(), |ns| ns.min(call.start_ns()));
        allowed.push(start_ns, SECOND_NS, run);
    }

    fn on_kill(&mut self, _: &str) {
        self.0.clear();
    }
}

/// A request is refused only if its address has used up its tokens.
#[derive(Default)]
pub(super) struct Fair(BTreeMap<String, Allowed>);

impl Check for Fair {
    const NAME: &str = "fair";
    const PASSED: &str = "Only requests over the limit were refused.";
    const UNTESTED: &str = "no request was refused";

    fn on_call(&mut self, call: &Call<'_>, run: &mut Run) {
        let address = &call.request["address"];
        let allowed = self.0.entry(text_of(address)).or_default();
        if !call.op.is_fail() {
            return allowed.push(call.end_ns(), SLOW_SECOND_NS, run);
        }
        if call.response["type"] != "ask_ok" {
            return;
        }
        run.tested += 1;
        let requests = run.pending.values().map(|(_, request)| request);
        let pending = requests
            .filter(|other| other["address"] == *address)
            .count();
        let needed = (run.setting("burst") as usize).saturating_sub(pending);
        let is_recent = |grant: Grant| call.start_ns() < grant.due_ns + SLOW_SECOND_NS;
        if needed > 0 && !allowed.before(needed).is_some_and(is_recent) {
            let policy = policy(run);
            run.findings.add(|| early_refusal(call, allowed, &policy));
        }
    }
}

fn early_refusal(call: &Call<'_>, allowed: &Allowed, policy: &str) -> Anomaly {
    let counts = [1, 3].map(|span_s| {
        let is_older = |grant: &Grant| grant.time_ns + span_s * SECOND_NS < call.end_ns();
        allowed.0.len() - allowed.0.partition_point(is_older)
    });
    call.anomaly(format!(
        "Unexpected refusal: {} refused a request from {}, which still had tokens. The limit is \
         {policy}. The node had allowed {} in the past second and {} in the past 3 seconds.",
        call.node(),
        text_of(&call.request["address"]),
        counted(counts[0], "request"),
        counts[1]
    ))
}
