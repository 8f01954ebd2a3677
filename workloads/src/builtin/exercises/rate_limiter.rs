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
struct GrantLog {
    grants: Vec<Grant>,
}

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
        let mut grant = Grant {
            time_ns,
            due_ns: time_ns,
            origin: self.grants.len(),
        };

        let rate = run.init_field("rate") as usize;
        if let Some(earlier) = self.nth_latest(rate)
            && earlier.due_ns + period_ns > time_ns
        {
            grant.due_ns = earlier.due_ns + period_ns;
            grant.origin = earlier.origin;
        }
        self.grants.push(grant);
    }

    /// Returns the `count`-th most recent grant, where 1 is the latest.
    fn nth_latest(&self, count: usize) -> Option<Grant> {
        let index = self.grants.len().checked_sub(count)?;
        self.grants.get(index).copied()
    }

    /// Counts the grants that are at most `span_s` seconds old at `now_ns`.
    fn count_recent(&self, span_s: u64, now_ns: u64) -> usize {
        let is_older = |grant: &Grant| grant.time_ns + span_s * NANOS_PER_SEC < now_ns;
        self.grants.len() - self.grants.partition_point(is_older)
    }
}

fn describe_limit(run: &CheckContext) -> String {
    let rate = run.init_field("rate");
    let burst = run.init_field("burst");
    format!("{rate} per second with a burst of {burst}")
}

/// Checks that no address is allowed more requests than its rate and burst permit.
#[derive(Default)]
pub(super) struct LimitCheck {
    by_address: BTreeMap<String, GrantLog>,
}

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
        let allowed = self.by_address.entry(address.clone()).or_default();
        let per_second = (run.init_field("burst") + run.init_field("rate")) as usize;
        if let Some(grant) = allowed.nth_latest(per_second)
            && call.end_ns() + TOLERANCE_NS < grant.due_ns + NANOS_PER_SEC
        {
            let count = allowed.grants.len() - grant.origin + 1;
            let span_s = ns_to_secs(call.end_ns() - allowed.grants[grant.origin].time_ns);
            let node = call.node();
            let policy = describe_limit(run);
            run.anomalies.push_with(|| {
                call.anomaly(format!(
                    "Limit exceeded: {node} allowed {count} requests from {address} within \
                     {span_s:.3} s, but the limit is {policy}."
                ))
            });
        }

        // A request that is still pending may have taken effect before this one.
        let start_ns = match run.pending.values().next() {
            Some(oldest) => oldest.invocation.time_ns.min(call.start_ns()),
            None => call.start_ns(),
        };
        allowed.push(start_ns, NANOS_PER_SEC, run);
    }

    fn on_kill(&mut self, _: &str) {
        self.by_address.clear();
    }
}

/// Checks that a request is rejected only if its address has used up its tokens.
#[derive(Default)]
pub(super) struct FairnessCheck {
    by_address: BTreeMap<String, GrantLog>,
}

impl ExerciseCheck for FairnessCheck {
    const NAME: &str = "fair";
    const PASS_SUMMARY: &str = "Only requests over the limit were refused.";
    const UNTESTED_REASON: &str = "no request was refused";

    fn on_complete(&mut self, call: &CompletedOp<'_>, run: &mut CheckContext) {
        let address = &call.request["address"];
        let allowed = self.by_address.entry(to_plain_string(address)).or_default();
        if !call.op.is_fail() {
            allowed.push(call.end_ns(), MAX_REFILL_PERIOD_NS, run);
            return;
        }
        if call.response["type"] != "ask_ok" {
            return;
        }
        run.tested += 1;

        // Each pending request may have taken one token.
        let pending_count = run
            .pending_requests()
            .filter(|request| request["address"] == *address)
            .count();
        let needed = (run.init_field("burst") as usize).saturating_sub(pending_count);
        let is_recent = |grant: Grant| call.start_ns() < grant.due_ns + MAX_REFILL_PERIOD_NS;
        if needed > 0 && !allowed.nth_latest(needed).is_some_and(is_recent) {
            let policy = describe_limit(run);
            run.anomalies
                .push_with(|| early_rejection_anomaly(call, allowed, &policy));
        }
    }
}

fn early_rejection_anomaly(call: &CompletedOp<'_>, allowed: &GrantLog, policy: &str) -> Anomaly {
    call.anomaly(format!(
        "Unexpected refusal: {} refused a request from {}, which still had tokens. The limit is \
         {policy}. The node had allowed {} in the past second and {} in the past 3 seconds.",
        call.node(),
        to_plain_string(&call.request["address"]),
        pluralize(allowed.count_recent(1, call.end_ns()), "request"),
        allowed.count_recent(3, call.end_ns())
    ))
}
