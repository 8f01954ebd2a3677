//! The identity of a failure, by which shrinking, grades, seeds, campaigns and comparisons decide
//! whether two failures are the same.

use std::collections::BTreeMap;
use std::fmt;

use checker::Verdict;
use checker::report::{Anomaly, AnomalyCategory, AnomalyKind, CheckResult};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::VerdictDocument;

/// The identity of a failure. It is the same in every run that has this failure.
#[derive(
    Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
pub struct FindingKey {
    /// The anomaly id, or the name of a check that lists no anomaly.
    pub kind: String,
    /// The test, the assertion, the rule, the sanitizer's defect or the error of a crash.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub subject: Option<String>,
    /// The file and the line, such as `test_pay.py:7`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub location: Option<String>,
}

impl FindingKey {
    /// Creates a key without a subject.
    #[must_use]
    pub fn from_kind(kind: &str) -> Self {
        Self {
            kind: kind.to_owned(),
            ..Self::default()
        }
    }

    /// Returns the key of the first finding of a check that did not pass.
    #[must_use]
    pub fn from_check(check: &CheckResult) -> Self {
        match check.anomalies.first() {
            Some(anomaly) => anomaly.into(),
            None => Self::from_kind(&check.name),
        }
    }

    /// Returns the key for comparing two versions of a program, because an edit moves its lines.
    #[must_use]
    pub fn without_location(&self) -> Self {
        Self {
            location: None,
            ..self.clone()
        }
    }

    /// Returns the subject, or else the kind.
    #[must_use]
    pub fn label(&self) -> &str {
        self.subject.as_ref().unwrap_or(&self.kind)
    }

    /// Returns whether a process has ended with the error that is the subject.
    #[must_use]
    pub fn is_crash(&self) -> bool {
        AnomalyKind::from_id(&self.kind).is_some_and(AnomalyKind::is_crash)
    }
}

impl From<&Anomaly> for FindingKey {
    fn from(anomaly: &Anomaly) -> Self {
        let site = anomaly.site.as_deref();
        Self {
            kind: anomaly.kind.to_string(),
            subject: site.map(|site| site.name.clone()),
            location: site.and_then(|site| site.location.clone()),
        }
    }
}

/// Writes a text such as `wrong-exit of test_pay in test_pay.py:7`.
impl fmt::Display for FindingKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.kind)?;
        match &self.subject {
            Some(subject) if self.is_crash() => write!(f, " with {subject}")?,
            Some(subject) if *subject != self.kind.replace('-', " ") => write!(f, " of {subject}")?,
            _ => {}
        }
        match &self.location {
            Some(location) => write!(f, " in {location}"),
            None => Ok(()),
        }
    }
}

impl VerdictDocument {
    /// Returns the key of the worst finding, unless every check has passed.
    #[must_use]
    pub fn primary_finding(&self) -> Option<FindingKey> {
        Self::primary_failure(&self.checks).map(FindingKey::from_check)
    }

    /// Returns the first anomaly of the primary one's kind, if that has only final reads and the
    /// run is too long to be read whole. A final read states the damage best, but the first wrong
    /// response is closer to its cause.
    #[must_use]
    pub fn earlier_anomaly(&self) -> Option<&Anomaly> {
        const MAX_READABLE_OPS: u64 = 32;

        let primary = self.primary_anomaly()?;
        let last_op = |anomaly: &Anomaly| anomaly.ops.iter().max().copied();
        let anomalies = self.checks.iter().flat_map(|check| &check.anomalies);
        let first = anomalies
            .filter(|anomaly| anomaly.kind == primary.kind && !anomaly.ops.is_empty())
            .min_by_key(|anomaly| last_op(anomaly))?;

        let is_final = |index: &u64| self.evidence.op(*index).is_none_or(|op| op.is_final);
        let is_closer = primary.ops.iter().all(is_final)
            && last_op(first) < last_op(primary)
            && !first.ops.iter().any(is_final);
        (is_closer && self.stats.ops.invoked > MAX_READABLE_OPS).then_some(first)
    }

