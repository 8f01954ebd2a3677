//! [`Anomaly`]: one violation with its explanation and evidence, from the checker to the reports.

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::kind::AnomalyKind;
use crate::history::{History, Operation, Val};

/// One anomaly, with its explanation and evidence.
///
/// `Id` identifies an operation. A [`Report`](super::Report) uses the `u32` index into
/// [`History::ops`]. The result of a run uses the `u64` index of the invocation event.
#[cfg_attr(
    feature = "schema",
    derive(schemars::JsonSchema),
    schemars(description = "One anomaly, with its explanation and evidence.")
)]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Anomaly<Id = u64> {
    /// The anomaly id, such as `lost-add`. `splitbrain explain` describes each one.
    #[serde(rename = "type")]
    #[cfg_attr(feature = "schema", schemars(with = "String"))]
    pub kind: AnomalyKind,
    /// The key of the affected object, if the history was checked against a model and has keys.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<Value>,
    /// The affected element of a set, if elements are checked independently.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub element: Option<Value>,
    /// The test, assertion or rule that failed, or the error, with its line of code.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[doc(hidden)]
    pub site: Option<Box<FailureSite>>,
    /// The result of repeating a failed test with less exploration, if that says anything.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[doc(hidden)]
    pub control: Option<Control>,
    /// A description of the anomaly, with the actual and expected values.
    pub summary: String,
    /// Sentences about the circumstances, which the harness has added after the check.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[doc(hidden)]
    pub notes: Vec<String>,
    /// The reasoning that shows the contradiction, with one sentence per step.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub steps: Vec<Step<Id>>,
    /// The operations involved, by the 0-based index of their invocation. Index 6 is `op 7`.
    pub ops: Vec<Id>,
    /// The operations that form a counterexample: those that the explanation mentions and those
    /// they depend on. Present if the history was checked against a model.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub witness: Vec<Id>,
    /// The operation whose result the summary blames, if the history is not linearizable.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub blamed_op: Option<Id>,
    /// The keys that the explanation is about, if the operations are transactions.
    #[serde(skip)]
    pub txn_keys: Vec<Val>,
    /// The ids of the messages involved.
    #[doc(hidden)]
    pub messages: Vec<u64>,
    /// The nodes involved.
    pub nodes: Vec<String>,
}

/// The result of repeating a failed test with less exploration.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Control {
    /// The test also fails without exploration.
    FailsUnexplored,
    /// The test fails with stalls of this many milliseconds, and passes with shorter ones.
    NeedsStallMs(u32),
}

/// The identity of a failure among those of the same kind. It is the same in every run.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FailureSite {
    /// The name of the test, task, assertion or rule. For a crash, the start of its error, and for
    /// a sanitizer, the defect.
    pub name: String,
    /// The file and the line, such as `test_pay.py:7`.
    pub location: Option<String>,
}

impl std::fmt::Display for FailureSite {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match &self.location {
            Some(location) => write!(f, "{} in {location}", self.name),
            None => f.write_str(&self.name),
        }
    }
}

/// One step in the explanation of an anomaly.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Step<Id = u64> {
    /// The step as a sentence.
    pub text: String,
    /// The ordering of two operations that the sentence states, if it states one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub edge: Option<Edge<Id>>,
}

/// An ordering constraint between two operations.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Edge<Id = u64> {
    /// The operation that must come first.
    pub from: Id,
    /// The reason for the order.
    pub relation: Relation,
    /// The operation that must come second.
    pub to: Id,
}

/// The reason why one operation must precede another. The serialized names are those of Elle.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, Hash)]
pub enum Relation {
    /// The second operation overwrote the value that the first one wrote.
    #[serde(rename = "ww")]
    WriteWrite,
    /// The second operation read the value that the first one wrote.
    #[serde(rename = "wr")]
    WriteRead,
    /// The second operation overwrote the value that the first one read.
    #[serde(rename = "rw")]
    ReadWrite,
    /// The same process invoked the operations in this order.
    #[serde(rename = "process")]
    Process,
    /// The first operation completed before the second one started.
    #[serde(rename = "realtime")]
    RealTime,
}

/// Writes the serialized name, such as `rw`.
impl std::fmt::Display for Relation {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Self::WriteWrite => "ww",
            Self::WriteRead => "wr",
            Self::ReadWrite => "rw",
            Self::Process => "process",
            Self::RealTime => "realtime",
        })
    }
}

impl AnomalyKind {
    /// Returns whether a process has ended that should have been running.
    #[must_use]
    #[doc(hidden)]
    pub fn is_crash(self) -> bool {
        matches!(self, Self::Exited | Self::ExitedEarly | Self::NeverReady)
    }
}

impl<Id> From<String> for Step<Id> {
    fn from(text: String) -> Self {
        Self { text, edge: None }
    }
}

impl<Id> AsRef<str> for Step<Id> {
    fn as_ref(&self) -> &str {
        &self.text
    }
}

impl<Id> Edge<Id> {
    /// Replaces both operation ids with the result of `convert`.
    #[must_use]
    pub fn map_ops<New>(self, convert: impl Fn(Id) -> New) -> Edge<New> {
        Edge {
            from: convert(self.from),
            relation: self.relation,
            to: convert(self.to),
        }
    }
}

