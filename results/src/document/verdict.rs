//! `splitbrain/verdict/1`: the result of one run.

use std::cmp::Reverse;

use checker::Verdict;
use checker::formatting::pluralize;
use checker::report::{Anomaly, AnomalyCategory, CheckCategory, CheckResult};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use strum::IntoStaticStr;

use super::{Circumstances, Evidence, Reduction, Stats, StopReason, conclude, strip_workspace};

/// The result of one run, as stored in `verdict.json` and printed by `--format json`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct VerdictDocument {
    /// The name and version of this format.
    pub schema: String,
    /// The combined verdict of all checks.
    pub verdict: Verdict,
    /// A short summary of the result.
    pub summary: String,
    /// The name of the workload or scenario.
    pub workload: String,
    /// The program that was tested, and its arguments.
    pub bin: Vec<String>,
    /// The seed, in the format that `--seed` accepts.
    pub seed: String,
    /// The clock that the run used.
    pub time_mode: TimeMode,
    /// The determinism of the run.
    pub determinism: DeterminismLevel,
    /// The reasons why the run is not fully deterministic.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub determinism_reasons: Vec<String>,
    /// Other diagnostics about how the programs ran.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
    /// The sandbox that the programs ran in.
    #[serde(flatten)]
    pub confinement: super::SandboxInfo,
    /// Whether a replay is expected to produce an identical journal.
    pub replayable: bool,
    /// The hash of the uncompressed journal: `blake3:...`.
    pub journal_hash: String,
    /// The command that repeats this run.
    pub replay: String,
    /// The options of the run.
    #[serde(default, skip_serializing_if = "Value::is_null")]
    #[schemars(with = "Option<std::collections::BTreeMap<String, Value>>")]
    pub options: Value,
    /// The result of each check.
    pub checks: Vec<CheckResult>,
    /// The statistics of the run.
    pub stats: Stats,
    /// The final state of each node.
    pub nodes: Vec<NodeReport>,
    /// The operations and messages that anomalies refer to.
    #[serde(default, skip_serializing_if = "Evidence::is_empty")]
    pub evidence: Evidence,
    /// The result of shrinking the failure, if `test` or `grade` has done that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reduction: Option<Box<Reduction>>,
    /// The facts that decide the verdict together with the checks.
    #[serde(flatten)]
    pub circumstances: Circumstances,
    /// The path of the run directory.
    pub run_dir: String,
}

impl VerdictDocument {
    /// Sets the verdict and the summary with [`conclude`], after a change to the checks or to the
    /// circumstances.
    pub fn conclude(&mut self) {
        let conclusion = conclude(std::mem::take(&mut self.checks), &self.circumstances);
        self.verdict = conclusion.verdict;
        self.summary = conclusion.summary;
        self.checks = conclusion.checks;
    }

    /// Returns a label for the cause of the failure: the type of the first anomaly in the check
    /// that `primary_failure` selects, or that check's name if it has no anomalies. Returns an
    /// empty string if the run passed, and `undecided` if no check explains the verdict.
    #[must_use]
    pub fn cause(&self) -> &str {
        if self.verdict == Verdict::Valid {
            return "";
        }
        let Some(check) = Self::primary_failure(&self.checks) else {
            return "undecided";
        };
        match check.anomalies.first() {
            Some(anomaly) => anomaly.kind.as_str(),
            None => &check.name,
        }
    }

    /// Returns the summary. If the run did not pass, an uncaught error comes before it.
    #[must_use]
    pub fn headline(&self) -> String {
        match &self.evidence.uncaught {
            Some(error) if self.verdict != Verdict::Valid => format!("{error} {}", self.summary),
            _ => self.summary.clone(),
        }
    }

    /// Returns the first anomaly of the check that `primary_failure` selects.
    #[must_use]
    pub fn primary_anomaly(&self) -> Option<&Anomaly> {
        Self::primary_failure(&self.checks)?.anomalies.first()
    }

    /// Returns the command of the program, for display.
    pub(crate) fn program(&self) -> String {
        Vec::from_iter(self.bin.iter().map(|word| strip_workspace(word))).join(" ")
    }

    /// Returns the ids in `nodes`, without adapters and further processes such as `n0.sentinel`.
    pub fn hosts(&self) -> impl Iterator<Item = &str> {
        self.nodes
            .iter()
            .map(|node| node.id.as_str())
            .filter(|id| !is_adapter(id) && !self.has_host(id))
    }

    /// Returns whether `id` names a further process of one of the nodes.
    fn has_host(&self, id: &str) -> bool {
        let Some((host, _)) = id.split_once('.') else {
            return false;
        };
        self.nodes.iter().any(|node| node.id == host)
    }

    /// The value of the `schema` field.
    pub const SCHEMA: &'static str = "splitbrain/verdict/1";

    /// Returns whether the run was spoiled by no signal, limit or failure of the machine.
    #[must_use]
    pub fn is_complete(&self) -> bool {
        self.circumstances.stop_reason.is_none()
    }

