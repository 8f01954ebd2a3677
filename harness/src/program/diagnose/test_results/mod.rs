//! Reads the result of each test from the output of a test runner.
//!
//! In virtual time, unittest and pytest send records through the tracer instead.

mod go;
mod records;
mod runners;
mod summary;

use std::collections::{BTreeMap, BTreeSet};

use checker::formatting::truncate;
use checker::report::{RunnerSummary, TestResult, TestStatus};
use regex::{Captures, Regex};
use results::quote::strip_ansi;

use super::location::{base_name, is_library_path};
pub(crate) use records::TestRecords;
use runners::{Format, RUNNERS, Runner};

const MAX_TEXT_CHARS: usize = 200;

/// The statements of the test runners in the output of a task.
#[derive(Default)]
pub(crate) struct RunnerOutput {
    /// The tests in order. One that has run in several processes appears several times.
    pub(crate) tests: Vec<TestResult>,
    pub(crate) summary: Option<RunnerSummary>,
}

/// The part of the output that belongs to one package, executable or file.
struct Unit<'a> {
    name: Option<&'a str>,
    text: &'a str,
}

impl RunnerOutput {
    /// Returns what a task has reported apart from the tests in its `records`. If there are any
    /// such tests, its output is not read, because that also has the log of the code under test.
    pub(crate) fn collect(records: &TestRecords, stdout: &[String], stderr: &[String]) -> Self {
        let mut output = if records.has_tests() {
            Self::default()
        } else {
            Self::parse(stdout, stderr)
        };
        let summaries = records.summary().into_iter().chain(output.summary);
        output.summary = summaries.reduce(summary::merge);
        output
    }

    /// Reads the output of a task. Takes time linear in its length.
    fn parse(stdout: &[String], stderr: &[String]) -> Self {
        let output = plain_output(stdout, stderr);
        let mut results = RUNNERS.iter().map(|runner| runner.parse_tests(&output));
        Self {
            tests: results.find(|tests| !tests.is_empty()).unwrap_or_default(),
            summary: summary::parse(&output),
        }
    }
}

/// Returns whether a line may be about a test of Go or Rust, whose results are spread over all of
/// their output.
pub(crate) fn may_be_test_result(line: &[u8]) -> bool {
    let text = line.trim_ascii_start();
    let is_go_log = text.len() < line.len() && memchr::memmem::find(text, b".go:").is_some();
    let has_header = memchr::memmem::find(text, b"=== ").is_some();
    is_go_log
        || has_header
        || text.ends_with(b"PASS")
        || ["--- ", "test ", "FAIL", "ok  \t"]
            .iter()
            .any(|start| text.starts_with(start.as_bytes()))
}

/// Compiles a pattern over lines. ASCII classes compile much faster than those of Unicode.
fn compile(pattern: &str) -> Regex {
    let ascii = pattern.replace(r"\d", "[0-9]").replace(r"\b", r"(?-u:\b)");
    Regex::new(&format!("(?m){ascii}")).expect("the pattern is valid")
}

/// Joins the output of a task, without colors. Events of Go become the text of `go test -v`.
fn plain_output(stdout: &[String], stderr: &[String]) -> String {
    let mut events = go::JsonOutput::default();
    let mut text = String::new();
    for line in stdout.iter().chain(stderr) {
        let is_event = events.push(line);
        if !is_event {
            text += line;
            text.push('\n');
        }
    }
    strip_ansi(&(events.into_text() + &text))
}

impl Runner {
    /// Returns the tests in the first format that names any.
    fn parse_tests(&self, output: &str) -> Vec<TestResult> {
        for format in self.formats {
            if !format.markers.iter().any(|marker| output.contains(marker)) {
                continue;
            }

            let patterns = Patterns::new(format);
            let mut tests = Vec::new();
            for unit in self.split_units(output) {
                let mut unit_tests = combine(patterns.parse_sections(&unit));
                (self.amend)(&mut unit_tests, &unit);
                tests.extend(unit_tests);
            }
            if !tests.is_empty() {
                return tests;
            }
        }
        Vec::new()
    }

    fn split_units<'a>(&self, output: &'a str) -> Vec<Unit<'a>> {
        let mut units = Vec::new();
        let mut start = 0;
        let mut name = None;
        if let Some(pattern) = self.unit_boundary {
            for boundary in compile(pattern).captures_iter(output) {
                let group = |key| boundary.name(key).map(|text| text.as_str());
                let end = start_of(&boundary);
                units.push(Unit {
                    name: name.or(group("previous")),
                    text: &output[start..end],
                });
                start = end;
                name = group("next");
            }
        }
        let text = &output[start..];
        units.push(Unit { name, text });
        units
    }
}

