//! Reads from the output of a test runner how many tests ran.

use checker::formatting::truncate;
use regex::Regex;

use super::runners::{RUNNERS, Runner};
use super::{compile, plain_output};

/// Returns the line in which a successful runner says that it ran no test, unless another line
/// shows that it did, for example in another package.
pub(crate) fn find_empty_test_run(stdout: &[String], stderr: &[String]) -> Option<String> {
    let output = plain_output(stdout, stderr);
    if output.is_empty() {
        return None;
    }

    let mut empty_summary = None;
    for runner in RUNNERS {
        match runner.count_tests(&output) {
            Some(TestCount::Exactly(_) | TestCount::AtLeastOne) => return None,
            Some(TestCount::Zero(line)) => empty_summary = empty_summary.or(Some(line)),
            None => {}
        }
    }

    let line = empty_summary?.replace("\n\n", ": ").replace('\n', ": ");
    Some(truncate(line.trim_matches(['=', ' ']), 100))
}

/// Returns the number of tests that a successful runner has passed, or 0 if it does not say.
pub(crate) fn count_passed_tests(stdout: &[String], stderr: &[String]) -> u64 {
    let output = plain_output(stdout, stderr);
    if output.is_empty() {
        return 0;
    }
    let mut counts = RUNNERS.iter().map(|runner| runner.count_tests(&output));
    let exact = counts.find_map(|count| match count {
        Some(TestCount::Exactly(count)) => Some(count),
        _ => None,
    });
    exact.unwrap_or(0)
}

/// The number of tests that one runner has run.
enum TestCount<'a> {
    /// None, according to this summary.
    Zero(&'a str),
    Exactly(u64),
    AtLeastOne,
}

impl Runner {
    /// Returns `None` if `output` has no summary of this runner.
    fn count_tests<'a>(&self, output: &'a str) -> Option<TestCount<'a>> {
        let mut first_summary = None;
        let mut passed: u64 = 0;
        for pattern in self.summaries {
            for captures in whole_lines(pattern).captures_iter(output) {
                let count = |name| {
                    captures
                        .name(name)
                        .map_or(0, |digits| digits.as_str().parse().unwrap_or(u64::MAX))
                };
                let total = if captures.name("one").is_some() {
                    1
                } else {
                    count("total")
                };
                passed = passed.saturating_add(total.saturating_sub(count("skipped")));
                first_summary = first_summary.or(captures.get(0));
            }
        }
        if passed > 0 {
            return Some(TestCount::Exactly(passed));
        }
        let summary = first_summary?.as_str();

        let has_any = |patterns: &[&str]| {
            patterns
                .iter()
                .any(|pattern| whole_lines(pattern).is_match(output))
        };
        if has_any(self.superseded_by) {
            None
        } else if has_any(self.passed_tests) {
            Some(TestCount::AtLeastOne)
        } else {
            Some(TestCount::Zero(summary))
        }
    }
}

fn whole_lines(pattern: &str) -> Regex {
    compile(&format!("^(?:{pattern})$"))
}

#[cfg(test)]
mod tests {
    /// Log lines that resemble those of each runner.
    const LOOKALIKES: &str = include_str!("outputs/lookalikes.txt");

    #[test]
    fn log_lines_are_not_summaries() {
        for line in LOOKALIKES.lines() {
            assert_eq!(super::find_empty_test_run(&[line.to_owned()], &[]), None);
        }
    }

    #[test]
    fn recognizes_a_run_without_tests() {
        for (none, some) in [
            (
                "testing: warning: no tests to run",
                "--- PASS: TestA (0.00s)",
            ),
            ("ok  \tapp/db\t0.1s [no tests to run]", "ok  \tapp\t0.1s"),
            (
                "test result: ok. 0 passed; 0 failed",
                "test result: ok. 10 passed; 0 failed",
            ),
            (
                "ok  \tapp/db\t(cached)",
                "ok  \tapp\t0.1s\tcoverage: 5.0% of statements",
            ),
            ("Ran 0 tests in 0.000s", "Ran 1 test in 0.000s"),
            ("# pass 0\nok 1 - suite\nok 2 a # SKIP", "# pass 1"),
            ("ok | 0 passed | 0 failed", "ok | 1 passed | 0 failed"),
            ("  2 skipped", "  1 passed (1.2s)"),
            (
                "No tests were found!!!",
                "100% tests passed, 0 tests failed out of 2",
            ),
            (
                "     Summary [0.1s] 0 tests run: 0 passed",
                "     Summary [0.1s] 1 test run: 1 passed",
            ),
            ("# pass 0", "# pass 3"),
            (
                "Ran 2 tests in 0.0s\n\nOK (skipped=2)",
                "Ran 3 tests in 0.0s\n\nOK (skipped=2)",
            ),
            // A skipped class is not part of the total.
            ("Ran 1 test in 0.0s\n\nOK (skipped=1)", "s."),
            (
                "--- SKIP: TestA (0.00s)\nPASS\nok  \tapp\t0.1s",
                "--- PASS: TestB (0.00s)",
            ),
            (
                "Tests:       2 skipped, 2 total",
                "Tests:       1 skipped, 1 passed, 2 total",
            ),
            (
                "      Tests  2 skipped (2)",
                "      Tests  1 passed | 1 skipped (2)",
            ),
            ("  0 passing (1ms)\n  2 pending", "  10 passing (1ms)"),
            ("ok 1 a # SKIP no database", "ok 2 b"),
            (
                "Tests run: 2, Failures: 0, Errors: 0, Skipped: 2",
                "Tests run: 2, Failures: 0, Errors: 0, Skipped: 1",
            ),
            ("2 examples, 0 failures, 2 pending", "1 example, 0 failures"),
            (
                "1 runs, 0 assertions, 0 failures, 0 errors, 1 skips",
                "1 runs, 1 assertions, 0 failures, 0 errors, 0 skips",
            ),
            (
                "\x1b[33m2 skipped\x1b[0m in 0.01s",
                "\x1b[32m1 passed\x1b[0m in 0.01s",
            ),
            ("=== 2 skipped in 0.01s ===", "1 passed, 2 skipped in 0.01s"),
        ] {
            let lines = [none, some].map(str::to_owned);
            assert!(
                super::find_empty_test_run(&lines[..1], &[LOOKALIKES.to_owned()]).is_some(),
                "{none}"
            );
            assert_eq!(super::find_empty_test_run(&lines, &[]), None);
        }
    }
}
