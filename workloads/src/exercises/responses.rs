//! Small checks over the responses of `lamport-clock`, `heartbeats`, `hash-ring` and
//! `two-phase-commit`.

use std::collections::BTreeMap;

use checker::integer;

use super::{Call, Check, Run, anomaly};
use crate::pattern::text_of;

/// `lamport-clock`: an event adds one to the clock, from the later of its own and the sent time.
#[derive(Default)]
pub(super) struct Counts {
    /// An upper bound for the clock after the completed operations.
    latest: Option<i128>,
}

impl Check for Counts {
    const NAME: &str = "counts";
    const PASSED: &str = "Every event advanced the clock by one.";
    const UNTESTED: &str = "no event was assigned a time";

    fn on_call(&mut self, call: &Call<'_>, run: &mut Run) {
        if call.op.is_fail() {
            return;
        }
        let requests = run.pending.values().map(|(_, request)| request);
        let sent = requests.chain([&call.request]);
        let sent = sent.filter_map(|request| integer(&request["sent"]));
        // The clock starts at 0 or 1, and pending events may have happened already.
        let before = sent.fold(self.latest.unwrap_or(1), i128::max);
        let limit = before.saturating_add(1 + run.pending.len() as i128);
        let time = integer(&call.response["time"]).filter(|_| call.op.is_ok());
        run.tested += u64::from(time.is_some());
        if let Some(time) = time.filter(|time| *time > limit) {
            run.findings.add(|| {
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

/// `heartbeats`: a status lists each node that has sent a heartbeat, once, and no other node.
#[derive(Default)]
pub(super) struct Listed {
    /// The senders of heartbeats, each with the time of its first acknowledged one.
    heard_ns: BTreeMap<String, Option<u64>>,
}

impl Listed {
    fn violation(&self, call: &Call<'_>, run: &Run) -> Option<String> {
        let entries = call.response["nodes"].as_array().into_iter().flatten();
        let listed: Vec<String> = entries.map(|entry| text_of(&entry["name"])).collect();
        let is_pending = |name: &str| run.pending.values().any(|(_, other)| other["name"] == name);
        let is_unknown = |name: &&String| !self.heard_ns.contains_key(*name) && !is_pending(name);
        if let Some(name) = listed.iter().find(is_unknown) {
            return Some(format!("lists {name}, which has sent no heartbeat"));
        }
        self.heard_ns.iter().find_map(|(name, heard_ns)| {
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

impl Check for Listed {
    const NAME: &str = "listed";
    const PASSED: &str = "Every status listed exactly the nodes that had sent a heartbeat.";
    const UNTESTED: &str = "no status was returned";

    fn on_call(&mut self, call: &Call<'_>, run: &mut Run) {
        if call.request["type"] == "heartbeat" {
            let heard_ns = self.heard_ns.entry(text_of(&call.request["name"]));
            let heard_ns = heard_ns.or_default();
            *heard_ns = heard_ns.or(call.op.is_ok().then_some(call.end_ns()));
        } else if call.op.is_ok() {
            run.tested += 1;
            if let Some(violation) = self.violation(call, run) {
                let summary = format!(
                    "Wrong node list: {}'s status response {violation}.",
                    call.node()
                );
                run.findings.add(|| call.anomaly(summary));
            }
        }
    }

    fn on_kill(&mut self, _: &str) {
        self.heard_ns.values_mut().for_each(|ns| *ns = None);
    }
}

/// The keys per node below which random variation could explain an uneven spread.
const MIN_KEYS_PER_NODE: usize = 30;

/// `hash-ring`: every node owns at least a quarter of an equal share, and at most 2.5 shares.
#[derive(Default)]
pub(super) struct Spread {
    /// The owner of each key.
    owners: BTreeMap<String, String>,
}

impl Check for Spread {
    const NAME: &str = "spread";
    const PASSED: &str = "Every node owns a fair share of the keys.";
    const UNTESTED: &str = "too few keys were looked up for this number of nodes";

    fn on_call(&mut self, call: &Call<'_>, run: &mut Run) {
        let owner = text_of(&call.response["node"]);
        if call.op.is_ok() && !run.nodes.contains(&owner) {
            let summary = format!(
                "Unknown owner: {} returned {owner:?}, which is not a node.",
                call.node()
            );
            run.findings.add(|| call.anomaly(summary));
        } else if call.op.is_ok() && call.request["without"] == "" {
            self.owners.insert(text_of(&call.request["key"]), owner);
        }
    }

    fn finish(&mut self, run: &mut Run) {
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
                run.findings.add(|| {
                    anomaly(format!(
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
const COMMIT_ONE_IN: u64 = 20;

/// `two-phase-commit`: nodes may refuse transactions, but not nearly all of them.
#[derive(Default)]
pub(super) struct Commits(u64);

impl Check for Commits {
    const NAME: &str = "commits";
    const PASSED: &str = "Enough transactions committed.";
    const UNTESTED: &str = "no transaction completed";

    fn on_call(&mut self, call: &Call<'_>, run: &mut Run) {
        run.tested += u64::from(call.op.is_ok());
        self.0 += u64::from(call.op.is_ok() && call.response["outcome"] == "commit");
    }

    fn finish(&mut self, run: &mut Run) {
        let (commits, all) = (self.0, run.tested);
        if commits < all / COMMIT_ONE_IN && !run.is_unreliable {
            run.findings.add(|| {
                anomaly(format!(
                    "Too many aborts: {commits} of {all} transactions committed in a run without \
                     faults, expected at least one in {COMMIT_ONE_IN}."
                ))
            });
        }
    }
}
