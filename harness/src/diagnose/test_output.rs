//! Reads the output of a test runner: which test failed, and whether any ran.

use std::sync::LazyLock;

use checker::formatting::truncate;
use regex::Regex;
use results::quote::strip_ansi;

use super::location::base_name;

/// The output of each runner for a failure, with the groups `name`, `error` and `at`.
const FORMATS: [&str; 7] = [
    // pytest, with a traceback or with only its summary
    r"^_+ (?<name>\w.*) _+$(?s:.*?)^(?<at>\S+\.py:\d+):",
    r"^(?:FAILED|ERROR) (?<name>\S+::\S+)(?: - (?<error>.+))?",
    // go test, without and with -v. Logs look like errors, but the last line is most likely one.
    r"^ *--- FAIL: (?<name>\S+).*\n(?: +[^ -].*\n)* +(?<at>\S+\.go:\d+): *(?<error>.+)?",
    r"(?:^ +(?<at>\S+\.go:\d+): (?<error>.+)\n)?^--- FAIL: (?<name>\S+)",
    // cargo test
    r"^---- (?<name>\S+) stdout ----(?s:.*?) panicked at (?<at>\S+?:\d+).*\n(?<error>.+)",
    // TAP, as in `node --test`
    r"^ *not ok \d+ (?:- )?(?<name>.+)(?:(?:\n .*)*?\n +error: (?:\|-\s+)?(?<error>.+))?",
    // unittest, Jest, and the `spec` reporter of Node.js
    r"^(?:(?:FAIL|ERROR): (?<name>\w+) \(| *[✕✖] (?<title>.+?)(?: \([\d.]+ ?ms\))?$)",
];

static PATTERNS: LazyLock<[Regex; FORMATS.len()]> = LazyLock::new(|| {
    FORMATS.map(|format| Regex::new(&format!("(?m){format}")).expect("the pattern is valid"))
});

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
fn compile(pattern: &str) -> Regex {
    let ascii = pattern.replace(r"\d", "[0-9]").replace(r"\b", r"(?-u:\b)");
    Regex::new(&format!("(?m){ascii}")).expect("the pattern is valid")
}

/// Describes the first failed test, as in `test_pay failed in test.py:7: assert 2 == 1`. A script
/// that wrote only to stdout is described by its last line.
pub(crate) fn describe_failed_test(stdout: &[String], stderr: &[String]) -> Option<String> {
    let output = [stdout, stderr].concat().join("\n");
    let description = match parse(&output) {
        Some(description) => description,
        None if stderr.is_empty() => {
            let last_line = stdout.iter().rfind(|line| !line.trim().is_empty())?;
            format!("Last output: `{last_line}`")
        }
        None => return None,
    };
    Some(truncate(&description, 300))
}

/// Returns the line in which a successful runner says that it ran no test, unless another line
/// shows that it did, for example in another package.
pub(crate) fn find_empty_test_run(stdout: &[String], stderr: &[String]) -> Option<String> {
    static COUNTS: LazyLock<[Regex; SUMMARIES.len()]> = LazyLock::new(|| SUMMARIES.map(compile));

    let output = strip_ansi(&[stdout, stderr].concat().join("\n"));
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

fn parse(output: &str) -> Option<String> {
    let captures = PATTERNS
        .iter()
        .find_map(|pattern| pattern.captures(output))?;
    let group = |name| captures.name(name).map(|group| group.as_str());

    let test = group("name").or(group("title"))?;
    let mut text = format!("{test} failed");
    if let Some(location) = group("at") {
        text += &format!(" in {}", base_name(location));
    }

    // pytest prints the error before or after the location.
    let report = &output[captures.get(0)?.start()..];
    let pytest_error = || report.lines().find_map(|line| line.strip_prefix("E  "));
    if let Some(error) = group("error").or_else(pytest_error) {
        text += &format!(": {}", error.trim().trim_end_matches(['.', ':']));
    }
    Some(text)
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

    #[test]
    fn quotes_each_runner() {
        let outputs = [
            "____ test_a ____\n\n>       assert n == 1\nE       assert 2 == 1\n\n\
             ../t.py:7: AssertionError",
            "FAILED t.py::test_a - assert 2 == 1",
            "--- FAIL: TestA (0.00s)\n    a_test.go:3: retrying\n    a_test.go:7: got 2\nFAIL",
            "=== RUN   TestA\n    a_test.go:7: got 2\n--- FAIL: TestA (0.00s)\nFAIL",
            "---- a stdout ----\n\nthread 'a' panicked at src/a.rs:7:5:\ngot 2",
            "ok 1 - b\nnot ok 2 - pays once\n  ---\n  error: |-\n    got 2\n",
            "FAIL: test_a (t.T.test_a)",
            "  ✓ b\n  ✕ pays once (3 ms)",
            "got 2",
        ];
        let quotes =
            outputs.map(|output| super::describe_failed_test(&[output.to_owned()], &[]).unwrap());
        insta::assert_snapshot!(quotes.join("\n"), @r"
        test_a failed in t.py:7: assert 2 == 1
        t.py::test_a failed: assert 2 == 1
        TestA failed in a_test.go:7: got 2
        TestA failed in a_test.go:7: got 2
        a failed in a.rs:7: got 2
        pays once failed: got 2
        test_a failed
        pays once failed
        Last output: `got 2`
        ");
    }
}
