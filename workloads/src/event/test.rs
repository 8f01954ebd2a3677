//! The individual tests that a task runs.

use std::fmt;

use serde::{Deserialize, Serialize};

/// The state of one test, as its runner reports it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TestResult {
    /// The runner's name for the test.
    pub name: String,
    /// The state of the test.
    pub status: TestStatus,
    /// The file and line of a failure, such as `test_pay.py:7`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub location: Option<String>,
    /// The first line of the message of a failure.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
}

/// The state of a test. A greater state replaces a lesser one.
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
    /// The test has passed.
    Passed,
    /// An assertion has failed, or an error has occurred.
    Failed,
}

impl TestResult {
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
            TestStatus::Failed => "failed",
        };
        write!(f, "{} {verb}", self.name)?;
        if let Some(location) = &self.location {
            write!(f, " in {location}")?;
        }
        if let Some(error) = &self.error {
            write!(f, ": {}", error.trim_end_matches(['.', ':']))?;
        }
        Ok(())
    }
}
