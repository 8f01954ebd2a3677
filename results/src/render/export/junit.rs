//! JUnit XML, for continuous integration.
//!
//! Each check or item is one test case. `invalid` maps to a failure and `unknown` to an error,
//! because neither may appear to pass. Some consumers show only the first failure of a case, so
//! each case has a single failure that contains all details.

use std::collections::BTreeMap;
use std::time::Duration;

use checker::Verdict;
use checker::report::{CheckResult, TestStatus};
use quick_junit::{NonSuccessKind, Report, SerializeError, TestCase, TestCaseStatus, TestSuite};

use crate::document::{GradeDocument, ItemResult, MultiRunDocument, VerdictDocument};
use crate::quote::escape_control;
use crate::render::Style;
use crate::render::blocks::account::Account;
use crate::render::terminal::{failure_report, to_plain_text};

/// Renders a run as a JUnit test suite with one case per check, or per test of a task.
pub fn run_to_junit(run: &VerdictDocument) -> Result<String, SerializeError> {
    serialize_suite(run_suite(run))
}

/// Renders several runs as one JUnit test suite, in which each case has its worst result.
pub fn multi_run_to_junit(document: &MultiRunDocument) -> Result<String, SerializeError> {
    let mut worst_cases: BTreeMap<_, TestCase> = BTreeMap::new();
    for run in &document.runs {
        for mut case in run_suite(run).test_cases {
            if let TestCaseStatus::NonSuccess {
                description: Some(text),
                ..
            } = &mut case.status
            {
                *text = format!("{}\n\n{}", text.as_str(), run.replay).into();
            }

            let key = (case.classname.clone(), case.name.clone());
            if worst_cases
                .get(&key)
                .is_none_or(|worst| severity(&case) > severity(worst))
            {
                worst_cases.insert(key, case);
            }
        }
    }

    let name = document.runs.first().map_or("command", |run| &run.workload);
    let mut suite = TestSuite::new(name);
    suite.set_time(duration(
        document.runs.iter().map(|run| run.stats.wall_s).sum(),
    ));
    suite.add_test_cases(worst_cases.into_values());
    if document.not_run > 0 {
        let reason = "Not all seeds were run.";
        let status = status(Verdict::Unknown, reason, "harness", reason);
        suite.add_test_case(TestCase::new("complete", status));
    }
    serialize_suite(suite)
}

/// Ranks the results of one case. The highest stands for all runs.
fn severity(case: &TestCase) -> u8 {
    match case.status {
        TestCaseStatus::Skipped { .. } => 0,
        TestCaseStatus::Success { .. } => 1,
        TestCaseStatus::NonSuccess { kind, .. } => match kind {
            NonSuccessKind::Error => 2,
            NonSuccessKind::Failure => 3,
        },
    }
}

fn run_suite(run: &VerdictDocument) -> TestSuite {
    let mut suite = TestSuite::new(run.workload.as_str());
    suite.set_time(duration(run.stats.wall_s));
    add_properties(&mut suite, run);
    for check in &run.checks {
        let tests = test_cases(check, run);
        let is_explained = check.verdict() == Verdict::Valid
            || tests
                .iter()
                .any(|case| matches!(case.status, TestCaseStatus::NonSuccess { .. }));
        if tests.is_empty() || !is_explained {
            suite.add_test_case(check_case(check, run));
        }
        suite.add_test_cases(tests);
    }

    // A run that stopped early does not pass, even if all of its checks do.
    if run.circumstances.error.is_some() || !run.is_complete() {
        let reason = run.circumstances.error.as_ref().unwrap_or(&run.summary);
        let status = status(Verdict::Unknown, reason, "harness", reason);
        suite.add_test_case(TestCase::new("harness", status));
    }
    suite
}

/// Renders a grade as a JUnit test suite with one case per item.
pub fn grade_to_junit(grade: &GradeDocument) -> Result<String, SerializeError> {
    let mut suite = TestSuite::new(grade.suite.as_str());
    suite.set_time(duration(grade.items.iter().map(|item| item.time_s).sum()));
    suite.add_property(("points", grade.points.to_string().as_str()));
    suite.add_property(("max_points", grade.max_points.to_string().as_str()));
    suite.add_property(("bin", grade.bin.join(" ").as_str()));
    for item in &grade.items {
        suite.add_test_case(item_case(item, grade));
    }
    serialize_suite(suite)
}

