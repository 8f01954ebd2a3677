//! The serializable result of a check.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::report::anomaly::Anomaly;
use crate::report::evidence::Evidence;
use crate::report::test_run::TestRun;
use crate::report::verdict::Verdict;

/// Named statistics of a check. The map is sorted so that serialized output is deterministic.
type CheckStats = BTreeMap<String, Value>;

/// The aspect of a run that a check examines.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum CheckCategory {
    /// The programs started, and the test itself worked.
    Setup,
    /// No process exited unexpectedly.
    Crash,
    /// All messages followed the wire protocol.
    Protocol,
    /// The nodes responded to requests.
    Progress,
    /// A property that the workload or the scenario requires.
    #[default]
    Workload,
    /// The nodes communicated only through the network.
    SideChannel,
    /// Availability, latency and the number of messages.
    Performance,
}

impl CheckCategory {
    /// Returns whether the check tests that the programs work at all, whatever their responses say.
    #[must_use]
    pub fn is_basic(self) -> bool {
        matches!(
            self,
            Self::Setup | Self::Crash | Self::Protocol | Self::Progress
        )
    }
}

/// The result of one check. It can pass only with [`Evidence`].
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct CheckResult {
    /// The check's name.
    pub name: String,
    /// The aspect of the run that the check examines.
    #[serde(default)]
    pub category: CheckCategory,
    /// The check's verdict.
    pub(super) verdict: Verdict,
    /// The observations that the check has examined. Every check that passes has some.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) examined: Option<Evidence>,
    /// Whether the verdict is unknown only because the run gave the check nothing to examine.
    #[serde(rename = "untested", default)]
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_untested: bool,
    /// A short explanation of the verdict.
    pub summary: String,
    /// The anomalies found, most informative first. Only the first few are kept.
    pub anomalies: Vec<Anomaly>,
    /// The number of anomalies besides the one in the summary, including those that are not kept.
    #[serde(default)]
    pub more_anomalies: u64,
    /// The check's share of the run's points, if the scenario gives it one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub score: Option<Score>,
    /// The tests of the process whose success the check is about.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub test_run: Option<Box<TestRun>>,
    /// A suggested change to the run's options. Graded runs omit it, because the suite sets them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub advice: Option<String>,
    /// The reason why Maelstrom accepts what this check has found, phrased to follow "because".
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub maelstrom_passes: Option<String>,
    /// The delays after the faults of a scenario.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub recovery: Option<RecoveryTimes>,
    /// The program's assertions by their messages, and whether each was satisfied or violated.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub satisfied: BTreeMap<String, bool>,
    /// Measurements that do not affect the verdict.
    pub stats: CheckStats,
}

/// The delays after the faults of a run, in whole seconds.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecoveryTimes {
    /// The time from the end of the last fault to the end of the tests.
    pub tests_s: u64,
    /// The time from the first attempt of the final tasks and reads to the last one.
    pub final_s: u64,
}

impl RecoveryTimes {
    /// Returns the times of the run with these checks.
    #[must_use]
    pub fn from_checks(checks: &[CheckResult]) -> Self {
        let times = checks.iter().find_map(|check| check.recovery);
        times.unwrap_or_default()
    }
}

/// The points that a check earns if it passes.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Score {
    /// The number of points.
    pub max_points: u32,
    /// Whether the run earns no points at all unless the check passes.
    #[serde(rename = "required")]
    pub is_required: bool,
}

impl Score {
    /// Returns the points that a run with these checks has earned, and the maximum.
    ///
    /// A check without a score, such as `crash`, is required. A run therefore earns the maximum
    /// only if every check passes.
    #[must_use]
    pub fn total(checks: &[CheckResult]) -> (u32, u32) {
        let mut points = 0_u32;
        let mut max_points = 0_u32;
        let mut misses_required_check = false;
        for check in checks {
            let check_points = check.score.map_or(0, |score| score.max_points);
            max_points = max_points.saturating_add(check_points);
            if check.verdict == Verdict::Valid {
                points = points.saturating_add(check_points);
            } else if check.score.is_none_or(|score| score.is_required) {
                misses_required_check = true;
            }
        }

        if misses_required_check {
            points = 0;
        }
        (points, max_points)
    }
}

impl CheckResult {
    /// The maximum number of anomalies that a result keeps. It still counts those that are dropped.
    pub const MAX_ANOMALIES: usize = 20;

    /// Creates the result of a check that found no violation in `evidence`.
    #[must_use]
    pub fn valid(name: &str, summary: impl Into<String>, evidence: Evidence) -> Self {
        Self {
            verdict: Verdict::Valid,
            examined: Some(evidence),
            ..Self::unknown(name, summary)
        }
    }

    /// Creates the result of an inconclusive check.
    #[must_use]
    pub fn unknown(name: &str, summary: impl Into<String>) -> Self {
        Self {
            name: name.to_owned(),
            category: CheckCategory::Workload,
            verdict: Verdict::Unknown,
            examined: None,
            is_untested: false,
            summary: summary.into(),
            anomalies: Vec::new(),
            more_anomalies: 0,
            score: None,
            test_run: None,
            advice: None,
            maelstrom_passes: None,
            recovery: None,
            satisfied: BTreeMap::new(),
            stats: CheckStats::new(),
        }
    }

