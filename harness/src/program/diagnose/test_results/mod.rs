//! Reads the result of each test from the output of a test runner.
//!
//! In virtual time, unittest and pytest send records through the tracer instead.

mod runners;
mod summary;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use checker::formatting::truncate;
use regex::{Captures, Regex};
use results::quote::strip_ansi;
use serde::Deserialize;
use workloads::event::{TestResult, TestStatus};

use super::CrashInfo;
use super::location::{base_name, is_library_path};
use runners::{Format, RUNNERS};
pub(crate) use summary::{count_passed_tests, find_empty_test_run};

const MAX_TEXT_CHARS: usize = 200;
/// The error of a test with a data race. Go reports it at a line of its own `testing.go`.
const GO_RACE_ERROR: &str = "race detected during execution of test";

/// Parses a [`vtime::EventKind::TestRecord`].
pub(crate) fn parse_test_record(record: &str) -> Option<TestResult> {
    let mut lines = record.split('\n');
    Some(TestResult {
        status: lines.next()?.parse().ok()?,
        name: lines.next().and_then(to_text)?,
        location: lines.next().and_then(to_text),
        error: lines.next().and_then(to_text),
    })
}

/// Returns the tests that the output names, in order. Takes time linear in its length.
pub(crate) fn parse_tests(stdout: &[String], stderr: &[String]) -> Vec<TestResult> {
    let output = plain_output(stdout, stderr);
    RUNNERS
        .iter()
        .flat_map(|runner| runner.formats)
        .filter(|format| format.markers.iter().any(|marker| output.contains(marker)))
        .map(|format| combine(format.parse_sections(&output)))
        .find(|tests| !tests.is_empty())
        .unwrap_or_default()
}

/// Returns whether a line may be about a test of Go or Rust, whose results are spread over all of
/// their output.
pub(crate) fn may_be_test_result(line: &[u8]) -> bool {
    let text = line.trim_ascii_start();
    let is_go_log = text.len() < line.len() && memchr::memmem::find(text, b".go:").is_some();
    is_go_log
        || ["--- ", "=== ", "test "]
            .iter()
            .any(|start| text.starts_with(start.as_bytes()))
}

/// Compiles a pattern over lines. ASCII classes compile much faster than those of Unicode.
fn compile(pattern: &str) -> Regex {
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
fn plain_output(stdout: &[String], stderr: &[String]) -> String {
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

impl Format {
    fn parse_sections(&self, output: &str) -> Vec<TestResult> {
        let location_regex = LazyLock::new(|| compile(self.location));
        let error_regex = LazyLock::new(|| compile(self.error));
        let headers: Vec<Captures<'_>> = compile(self.header).captures_iter(output).collect();
        let start_of = |header: &Captures<'_>| header.get(0).map_or(0, |line| line.start());

        let suites: BTreeSet<&str> = output
            .lines()
            .filter_map(|line| line.trim_start().strip_prefix("▶ "))
            .collect();
        let mut results = Vec::new();
        for (index, header) in headers.iter().enumerate() {
            let end = headers.get(index + 1).map_or(output.len(), start_of);
            let section = &output[start_of(header)..end];
            // Node.js reports a suite like a test, and Jest does so for its log.
            let is_suite = section.contains("type: 'suite'") || suites.contains(&header["name"]);
            if is_suite || header[0].ends_with("● Console") {
                continue;
            }

            let mut result = TestResult {
                name: truncate(&header["name"], MAX_TEXT_CHARS),
                status: parse_status(header),
                location: self
                    .find_cause(&location_regex, section)
                    .and_then(|place| to_text(&base_name(place).replace("\", line ", ":"))),
                error: self.find_cause(&error_regex, section).and_then(to_text),
            };
            if let Some(panic) = find_go_panic(section) {
                result.location = panic.location;
                result.error = Some(panic.error);
            }
            results.push(result);
        }
        results
    }

    /// Returns the message, or the place outside of libraries, that explains a failure.
    fn find_cause<'a>(&self, regex: &Regex, section: &'a str) -> Option<&'a str> {
        let mut matches = regex.captures_iter(section).filter_map(|captures| {
            let place = captures
                .name("at")
                .filter(|place| !is_library_path(place.as_str()));
            place.or(captures.name("error"))
        });
        let cause = if self.is_cause_last {
            matches.last()
        } else {
            matches.next()
        };
        cause.map(|text| text.as_str())
    }
}

fn parse_status(header: &Captures<'_>) -> TestStatus {
    match header.name("status").map(|word| word.as_str()) {
        _ if header.name("skip").is_some() => TestStatus::Skipped,
        Some("SKIP" | "ignored" | "﹣") => TestStatus::Skipped,
        Some("PASS" | "ok" | "✓" | "✔") => TestStatus::Passed,
        Some("FAIL" | "FAILED" | "not ok" | "✕" | "✖" | "●") | None => TestStatus::Failed,
        Some(_) => TestStatus::Running,
    }
}

fn find_go_panic(section: &str) -> Option<CrashInfo> {
    let start = section.find("\npanic: ")?;
    CrashInfo::from_stderr(&Vec::from_iter(section[start..].lines().map(str::to_owned)))
}

/// Merges the sections about each test.
fn combine(sections: Vec<TestResult>) -> Vec<TestResult> {
    let mut tests: Vec<TestResult> = Vec::new();
    let mut indices = BTreeMap::new();
    let mut failed_parents = BTreeSet::new();
    for section in sections {
        if section.status == TestStatus::Failed
            && let Some((parent, _)) = section.name.rsplit_once('/')
        {
            failed_parents.insert(parent.to_owned());
        }

        let index = *indices.entry(section.name.clone()).or_insert(tests.len());
        match tests.get_mut(index) {
            Some(test) => test.merge(section),
            None => tests.push(section),
        }
    }

    // A test of Go fails along with its subtests.
    tests.retain(|test| !failed_parents.contains(&test.name));
    for test in &mut tests {
        if test.status != TestStatus::Failed {
            test.location = None;
            test.error = None;
        } else if test.error.as_deref() == Some(GO_RACE_ERROR) {
            test.location = None;
        }
    }
    tests
}

fn to_text(text: &str) -> Option<String> {
    let text = text.trim();
    (!text.is_empty()).then(|| truncate(text, MAX_TEXT_CHARS))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The files were written by the real runners.
    #[test]
    fn reads_the_tests_of_each_runner() {
        let outputs = [
            ("cargo", include_str!("outputs/cargo.txt")),
            ("go", include_str!("outputs/go.txt")),
            ("go-json", include_str!("outputs/go-json.txt")),
            ("jest", include_str!("outputs/jest.txt")),
            ("node-spec", include_str!("outputs/node-spec.txt")),
            ("pytest", include_str!("outputs/pytest.txt")),
            ("tap", include_str!("outputs/tap.txt")),
            ("unittest", include_str!("outputs/unittest.txt")),
            ("pytest --tb=no", "FAILED t.py::test_a - assert 2 == 1"),
            ("a script", "got 2"),
        ];

        let mut text = String::new();
        for (runner, output) in outputs {
            text += &format!("{runner}\n");
            for test in parse_tests(&Vec::from_iter(output.lines().map(str::to_owned)), &[]) {
                text += &format!("  {test}\n");
            }
        }
        insta::assert_snapshot!(text);
    }

    #[test]
    fn ignores_malformed_records() {
        for record in ["", "failed", "failed\n", "rerun\ntest_a\n\n"] {
            assert_eq!(parse_test_record(record), None, "{record:?}");
        }
    }
}
