//! Small checks on the responses of the `lamport-clock`, `heartbeats`, `hash-ring` and
//! `two-phase-commit` exercises.

use std::collections::BTreeMap;

use checker::json_integer;

use super::{CheckContext, CompletedOp, ExerciseCheck, rule_anomaly};
use crate::builtin::op_fields::array_items;
use crate::syntax::pattern::to_plain_string;

/// Checks that a `lamport-clock` event advances the clock by at most one beyond the maximum of the
/// local time and the received time.
#[derive(Default)]
pub(super) struct ClockIncrementCheck {
    /// An upper bound for the clock after the completed operations.
    latest: Option<i128>,
}

impl ExerciseCheck for ClockIncrementCheck {
    const NAME: &str = "counts";
    const PASS_SUMMARY: &str = "Every event advanced the clock by one.";
    const UNTESTED_REASON: &str = "no event was assigned a time";

    fn on_complete(&mut self, call: &CompletedOp<'_>, run: &mut CheckContext) {
        if call.op.is_fail() {
            return;
        }

        // The clock starts at 0 or 1, and pending events may have happened already.
        let mut before = self.latest.unwrap_or(1);
        for request in run.pending_requests().chain([&call.request]) {
            if let Some(sent) = json_integer(&request["sent"]) {
                before = before.max(sent);
            }
        }
        let limit = before.saturating_add(1 + run.pending.len() as i128);

        let time = match json_integer(&call.response["time"]) {
            Some(time) if call.op.is_ok() => {
                run.tested += 1;
                time
            }
            // Without a response, assume the latest possible time.
            _ => limit,
        };

        if time > limit {
            run.anomalies.push_with(|| {
                call.anomaly(format!(
                    "Clock jump: {} returned time {time}, expected at most {limit}. An event \
                     advances the clock by one.",
                    call.node()
                ))
            });
        }
        self.latest = self.latest.max(Some(time));
    }
}

/// Checks that a `heartbeats` status lists exactly the nodes that have sent a heartbeat, each of
/// them once.
#[derive(Default)]
pub(super) struct MembershipCheck {
    /// Maps each sender to the time of its first acknowledged heartbeat, if there is one.
    first_heartbeat_ns: BTreeMap<String, Option<u64>>,
}

impl MembershipCheck {
    fn find_violation(&self, call: &CompletedOp<'_>, run: &CheckContext) -> Option<String> {
        let listed: Vec<String> = array_items(&call.response["nodes"])
            .iter()
            .map(|entry| to_plain_string(&entry["name"]))
            .collect();

        for name in &listed {
            let has_sent = self.first_heartbeat_ns.contains_key(name)
                || run
                    .pending_requests()
                    .any(|request| request["name"] == *name);
            if !has_sent {
                return Some(format!("lists {name}, which has sent no heartbeat"));
            }
        }

        for (name, heard_ns) in &self.first_heartbeat_ns {
            let count = listed.iter().filter(|other| *other == name).count();
            let is_required = heard_ns.is_some_and(|time_ns| time_ns < call.start_ns());
            if count == 0 && is_required {
                return Some(format!("omits {name}, which has sent a heartbeat"));
            }
            if count > 1 {
                return Some(format!("lists {name} {count} times"));
            }
        }
        None
    }
}

impl ExerciseCheck for MembershipCheck {
    const NAME: &str = "listed";
    const PASS_SUMMARY: &str = "Every status listed exactly the nodes that had sent a heartbeat.";
    const UNTESTED_REASON: &str = "no status was returned";

    fn on_complete(&mut self, call: &CompletedOp<'_>, run: &mut CheckContext) {
        if call.request["type"] == "heartbeat" {
            let name = to_plain_string(&call.request["name"]);
            let heard_ns = self.first_heartbeat_ns.entry(name).or_default();
            if heard_ns.is_none() && call.op.is_ok() {
                *heard_ns = Some(call.end_ns());
            }
        } else if call.op.is_ok() {
            run.tested += 1;
            if let Some(violation) = self.find_violation(call, run) {
                let summary = format!(
                    "Wrong node list: {}'s status response {violation}.",
                    call.node()
                );
                run.anomalies.push_with(|| call.anomaly(summary));
            }
        }
    }