    /// Creates the result of a check that had nothing to examine, but might with another seed.
    #[must_use]
    pub fn untested(name: &str, summary: impl Into<String>) -> Self {
        Self {
            is_untested: true,
            ..Self::unknown(name, summary)
        }
    }

    /// Creates the result of a check that found violations.
    #[must_use]
    pub fn invalid(name: &str, summary: impl Into<String>, anomalies: Vec<Anomaly>) -> Self {
        Self {
            verdict: Verdict::Invalid,
            anomalies,
            ..Self::unknown(name, summary)
        }
    }

    /// Creates the result of a check that found one violation.
    #[must_use]
    pub fn from_anomaly(name: &str, anomaly: Anomaly) -> Self {
        Self::invalid(name, anomaly.summary.clone(), vec![anomaly])
    }

    /// Creates the result of a check that found no violation. `evidence` is either what it has
    /// examined, or a clause that says what was missing, such as "no merge succeeded".
    #[must_use]
    pub fn from_evidence(
        name: &str,
        valid_summary: &str,
        evidence: Result<Evidence, &str>,
    ) -> Self {
        match evidence {
            Ok(evidence) => Self::valid(name, valid_summary, evidence),
            Err(reason) => Self::untested(name, format!("Not tested: {reason}."))
                .with_advice(LONGER_RUN_ADVICE),
        }
    }

    /// Returns the verdict.
    #[must_use]
    pub fn verdict(&self) -> Verdict {
        self.verdict
    }

    /// Returns the observations that the check has examined. Every check that passes has some.
    #[must_use]
    pub fn examined(&self) -> Option<&Evidence> {
        self.examined.as_ref()
    }

    /// Returns the summary, followed by the number of further anomalies and by any advice.
    #[must_use]
    pub fn full_summary(&self) -> String {
        let mut text = self.summary.clone();
        match self.more_anomalies {
            0 => {}
            1 => text += " (1 more anomaly)",
            count => text += &format!(" ({count} more anomalies)"),
        }
        if let Some(advice) = &self.advice {
            text += &format!(" {advice}");
        }
        text
    }

    /// Returns the summary, followed by the evidence of a pass, or else the full summary.
    #[must_use]
    pub fn details(&self) -> String {
        match &self.examined {
            Some(evidence) if self.verdict == Verdict::Valid => {
                format!("{} Examined {evidence}.", self.summary)
            }
            _ => self.full_summary(),
        }
    }

    /// Withdraws the anomalies of a failed check, because they are allowed. It then passes, unless
    /// it has no evidence.
    pub fn excuse(&mut self, summary: String) {
        debug_assert_ne!(self.verdict, Verdict::Unknown, "there is nothing to excuse");
        self.set_unknown(summary);
        if self.examined.is_some() {
            self.verdict = Verdict::Valid;
        }
    }

    /// Withdraws the verdict and the anomalies, because they cannot be trusted.
    pub fn set_unknown(&mut self, summary: String) {
        self.verdict = Verdict::Unknown;
        self.summary = summary;
        self.advice = None;
        self.more_anomalies = 0;
        self.anomalies.clear();
    }

    /// Adds a sentence to the notes of `anomalies[anomaly_index]`. The check's summary is about the
    /// first anomaly, so it gets the notes of that one too.
    ///
    /// # Panics
    ///
    /// Panics if the index is out of bounds.
    pub fn add_note(&mut self, anomaly_index: usize, note: &str) {
        self.anomalies[anomaly_index].notes.push(note.to_owned());
        if anomaly_index == 0 {
            self.summary += &format!(" {note}");
        }
    }

    /// Sets the advice.
    #[must_use]
    pub fn with_advice(self, advice: impl Into<String>) -> Self {
        Self {
            advice: Some(advice.into()),
            ..self
        }
    }

    /// Sets the category, which is [`CheckCategory::Workload`] at first.
    #[must_use]
    pub fn with_category(self, category: CheckCategory) -> Self {
        Self { category, ..self }
    }

    /// Adds a named statistic, replacing any with the same name.
    #[must_use]
    pub fn with_stat(mut self, name: &str, value: impl Into<Value>) -> Self {
        self.stats.insert(name.to_owned(), value.into());
        self
    }
}

/// The advice of a check that a longer run might give something to examine.
pub const LONGER_RUN_ADVICE: &str = "Try a longer run or a higher rate.";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn check_without_evidence_is_untested() {
        let evidence = Evidence::new(0, "read").ok_or("no read succeeded");

        let result = CheckResult::from_evidence("a", "All is well.", evidence);

        assert_eq!(result.verdict, Verdict::Unknown);
        assert!(result.is_untested);
    }

    #[test]
    fn passing_check_says_what_it_examined() {
        let evidence = Evidence::new(2, "read").ok_or("no read succeeded");

        let result = CheckResult::from_evidence("a", "All is well.", evidence);

        assert_eq!(result.verdict, Verdict::Valid);
        assert_eq!(result.details(), "All is well. Examined 2 reads.");
    }

    #[test]
    fn excuse_is_not_evidence() {
        let mut result = CheckResult::invalid("a", "No response.", Vec::new());

        result.excuse("That is allowed.".to_owned());

        assert_eq!(result.verdict, Verdict::Unknown);
    }
}
