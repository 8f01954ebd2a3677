//! The failure that a smaller run must reproduce.

use std::fmt;

use checker::Verdict;
use checker::run::CheckResult;
use results::VerdictDocument;

/// A failing check, with the kind of its first anomaly.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Target {
    check: String,
    anomaly: Option<String>,
}

impl Target {
    /// The failure of this run.
    ///
    /// # Errors
    /// An explanation, if no check fails.
    pub fn of(verdict: &VerdictDocument) -> Result<Self, String> {
        let was = match verdict.verdict {
            Verdict::Unknown => format!("UNKNOWN ({})", verdict.summary),
            other => other.label().to_owned(),
        };
        Self::of_checks(&verdict.checks)
            .ok_or_else(|| format!("its result is {was}, and only a failed run can be shrunk"))
    }

    /// The first of these checks that fails.
    #[must_use]
    pub fn of_checks(checks: &[CheckResult]) -> Option<Self> {
        let check = checks.iter().find(|c| c.verdict == Verdict::Invalid)?;
        Some(Self {
            check: check.name.clone(),
            anomaly: first_kind(check).map(str::to_owned),
        })
    }

    /// Whether these checks fail in the same way.
    #[must_use]
    pub fn is_shown_by(&self, checks: &[CheckResult]) -> bool {
        let same_kind = |check: &CheckResult| match &self.anomaly {
            Some(kind) => check.anomalies.iter().any(|a| a.kind == *kind),
            None => true,
        };
        checks.iter().any(|check| {
            check.name == self.check && check.verdict == Verdict::Invalid && same_kind(check)
        })
    }
}

fn first_kind(check: &CheckResult) -> Option<&str> {
    check.anomalies.first().map(|a| a.kind.as_str())
}

impl fmt::Display for Target {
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
    use checker::run::Anomaly;

    fn invalid(name: &str, kind: &str) -> CheckResult {
        CheckResult::invalid(name, "wrong", vec![Anomaly::new(kind, "wrong")])
    }

    #[test]
    fn a_smaller_run_must_show_the_same_kind_of_anomaly_in_the_same_check() {
        let checks = [
            CheckResult::valid("crash", "none"),
            invalid("counter", "lost-add"),
        ];
        let target = Target::of_checks(&checks).expect("something is wrong");
        assert_eq!(
            target.to_string(),
            "the check `counter` fails with lost-add"
        );
        assert!(target.is_shown_by(&checks));
        assert!(!target.is_shown_by(&checks[..1]));
        assert!(!target.is_shown_by(&[invalid("counter", "phantom")]));
        assert!(!target.is_shown_by(&[invalid("set", "lost-add")]));
        assert_eq!(Target::of_checks(&checks[..1]), None);
    }
}