    /// Returns whether the run was interrupted by Ctrl-C or SIGTERM.
    #[must_use]
    pub fn is_interrupted(&self) -> bool {
        matches!(
            self.circumstances.stop_reason,
            Some(StopReason::Interrupt(_))
        )
    }

    /// Returns whether the machine is known to have failed, for example because its disk was full.
    #[must_use]
    pub fn has_machine_failed(&self) -> bool {
        let Circumstances {
            stop_reason, error, ..
        } = &self.circumstances;
        error.is_some() || matches!(stop_reason, Some(StopReason::HostFailure(_)))
    }

    /// Returns whether the run ended in a way that either the machine or the program can cause.
    #[must_use]
    pub fn suspects_machine(&self) -> bool {
        let reason = self.circumstances.stop_reason.as_ref();
        reason.is_some_and(StopReason::suspects_machine)
    }

    /// Returns whether the state of the machine may have kept this run from being decided.
    #[must_use]
    pub fn is_worth_retrying(&self) -> bool {
        self.verdict == Verdict::Unknown && (self.has_machine_failed() || self.suspects_machine())
    }

    /// Returns whether the run would have passed if it had given every check something to examine.
    #[must_use]
    pub fn is_untested(&self) -> bool {
        let is_only_untested = self.failed_checks().iter().all(|check| check.is_untested);
        self.verdict == Verdict::Unknown
            && self.is_complete()
            && self.circumstances.error.is_none()
            && is_only_untested
    }

    /// Returns the checks that did not pass, with the worst finding first.
    #[must_use]
    pub fn failed_checks(&self) -> Vec<&CheckResult> {
        rank_failures(&self.checks)
    }

    /// Returns the check with the worst finding, or `None` if all passed.
    #[must_use]
    pub fn primary_failure(checks: &[CheckResult]) -> Option<&CheckResult> {
        rank_failures(checks).first().copied()
    }

    /// Returns the position of the drawn round that has failed, from 1. A run stops in that round,
    /// unless only a script has found the failure.
    #[must_use]
    pub fn failed_round(&self) -> Option<usize> {
        let stat = Self::primary_failure(&self.checks)
            .and_then(|check| check.stats.get(workloads::FIRST_VIOLATION_STAT)?.as_f64());
        let started = self.stats.rounds?;
        let Some(failed_s) = stat else {
            return Some(started);
        };
        let starts = &self.stats.round_starts_s;
        Some(
            starts
                .partition_point(|&start_s| start_s <= failed_s)
                .max(1),
        )
    }

    /// Returns the start of the round that has failed, unless that is the first.
    pub(crate) fn failed_round_start_ns(&self) -> Option<u64> {
        let index = self
            .failed_round()?
            .checked_sub(1)
            .filter(|&index| index > 0)?;
        Some((self.stats.round_starts_s.get(index)? * 1e9).round() as u64)
    }

    /// Returns the number of tests that the runners of a run have skipped.
    #[must_use]
    pub fn count_skipped_tests(checks: &[CheckResult]) -> u64 {
        let test_runs = checks.iter().flat_map(|check| &check.test_run);
        test_runs.fold(0, |sum, run| sum.saturating_add(run.skipped_count()))
    }

    /// Returns the summary of the check that `primary_failure` selects, or a message that all
    /// checks passed.
    #[must_use]
    pub fn summarize(checks: &[CheckResult]) -> String {
        if let Some(check) = Self::primary_failure(checks) {
            return check.full_summary();
        }
        // The other checks of a larger scenario matter as much as its tests.
        let mut test_runs = checks.iter().filter_map(|check| check.test_run.as_ref());
        let is_command = checks.iter().filter(|check| check.score.is_some()).count() == 1;
        let passed_tests = test_runs.next().map_or(0, |run| run.passed_count());
        let passed = match checks.len() {
            _ if is_command && passed_tests > 0 => {
                format!("{} passed", pluralize(passed_tests, "test"))
            }
            0 => "nothing was checked".to_owned(),
            1 => "1 check passed".to_owned(),
            2 => "both checks passed".to_owned(),
            count => format!("all {count} checks passed"),
        };

        match Self::count_skipped_tests(checks) {
            0 => passed,
            count => format!("{passed}, {} skipped", pluralize(count, "test")),
        }
    }
}

/// Returns the checks that did not pass, with invalid ones before unknown ones. A crash comes
/// first, because it causes other violations. A missing or slow response comes after a wrong one.
fn rank_failures(checks: &[CheckResult]) -> Vec<&CheckResult> {
    let mut failed: Vec<&CheckResult> = checks
        .iter()
        .filter(|check| check.verdict() != Verdict::Valid)
        .collect();
    failed.sort_by_key(|check| {
        let is_crash = check.category == CheckCategory::Crash;
        let is_liveness = check
            .anomalies
            .first()
            .is_some_and(|anomaly| anomaly.kind.category() == AnomalyCategory::Liveness);
        (Reverse(check.verdict()), Reverse(is_crash), is_liveness)
    });
    failed
}