/// Renders a JUnit test suite with one case per submission, cell or plan.
pub fn report_to_junit(test_report: &crate::render::TestReport) -> Result<String, SerializeError> {
    let mut suite = TestSuite::new(test_report.name.as_str());
    for entry in &test_report.cases {
        let account = to_plain_text(&entry.account);
        let text = format!("{}\n\n{account}\n{}", entry.note, entry.replay);
        let mut case = TestCase::new(
            escape_control(&entry.name),
            status(entry.verdict, &entry.note, entry.verdict.as_str(), &text),
        );
        case.set_classname(test_report.name.as_str())
            .set_time(duration(entry.time_s));
        suite.add_test_case(case);
    }
    serialize_suite(suite)
}

fn serialize_suite(suite: TestSuite) -> Result<String, SerializeError> {
    let mut report = Report::new("splitbrain");
    if let Some(time) = suite.time {
        report.set_time(time);
    }
    report.add_test_suite(suite);
    // XML has no way to write these two characters.
    Ok(report
        .to_string()?
        .replace(['\u{fffe}', '\u{ffff}'], "\u{fffd}"))
}

fn add_properties(suite: &mut TestSuite, run: &VerdictDocument) {
    suite.add_property(("seed", run.seed.as_str()));
    suite.add_property(("node_count", run.nodes.len().to_string().as_str()));
    suite.add_property(("bin", run.bin.join(" ").as_str()));
    suite.add_property(("replay", run.replay.as_str()));
    suite.add_property(("run_dir", run.run_dir.as_str()));
}

fn check_case(check: &CheckResult, run: &VerdictDocument) -> TestCase {
    let text = check_text(check, run);
    let kind = check
        .anomalies
        .first()
        .map_or("undecided", |anomaly| anomaly.kind.as_str());
    // A violation does not count if the machine may have caused it.
    let status = status(
        check.verdict().min(run.verdict),
        &check.full_summary(),
        kind,
        &text,
    );
    let mut case = TestCase::new(check.name.as_str(), status);
    case.set_classname(run.workload.as_str());
    case
}

/// Returns a case for each test that the task of `check` has run.
fn test_cases(check: &CheckResult, run: &VerdictDocument) -> Vec<TestCase> {
    let verdict = check.verdict().min(run.verdict);

    let mut cases = Vec::new();
    for test in check.test_run.iter().flat_map(|run| &run.tests) {
        let name = test.id();
        let anomaly = check
            .anomalies
            .iter()
            .find(|anomaly| anomaly.site.as_ref().is_some_and(|site| site.name == name));
        let status = match (test.status, anomaly) {
            (_, Some(anomaly)) => {
                let details = CheckResult::from_anomaly(&name, anomaly.clone());
                let text = check_text(&details, run);
                status(verdict, &anomaly.details(), anomaly.kind.as_str(), &text)
            }
            (TestStatus::Failed, None) => status(verdict, "The test failed.", "wrong-exit", ""),
            (TestStatus::Passed | TestStatus::Flaky, None) => TestCaseStatus::success(),
            (TestStatus::Skipped | TestStatus::Running, None) => {
                let mut skipped = TestCaseStatus::skipped();
                if let Some(reason) = &test.error {
                    skipped.set_message(&*escape_control(reason));
                }
                skipped
            }
        };

        let mut case = TestCase::new(escape_control(&name), status);
        case.set_classname(format!("{}.{}", run.workload, check.name));
        if let Some(location) = anomaly.and_then(|anomaly| anomaly.site.as_ref()?.location.as_ref())
        {
            case.add_property(("location", &*escape_control(location)));
        }
        cases.push(case);
    }
    cases.sort_by(|left, right| left.name.cmp(&right.name));
    cases
}

fn check_text(check: &CheckResult, run: &VerdictDocument) -> String {
    let details = to_plain_text(&Account::of_run(run).check_blocks(check));
    format!("{}\n\n{details}", check.summary)
}

