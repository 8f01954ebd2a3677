//! Reads from the output of a test runner whether any test ran.

use std::sync::LazyLock;

use checker::formatting::truncate;
use regex::Regex;
use results::quote::strip_ansi;
use serde::Deserialize;

/// The lines in which each runner counts tests. The number of tests that ran is the group `total`
/// minus the group `skipped`. A missing group is 0.
const SUMMARIES: [&str; 11] = [
    // pytest, cargo test, Jest, Vitest, Playwright and Mocha
    r"^.*?\b(?<total>\d+) (?:passed|passing \().*",
    r"^[= ]*\d+ (?:skipped|deselected).* in \d.*|^[= ]*no tests ran in.*",
    r"^ *Tests:? +\d+ (?:skipped|todo).*|^ +\d+ skipped$",
    // Jest, Vitest, CTest and Maven without tests
    r"^(?:\[INFO\] )?(?:No test(?:s| files) (?:were )?found|No tests to run|Tests are skipped).*",
    // go test
    r"^.*(?:no tests to run\]?|\[no test files\])$|^--- SKIP.*",
    // unittest
    r"^Ran (?<total>\d+) tests? in .*(?:\n+OK \(skipped=(?<skipped>\d+).*)?",
    // Node.js
    r"^[#ℹ] pass (?<total>\d+)$",
    // TAP
    r"^1\.\.0\b.*|^ok \d.*# (?i:skip).*",
    // Maven
    r"Tests run: (?<total>\d+),.*Skipped: (?<skipped>\d+)",
    // RSpec
    r"^(?<total>\d+) examples?, 0 failures(?:, (?<skipped>\d+) pending)?",
    // Minitest
    r"^(?<total>\d+) runs, .*, (?<skipped>\d+) skips",
];

/// The lines for one passed test in go test, TAP and unittest.
const PASSED_TEST: &str = r"^--- PASS|^ok \d[^#\n]*$|\.\.\. ok$|^[.s]*(?:\.s|s\.)[.s]*$";

/// The line for a package in go test. Without `-v`, nothing shows that its tests were skipped.
const PASSED_GO_PACKAGE: &str = r"^ok +\t[^\[\n]+$";

/// Compiles a pattern over lines. ASCII classes compile much faster than those of Unicode.
pub(super) fn compile(pattern: &str) -> Regex {
    let ascii = pattern.replace(r"\d", "[0-9]").replace(r"\b", r"(?-u:\b)");
    Regex::new(&format!("(?m){ascii}")).expect("the pattern is valid")
}

/// A line of `go test -json`.
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct GoEvent {
    test: Option<String>,
    #[serde(default)]
    output: String,
}

/// Joins the output of a task, without colors. Events of Go become the text of `go test -v`.
pub(super) fn plain_output(stdout: &[String], stderr: &[String]) -> String {
    let mut text = String::new();
    let mut current_test = None;
    for line in stdout.iter().chain(stderr) {
        if line.contains("\"Action\":")
            && let Ok(event) = serde_json::from_str::<GoEvent>(line)
        {
            if let Some(test) = &event.test
                && event.test != current_test
            {
                text += &format!("=== NAME {test}\n");
            }
            current_test = event.test;
            text += &event.output;
        } else {
            text += line;
            text.push('\n');
        }
    }
    strip_ansi(&text)
}

/// Returns the line in which a successful runner says that it ran no test, unless another line
/// shows that it did, for example in another package.
pub(crate) fn find_empty_test_run(stdout: &[String], stderr: &[String]) -> Option<String> {
    static COUNTS: LazyLock<[Regex; SUMMARIES.len()]> = LazyLock::new(|| SUMMARIES.map(compile));

    let output = plain_output(stdout, stderr);
    if output.is_empty() {
        return None;
    }

    let mut summary = None;
    for captures in COUNTS
        .iter()
        .flat_map(|pattern| pattern.captures_iter(&output))
    {
        let count = |name| {
            captures
                .name(name)
                .map_or(0, |digits| digits.as_str().parse().unwrap_or(u64::MAX))
        };
        if count("total") > count("skipped") {
            return None;
        }
        summary.get_or_insert_with(|| captures[0].replace("\n\n", ": ").replace('\n', ": "));
    }
    let summary = summary?;

    // Node.js also reports a suite of skipped tests as `ok`.
    let has_passed_test = compile(PASSED_TEST).is_match(&output) && !output.contains("# pass 0");
    let has_passed_package =
        compile(PASSED_GO_PACKAGE).is_match(&output) && !output.contains("--- SKIP");
    if has_passed_test || has_passed_package {
        return None;
    }
    Some(truncate(summary.trim_matches(['=', ' ']), 100))
}

#[cfg(test)]
mod tests {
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
            ("Ran 0 tests in 0.000s", "Ran 1 test in 0.000s"),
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
                super::find_empty_test_run(&lines[..1], &[]).is_some(),
                "{none}"
            );
            assert_eq!(super::find_empty_test_run(&lines, &[]), None);
        }
    }
}
