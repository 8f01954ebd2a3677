//! Decides whether a refused system call may be the reason why tests have failed.

use checker::report::{CheckResult, TestResult, TestStatus};
use nix::errno::Errno;
use vtime::Diagnostic;

/// The errors with which the tracer refuses calls.
const ERRORS: [Errno; 5] = [
    Errno::EINVAL,
    Errno::ENOSYS,
    Errno::ENOTTY,
    Errno::EOPNOTSUPP,
    Errno::EPERM,
];

/// Returns false if a test has failed without meeting the refusal.
pub(super) fn may_explain_tests(refusal: &Diagnostic, checks: &[CheckResult]) -> bool {
    let runs = checks.iter().filter_map(|check| check.test_run.as_deref());
    let failed = runs.flat_map(|run| {
        run.tests_with(TestStatus::Failed)
            .chain(run.unfinished_test())
    });
    let (affected, others): (Vec<_>, Vec<_>) = failed.partition(|test| has_met(test, refusal));
    if affected.is_empty() {
        // Without a word from the runner, any test may have met it.
        return others.is_empty() || refusal.tests.contains(&None);
    }

    // A fixture that has failed in one test gives the following ones the same error.
    let has_known_error = |test: &&TestResult| {
        test.error.is_some() && affected.iter().any(|other| other.error == test.error)
    };
    others.iter().all(has_known_error)
}

/// Returns whether the refusal occurred during a test, or the test reports its error.
fn has_met(test: &TestResult, refusal: &Diagnostic) -> bool {
    // A long name has been shortened.
    let name = test.name.strip_suffix("...");
    let is_this_test = |other: &String| match name {
        Some(start) => other.starts_with(start),
        None => *other == test.name,
    };
    if refusal.tests.iter().flatten().any(is_this_test) {
        return true;
    }

    let error = test.error.as_deref().unwrap_or_default().to_lowercase();
    ERRORS.iter().any(|errno| {
        let text = std::io::Error::from(*errno).to_string().to_lowercase();
        let (description, _) = text.split_once(" (").unwrap_or((&text, ""));
        refusal.message.contains(&format!("{errno:?}")) && error.contains(description)
    })
}
