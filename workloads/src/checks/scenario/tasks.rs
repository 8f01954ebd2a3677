//! The tests of a task, and the circumstances in which they failed.

use std::collections::BTreeMap;

use checker::formatting::{format_list, format_seconds};
use checker::report::{FailureSite, RunnerSummary, TestResult, TestRun, TestStatus};

use crate::event::ExitSummary;
use crate::timeline::{FaultTimeline, FaultWindow};

/// Maximum number of faults that the failure of a task lists.
const MAX_LISTED_FAULTS: usize = 4;

/// The latest start of a process.
#[derive(Default)]
pub(super) struct Attempt {
    /// The number of starts so far.
    pub(super) number: u32,
    /// The number of faults before the process started or exited.
    pub(super) earlier_faults: usize,
    /// Whether a fault had cut it off from a server when it exited.
    pub(super) is_cut_off: bool,
    pub(super) summary: Option<RunnerSummary>,
    /// The tests in the order of their first reports.
    tests: Vec<Test>,
    /// The index of each test, by its ID.
    test_indices: BTreeMap<String, usize>,
}

pub(super) struct Test {
    /// The last status, with the details of the first failure.
    result: TestResult,
    has_failed: bool,
    /// Whether a fault had cut it off from a server when it ended.
    pub(super) is_cut_off: bool,
    /// The number of faults before its last report.
    pub(super) earlier_faults: usize,
}

impl Attempt {
    pub(super) fn new(number: u32, earlier_faults: usize) -> Self {
        Self {
            number,
            earlier_faults,
            ..Self::default()
        }
    }

    pub(super) fn on_test(&mut self, result: TestResult, earlier_faults: usize, is_cut_off: bool) {
        let next_index = self.tests.len();
        let index = *self.test_indices.entry(result.id()).or_insert(next_index);
        if index == next_index {
            self.tests.push(Test {
                result: result.clone(),
                has_failed: false,
                is_cut_off,
                earlier_faults,
            });
        }

        let test = &mut self.tests[index];
        test.earlier_faults = earlier_faults;
        if !test.has_failed {
            test.is_cut_off = is_cut_off;
        }
        test.update(result);
    }

    /// Returns the result of the attempt, which has ended with the code `exit`.
    pub(super) fn to_test_run(&self, exit: Option<i32>) -> TestRun {
        let tests = self.tests.iter().map(|test| test.result.clone());
        TestRun::new(exit, tests.collect(), self.summary)
    }

    /// Returns the circumstances of one of the tests in [`Self::to_test_run`].
    pub(super) fn test(&self, result: &TestResult) -> &Test {
        &self.tests[self.test_indices[&result.id()]]
    }
}

impl Test {
    /// Applies a report. Only a pass makes up for an earlier failure.
    fn update(&mut self, report: TestResult) {
        self.has_failed |= report.status == TestStatus::Failed;
        let status = match report.status {
            TestStatus::Passed if self.has_failed => TestStatus::Flaky,
            _ if self.has_failed => TestStatus::Failed,
            status => status,
        };
        self.result.merge(report);
        self.result.status = status;
    }
}

pub(super) fn test_site(test: &TestResult) -> FailureSite {
    FailureSite {
        name: test.id(),
        location: test.location.clone(),
    }
}

/// Identifies the failure of a task without a test runner, by its stack trace or its last line.
pub(super) fn script_site(task: &str, exit: &ExitSummary) -> FailureSite {
    let last_line = exit.last_line.as_ref().or(exit.last_output.as_ref());
    let name = match last_line {
        Some(line) => format!("{task} (`{}`)", without_data(line)),
        None => task.to_owned(),
    };
    FailureSite {
        name,
        location: exit.location.clone(),
    }
}

/// Identifies the crash of a node or a server, whichever of its replicas had it.
pub(in crate::checks) fn crash_site(exit: &ExitSummary) -> Option<FailureSite> {
    let name = match &exit.error {
        Some(error) => without_data(error),
        // Such a signal comes without warning, so the last line is about something else.
        None if exit.status.is_hardware_fault() => exit.status.to_string(),
        None => without_data(exit.last_line.as_ref()?),
    };
    name.contains(char::is_alphanumeric).then(|| FailureSite {
        name,
        location: exit.location.clone(),
    })
}

/// Returns the first words of a line, up to one that may vary between runs. Such words are also
/// skipped at its start, where they may be a timestamp.
fn without_data(line: &str) -> String {
    const MAX_WORDS: usize = 8;

    let is_data = |word: &&str| {
        word.contains(|character: char| character.is_ascii_digit() || "[{\"'".contains(character))
    };
    let words: Vec<&str> = line
        .split_whitespace()
        .skip_while(is_data)
        .take_while(|word| !is_data(word))
        .take(MAX_WORDS)
        .collect();
    words.join(" ").trim_end_matches(':').to_owned()
}

/// Lists the last few of the first `count` faults, if there are any.
pub(super) fn describe_faults(timeline: &FaultTimeline, count: usize) -> Option<String> {
    // The report has a section of its own for stalls.
    let faults: Vec<&FaultWindow> = timeline.windows()[..count]
        .iter()
        .filter(|fault| fault.is_planned())
        .collect();

    let mut descriptions = Vec::new();
    for fault in &faults[faults.len().saturating_sub(MAX_LISTED_FAULTS)..] {
        let start = format_seconds(fault.start_ns);
        let duration = format_seconds(timeline.duration_ns(fault));
        descriptions.push(format!("\"{}\" at {start} for {duration}", fault.spec));
    }

    let list = format_list(&descriptions);
    match faults.len() {
        0 => None,
        1..=MAX_LISTED_FAULTS => Some(format!("Earlier faults: {list}.")),
        count => Some(format!(
            "The last of {count} earlier faults: {list}. `shrink` finds those that matter."
        )),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::event::ExitStatus;

    #[test]
    fn segmentation_fault_is_not_named_after_the_last_line() {
        let name = |signal| {
            let exit = ExitSummary {
                last_line: Some("out of memory".to_owned()),
                ..ExitSummary::new(ExitStatus::Signal(signal))
            };
            crash_site(&exit).expect("a site").name
        };

        assert_eq!(name(6), "out of memory");
        assert_eq!(name(11), "signal 11 (SIGSEGV)");
    }

    fn result(status: TestStatus) -> TestResult {
        TestResult {
            name: "pay".to_owned(),
            unit: None,
            status,
            location: None,
            error: None,
        }
    }

    #[test]
    fn only_a_pass_makes_up_for_a_failure() {
        use TestStatus::{Failed, Flaky, Passed, Running, Skipped};
        for (reports, expected) in [
            ([Running, Passed], Passed),
            ([Failed, Passed], Flaky),
            ([Failed, Running], Failed),
            ([Failed, Skipped], Failed),
        ] {
            let mut attempt = Attempt::new(1, 0);
            for status in reports {
                attempt.on_test(result(status), 0, false);
            }
            assert_eq!(attempt.tests[0].result.status, expected, "{reports:?}");
        }
    }

    #[test]
    fn first_failure_of_a_test_decides_whether_it_was_cut_off() {
        let mut attempt = Attempt::new(1, 0);
        attempt.on_test(result(TestStatus::Running), 0, false);
        attempt.on_test(result(TestStatus::Failed), 1, true);
        attempt.on_test(result(TestStatus::Failed), 1, false);
        assert!(attempt.test(&result(TestStatus::Failed)).is_cut_off);
    }
}
