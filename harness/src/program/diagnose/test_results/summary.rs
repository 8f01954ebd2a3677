//! Reads the totals of a test runner from its output.

use checker::report::RunnerSummary;
use regex::Regex;

use super::compile;
use super::runners::{RUNNERS, Runner};

/// Returns the totals of all runners in `output`, or `None` if it shows no known runner.
pub(super) fn parse(output: &str) -> Option<RunnerSummary> {
    if output.is_empty() {
        return None;
    }
    let summaries = RUNNERS.iter().filter_map(|runner| runner.summarize(output));
    summaries.reduce(merge)
}

/// Combines the totals of two runners. They may have counted the same tests, so one count is kept.
pub(super) fn merge(first: RunnerSummary, second: RunnerSummary) -> RunnerSummary {
    RunnerSummary {
        passed: match (first.passed, second.passed) {
            (Some(0), passed) | (None, passed @ Some(1..)) | (passed, _) => passed,
        },
        skipped: first.skipped.max(second.skipped),
        has_failures: first.has_failures || second.has_failures,
        has_anonymous_skips: first.has_anonymous_skips || second.has_anonymous_skips,
        is_cut_short: first.is_cut_short || second.is_cut_short,
    }
}

impl Runner {
    /// Returns `None` if `output` has no line of this runner.
    fn summarize(&self, output: &str) -> Option<RunnerSummary> {
        let has_any = |patterns: &[&str]| {
            let mut regexes = patterns.iter().map(|pattern| whole_lines(pattern));
            regexes.any(|regex| regex.is_match(output))
        };
        let count = self.count_passed_tests(output);
        let ending = self.read_endings(output);
        let has_failures = has_any(self.failures) || (count.is_some() && ending.has_failed);

        let is_present = count.is_some() || has_failures || ending.is_missing;
        if !is_present || has_any(self.superseded_by) {
            return None;
        }

        let count = count.unwrap_or(0);
        let is_uncounted = count == 0 && has_any(self.passed_tests);
        Some(RunnerSummary {
            passed: (!is_uncounted).then_some(count),
            skipped: self.count_skipped_tests(output),
            has_failures,
            has_anonymous_skips: has_any(self.anonymous_skips),
            is_cut_short: ending.is_missing,
        })
    }

    /// Adds up the summaries, if there are any.
    fn count_passed_tests(&self, output: &str) -> Option<u64> {
        let mut passed = None;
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
                let sum: &mut u64 = passed.get_or_insert(0);
                *sum = sum.saturating_add(total.saturating_sub(count("skipped")));
            }
        }
        passed
    }

    fn count_skipped_tests(&self, output: &str) -> Option<u64> {
        let mut skipped = None;
        for pattern in self.skips {
            for captures in whole_lines(pattern).captures_iter(output) {
                let count = captures["skipped"].parse().unwrap_or(u64::MAX);
                skipped = Some(count.saturating_add(skipped.unwrap_or(0)));
            }
        }
        skipped.filter(|count| *count > 0)
    }

    fn read_endings(&self, output: &str) -> Ending {
        let mut ending = Ending::default();
        let Some(span) = self
            .span
            .as_ref()
            .filter(|span| output.contains(span.marker))
        else {
            return ending;
        };

        let start_regex = whole_lines(span.start);
        let end_regex = whole_lines(span.end);
        for unit in self.split_units(output) {
            let start = start_regex.find_iter(unit.text).last();
            let rest = &unit.text[start.map_or(0, |line| line.start())..];
            match end_regex.captures_iter(rest).last() {
                Some(end) => ending.has_failed |= end.name("failed").is_some(),
                None => ending.is_missing |= start.is_some(),
            }
        }
        ending
    }
}

/// The way in which the units of one runner have ended.
#[derive(Default)]
struct Ending {
    is_missing: bool,
    has_failed: bool,
}

