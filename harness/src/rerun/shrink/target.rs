//! The failure that a smaller run must reproduce.

use std::fmt;

use checker::Verdict;
use checker::report::CheckResult;
use results::VerdictDocument;
use results::document::FindingKey;

use super::Miss;

/// The worst finding of a run, and the check that has made it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Target {
    pub(super) check: String,
    finding: FindingKey,
}

impl Target {
    /// Returns the worst finding, or `None` if no check failed.
    #[must_use]
    pub fn from_checks(checks: &[CheckResult]) -> Option<Self> {
        let check = VerdictDocument::primary_failure(checks)?;
        (check.verdict() == Verdict::Invalid).then(|| Self {
            check: check.name.clone(),
            finding: FindingKey::from_check(check),
        })
    }

    /// Checks that a report of `checks` would lead with this failure.
    ///
    /// # Errors
    ///
    /// Returns what has happened instead.
    pub fn find_in(&self, checks: &[CheckResult]) -> Result<(), Miss> {
        match Self::from_checks(checks) {
            Some(found) if found == *self => Ok(()),
            Some(_) => Err(Miss::OtherFailure),
            None if VerdictDocument::primary_failure(checks).is_some() => Err(Miss::Undecided),
            None => Err(Miss::Passed),
        }
    }
}

impl fmt::Display for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the check `{}` fails", self.check)?;
        if self.finding.kind != self.check {
            write!(f, " with {}", self.finding)?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use checker::report::{Anomaly, AnomalyKind};

    use super::*;

    fn invalid(name: &str, kind: AnomalyKind) -> CheckResult {
        CheckResult::invalid(name, "wrong", vec![Anomaly::new(kind, "wrong")])
    }

    #[test]
    fn target_must_be_the_worst_finding() {
        let passed = checker::testing::passed_check("crash", "none");
        let lost = invalid("counter", AnomalyKind::LostAdd);
        let target = Target::from_checks(&[passed.clone(), lost.clone()]).expect("a failed check");
        insta::assert_snapshot!(target.to_string(), @"the check `counter` fails with lost-add");

        let phantom = invalid("counter", AnomalyKind::PhantomAdd);
        let in_other_check = invalid("set", AnomalyKind::LostAdd);
        let cases = [
            (vec![lost.clone(), in_other_check.clone()], Ok(())),
            (vec![in_other_check, lost], Err(Miss::OtherFailure)),
            (vec![phantom], Err(Miss::OtherFailure)),
            (vec![CheckResult::unknown("set", "")], Err(Miss::Undecided)),
            (vec![passed], Err(Miss::Passed)),
        ];
        for (checks, expected) in cases {
            assert_eq!(target.find_in(&checks), expected, "{checks:?}");
        }
    }
}