fn item_case(item: &ItemResult, grade: &GradeDocument) -> TestCase {
    let failed = item.runs.iter().find(|run| run.verdict != Verdict::Valid);
    let status = item_status(item, failed);
    let name = if item.title.is_empty() {
        &item.id
    } else {
        &item.title
    };

    let mut case = TestCase::new(name.as_str(), status);
    case.set_classname(format!("{}.{}", grade.suite, item.id));
    case.set_time(duration(item.time_s));

    if let Some(run) = failed.or(item.runs.first()) {
        case.add_property(("seed", run.seed.as_str()));
        case.add_property(("node_count", run.nodes.len().to_string().as_str()));
    }
    case.add_property((
        "points",
        format!("{} / {}", item.points, item.max_points).as_str(),
    ));
    case
}

fn first_anomaly_kind(run: &VerdictDocument) -> &str {
    run.failed_checks()
        .into_iter()
        .find_map(|check| check.anomalies.first())
        .map_or("undecided", |anomaly| anomaly.kind.as_str())
}

/// Returns the status of an item, with the evidence of its failed run or else of its transcript.
fn item_status(item: &ItemResult, failed_run: Option<&VerdictDocument>) -> TestCaseStatus {
    let note = &item.note;
    let Some(run) = failed_run else {
        let text = format!("{note}\n{}\n", item.details.join("\n"));
        return status(item.verdict, note, "mismatch", &text);
    };

    let report = failure_report(run, Style::FILE);
    let seed = crate::seed::display(&run.seed);
    let text = format!("{note}\n\n{report}\nseed {seed}\n{}\n", run.replay);
    status(item.verdict, note, first_anomaly_kind(run), &text)
}

fn status(verdict: Verdict, message: &str, kind: &str, text: &str) -> TestCaseStatus {
    let mut status = match verdict {
        Verdict::Valid => return TestCaseStatus::success(),
        Verdict::Invalid => TestCaseStatus::non_success(NonSuccessKind::Failure),
        Verdict::Unknown => TestCaseStatus::non_success(NonSuccessKind::Error),
    };
    let lines: Vec<_> = text.trim_end().lines().map(escape_control).collect();
    status
        .set_message(escape_control(message))
        .set_type(kind)
        .set_description(lines.join("\n"));
    status
}

/// Converts seconds to a duration. Invalid values become 0.
fn duration(seconds: f64) -> Duration {
    Duration::try_from_secs_f64(seconds).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::document::fixtures;

    #[test]
    fn renders_run() {
        insta::assert_snapshot!(run_to_junit(&fixtures::invalid_verdict()).expect("XML"));
    }

    #[test]
    fn seeds_that_were_not_run_are_an_error() {
        let document = MultiRunDocument::new(Vec::new(), 2);
        assert!(
            multi_run_to_junit(&document)
                .expect("XML")
                .contains("<error")
        );
    }

    #[test]
    fn renders_grade() {
        insta::assert_snapshot!(grade_to_junit(&fixtures::grade()).expect("XML"));
    }

    #[test]
    fn run_that_the_machine_stopped_neither_passes_nor_fails() {
        let mut run = fixtures::invalid_verdict();
        run.verdict = Verdict::Unknown;
        run.circumstances.stop_reason = Some(crate::document::StopReason::HostFailure(
            "the disk is full".to_owned(),
        ));
        assert!(!run_to_junit(&run).expect("XML").contains("<failure"));

        run.checks.retain(|check| check.verdict() == Verdict::Valid);
        assert!(run_to_junit(&run).expect("XML").contains("<error"));
    }

    #[test]
    fn control_characters_are_escaped() {
        let mut run = fixtures::invalid_verdict();
        run.checks[1].summary = "bell \u{7} & escape \u{1b}[31m <tag> ]]> \u{fffe}".to_owned();
        run.evidence.messages[0].body = "nul \u{0}".to_owned();
        run.circumstances.error = Some("\u{1}".to_owned());
        let xml = run_to_junit(&run).expect("XML");
        let bad = |c: char| (c.is_control() && c != '\n') || c == '\u{fffe}';
        assert!(!xml.contains(bad), "{xml}");
        assert!(
            xml.contains("bell \\u{7} &amp; escape \\u{1b}[31m &lt;tag"),
            "{xml}"
        );
    }

    #[test]
    fn invalid_durations_become_zero() {
        for time in [f64::NAN, -1.0, f64::INFINITY, 1e300] {
            assert_eq!(duration(time), Duration::ZERO);
        }
    }
}