/// Returns whether `id` names the adapter of a client, such as `c3`.
fn is_adapter(id: &str) -> bool {
    id.strip_prefix('c')
        .is_some_and(|number| number.parse::<u32>().is_ok())
}

/// The clock that a run used.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum TimeMode {
    /// The machine's wall clock.
    #[default]
    Real,
    /// A simulated clock that skips idle time.
    Virtual,
}

/// The determinism of a run.
#[derive(
    Debug,
    Clone,
    Copy,
    Default,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Serialize,
    Deserialize,
    JsonSchema,
    IntoStaticStr,
)]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "lowercase")]
pub enum DeterminismLevel {
    /// The run used real time and is not deterministic.
    #[default]
    Real,
    /// Time was simulated and thread scheduling was seeded, but a replay may still differ.
    Virtual,
    /// The run is deterministic: the same seed produces an identical journal.
    Exact,
}

impl DeterminismLevel {
    /// Returns the name used in documents and reports.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        self.into()
    }
}

/// The final state of one node.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct NodeReport {
    /// The node id.
    pub id: String,
    /// The exit status if the node exited on its own. Null if it was still running at the end of
    /// the run.
    pub exit: Option<NodeExit>,
    /// The number of times that the node's process was started.
    pub starts: u32,
    /// The path of the node's stderr log, relative to the run directory.
    pub stderr: String,
    /// Whether the stderr log was truncated.
    pub stderr_truncated: bool,
    /// The last lines of the node's stderr.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub stderr_tail: Vec<String>,
}

/// The exit status of a process.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct NodeExit {
    /// The exit code, if the process exited.
    pub code: Option<i32>,
    /// The signal that terminated the process, if any.
    pub signal: Option<i32>,
}

impl std::fmt::Display for NodeExit {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match (self.code, self.signal) {
            (Some(code), _) => write!(f, "exited with code {code}"),
            (None, Some(signal)) => write!(f, "exited on signal {signal}"),
            (None, None) => f.write_str("exited"),
        }
    }
}

#[cfg(test)]
mod tests {
    use checker::report::AnomalyKind;

    use super::*;

    #[test]
    fn summary_comes_from_worst_check() {
        let valid = checker::testing::passed_check("protocol", "all messages were well formed");
        let unknown = CheckResult::unknown("linear", "the search ran out of budget");
        let anomaly = Anomaly::new(AnomalyKind::LostAdd, "an add of 3 is missing");
        let invalid = CheckResult::from_anomaly("counter", anomaly);
        let checks = [valid.clone(), unknown, invalid];
        insta::assert_snapshot!(VerdictDocument::summarize(&checks), @"an add of 3 is missing");
        insta::assert_snapshot!(
            VerdictDocument::summarize(&checks[..2]),
            @"the search ran out of budget"
        );
        assert_eq!(
            VerdictDocument::summarize(&[valid.clone(), valid]),
            "both checks passed"
        );
    }

    #[test]
    fn crash_takes_precedence_in_summary() {
        let invalid = |name: &str, text: &str| {
            CheckResult::invalid(name, text, vec![Anomaly::new(AnomalyKind::LostAdd, text)])
        };
        let checks = [
            invalid("protocol", "half a line"),
            invalid("crash", "KeyError").with_category(CheckCategory::Crash),
        ];
        assert_eq!(VerdictDocument::summarize(&checks), "KeyError");
        assert_eq!(VerdictDocument::summarize(&checks[..1]), "half a line");
    }

    #[test]
    fn lost_data_ranks_between_a_crash_and_an_unresponsive_node() {
        let failed = |name, kind| CheckResult::invalid(name, "", vec![Anomaly::new(kind, "")]);
        let checks = [
            CheckResult::unknown("rule", ""),
            failed("progress", AnomalyKind::NoAnswer),
            failed("set", AnomalyKind::LostElement),
            failed("crash", AnomalyKind::ExitedEarly).with_category(CheckCategory::Crash),
        ];
        let names: Vec<&String> = rank_failures(&checks)
            .into_iter()
            .map(|check| &check.name)
            .collect();
        assert_eq!(names, ["crash", "set", "progress", "rule"]);
    }

    #[test]
    fn only_an_undecided_run_on_a_suspect_machine_is_retried() {
        let suspicion = Some(StopReason::HostOrProgram(String::new()));
        let cases = [
            (Verdict::Unknown, suspicion.clone(), true),
            (Verdict::Invalid, suspicion, false),
            (Verdict::Unknown, None, false),
        ];
        for (verdict, stop_reason, is_retried) in cases {
            let mut run = crate::document::fixtures::valid_verdict();
            run.verdict = verdict;
            run.circumstances.stop_reason = stop_reason;
            assert_eq!(run.is_worth_retrying(), is_retried, "{verdict}");
        }
    }
}