    /// Returns the earlier check whose failure explains that of `check`: a node that has crashed,
    /// never started or breaks the protocol does not respond either.
    #[must_use]
    pub fn cause_of(&self, check: &CheckResult) -> Option<&CheckResult> {
        let anomaly = check.anomalies.first()?;
        let is_cause = |cause: &Anomaly| {
            cause.kind.category() == AnomalyCategory::NodeError
                && anomaly.kind.category() == AnomalyCategory::Liveness
                && !anomaly.nodes.is_empty()
                && anomaly.nodes.iter().all(|node| cause.nodes.contains(node))
        };
        self.failed_checks()
            .into_iter()
            .take_while(|earlier| earlier.name != check.name)
            .find(|earlier| earlier.anomalies.iter().any(is_cause))
    }

    /// Returns a label for the request of a test that a server has refused. The checks that fail
    /// because of it differ from one scenario to the next.
    #[must_use]
    pub fn find_refusal(&self) -> Option<String> {
        let anomaly = self
            .primary_anomaly()
            .filter(|anomaly| anomaly.ops.is_empty())?;
        let [request, response] = anomaly.messages.last_chunk::<2>()?.map(|id| {
            let body = &self.evidence.message(id)?.body;
            body.parse::<serde_json::Value>().ok()
        });
        let status = response?["status"]
            .as_u64()
            .filter(|&status| status >= 500)?;
        Some(format!(
            "{} refused with {status}",
            request?["method"].as_str()?
        ))
    }

    /// Returns the findings, each with the summary of its first occurrence. Empty unless the run
    /// is invalid.
    #[must_use]
    pub fn findings(&self) -> BTreeMap<FindingKey, String> {
        let mut summaries: BTreeMap<FindingKey, String> = BTreeMap::new();
        if self.verdict != Verdict::Invalid {
            return summaries;
        }

        for check in &self.checks {
            if check.verdict() != Verdict::Invalid {
                continue;
            }
            for anomaly in &check.anomalies {
                summaries
                    .entry(anomaly.into())
                    .or_insert_with(|| anomaly.details());
            }
            summaries
                .entry(FindingKey::from_check(check))
                .or_insert_with(|| check.summary.clone());
        }
        summaries
    }
}

/// Serializes a map by finding as a list of pairs, because the keys of a JSON object are strings.
pub(crate) mod as_pairs {
    use std::collections::BTreeMap;

    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    use super::FindingKey;

    pub(crate) fn serialize<V: Serialize, S: Serializer>(
        map: &BTreeMap<FindingKey, V>,
        serializer: S,
    ) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(map)
    }

    pub(crate) fn deserialize<'de, V: Deserialize<'de>, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<BTreeMap<FindingKey, V>, D::Error> {
        Vec::deserialize(deserializer).map(BTreeMap::from_iter)
    }
}

#[cfg(test)]
mod tests {
    use checker::report::FailureSite;

    use super::*;
    use crate::document::EvidenceMessage;

    #[test]
    fn only_an_error_of_the_server_is_a_refusal() {
        let refusal = |status: u16| {
            let bodies = [
                r#"{"method":"PUT"}"#.to_owned(),
                format!(r#"{{"status":{status}}}"#),
            ];
            let mut anomaly = Anomaly::new(AnomalyKind::WrongExit, "");
            let mut run = VerdictDocument::default();
            for (id, body) in (1..).zip(bodies) {
                anomaly.messages.push(id);
                run.evidence.messages.push(EvidenceMessage {
                    id,
                    src: String::new(),
                    dest: String::new(),
                    body,
                    steps: Vec::new(),
                });
            }
            run.checks
                .push(CheckResult::from_anomaly("client", anomaly));
            run.find_refusal()
        };

        assert_eq!(refusal(503).as_deref(), Some("PUT refused with 503"));
        assert_eq!(refusal(404), None);
    }

    #[test]
    fn text_has_the_kind_the_subject_and_the_location() {
        let text = |kind, name: &str| {
            let site = FailureSite {
                name: name.to_owned(),
                location: Some("a.go:7".to_owned()),
            };
            let anomaly = Anomaly {
                site: Some(Box::new(site)),
                ..Anomaly::new(kind, "")
            };
            FindingKey::from(&anomaly).to_string()
        };

        let texts = [
            text(AnomalyKind::WrongExit, "TestPay"),
            text(AnomalyKind::Exited, "panic"),
            text(AnomalyKind::DataRace, "data race"),
        ];

        insta::assert_snapshot!(texts.join("\n"), @r"
        wrong-exit of TestPay in a.go:7
        exited with panic in a.go:7
        data-race in a.go:7
        ");
    }
}