fn start_of(captures: &Captures<'_>) -> usize {
    captures.get(0).map_or(0, |text| text.start())
}

/// The compiled patterns of a [`Format`].
struct Patterns {
    header: Regex,
    location: Regex,
    error: Regex,
    file: Option<Regex>,
    is_cause_last: bool,
}

impl Patterns {
    fn new(format: &Format) -> Self {
        Self {
            header: compile(format.header),
            location: compile(format.location),
            error: compile(format.error),
            file: format.file.map(compile),
            is_cause_last: format.is_cause_last,
        }
    }

    fn parse_sections(&self, unit: &Unit<'_>) -> Vec<TestResult> {
        let output = unit.text;
        let headers: Vec<Captures<'_>> = self.header.captures_iter(output).collect();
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
            if !is_suite && !header[0].ends_with("● Console") {
                results.push(self.parse_section(header, section, unit));
            }
        }
        results
    }

    fn parse_section(&self, header: &Captures<'_>, section: &str, unit: &Unit<'_>) -> TestResult {
        let file = self.file.as_ref().and_then(|regex| regex.captures(section));
        let unit_name = header
            .name("unit")
            .or(file.and_then(|file| file.name("unit")))
            .map(|text| text.as_str())
            .or(unit.name);
        // Mocha spreads a name over several lines.
        let name = Vec::from_iter(header["name"].lines().map(str::trim)).join(" ");

        let mut test = TestResult {
            name: truncate(&name, MAX_TEXT_CHARS),
            unit: unit_name.and_then(to_text),
            status: parse_status(header),
            location: self
                .find_cause(&self.location, section)
                .and_then(|place| to_text(&base_name(place).replace("\", line ", ":"))),
            error: self.find_cause(&self.error, section).and_then(to_text),
        };
        // Go logs the reason in the earlier section about the start of the test.
        if test.status == TestStatus::Skipped {
            let reason = header.name("reason");
            test.error = reason.and_then(|text| to_text(text.as_str()));
        }
        // Since Python 3.11, unittest repeats the name after the class.
        if let Some(full_name) = test
            .unit
            .take_if(|unit| unit.ends_with(&format!(".{name}")))
        {
            test.name = full_name;
        }
        if let Some(panic) = go::find_panic(section) {
            test.location = panic.location;
            test.error = Some(panic.error);
        }
        test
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
        Some("SKIP" | "ignored" | "﹣" | "○") => TestStatus::Skipped,
        Some("PASS" | "ok" | "✓" | "✔") => TestStatus::Passed,
        Some("FAIL" | "FAILED" | "not ok" | "✖") | None => TestStatus::Failed,
        Some(_) => TestStatus::Running,
    }
}

/// Merges the sections about each test.
fn combine(sections: Vec<TestResult>) -> Vec<TestResult> {
    let mut tests: Vec<TestResult> = Vec::new();
    let mut indices = BTreeMap::new();
    for section in sections {
        let index = *indices.entry(section.id()).or_insert(tests.len());
        match tests.get_mut(index) {
            Some(test) => test.merge(section),
            None => tests.push(section),
        }
    }

    for test in &mut tests {
        if test.status != TestStatus::Failed {
            test.location = None;
        }
        if !matches!(test.status, TestStatus::Failed | TestStatus::Skipped) {
            test.error = None;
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
            ("jest, two files", include_str!("outputs/jest-files.txt")),
            ("minitest", include_str!("outputs/minitest.txt")),
            ("mocha", include_str!("outputs/mocha.txt")),
            ("node-spec", include_str!("outputs/node-spec.txt")),
            ("pytest", include_str!("outputs/pytest.txt")),
            ("tap", include_str!("outputs/tap.txt")),
            ("test-unit", include_str!("outputs/test-unit.txt")),
            ("unittest", include_str!("outputs/unittest.txt")),
            ("pytest --tb=no", "FAILED t.py::test_a - assert 2 == 1"),
            ("a script", "got 2"),
        ];

        let mut text = String::new();
        for (runner, output) in outputs {
            let lines = Vec::from_iter(output.lines().map(str::to_owned));
            let output = RunnerOutput::parse(&lines, &[]);
            let has_failures = output.summary.is_some_and(|summary| summary.has_failures);
            text += &format!("{runner} (summary has failures: {has_failures})\n");
            for test in output.tests {
                text += &format!("  {test}\n");
            }
        }
        insta::assert_snapshot!(text);
    }
}
