//! Checks the final state of a replicated store against a [`Guarantee`] of eventual consistency.
//!
//! The history that the checker receives has the acknowledged updates of one key, followed by the
//! last final read of each node. The other checks of a workload cover earlier reads.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;

use checker::history::{Event, HistoryBuilder, Operation, Origin};
use checker::report::{Anomaly, AnomalyCollector, AnomalyKind, CheckResult, Evidence};
use checker::{Budget, EventKind, Guarantee, Level, ModelKind, Settings, Val};
use serde_json::Value;

/// One unit of replicated state: a timestamped entry, a sibling or an element of a set.
pub(super) trait Version: Display {
    /// The data type: `lww-register`, `mv-register` or `g-set`.
    const MODEL: ModelKind;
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
    updates: Vec<Update<V>>,
    /// The last final read of each node, unless it failed.
    reads: BTreeMap<String, FinalRead<V>>,
}

/// An acknowledged update.
#[derive(Debug)]
struct Update<V> {
    /// The history index of the invocation.
    index: u64,
    node: String,
    version: V,
}

/// A final read, and the versions that it returned.
#[derive(Debug)]
pub(super) struct FinalRead<V> {
    op: Operation,
    pub(super) versions: Vec<V>,
}

impl<V: Version> FinalRead<V> {
    pub(super) fn node(&self) -> &str {
        &self.op.invocation.node
    }

    fn describe(&self) -> String {
        if self.versions.is_empty() {
            return format!("{} has no value", self.node());
        }
        let versions: Vec<String> = self.versions.iter().map(V::to_string).collect();
        format!("{} has {}", self.node(), versions.join(", "))
    }
}

/// The operation of the run that an operation of the model's history stands for.
enum Source<'a, V> {
    Update { index: u64, version: &'a V },
    Read(&'a FinalRead<V>),
}

/// The sequential history of one key, in the format of the model.
struct ModelHistory<'a, V> {
    builder: HistoryBuilder,
    /// The source of each operation in `builder`.
    sources: Vec<Source<'a, V>>,
}

