//! [`TestRun`]: the result of a process that runs tests.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};

use crate::formatting::{format_truncated_list, pluralize};

/// The number of tests that are named for one reason to skip them.
const MAX_NAMED_SKIPS: usize = 3;

/// The exit code of a process, and the reports of its test runner.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TestRun {
    /// The exit code, unless the process was killed or has timed out.
    pub exit: Option<i32>,
    /// The tests that the runner has named. Some runners name only those that fail.
    pub tests: Vec<TestResult>,
    /// The totals, if a known runner has started.
    pub summary: Option<RunnerSummary>,
}

/// The totals of all test runners that one process has started.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RunnerSummary {
    /// The number of passed tests. It is missing if some have passed, but were not counted.
    pub passed: Option<u64>,
    /// The number of skipped tests, if the runner has counted any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub skipped: Option<u64>,
    /// Whether a test has failed in any attempt.
    pub has_failures: bool,
    /// Whether a test was skipped, and the runner cannot tell if the code under test did that.
    pub has_anonymous_skips: bool,
    /// Whether a runner has started and never finished.
    pub is_cut_short: bool,
}

/// The state of one test, as its runner reports it.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TestResult {
    /// The runner's name for the test.
    pub name: String,
    /// The package, file or class of the test, unless it is unknown or part of the name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unit: Option<String>,
    /// The state of the test.
    pub status: TestStatus,
    /// The place of a failure, such as `test_pay.py:7`, or of a skip from outside the test's file.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub location: Option<String>,
    /// The first line of the message of a failure, or the reason for a skip.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
}

/// The state of a test. Within one attempt, a greater state replaces a lesser one.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, strum::EnumString,
)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
pub enum TestStatus {
    /// The test has started.
    Running,
    /// The runner has skipped the test.
    Skipped,
    /// The test has passed, or has failed as expected.
    Passed,
    /// The test has failed, and has passed in a later attempt.
    Flaky,
    /// An assertion has failed, or an error has occurred.
    Failed,
}

impl TestRun {
    /// Combines the facts about a process. The summary outranks the lines about single tests,
    /// which the program's own output can garble or imitate.
    #[must_use]
    pub fn new(
        exit: Option<i32>,
        mut tests: Vec<TestResult>,
        summary: Option<RunnerSummary>,
    ) -> Self {
        let has_succeeded = exit == Some(0);
        match summary {
            Some(summary) if summary.is_cut_short => {}
            Some(summary) => tests.retain(|test| match test.status {
                TestStatus::Running => false,
                TestStatus::Failed => summary.has_failures || !has_succeeded,
                _ => true,
            }),
            None if has_succeeded => tests.clear(),
            None => {}
        }
        Self {
            exit,
            tests,
            summary,
        }
    }

    /// Returns the tests that have `status`.
    pub fn tests_with(&self, status: TestStatus) -> impl Iterator<Item = &TestResult> {
        self.tests.iter().filter(move |test| test.status == status)
    }

    /// Returns the last test that has started and never finished.
    #[must_use]
    pub fn unfinished_test(&self) -> Option<&TestResult> {
        self.tests_with(TestStatus::Running).last()
    }

    /// Returns the number of passed tests, or 0 if the runner neither counts nor names them.
    #[must_use]
    pub fn passed_count(&self) -> u64 {
        let named = self.tests.iter().filter(|test| test.has_passed()).count();
        let counted = self.summary.and_then(|summary| summary.passed);
        counted.unwrap_or(named as u64)
    }

    /// Returns the number of skipped tests, as far as the runner counts or names them.
    #[must_use]
    pub fn skipped_count(&self) -> u64 {
        let named = self.tests_with(TestStatus::Skipped).count();
        let counted = self.summary.and_then(|summary| summary.skipped);
        counted.unwrap_or(0).max(named as u64)
    }

    /// Returns a sentence for each reason for which tests were skipped.
    #[must_use]
    pub fn describe_skips(&self) -> Vec<String> {
        let mut names_by_reason = BTreeMap::<_, Vec<String>>::new();
        for test in self.tests_with(TestStatus::Skipped) {
            let reason = test.error.as_deref();
            names_by_reason.entry(reason).or_default().push(test.id());
        }

        let mut sentences = Vec::new();
        let mut unnamed_count = self.skipped_count();
        for (reason, names) in names_by_reason {
            unnamed_count -= names.len() as u64;
            let list = format_truncated_list(names.into_iter(), MAX_NAMED_SKIPS);
            sentences.push(match reason {
                Some(reason) => format!("Skipped {list}: {}.", reason.trim_end_matches('.')),
                None => format!("Skipped {list}. The runner gave no reason."),
            });
        }
        if unnamed_count > 0 {
            let count = pluralize(unnamed_count, "test");
            sentences.push(format!("Skipped {count}. See the runner's output for why."));
        }
        sentences
    }
}

impl TestResult {
    /// Returns the text that identifies the test in its run, such as `TestRestart (queue)`.
    #[must_use]
    pub fn id(&self) -> String {
        match &self.unit {
            Some(unit) => format!("{} ({unit})", self.name),
            None => self.name.clone(),
        }
    }

    /// Returns whether the last attempt has passed.
    #[must_use]
    pub fn has_passed(&self) -> bool {
        matches!(self.status, TestStatus::Passed | TestStatus::Flaky)
    }

    /// Adds a later report about the same test. The details of its first failure are kept.
    pub fn merge(&mut self, later: Self) {
        let is_explained = self.status == TestStatus::Failed && self.location.is_some();
        if !is_explained {
            self.location = later.location.or(self.location.take());
            self.error = later.error.or(self.error.take());
        }
        self.status = self.status.max(later.status);
    }
}

impl fmt::Display for TestResult {
    /// Writes a clause such as `test_pay failed in test.py:7: assert 2 == 1`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let verb = match self.status {
            TestStatus::Running => "started",
            TestStatus::Skipped => "was skipped",
            TestStatus::Passed => "passed",
            TestStatus::Flaky => "failed once",
            TestStatus::Failed => "failed",
        };
        write!(f, "{} {verb}", self.id())?;
        if let Some(location) = &self.location {
            write!(f, " in {location}")?;
        }
        if let Some(error) = &self.error {
            write!(f, ": {}", error.trim_end_matches(['.', ':']))?;
        }
        Ok(())
    }
}
