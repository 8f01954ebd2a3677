//! The failure that a smaller run must reproduce.

use std::fmt;

use checker::Verdict;
use checker::report::CheckResult;
use results::VerdictDocument;
use results::document::FindingKey;

/// Identifies a failure by the name of the failed check and the identity of its first anomaly.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FailureSignature {
    pub(super) check: String,
    anomaly: Option<FindingKey>,
}

/// The reason why a run has no failure to shrink.
#[derive(Debug, thiserror::Error)]
pub enum NoFailureError {
    /// The run has no verdict.
    #[error("the run was stopped before it reached a verdict")]
    Stopped,
    /// The verdict is `unknown`, with this summary.
    #[error("its result is UNKNOWN ({0}), and only a failed run can be shrunk")]
    Undecided(String),
    /// The run has this verdict, and none of its checks failed.
    #[error("its result is {}, and only a failed run can be shrunk", .0.label())]
    NoFailedCheck(Verdict),
}

impl FailureSignature {
    /// Returns the signature of the worst finding in `verdict`.
    ///
    /// # Errors
    ///
    /// Returns a message for the user if no check failed.
    pub fn from_verdict(verdict: &VerdictDocument) -> Result<Self, NoFailureError> {
        Self::from_checks(&verdict.checks).ok_or_else(|| match verdict.verdict {
            Verdict::Unknown => NoFailureError::Undecided(verdict.summary.clone()),
            other => NoFailureError::NoFailedCheck(other),
        })
    }

    /// Returns the signature of the worst finding, or `None` if no check failed.
    #[must_use]
    pub fn from_checks(checks: &[CheckResult]) -> Option<Self> {
        let check = VerdictDocument::primary_failure(checks)?;
        if check.verdict() != Verdict::Invalid {
            return None;
        }
        Some(Self {
            check: check.name.clone(),
            anomaly: check.anomalies.first().map(FindingKey::from),
        })
    }

    /// Returns true if the same check fails in `checks` with the same kind of anomaly, in the
    /// same test and at the same line.
    #[must_use]
    pub fn matches(&self, checks: &[CheckResult]) -> bool {
        let same_kind = |check: &CheckResult| match &self.anomaly {
            Some(identity) => check
                .anomalies
                .iter()
                .any(|anomaly| FindingKey::from(anomaly) == *identity),
            None => true,
        };
        checks.iter().any(|check| {
            check.name == self.check && check.verdict() == Verdict::Invalid && same_kind(check)
        })
    }
}

impl fmt::Display for FailureSignature {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.anomaly {
            Some(kind) => write!(f, "the check `{}` fails with {kind}", self.check),
            None => write!(f, "the check `{}` fails", self.check),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use checker::report::{Anomaly, AnomalyKind};

    fn invalid(name: &str, kind: AnomalyKind) -> CheckResult {
        CheckResult::invalid(name, "wrong", vec![Anomaly::new(kind, "wrong")])
    }

    #[test]
    fn signature_requires_same_check_and_anomaly_kind() {
        let checks = [
            checker::testing::passed_check("crash", "none"),
            invalid("counter", AnomalyKind::LostAdd),
        ];
        let target = FailureSignature::from_checks(&checks).expect("a failed check");
        insta::assert_snapshot!(target.to_string(), @"the check `counter` fails with lost-add");
        assert!(target.matches(&checks));
        assert!(!target.matches(&checks[..1]));
        assert!(!target.matches(&[invalid("counter", AnomalyKind::PhantomAdd)]));
        assert!(!target.matches(&[invalid("set", AnomalyKind::LostAdd)]));
        assert_eq!(FailureSignature::from_checks(&checks[..1]), None);
    }
}
