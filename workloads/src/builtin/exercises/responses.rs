//! Small checks on the responses of the `lamport-clock`, `heartbeats`, `hash-ring` and
//! `two-phase-commit` exercises.

use std::collections::BTreeMap;

use checker::json_integer;

use super::{CheckContext, CompletedOp, ExerciseCheck, rule_anomaly};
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
        let requests = run.pending.values().map(|(_, request)| request);
        let sent = requests.chain([&call.request]);
        let sent = sent.filter_map(|request| json_integer(&request["sent"]));
        // The clock starts at 0 or 1, and pending events may have happened already.
        let before = sent.fold(self.latest.unwrap_or(1), i128::max);
        let limit = before.saturating_add(1 + run.pending.len() as i128);
        let time = json_integer(&call.response["time"]).filter(|_| call.op.is_ok());
        run.tested += u64::from(time.is_some());
        if let Some(time) = time.filter(|time| *time > limit) {
            run.anomalies.push_with(|| {
                call.anomaly(format!(
                    "Clock jump: {} returned time {time}, expected at most {limit}. An event \
                     advances the clock by one.",
                    call.node()
                ))
            });
        }
        self.latest = self.latest.max(time.or(Some(limit)));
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
        let entries = call.response["nodes"].as_array().into_iter().flatten();
        let listed: Vec<String> = entries
            .map(|entry| to_plain_string(&entry["name"]))
            .collect();
        let is_pending = |name: &str| run.pending.values().any(|(_, other)| other["name"] == name);
        let is_unknown =
            |name: &&String| !self.first_heartbeat_ns.contains_key(*name) && !is_pending(name);
        if let Some(name) = listed.iter().find(is_unknown) {
            return Some(format!("lists {name}, which has sent no heartbeat"));
        }
        self.first_heartbeat_ns.iter().find_map(|(name, heard_ns)| {
            match listed.iter().filter(|other| *other == name).count() {
                0 if heard_ns.is_some_and(|ns| ns < call.start_ns()) => {
                    Some(format!("omits {name}, which has sent a heartbeat"))
                }
                0 | 1 => None,
                count => Some(format!("lists {name} {count} times")),
            }
        })
    }
}

impl ExerciseCheck for MembershipCheck {
    const NAME: &str = "listed";
    const PASS_SUMMARY: &str = "Every status listed exactly the nodes that had sent a heartbeat.";
    const UNTESTED_REASON: &str = "no status was returned";

    fn on_complete(&mut self, call: &CompletedOp<'_>, run: &mut CheckContext) {
        if call.request["type"] == "heartbeat" {
            let heard_ns = self
                .first_heartbeat_ns
                .entry(to_plain_string(&call.request["name"]));
            let heard_ns = heard_ns.or_default();
            *heard_ns = heard_ns.or(call.op.is_ok().then_some(call.end_ns()));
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
        self.first_heartbeat_ns
            .values_mut()
            .for_each(|ns| *ns = None);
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
        let owner = to_plain_string(&call.response["node"]);
        if call.op.is_ok() && !run.nodes.contains(&owner) {
            let summary = format!(
                "Unknown owner: {} returned {owner:?}, which is not a node.",
                call.node()
            );
            run.anomalies.push_with(|| call.anomaly(summary));
        } else if call.op.is_ok() && call.request["without"] == "" {
            self.owners
                .insert(to_plain_string(&call.request["key"]), owner);
        }
    }

    fn finish(&mut self, run: &mut CheckContext) {
        let (keys, nodes) = (self.owners.len(), run.nodes.len());
        let (min, max) = (keys.div_ceil(4 * nodes), 5 * keys / (2 * nodes));
        for node in run
            .nodes
            .iter()
            .filter(|_| keys >= MIN_KEYS_PER_NODE * nodes)
        {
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

/// Checks that `two-phase-commit` does not abort nearly all transactions in a run without faults.
///
/// The field counts the committed transactions.
#[derive(Default)]
pub(super) struct CommitRateCheck(u64);

impl ExerciseCheck for CommitRateCheck {
    const NAME: &str = "commits";
    const PASS_SUMMARY: &str = "Enough transactions committed.";
    const UNTESTED_REASON: &str = "no transaction completed";

    fn on_complete(&mut self, call: &CompletedOp<'_>, run: &mut CheckContext) {
        run.tested += u64::from(call.op.is_ok());
        self.0 += u64::from(call.op.is_ok() && call.response["outcome"] == "commit");
    }

    fn finish(&mut self, run: &mut CheckContext) {
        let (commits, all) = (self.0, run.tested);
        if commits < all / MAX_TXNS_PER_COMMIT && !run.is_unreliable {
            run.anomalies.push_with(|| {
                rule_anomaly(format!(
                    "Too many aborts: {commits} of {all} transactions committed in a run without \
                     faults, expected at least one in {MAX_TXNS_PER_COMMIT}."
                ))
            });
        }
    }
}
