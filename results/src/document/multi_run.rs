//! `splitbrain/tests/1`: several runs of one test, each with its own seed.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use checker::Verdict;
use checker::report::{Control, TestResult};
use schemars::JsonSchema;
use serde::Serialize;

use super::{FindingKey, VerdictDocument};

/// A test that has failed with some seeds.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct FailingTest {
    /// The name of the test, or else the kind of the failure.
    pub name: String,
    /// The number of runs in which it failed.
    pub failures: usize,
    /// The number of runs that may have reached it.
    pub runs: usize,
    /// The summary of one failure. One that needs no stall is preferred.
    pub summary: String,
    /// The length of the stall that this failure needs, in milliseconds.
    pub needed_stall_ms: Option<u32>,
    /// Whether the runs used `--explore`, and the test also fails without it.
    pub fails_unexplored: bool,
    /// The command that replays this failure.
    pub replay: String,
}

/// The results of several runs, as printed by `test --seeds N --format json`.
#[derive(Debug, Clone, PartialEq, Serialize, JsonSchema)]
pub struct MultiRunDocument {
    /// The name and version of this format.
    pub schema: String,
    /// The combined verdict of all runs.
    pub verdict: Verdict,
    /// The seeds of the runs that did not pass, in the format that `--seed` accepts.
    pub failed: Vec<String>,
    /// The number of requested runs that were not started.
    pub not_run: usize,
    /// The tests that failed in any run, the most frequent first.
    pub tests: Vec<FailingTest>,
    /// The runs, in the order of their seeds.
    pub runs: Vec<VerdictDocument>,
}

impl MultiRunDocument {
    /// The value of the `schema` field.
    pub const SCHEMA: &'static str = "splitbrain/tests/1";

    /// Creates a document that combines the verdicts of `runs`. It passes only if all `planned`
    /// runs did.
    #[must_use]
    pub fn new(runs: Vec<VerdictDocument>, planned: usize) -> Self {
        let not_run = planned - runs.len();
        let mut verdict = Verdict::merge(runs.iter().map(|run| run.verdict));
        if not_run > 0 {
            verdict = verdict.max(Verdict::Unknown);
        }

        let failed = runs.iter().filter(|run| run.verdict != Verdict::Valid);
        Self {
            schema: Self::SCHEMA.to_owned(),
            verdict,
            not_run,
            failed: failed.map(|run| run.seed.clone()).collect(),
            tests: failing_tests(&runs),
            runs,
        }
    }
}

fn failing_tests(runs: &[VerdictDocument]) -> Vec<FailingTest> {
    let mut failures: BTreeMap<String, Vec<FailingTest>> = BTreeMap::new();
    for run in runs {
        for (name, failure) in failures_of(run) {
            failures.entry(name).or_default().push(failure);
        }
    }

    let run_tests = Vec::from_iter(runs.iter().map(reached_tests));
    let mut tests = Vec::new();
    for (name, mut examples) in failures {
        examples.sort_by_key(|failure| (!failure.fails_unexplored, failure.needed_stall_ms));
        let is_test = run_tests.iter().any(|tests| tests.ids.contains(&name));
        let may_have_run =
            |tests: &&ReachedTests| !is_test || !tests.may_lack_others || tests.ids.contains(&name);
        tests.push(FailingTest {
            failures: examples.len(),
            runs: run_tests.iter().filter(may_have_run).count(),
            ..examples.swap_remove(0)
        });
    }
    tests.sort_by_key(|test| Reverse(test.failures));
    tests
}

/// The tests that one run has named.
#[derive(Default)]
struct ReachedTests {
    ids: BTreeSet<String>,
    /// Whether a crash or a hang has kept other tests from starting.
    may_lack_others: bool,
}

fn reached_tests(run: &VerdictDocument) -> ReachedTests {
    let mut reached = ReachedTests::default();
    for test_run in run.checks.iter().flat_map(|check| &check.test_run) {
        reached
            .ids
            .extend(test_run.tests.iter().map(TestResult::id));
        reached.may_lack_others |= test_run.summary.is_none_or(|summary| summary.is_cut_short);
    }
    reached
}

/// Returns the failures of one run by their [`FindingKey::label`].
fn failures_of(run: &VerdictDocument) -> BTreeMap<String, FailingTest> {
    let to_failure = |name: &str, summary: &str, control| FailingTest {
        name: name.to_owned(),
        failures: 1,
        runs: 1,
        summary: summary.to_owned(),
        needed_stall_ms: match control {
            Some(Control::NeedsStallMs(stall_ms)) => Some(stall_ms),
            _ => None,
        },
        fails_unexplored: control == Some(Control::FailsUnexplored),
        replay: run.replay.clone(),
    };

    let mut failures = BTreeMap::new();
    for anomaly in run.checks.iter().flat_map(|check| &check.anomalies) {
        if let Some(subject) = FindingKey::from(anomaly).subject {
            let failure = to_failure(&subject, &anomaly.details(), anomaly.control);
            failures.entry(subject).or_insert(failure);
        }
    }

    if let Some(key) = run.primary_finding()
        && run.verdict == Verdict::Invalid
    {
        let control = run.primary_anomaly().and_then(|anomaly| anomaly.control);
        let failure = to_failure(key.label(), &run.summary, control);
        failures.entry(key.label().to_owned()).or_insert(failure);
    }
    failures
}