impl<'a, V: Version> ModelHistory<'a, V> {
    /// Appends the invocation and the completion of an operation.
    fn push(&mut self, source: Source<'a, V>, node: &str, outcome: EventKind, value: &Value) {
        let (index, function) = match source {
            Source::Update { index, .. } if V::MODEL == ModelKind::GSet => (index, "add"),
            Source::Update { index, .. } => (index, "write"),
            Source::Read(read) => (read.op.invocation.index, "read"),
        };

        let event = Event {
            line: u32::try_from(index + 1).unwrap_or(u32::MAX),
            process: Val::NULL,
            kind: EventKind::Invoke,
            function,
            key: Val::NULL,
            value: self.builder.values_mut().intern(value),
            time_ns: None,
            origin: Origin {
                node: self.builder.values_mut().intern(&node.into()),
                is_final: true,
                ..Origin::default()
            },
        };

        for kind in [EventKind::Invoke, outcome] {
            self.builder
                .push(&Event { kind, ..event })
                .expect("the history is sequential");
        }
        self.sources.push(source);
    }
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
        let update = Update {
            index: op.invocation.index,
            node: op.invocation.node.clone(),
            version,
        };
        self.key_mut(key).updates.push(update);
    }

    /// Replaces the final read of a node. `versions` is `None` if the read failed.
    pub(super) fn set_read(&mut self, key: &str, op: &Operation, versions: Option<Vec<V>>) {
        let reads = &mut self.key_mut(key).reads;
        let node = &op.invocation.node;
        if let Some(versions) = versions {
            let read = FinalRead {
                op: op.clone(),
                versions,
            };
            reads.insert(node.clone(), read);
        } else {
            reads.remove(node);
        }
    }

    /// Forgets the final reads, because further updates follow them.
    pub(super) fn clear_reads(&mut self) {
        self.excluded.clear();
        for state in self.keys.values_mut() {
            state.reads.clear();
        }
    }

    /// Sets whether the reads of `node` are left out, which makes a passing result unknown.
    pub(super) fn set_excluded(&mut self, node: &str, is_excluded: bool) {
        if is_excluded {
            self.excluded.insert(node.to_owned());
        } else {
            self.excluded.remove(node);
        }
    }

    /// Returns the final reads of `key` that can be checked, in node order.
    pub(super) fn reads(&self, key: &str) -> impl Iterator<Item = &FinalRead<V>> {
        let state = self.keys.get(key);
        self.nodes
            .iter()
            .filter(|node| !self.excluded.contains(*node))
            .filter_map(move |node| state?.reads.get(node))
    }

    fn updates(&self, key: &str) -> &[Update<V>] {
        self.keys.get(key).map_or(&[], |state| &state.updates)
    }

    /// Returns the acknowledged versions of `key`, followed by those in its final reads.
    pub(super) fn versions(&self, key: &str) -> impl Iterator<Item = &V> {
        let acknowledged = self.updates(key).iter().map(|update| &update.version);
        let returned = self.reads(key).flat_map(|read| &read.versions);
        acknowledged.chain(returned)
    }

    /// Checks one key and adds the result to `findings`. `encode` must return a version in the
    /// format of the model.
    pub(super) fn check(&self, key: &str, encode: impl Fn(&V) -> Value, findings: &mut Findings) {
        for node in &self.nodes {
            if !self.reads(key).any(|read| read.node() == node) {
                findings.undecided.insert(node.clone());
            }
        }

        let ModelHistory { builder, sources } = self.translate(key, encode);
        let guarantee = Guarantee {
            model: V::MODEL,
            level: Level::Eventual,
        };
        let report = guarantee.check(&Settings::default(), builder.history(), &Budget::DEFAULT);
        let mut violations = report.expect("versions are well-formed").violations;

        if V::MODEL == ModelKind::GSet {
            violations.dedup_by_key(|violation| violation.kind);
            for violation in &violations {
                findings
                    .anomalies
                    .push(to_anomaly(key, violation, &sources));
            }
        } else if let Some(violation) = self.main_violation(key, &violations) {
            findings
                .anomalies
                .push(to_anomaly(key, violation, &sources));
        }
    }

    /// Selects the one violation to report for a register. Divergence comes first, unless every
    /// node lost a write to an `lww-register`.
    fn main_violation<'a>(
        &self,
        key: &str,
        violations: &'a [Anomaly<u32>],
    ) -> Option<&'a Anomaly<u32>> {
        let lost_count = violations
            .iter()
            .filter(|violation| violation.kind == AnomalyKind::LostWrite)
            .count();
        if V::MODEL == ModelKind::LwwRegister && lost_count >= self.reads(key).count() {
            return violations.first();
        }

        let divergence = violations
            .iter()
            .find(|violation| violation.kind == AnomalyKind::Diverged);
        divergence.or(violations.first())
    }

    /// Builds the sequential history of `key`.
    fn translate(&self, key: &str, encode: impl Fn(&V) -> Value) -> ModelHistory<'_, V> {
        let mut history = ModelHistory {
            builder: HistoryBuilder::default(),
            sources: Vec::new(),
        };

        // The checker reports the first update that a read misses, so start with the latest.
        for update in self.updates(key).iter().rev() {
            let version = &update.version;
            let source = Source::Update {
                index: update.index,
                version,
            };
            history.push(source, &update.node, EventKind::Ok, &encode(version));
        }

        for read in self.reads(key) {
            // Other checks report versions that no client wrote. Here, any version that a node
            // returns counts as an indeterminate update.
            let index = read.op.invocation.index;
            for version in &read.versions {
                let source = Source::Update { index, version };
                history.push(source, read.node(), EventKind::Info, &encode(version));
            }

            let response = match V::MODEL {
                ModelKind::LwwRegister => read.versions.first().map_or(Value::Null, &encode),
                _ => read.versions.iter().map(&encode).collect(),
            };
            history.push(Source::Read(read), read.node(), EventKind::Ok, &response);
        }
        history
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
        kind => (kind, found.kind.label()),
    };
    let mut anomaly = Anomaly::new(kind, "");

    // List the reads first. A lost update precedes them in `found.ops`.
    let mut states = Vec::new();
    for &op in &found.ops {
        if let Source::Read(read) = sources[op as usize] {
            anomaly = anomaly.with_op(&read.op);
            states.push(read.describe());
        }
    }

    let mut expected = String::new();
    for &op in &found.ops {
        if let Source::Update { index, version } = sources[op as usize] {
            anomaly.ops.push(index);
            let line = index + 1;
            expected = format!(", although op {line} acknowledged {version}");
        }
    }

    let states = states.join(", but ");
    anomaly.summary = match V::MODEL {
        ModelKind::GSet => found.summary.clone(),
        _ => format!("{label} on key {key:?}: in the final reads, {states}{expected}."),
    };
    anomaly
}

impl Findings {
    /// Returns whether every node was checked and no anomaly was found.
    pub(super) fn has_converged(&self) -> bool {
        self.anomalies.is_empty() && self.undecided.is_empty()
    }

    /// Returns the result of the check called `name`.
    pub(super) fn into_result(
        self,
        name: &str,
        pass_summary: &str,
        evidence: Result<Evidence, &str>,
    ) -> CheckResult {
        if !self.anomalies.is_empty() || self.undecided.is_empty() {
            return self.anomalies.into_result(name, pass_summary, evidence);
        }

        let nodes = Vec::from_iter(self.undecided).join(", ");
        let summary =
            format!("Could not check convergence: {nodes} did not respond to all final requests.");
        CheckResult::unknown(name, summary)
    }
}
