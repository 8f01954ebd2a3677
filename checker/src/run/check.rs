//! Results of checks, as they appear in documents.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::Verdict;
use crate::run::{Findings, Operation};

/// Named measurements of a check; ordered so that documents are reproducible.
type Figures = BTreeMap<String, Value>;

/// The result of one check.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct CheckResult {
    /// The check's name.
    pub name: String,
    /// The check's verdict.
    pub verdict: Verdict,
    /// A short explanation of the verdict.
    pub summary: String,
    /// The anomalies found, most informative first. Only the first few are kept.
    #[serde(default)]
    pub anomalies: Vec<Anomaly>,
    /// Measurements that do not affect the verdict.
    #[serde(default)]
    pub figures: Figures,
}

/// One anomaly and its evidence.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Anomaly {
    /// The anomaly id, such as `lost-add`. `splitbrain explain` describes each one.
    #[serde(rename = "type")]
    pub kind: String,
    /// A description of the anomaly, with the actual and expected values.
    pub summary: String,
    /// The operations involved, by the 0-based index of their invocation. Index 6 is `op 7`.
    #[serde(default)]
    pub ops: Vec<u64>,
    /// The ids of the messages involved.
    #[serde(default)]
    pub messages: Vec<u64>,
    /// The nodes involved.
    #[serde(default)]
    pub nodes: Vec<String>,
}

impl Anomaly {
    /// An anomaly without evidence yet.
    #[must_use]
    pub fn new(kind: &str, summary: impl Into<String>) -> Self {
        Self {
            kind: kind.to_owned(),
            summary: summary.into(),
            ops: Vec::new(),
            messages: Vec::new(),
            nodes: Vec::new(),
        }
    }

    /// Adds an operation, its messages and its node.
    #[must_use]
    pub fn with_op(mut self, op: &Operation) -> Self {
        self.ops.push(op.invocation.index);
        self.messages.extend(op.messages());
        if !self.nodes.contains(&op.invocation.node) {
            self.nodes.push(op.invocation.node.clone());
        }
        self
    }
}

impl CheckResult {
    /// Maximum number of anomalies that a check keeps; its summary counts the others.
    pub const MAX_ANOMALIES: usize = 20;

    /// A check that passed.
    #[must_use]
    pub fn valid(name: &str, summary: impl Into<String>) -> Self {
        Self {
            name: name.to_owned(),
            verdict: Verdict::Valid,
            summary: summary.into(),
            anomalies: Vec::new(),
            figures: Figures::new(),
        }
    }

    /// A check that could not decide.
    #[must_use]
    pub fn unknown(name: &str, summary: impl Into<String>) -> Self {
        Self {
            verdict: Verdict::Unknown,
            ..Self::valid(name, summary)
        }
    }

    /// A check that found violations.
    #[must_use]
    pub fn invalid(name: &str, summary: impl Into<String>, anomalies: Vec<Anomaly>) -> Self {
        Self {
            verdict: Verdict::Invalid,
            anomalies,
            ..Self::valid(name, summary)
        }
    }

    /// Invalid with these anomalies, or valid with the given sentence when there are none. The
    /// summary of an invalid result is its first anomaly and how many more there are.
    #[must_use]
    pub fn from_anomalies(name: &str, anomalies: Vec<Anomaly>, otherwise: &str) -> Self {
        Findings::from(anomalies).into_result(name, otherwise)
    }

    /// A check that looked at nothing has tested nothing: then a valid result becomes unknown, and
    /// says what there was none of, such as "no merge was answered".
    #[must_use]
    pub fn if_tested(self, seen: u64, lacking: &str) -> Self {
        if seen > 0 || self.verdict != Verdict::Valid {
            return self;
        }
        Self {
            verdict: Verdict::Unknown,
            summary: not_tested(lacking),
            ..self
        }
    }

    /// Appends a sentence to the summary of an anomaly, and to its copy in the check's summary.
    ///
    /// # Panics
    /// If there is no anomaly at this position.
    pub fn extend_summary(&mut self, anomaly: usize, sentence: &str) {
        let summary = &mut self.anomalies[anomaly].summary;
        let extended = format!("{summary} {sentence}");
        if anomaly == 0 {
            self.summary = self.summary.replacen(&*summary, &extended, 1);
        }
        *summary = extended;
    }

    /// Adds a figure.
    #[must_use]
    pub fn with_figure(mut self, name: &str, value: impl Into<Value>) -> Self {
        self.figures.insert(name.to_owned(), value.into());
        self
    }
}

/// Explains that a check had nothing to look at.
pub(crate) fn not_tested(lacking: &str) -> String {
    format!("Not tested: {lacking}. Try a longer run or a higher rate.")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_check_that_saw_nothing_is_unknown() {
        let judged = |result: CheckResult| result.if_tested(0, "no add was answered").verdict;
        assert_eq!(judged(CheckResult::valid("a", "")), Verdict::Unknown);
        assert_eq!(
            judged(CheckResult::invalid("a", "", vec![])),
            Verdict::Invalid
        );
        let seen = CheckResult::valid("a", "all is well").if_tested(1, "");
        assert_eq!(seen, CheckResult::valid("a", "all is well"));
    }
}