    fn on_kill(&mut self, _: &str) {
        for heard_ns in self.first_heartbeat_ns.values_mut() {
            *heard_ns = None;
        }
    }
}

/// Minimum number of keys per node for `KeyDistributionCheck` to apply. With fewer, random
/// variation could explain an uneven distribution.
const MIN_KEYS_PER_NODE: usize = 30;

/// Checks that every `hash-ring` node owns between 0.25 and 2.5 times an equal share of the keys.
#[derive(Default)]
pub(super) struct KeyDistributionCheck {
    /// The owner of each key.
    owners: BTreeMap<String, String>,
}

impl ExerciseCheck for KeyDistributionCheck {
    const NAME: &str = "spread";
    const PASS_SUMMARY: &str = "Every node owns a fair share of the keys.";
    const UNTESTED_REASON: &str = "too few keys were looked up for this number of nodes";

    fn on_complete(&mut self, call: &CompletedOp<'_>, run: &mut CheckContext) {
        if !call.op.is_ok() {
            return;
        }

        let owner = to_plain_string(&call.response["node"]);
        if !run.nodes.contains(&owner) {
            let summary = format!(
                "Unknown owner: {} returned {owner:?}, which is not a node.",
                call.node()
            );
            run.anomalies.push_with(|| call.anomaly(summary));
        } else if call.request["without"] == "" {
            self.owners
                .insert(to_plain_string(&call.request["key"]), owner);
        }
    }

    fn finish(&mut self, run: &mut CheckContext) {
        let keys = self.owners.len();
        let nodes = run.nodes.len();
        if keys < MIN_KEYS_PER_NODE * nodes {
            return;
        }

        // These are 1/4 and 5/2 of an equal share.
        let min = keys.div_ceil(4 * nodes);
        let max = 5 * keys / (2 * nodes);
        for node in &run.nodes {
            run.tested += 1;
            let owned = self.owners.values().filter(|owner| *owner == node).count();
            if !(min..=max).contains(&owned) {
                run.anomalies.push_with(|| {
                    rule_anomaly(format!(
                        "Uneven distribution: {node} owns {owned} of {keys} keys, expected {min} \
                         to {max}. Give each node at least 50 points on the ring, and use a \
                         well-mixed hash such as SHA-256."
                    ))
                });
            }
        }
    }
}

/// At least one in this many transactions must commit.
const MAX_TXNS_PER_COMMIT: u64 = 20;

/// Checks that `two-phase-commit` does not abort nearly all transactions while there are no faults.
#[derive(Default)]
pub(super) struct CommitRateCheck {
    /// The number of aborts that no fault excuses.
    abort_count: u64,
}

impl ExerciseCheck for CommitRateCheck {
    const NAME: &str = "commits";
    const PASS_SUMMARY: &str = "Enough transactions committed.";
    const UNTESTED_REASON: &str = "no transaction committed";

    fn on_complete(&mut self, call: &CompletedOp<'_>, run: &mut CheckContext) {
        if !call.op.is_ok() {
            return;
        }

        if call.response["outcome"] == "commit" {
            run.tested += 1;
        } else if !run.is_unreliable {
            self.abort_count += 1;
        }
    }

    fn finish(&mut self, run: &mut CheckContext) {
        let commits = run.tested;
        let total = commits + self.abort_count;
        if commits < total / MAX_TXNS_PER_COMMIT {
            run.anomalies.push_with(|| {
                rule_anomaly(format!(
                    "Too many aborts: {commits} of {total} transactions committed with no fault \
                     active, expected at least one in {MAX_TXNS_PER_COMMIT}."
                ))
            });
        }
    }
}
