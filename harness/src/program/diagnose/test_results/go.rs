//! The peculiarities of Go's tests.

use std::collections::{BTreeMap, BTreeSet};

use checker::report::{TestResult, TestStatus};
use serde::Deserialize;

use super::{Unit, to_text};
use crate::program::diagnose::CrashInfo;

/// The start of the line that precedes the output of a package. See `test_build`.
const PACKAGE_HEADER: &str = "=== PACKAGE ";
/// The error of a test with a data race. Go reports it at a line of its own `testing.go`.
const RACE_ERROR: &str = "race detected during execution of test";

/// A line of `go test -json`.
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Event {
    package: Option<String>,
    test: Option<String>,
    #[serde(default)]
    output: String,
}

/// Collects the events of `go test -json` as the text of `go test -v`.
#[derive(Default)]
pub(super) struct JsonOutput {
    /// The events of packages are interleaved, so each has its own text.
    packages: BTreeMap<Option<String>, Package>,
}

#[derive(Default)]
struct Package {
    current_test: Option<String>,
    text: String,
}

impl JsonOutput {
    /// Adds a line. Returns false if it is not an event.
    pub(super) fn push(&mut self, line: &str) -> bool {
        if !line.contains("\"Action\":") {
            return false;
        }
        let Ok(event) = serde_json::from_str::<Event>(line) else {
            return false;
        };

        let package = self.packages.entry(event.package).or_default();
        if let Some(test) = &event.test
            && event.test != package.current_test
        {
            package.text += &format!("=== NAME {test}\n");
        }
        package.current_test = event.test;
        package.text += &event.output;
        true
    }

    pub(super) fn into_text(self) -> String {
        let packages = self.packages.into_values();
        packages.map(|package| package.text).collect()
    }
}

pub(super) fn find_panic(section: &str) -> Option<CrashInfo> {
    let start = section.find("\npanic: ")?;
    CrashInfo::from_stderr(&Vec::from_iter(section[start..].lines().map(str::to_owned)))
}

/// Corrects the tests of one package.
pub(super) fn amend(tests: &mut Vec<TestResult>, package: &Unit<'_>) {
    // A test fails along with its subtests.
    let failed = tests
        .iter()
        .filter(|test| test.status == TestStatus::Failed);
    let failed_parents: BTreeSet<String> = failed
        .filter_map(|test| Some(test.name.rsplit_once('/')?.0.to_owned()))
        .collect();
    tests.retain(|test| !failed_parents.contains(&test.name));

    for test in tests.iter_mut() {
        if test.error.as_deref() == Some(RACE_ERROR) {
            test.location = None;
        }
    }

    // Some projects exit in `TestMain` to skip a package, and a submission can do so in `init`.
    let has_finished = package.text.lines().any(|line| line.ends_with("PASS"));
    if tests.is_empty() && package.text.starts_with(PACKAGE_HEADER) && !has_finished {
        tests.push(TestResult {
            name: "TestMain".to_owned(),
            unit: package.name.and_then(to_text),
            status: TestStatus::Skipped,
            location: Some("the initialization of its package".to_owned()),
            error: None,
        });
    }
}