impl<Id> Anomaly<Id> {
    /// Creates an anomaly that has no steps and refers to no operations, messages or nodes.
    #[must_use]
    pub fn new(kind: AnomalyKind, summary: impl Into<String>) -> Self {
        Self {
            kind,
            key: None,
            element: None,
            site: None,
            control: None,
            notes: Vec::new(),
            summary: summary.into(),
            steps: Vec::new(),
            ops: Vec::new(),
            witness: Vec::new(),
            blamed_op: None,
            txn_keys: Vec::new(),
            messages: Vec::new(),
            nodes: Vec::new(),
        }
    }

    /// Returns the site, if it is one of the user's tests or tasks.
    #[must_use]
    #[doc(hidden)]
    pub fn failed_test(&self) -> Option<&FailureSite> {
        use AnomalyKind::{BrokenRule, DataRace, FailedAssertion, SanitizerReport};

        let is_reported = matches!(
            self.kind,
            BrokenRule | DataRace | FailedAssertion | SanitizerReport
        );
        self.site
            .as_deref()
            .filter(|_| !self.kind.is_crash() && !is_reported)
    }

    /// Returns the name of the site, or else the kind. It labels the failure in a table of seeds.
    #[must_use]
    #[doc(hidden)]
    pub fn label(&self) -> &str {
        self.site
            .as_ref()
            .map_or(self.kind.as_str(), |site| &site.name)
    }

    /// Returns the summary, followed by the notes.
    #[doc(hidden)]
    #[must_use]
    pub fn details(&self) -> String {
        let mut text = self.summary.clone();
        for note in &self.notes {
            text += &format!(" {note}");
        }
        text
    }

    /// Replaces every operation id, including those in the steps, with the result of `convert`.
    #[must_use]
    pub fn map_ops<New>(self, convert: impl Fn(Id) -> New) -> Anomaly<New> {
        let steps = self.steps.into_iter().map(|step| Step {
            text: step.text,
            edge: step.edge.map(|edge| edge.map_ops(&convert)),
        });
        Anomaly {
            kind: self.kind,
            key: self.key,
            element: self.element,
            site: self.site,
            control: self.control,
            summary: self.summary,
            notes: self.notes,
            steps: steps.collect(),
            ops: self.ops.into_iter().map(&convert).collect(),
            witness: self.witness.into_iter().map(&convert).collect(),
            blamed_op: self.blamed_op.map(&convert),
            txn_keys: self.txn_keys,
            messages: self.messages,
            nodes: self.nodes,
        }
    }
}

impl Anomaly {
    /// Adds `op`, its messages and its node to the evidence.
    #[must_use]
    #[doc(hidden)]
    pub fn with_op(mut self, op: &Operation) -> Self {
        self.ops.push(op.invocation.index);
        self.messages.extend(op.messages());
        if !self.nodes.contains(&op.invocation.node) {
            self.nodes.push(op.invocation.node.clone());
        }
        self
    }
}

impl Anomaly<u32> {
    /// Records the affected object, and prefixes the summary with the label of the kind and the
    /// object: `Stale read on key 1: `. A null key or element is left out.
    pub(crate) fn with_object(mut self, key: Val, element: Val, history: &History) -> Self {
        let to_value = |value: Val| {
            let json = history.values.to_json(value);
            // A value that is nested too deeply for `serde_json` is kept as text.
            serde_json::from_str(&json).unwrap_or(Value::String(json))
        };

        let mut prefix = self.kind.label().to_owned();
        if key != Val::NULL {
            self.key = Some(to_value(key));
            prefix += &format!(" on key {}", history.values.display(key));
        }
        if element != Val::NULL {
            self.element = Some(to_value(element));
            let element = history.values.display(element);
            if key == Val::NULL {
                prefix += &format!(" (element {element})");
            } else {
                prefix += &format!(", element {element}");
            }
        }

        self.summary = format!("{prefix}: {}", self.summary);
        self
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::budget::Budget;
    use crate::guarantee::Guarantee;
    use crate::history::read_json_lines;
    use crate::level::Level;
    use crate::models::{ModelKind, Settings};

    #[test]
    fn run_result_keeps_key_steps_and_witness_at_every_level() {
        let ops = [
            ("write", 1),
            ("read", 1),
            ("write", 2),
            ("read", 2),
            ("read", 1),
        ];
        let mut lines = String::new();
        for (f, value) in ops {
            for kind in ["invoke", "ok"] {
                let event = serde_json::json!({
                    "process": 0, "type": kind, "f": f, "key": "x", "value": value, "node": "n1",
                });
                lines += &format!("{event}\n");
            }
        }
        let (history, error) = read_json_lines(lines.as_bytes());
        assert_eq!(error, None);

        let edge = |from, relation, to| Edge { from, relation, to };
        for (level, expected) in [
            (Level::Linearizable, edge(4, Relation::RealTime, 8)),
            (Level::Regular, edge(0, Relation::WriteRead, 8)),
            (Level::MonotonicReads, edge(6, Relation::Process, 8)),
        ] {
            let model = ModelKind::Kv;
            let guarantee = Guarantee { model, level };
            let report = guarantee.check(&Settings::default(), &history, &Budget::DEFAULT);
            let result = report
                .expect("a valid register history")
                .into_check_result("kv", &history);
            let anomaly = &result.anomalies[0];
            assert_eq!(anomaly.kind, AnomalyKind::StaleRead);
            assert_eq!(anomaly.key, Some("x".into()));
            assert!(anomaly.witness.contains(&8), "{anomaly:?}");
            let steps = &anomaly.steps;
            assert!(
                steps.iter().any(|step| step.edge == Some(expected)),
                "{anomaly:?}"
            );
            assert!(
                !steps
                    .iter()
                    .any(|step| anomaly.summary.contains(&step.text))
            );
        }
    }
}
