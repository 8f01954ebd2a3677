//! The check `convergence`: keys that are written at several nodes end alike on all of them, with
//! exactly the acknowledged values that nothing dominates.

use std::collections::{BTreeMap, BTreeSet};

use checker::run::mv_register::{Clock, Outcome, admit};
use checker::run::{Anomaly, CheckResult, Findings, Invocation, Operation};

use super::key_of;
use super::keys::is_shared;
use super::wire::{Sibling, outcome, returned};
use crate::monitor::Monitor;

/// See the module. It looks at the last get of each key on each node, at the end and before a key
/// is resolved in the final phase. Such keys only exist when nodes talk to each other.
#[derive(Debug, Default)]
pub(super) struct ConvergenceCheck {
    nodes: Vec<String>,
    keys: BTreeMap<String, Key>,
    undecided: BTreeSet<String>,
    findings: Findings,
}

#[derive(Debug, Default)]
struct Key {
    /// Acknowledged clocks that no acknowledged clock dominates, with their operations.
    acknowledged: Vec<(u64, Clock)>,
    /// By node: its last final get.
    last: BTreeMap<String, Operation>,
}

impl ConvergenceCheck {
    pub(super) fn new(nodes: &[String]) -> Self {
        Self {
            nodes: nodes.to_vec(),
            ..Self::default()
        }
    }

    /// What is wrong with a key, and the nodes that did not answer its last get.
    fn judge(&self, name: &str) -> (Option<Anomaly>, Vec<&str>) {
        let Some(key) = self.keys.get(name) else {
            return (None, Vec::new());
        };
        let (mut lists, mut undecided) = (Vec::new(), Vec::new());
        for node in &self.nodes {
            let last = key.last.get(node);
            match last.and_then(|op| Some((op, returned(op)?))) {
                Some(list) => lists.push(list),
                None => undecided.push(node.as_str()),
            }
        }
        let different = lists
            .windows(2)
            .find(|pair| clocks(&pair[0].1) != clocks(&pair[1].1));
        let anomaly = match different {
            Some(pair) => Some(diverged(&pair[0], &pair[1])),
            None => lists.first().and_then(|(op, list)| key.judge(op, list)),
        };
        (anomaly, undecided)
    }

    fn judge_and_keep(&mut self, name: &str) {
        let (anomaly, undecided) = self.judge(name);
        let undecided: Vec<String> = undecided.into_iter().map(str::to_owned).collect();
        self.undecided.extend(undecided);
        self.findings.extend(anomaly);
    }
}

impl Key {
    fn judge(&self, op: &Operation, list: &[Sibling]) -> Option<Anomaly> {
        let said = format!("in the final reads, {}", describe(op, list));
        for (writer, clock) in &self.acknowledged {
            let covers = |s: &&Sibling| {
                s.clock
                    .compare(clock)
                    .is_some_and(std::cmp::Ordering::is_ge)
            };
            if !list.iter().any(|s| covers(&s)) {
                let what = format!(
                    "Lost sibling: {said}. The acknowledged write with clock {:?} (op {}) is \
                     missing, and no sibling dominates it.",
                    clock.0,
                    writer + 1
                );
                return Some(with(
                    Anomaly::new("lost-sibling", what).with_op(op),
                    *writer,
                ));
            }
            if let Some(old) = list.iter().find(|s| clock.dominates(&s.clock)) {
                let what = format!(
                    "Dominated sibling: {said}, but clock {:?} (op {}) dominates {old}.",
                    clock.0,
                    writer + 1
                );
                let anomaly = Anomaly::new("dominated-sibling", what);
                return Some(with(anomaly.with_op(op), *writer));
            }
        }
        None
    }
}

impl Monitor for ConvergenceCheck {
    fn name(&self) -> &'static str {
        "convergence"
    }

    fn on_invoke(&mut self, op: &Invocation) {
        // Clients resolve a key when its nodes agree: this is what they had agreed on.
        if op.is_final && op.f == "kv_resolve" && is_shared(key_of(op)) {
            self.judge_and_keep(key_of(op));
        }
    }

    fn on_complete(&mut self, op: &Operation) {
        let name = key_of(&op.invocation);
        let is_get = op.invocation.f == "kv_get";
        // A key that was never written is not read in the end.
        if !is_shared(name) || is_get && !op.invocation.is_final {
            return;
        }
        let key = self.keys.entry(name.to_owned()).or_default();
        if is_get {
            key.last.insert(op.invocation.node.clone(), op.clone());
            return;
        }
        let accepted = op.is_ok() && outcome(op) != Some(Outcome::Rejected);
        if let Some(sibling) = Sibling::of(&op.invocation.value)
            && (accepted || op.is_ok() && op.invocation.f == "kv_resolve")
        {
            let written = (op.invocation.index, sibling.clock);
            admit(&mut key.acknowledged, written, |(_, clock)| clock);
        }
    }

    /// All nodes agree on one value of every key.
    fn has_converged(&self) -> bool {
        self.keys.iter().all(|(name, key)| {
            let is_resolved = |op: &Operation| returned(op).is_some_and(|list| list.len() <= 1);
            let (anomaly, undecided) = self.judge(name);
            anomaly.is_none() && undecided.is_empty() && key.last.values().all(is_resolved)
        })
    }

    fn finish(&mut self) -> CheckResult {
        let names: Vec<String> = self.keys.keys().cloned().collect();
        for name in &names {
            self.judge_and_keep(name);
        }
        let keys = names.len();
        let result = if self.findings.is_empty() && !self.undecided.is_empty() {
            let nodes: Vec<&str> = self.undecided.iter().map(String::as_str).collect();
            let what = format!(
                "Could not check convergence: {} did not respond to all final reads.",
                nodes.join(", ")
            );
            CheckResult::unknown(self.name(), what)
        } else {
            let otherwise = match keys {
                0 => "The nodes do not replicate, so no key was written on more than one node."
                    .to_owned(),
                _ => format!(
                    "All nodes converged on the same siblings for every shared key ({keys} in \
                     total)."
                ),
            };
            let findings = std::mem::take(&mut self.findings);
            findings.into_result(self.name(), &otherwise)
        };
        result.with_figure("shared_keys", keys)
    }
}

fn clocks(list: &[Sibling]) -> BTreeSet<&Clock> {
    list.iter().map(|sibling| &sibling.clock).collect()
}

fn describe(op: &Operation, list: &[Sibling]) -> String {
    let all: Vec<String> = list.iter().map(Sibling::to_string).collect();
    let all = match all.is_empty() {
        true => "no values".to_owned(),
        false => all.join(", "),
    };
    let node = &op.invocation.node;
    format!("{node} has {all} for key {:?}", key_of(&op.invocation))
}

fn diverged(a: &(&Operation, Vec<Sibling>), b: &(&Operation, Vec<Sibling>)) -> Anomaly {
    let what = format!(
        "Replicas diverged: in the final reads, {}, but {}. Resend values that may have been \
         lost, and use the same merge rule for replication and for puts.",
        describe(a.0, &a.1),
        describe(b.0, &b.1),
    );
    Anomaly::new("diverged", what).with_op(a.0).with_op(b.0)
}

fn with(mut anomaly: Anomaly, op: u64) -> Anomaly {
    anomaly.ops.push(op);
    anomaly
}