fn whole_lines(pattern: &str) -> Regex {
    compile(&format!("^(?:{pattern})$"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn summarize(output: &str) -> Option<RunnerSummary> {
        parse(&results::quote::strip_ansi(output))
    }

    /// Log lines that resemble those of each runner.
    const LOOKALIKES: &str = include_str!("outputs/lookalikes.txt");

    #[test]
    fn log_lines_are_not_summaries() {
        for line in LOOKALIKES.lines() {
            assert_eq!(summarize(line), None, "{line}");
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
            ("1..0", "ok 1 - a.js # time=2.007ms"),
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
            let passed = |output: String| summarize(&output).expect(none).passed;
            assert_eq!(passed(format!("{none}\n{LOOKALIKES}")), Some(0), "{none}");
            assert_ne!(passed(format!("{none}\n{some}")), Some(0), "{some}");
        }
    }

    #[test]
    fn counts_skipped_tests() {
        for output in [
            "test result: ok. 1 passed; 0 failed; 2 ignored; 0 measured",
            "     Summary [0.1s] 1 test run: 1 passed, 2 skipped",
            "ok | 1 passed | 0 failed | 2 ignored (5ms)",
            "=== 1 passed, 2 skipped, 1 warning in 0.01s ===",
            "Ran 3 tests in 0.0s\n\nOK (skipped=2)",
            "Tests:       2 skipped, 1 passed, 3 total",
            "# pass 1\n# skipped 2",
            "      Tests  1 passed | 2 skipped (3)",
            "  1 passing (1ms)\n  2 pending",
            "  1 test passed\n  2 tests skipped",
            "Tests run: 3, Failures: 0, Errors: 0, Skipped: 2, Time elapsed: 0.1 s\n\
             Tests run: 3, Failures: 0, Errors: 0, Skipped: 2",
            "3 examples, 0 failures, 2 pending",
            "3 runs, 1 assertions, 0 failures, 0 errors, 2 skips",
            "3 tests, 1 assertions, 0 failures, 0 errors, 0 pendings, 2 omissions, 0 notes",
        ] {
            assert_eq!(
                summarize(output).expect(output).skipped,
                Some(2),
                "{output}"
            );
        }
    }

    #[test]
    fn recognizes_a_runner_that_has_not_finished() {
        for (start, end) in [
            ("=== RUN   TestA", "--- PASS: TestA (0.00s)\nPASS"),
            (
                "running 2 tests\ntest a ... log",
                "test result: ok. 2 passed; 0 failed",
            ),
            ("TAP version 13\nok 1 - a", "1..1"),
            ("=== test session starts ===", "1 passed in 0.01s"),
            (
                "Run options: --seed 1\n\n# Running:",
                "1 runs, 1 assertions, 0 failures, 0 errors, 0 skips",
            ),
            (
                "Loaded suite a\nStarted",
                "1 tests, 1 assertions, 0 failures, 0 errors, 0 pendings, 0 omissions, 0 notes",
            ),
        ] {
            let is_cut_short = |output: &str| summarize(output).expect(start).is_cut_short;
            assert!(is_cut_short(start), "{start}");
            assert!(!is_cut_short(&format!("{start}\n{end}")), "{end}");
        }
    }

    #[test]
    fn recognizes_failures_and_anonymous_skips() {
        for (output, has_failures, has_skips) in [
            (
                "--- FAIL: TestA (0.00s)\nFAIL\nFAIL\tapp\t0.1s",
                true,
                false,
            ),
            ("--- FAIL: TestA (0.00s)\nFAIL\nPASS", false, false),
            ("1..2\nok 1 a\nnot ok 2 b", true, false),
            ("1..2\nok 1 a\nnot ok 2 b # TODO", false, false),
            ("      Tests  1 failed | 1 passed (2)", true, false),
            (
                "Tests run: 2, Failures: 0, Errors: 1, Skipped: 0",
                true,
                false,
            ),
            ("2 examples, 1 failure", true, false),
            ("2 examples, 0 failures, 1 pending", false, true),
            ("1 passed, 1 skipped in 0.01s", false, true),
            ("1 passed, 1 xfailed in 0.01s", false, false),
            ("Ran 2 tests in 0.0s\n\nOK (skipped=1)", false, true),
            (
                "Ran 2 tests in 0.0s\n\nOK (expected failures=1)",
                false,
                false,
            ),
        ] {
            let summary = summarize(output).expect(output);
            assert_eq!(summary.has_failures, has_failures, "{output}");
            assert_eq!(summary.has_anonymous_skips, has_skips, "{output}");
        }
    }
}
