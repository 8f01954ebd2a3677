//! The `rate-limiter` exercise: checks bounds that hold for every token bucket, regardless of its
//! refill schedule.
//!
//! A bucket may be refilled continuously, one token at a time, or with `rate` tokens once per
//! second. In an interval of `d` seconds, it therefore allows at most `burst + rate * ceil(d)`
//! requests. It may reject a request only at the end of an interval in which it allowed at least
//! `burst + rate * floor(d)`.

use std::collections::BTreeMap;

use checker::formatting::pluralize;
use checker::report::Anomaly;

use super::{CheckContext, CompletedOp, ExerciseCheck, NANOS_PER_SEC, TOLERANCE_NS, ns_to_secs};
use crate::syntax::pattern::to_plain_string;

/// The longest tolerated refill period, for a bucket whose timer fires late or that rounds elapsed
/// time down.
const MAX_REFILL_PERIOD_NS: u64 = NANOS_PER_SEC + TOLERANCE_NS;

/// The requests that were allowed for one address. Appending and indexing take constant time.
#[derive(Default)]
struct GrantLog(Vec<Grant>);

#[derive(Clone, Copy)]
struct Grant {
    time_ns: u64,
    /// The earliest time of this grant if grants were paced at `rate` per period. For the grant at
    /// index `i`, this is the maximum of `time(i - k * rate) + k * period` over all `k >= 0`.
    due_ns: u64,
    /// The index of the grant from which `due_ns` was derived.
    origin: usize,
}

impl GrantLog {
    fn push(&mut self, time_ns: u64, period_ns: u64, run: &CheckContext) {
        let own = (time_ns, self.0.len());
        let earlier = self.nth_latest(run.init_field("rate") as usize);
        let carried = earlier.map(|grant| (grant.due_ns + period_ns, grant.origin));
        let (due_ns, origin) = carried.map_or(own, |carried| carried.max(own));
        self.0.push(Grant {
            time_ns,
            due_ns,
            origin,
        });
    }

    /// Returns the `count`-th most recent grant, where 1 is the latest.
    fn nth_latest(&self, count: usize) -> Option<Grant> {
        self.0.get(self.0.len().checked_sub(count)?).copied()
    }
}

fn describe_limit(run: &CheckContext) -> String {
    let [rate, burst] = ["rate", "burst"].map(|name| run.init_field(name));
    format!("{rate} per second with a burst of {burst}")
}

/// Checks that no address is allowed more requests than its rate and burst permit.
#[derive(Default)]
pub(super) struct LimitCheck(BTreeMap<String, GrantLog>);

impl ExerciseCheck for LimitCheck {
    const NAME: &str = "limit";
    const PASS_SUMMARY: &str = "No address exceeded its rate limit.";
    const UNTESTED_REASON: &str = "no request was allowed";

    fn on_complete(&mut self, call: &CompletedOp<'_>, run: &mut CheckContext) {
        if !call.op.is_ok() {
            return;
        }
        run.tested += 1;
        let address = to_plain_string(&call.request["address"]);
        let allowed = self.0.entry(address.clone()).or_default();
        let per_second = (run.init_field("burst") + run.init_field("rate")) as usize;
        if let Some(grant) = allowed.nth_latest(per_second)
            && call.end_ns() + TOLERANCE_NS < grant.due_ns + NANOS_PER_SEC
        {
            let count = allowed.0.len() - grant.origin + 1;
            let span_s = ns_to_secs(call.end_ns() - allowed.0[grant.origin].time_ns);
            let (node, policy) = (call.node(), describe_limit(run));
            run.anomalies.push_with(|| {
                call.anomaly(format!(
                    "Limit exceeded: {node} allowed {count} requests from {address} within \
                     {span_s:.3} s, but the limit is {policy}."
                ))
            });
        }
        // A request that is still pending may have taken effect before this one.
        let oldest = run.pending.values().next().map(|(op, _)| op.time_ns);
        let start_ns = oldest.map_or(call.start_ns(), |ns| ns.min(call.start_ns()));
        allowed.push(start_ns, NANOS_PER_SEC, run);
    }

    fn on_kill(&mut self, _: &str) {
        self.0.clear();
    }
}

/// Checks that a request is rejected only if its address has used up its tokens.
#[derive(Default)]
pub(super) struct FairnessCheck(BTreeMap<String, GrantLog>);

impl ExerciseCheck for FairnessCheck {
    const NAME: &str = "fair";
    const PASS_SUMMARY: &str = "Only requests over the limit were refused.";
    const UNTESTED_REASON: &str = "no request was refused";

    fn on_complete(&mut self, call: &CompletedOp<'_>, run: &mut CheckContext) {
        let address = &call.request["address"];
        let allowed = self.0.entry(to_plain_string(address)).or_default();
        if !call.op.is_fail() {
            return allowed.push(call.end_ns(), MAX_REFILL_PERIOD_NS, run);
        }
        if call.response["type"] != "ask_ok" {
            return;
        }
        run.tested += 1;
        let requests = run.pending.values().map(|(_, request)| request);
        let pending = requests
            .filter(|other| other["address"] == *address)
            .count();
        let needed = (run.init_field("burst") as usize).saturating_sub(pending);
        let is_recent = |grant: Grant| call.start_ns() < grant.due_ns + MAX_REFILL_PERIOD_NS;
        if needed > 0 && !allowed.nth_latest(needed).is_some_and(is_recent) {
            let policy = describe_limit(run);
            run.anomalies
                .push_with(|| early_rejection_anomaly(call, allowed, &policy));
        }
    }
}

fn early_rejection_anomaly(call: &CompletedOp<'_>, allowed: &GrantLog, policy: &str) -> Anomaly {
    let counts = [1, 3].map(|span_s| {
        let is_older = |grant: &Grant| grant.time_ns + span_s * NANOS_PER_SEC < call.end_ns();
        allowed.0.len() - allowed.0.partition_point(is_older)
    });
    call.anomaly(format!(
        "Unexpected refusal: {} refused a request from {}, which still had tokens. The limit is \
         {policy}. The node had allowed {} in the past second and {} in the past 3 seconds.",
        call.node(),
        to_plain_string(&call.request["address"]),
        pluralize(counts[0], "request"),
        counts[1]
    ))
}
