//! Checks the final state of a replicated store against a [`Guarantee`] of eventual consistency.
//!
//! The history that the checker receives has the acknowledged updates of one key, followed by the
//! last final read of each node. The other checks of a workload cover earlier reads.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;

use checker::history::{Event, HistoryBuilder, Operation, Origin};
use checker::report::{Anomaly, AnomalyCollector, AnomalyKind, CheckResult};
use checker::{Budget, EventKind, Guarantee, Level, ModelKind, Settings, Val};
use serde_json::Value;

/// One unit of replicated state: a timestamped entry, a sibling or an element of a set.
pub(super) trait Version: Display {
    /// The data type: `lww-register`, `mv-register` or `g-set`.
    const MODEL: ModelKind;

    /// Returns advice for an anomaly, given the versions that its reads returned.
    fn hint(kind: AnomalyKind, returned: &[&Self]) -> &'static str;
}

/// The acknowledged updates and the final reads of each key.
#[derive(Debug)]
pub(super) struct FinalState<V> {
    nodes: Vec<String>,
    keys: BTreeMap<String, KeyState<V>>,
    /// Nodes whose reads are not checked, because another final request to them did not succeed.
    excluded: BTreeSet<String>,
}

#[derive(Debug)]
struct KeyState<V> {
    /// The invocation index, node and version of each acknowledged update.
    updates: Vec<(u64, String, V)>,
    /// The last final read of each node, unless it failed.
    reads: BTreeMap<String, (Operation, Vec<V>)>,
}

/// The operation of the run that an operation of the model's history stands for.
enum Source<'a, V> {
    Update(u64, &'a V),
    Read(&'a Operation, &'a [V]),
}

/// The result of checking any number of keys.
#[derive(Debug, Default)]
pub(super) struct Findings {
    pub(super) anomalies: AnomalyCollector,
    /// Nodes that did not respond to all final requests.
    undecided: BTreeSet<String>,
}

impl<V: Version> FinalState<V> {
    pub(super) fn new(nodes: &[String]) -> Self {
        Self {
            nodes: nodes.to_vec(),
            keys: BTreeMap::new(),
            excluded: BTreeSet::new(),
        }
    }

    fn key_mut(&mut self, key: &str) -> &mut KeyState<V> {
        self.keys.entry(key.to_owned()).or_insert(KeyState {
            updates: Vec::new(),
            reads: BTreeMap::new(),
        })
    }

    /// Records that `op` acknowledged `version`.
    pub(super) fn push_update(&mut self, key: &str, op: &Operation, version: V) {
        let update = (op.invocation.index, op.invocation.node.clone(), version);
        self.key_mut(key).updates.push(update);
    }

    /// Replaces the final read of a node. `versions` is `None` if the read failed.
    pub(super) fn set_read(&mut self, key: &str, op: &Operation, versions: Option<Vec<V>>) {
        let (reads, node) = (&mut self.key_mut(key).reads, &op.invocation.node);
        match versions {
            Some(versions) => reads.insert(node.clone(), (op.clone(), versions)),
            None => reads.remove(node),
        };
    }

    /// Sets whether the reads of `node` are left out, which makes a passing result unknown.
    pub(super) fn set_excluded(&mut self, node: &str, is_excluded: bool) {
        match is_excluded {
            true => self.excluded.insert(node.to_owned()),
            false => self.excluded.remove(node),
        };
    }

    /// Returns the final reads of `key` that can be checked, in node order.
    pub(super) fn reads(&self, key: &str) -> impl Iterator<Item = &(Operation, Vec<V>)> {
        let state = self.keys.get(key);
        let nodes = self.nodes.iter().filter(|n| !self.excluded.contains(*n));
        nodes.filter_map(move |node| state?.reads.get(node))
    }

    fn updates(&self, key: &str) -> &[(u64, String, V)] {
        self.keys.get(key).map_or(&[], |state| &state.updates)
    }

    /// Returns the acknowledged versions of `key`, followed by those in its final reads.
    pub(super) fn versions(&self, key: &str) -> impl Iterator<Item = &V> {
        let acknowledged = self.updates(key).iter().map(|(_, _, version)| version);
        acknowledged.chain(self.reads(key).flat_map(|(_, versions)| versions))
    }

    /// Checks one key and adds the result to `findings`. `encode` must return a version in the
    /// format of the model.
    pub(super) fn check(&self, key: &str, encode: impl Fn(&V) -> Value, findings: &mut Findings) {
        let has_read = |node: &String| self.reads(key).any(|(op, _)| op.invocation.node == *node);
        let undecided = self.nodes.iter().filter(|node| !has_read(node));
        findings.undecided.extend(undecided.cloned());

        let (history, sources) = self.translate(key, encode);
        let guarantee = Guarantee {
            model: V::MODEL,
            level: Level::Eventual,
        };
        let report = guarantee.check(&Settings::default(), history.history(), &Budget::DEFAULT);
        let mut violations = report.expect("versions are well-formed").violations;
        if V::MODEL != ModelKind::GSet {
            // Report a register once. Divergence comes first, unless every node lost a write.
            let lost = violations
                .iter()
                .filter(|it| it.kind == AnomalyKind::LostWrite);
            if V::MODEL == ModelKind::MvRegister || lost.count() < self.reads(key).count() {
                violations.sort_by_key(|it| it.kind != AnomalyKind::Diverged);
            }
            violations.truncate(1);
        }
        violations.dedup_by_key(|violation| violation.kind);
        let anomalies = violations.iter().map(|it| to_anomaly(key, it, &sources));
        findings.anomalies.extend(anomalies);
    }

