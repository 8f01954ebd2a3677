//! Reads the records that the hooks in unittest and pytest send in virtual time.

use std::collections::BTreeSet;

use checker::report::{RunnerSummary, TestResult, TestStatus};

use super::to_text;

/// Limit on the records from one start of a task that are passed on, and on its runners.
const MAX_RECORDS: usize = 20_000;

/// The state of the Python test runners of one task.
#[derive(Default)]
pub(crate) struct TestRecords {
    /// The processes whose runner is in progress.
    runners: BTreeSet<u32>,
    /// The processes whose runner was started by a test, which may expect it to fail.
    nested_runners: BTreeSet<u32>,
    has_runner: bool,
    is_in_test: bool,
    pass_count: u64,
    has_failures: bool,
    test_count: usize,
}

impl TestRecords {
    /// Takes a [`vtime::EventKind::TestRecord`]. Returns the test that it is about, if that counts.
    pub(crate) fn on_record(&mut self, record: &str) -> Option<TestResult> {
        let mut lines = record.split('\n');
        let process = lines.next()?.parse().ok()?;
        if self.nested_runners.contains(&process) {
            return None;
        }

        match lines.next()? {
            "started" => self.on_start(process),
            "finished" => self.on_finish(process),
            status => {
                return self.on_test(TestResult {
                    status: status.parse().ok()?,
                    name: lines.next().and_then(to_text)?,
                    unit: None,
                    location: lines.next().and_then(to_text),
                    error: lines.next().and_then(to_text),
                });
            }
        }
        None
    }

    fn on_start(&mut self, process: u32) {
        self.has_runner = true;
        let runners = if self.is_in_test {
            &mut self.nested_runners
        } else {
            &mut self.runners
        };
        if runners.len() < MAX_RECORDS {
            runners.insert(process);
        }
    }

    fn on_finish(&mut self, process: u32) {
        // The forked child of a test inherits the runner without having started it.
        let has_started = self.runners.remove(&process);
        self.is_in_test &= !has_started;
    }

    fn on_test(&mut self, test: TestResult) -> Option<TestResult> {
        self.has_runner = true;
        self.is_in_test = test.status == TestStatus::Running;
        self.pass_count += u64::from(test.status == TestStatus::Passed);
        self.has_failures |= test.status == TestStatus::Failed;
        self.test_count += 1;
        (self.test_count <= MAX_RECORDS).then_some(test)
    }

    /// Returns whether any record was about a test.
    pub(crate) fn has_tests(&self) -> bool {
        self.test_count > 0
    }

    /// Returns the totals, if a runner has started.
    pub(crate) fn summary(&self) -> Option<RunnerSummary> {
        // A test can be reported twice, so the list of tests is more exact unless it is truncated.
        let needs_count = self.pass_count == 0 || self.test_count > MAX_RECORDS;
        self.has_runner.then_some(RunnerSummary {
            passed: needs_count.then_some(self.pass_count),
            skipped: None,
            has_failures: self.has_failures,
            has_anonymous_skips: false,
            is_cut_short: self.is_in_test || !self.runners.is_empty(),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ignores_malformed_records() {
        let mut records = TestRecords::default();
        for record in ["", "failed\na", "1\nfailed\n", "1\nrerun\na", "1\nfinished"] {
            assert_eq!(records.on_record(record), None, "{record:?}");
        }
        assert_eq!(records.summary(), None);
    }
}