    /// Builds the sequential history of `key`, and returns the source of each of its operations.
    fn translate(
        &self,
        key: &str,
        encode: impl Fn(&V) -> Value,
    ) -> (HistoryBuilder, Vec<Source<'_, V>>) {
        let (mut history, mut sources) = (HistoryBuilder::default(), Vec::new());
        let mut push = |source, node: &str, outcome, value: Value| {
            let (index, function) = match source {
                Source::Update(index, _) if V::MODEL == ModelKind::GSet => (index, "add"),
                Source::Update(index, _) => (index, "write"),
                Source::Read(op, _) => (op.invocation.index, "read"),
            };
            let event = Event {
                line: u32::try_from(index + 1).unwrap_or(u32::MAX),
                process: Val::NULL,
                kind: EventKind::Invoke,
                function,
                key: Val::NULL,
                value: history.values_mut().intern(&value),
                time_ns: None,
                origin: Origin {
                    node: history.values_mut().intern(&node.into()),
                    is_final: true,
                    ..Origin::default()
                },
            };
            for kind in [EventKind::Invoke, outcome] {
                let result = history.push(&Event { kind, ..event });
                result.expect("the history is sequential");
            }
            sources.push(source);
        };
        // The checker reports the first update that a read misses, so start with the latest.
        for (index, node, version) in self.updates(key).iter().rev() {
            let source = Source::Update(*index, version);
            push(source, node, EventKind::Ok, encode(version));
        }
        for (op, versions) in self.reads(key) {
            let node = &op.invocation.node;
            // Other checks report versions that no client wrote. Here, any version that a node
            // returns counts as an indeterminate update.
            for version in versions {
                let source = Source::Update(op.invocation.index, version);
                push(source, node, EventKind::Info, encode(version));
            }
            let response = match V::MODEL {
                ModelKind::LwwRegister => versions.first().map_or(Value::Null, &encode),
                _ => versions.iter().map(&encode).collect(),
            };
            push(Source::Read(op, versions), node, EventKind::Ok, response);
        }
        (history, sources)
    }
}

/// Converts a violation to an anomaly of the run. For registers, it replaces the checker's summary,
/// which shows the encoded versions and not those that the nodes returned.
fn to_anomaly<V: Version>(key: &str, found: &Anomaly<u32>, sources: &[Source<'_, V>]) -> Anomaly {
    let (kind, label) = match found.kind {
        AnomalyKind::LostWrite if V::MODEL == ModelKind::MvRegister => {
            (AnomalyKind::LostSibling, "Lost sibling")
        }
        kind @ AnomalyKind::DominatedSibling => (kind, "Dominated sibling"),
        kind => (kind, kind.label()),
    };
    let mut anomaly = Anomaly::new(kind, "");
    let (mut states, mut returned, mut expected) = (Vec::new(), Vec::new(), String::new());
    // List the reads first. A lost update precedes them in `found.ops`.
    let mut ops: Vec<_> = found.ops.iter().map(|op| &sources[*op as usize]).collect();
    ops.sort_by_key(|source| matches!(source, Source::Update(..)));
    for source in ops {
        match *source {
            Source::Read(op, versions) => {
                anomaly = anomaly.with_op(op);
                returned.extend(versions);
                let all: Vec<String> = versions.iter().map(V::to_string).collect();
                states.push(match all.is_empty() {
                    true => format!("{} has no value", op.invocation.node),
                    false => format!("{} has {}", op.invocation.node, all.join(", ")),
                });
            }
            Source::Update(index, version) => {
                anomaly.ops.push(index);
                let line = index + 1;
                expected = format!(", although op {line} acknowledged {version}");
            }
        }
    }
    let states = states.join(", but ");
    let description = match V::MODEL {
        ModelKind::GSet => found.summary.clone(),
        _ => format!("{label} on key {key:?}: in the final reads, {states}{expected}."),
    };
    anomaly.summary = format!("{description} {}", V::hint(kind, &returned));
    anomaly
}

impl Findings {
    /// Returns whether every node was checked and no anomaly was found.
    pub(super) fn has_converged(&self) -> bool {
        self.anomalies.is_empty() && self.undecided.is_empty()
    }

    /// Returns the result of the check called `name`.
    pub(super) fn into_result(self, name: &str, pass_summary: &str) -> CheckResult {
        if !self.anomalies.is_empty() || self.undecided.is_empty() {
            return self.anomalies.into_result(name, pass_summary);
        }
        let nodes = Vec::from_iter(self.undecided).join(", ");
        let summary =
            format!("Could not check convergence: {nodes} did not respond to all final requests.");
        CheckResult::unknown(name, summary)
    }
}
