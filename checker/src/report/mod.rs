//! The results of checks.
//!
//! - [`Anomaly`]: one violation, with its explanation and evidence. [`AnomalyKind`] is the
//!   catalogue of its kinds.
//! - [`Report`]: the result of checking a history, with its [`Verdict`], anomalies and
//!   [`Coverage`].
//! - [`LevelReport`]: the results for every consistency level of a register history.
//! - [`CheckResult`]: the serializable result of one check of a run. [`AnomalyCollector`] builds
//!   it.
//! - [`TestRun`]: the exit code and the tests of a process, as part of its check.
//! - [`Evidence`]: the observations without which no result can pass.
//! - [`OpCounts`], [`MessageCounts`], [`LatencyMs`]: the statistics of a run.

mod anomaly;
mod anomaly_collector;
mod check_result;
mod coverage;
mod dot;
mod evidence;
mod kind;
mod levels;
mod observations;
mod stats;
mod test_run;
mod verdict;

pub use anomaly::{Anomaly, Control, Edge, FailureSite, Relation, Step};
pub use anomaly_collector::AnomalyCollector;
pub use check_result::{CheckCategory, CheckResult, LONGER_RUN_ADVICE, RecoveryTimes, Score};
pub use coverage::Coverage;
pub use dot::to_dot;
pub use evidence::Evidence;
pub use kind::{AnomalyCategory, AnomalyKind};
pub use levels::{LevelReport, LevelResult, Quantiles, Staleness};
use observations::Missing;
pub use observations::Observations;
pub use stats::{LatencyMs, MessageCounts, OpCounts};
pub use test_run::{RunnerSummary, TestResult, TestRun, TestStatus};
pub use verdict::Verdict;

use std::collections::BTreeMap;

use serde_json::Value;

use crate::budget::Exhausted;
use crate::formatting::pluralize;
use crate::history::{History, Val};
use crate::interface::{Interface, StateAccess};
use crate::level::Level;

/// An operation that the model does not support.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct UnsupportedOp {
    /// The 1-based line number of the invocation.
    pub line: u32,
    /// A description of the problem, including what the model expects instead.
    pub message: String,
}

impl std::fmt::Display for UnsupportedOp {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "line {}: {}", self.line, self.message)
    }
}

impl std::error::Error for UnsupportedOp {}

/// The result of checking a history: its violations, undecided objects and statistics.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
#[must_use = "a check that finds a violation still returns a report. Call `assert_valid`"]
pub struct Report {
    /// The singular noun for the checked objects in messages, such as `register`.
    pub noun: &'static str,
    /// Number of independently checked objects.
    pub object_count: usize,
    /// Number of checked operations. Excludes indeterminate reads and operations that certainly had
    /// no effect.
    pub checked_ops: usize,
    /// Measures of how well the history could have revealed a violation.
    pub coverage: Coverage,
    /// One violation for each object that is not linearizable, or the first few of each kind for a
    /// replicated object.
    pub violations: Vec<Anomaly<u32>>,
    /// Total number of violations, including those omitted from `violations`. Checks that never
    /// omit any may leave this at 0.
    pub violation_count: u64,
    /// The objects whose check exhausted the budget.
    pub undecided: Vec<UndecidedObject>,
    /// Number of objects checked by each method, such as `zones` or `search`.
    pub methods: BTreeMap<&'static str, usize>,
    /// The key and a linearization of each object, as indices into the history. Empty unless
    /// requested.
    pub linearizations: Vec<(Val, Vec<u32>)>,
    /// The consistency level that the history was checked against.
    pub level: Level,
    /// The results for all consistency levels, if a level weaker than linearizability was
    /// requested.
    pub levels: Option<LevelReport>,
    /// The reason why the verdict is unknown even though no object is invalid or undecided.
    pub unknown_reason: Option<String>,
    /// The results that the check examined, or `None` if it could not examine the history.
    pub observations: Option<Observations>,
    /// A more specific summary that replaces the default one if the history is valid.
    pub valid_summary: Option<String>,
    /// Sentences about how the history was checked, such as how much of it could be inferred.
    pub notes: Vec<String>,
    /// Statistics that do not affect the verdict, by name.
    pub stats: BTreeMap<&'static str, Value>,
    /// The functions that the model declares as read-only, as indices into
    /// [`History::functions`].
    pub read_only_functions: Vec<usize>,
}

impl Report {
    /// Creates a report that contains the collected violations.
    pub(super) fn from_violations(violations: AnomalyCollector<Anomaly<u32>>) -> Self {
        Self {
            violation_count: violations.count(),
            violations: violations.into_vec(),
            ..Self::default()
        }
    }

    /// Removes the violations of one kind, and says so. The check must have looked for all others.
    pub(crate) fn allowing(mut self, allowed_anomaly: Option<AnomalyKind>) -> Self {
        let Some(kind) = allowed_anomaly else {
            return self;
        };
        if self
            .violations
            .iter()
            .any(|violation| violation.kind == kind)
        {
            self.violations.retain(|violation| violation.kind != kind);
            self.violation_count = self.violations.len() as u64;
        }

        if self.verdict() == Verdict::Valid {
            let summary = self.summary();
            self.valid_summary = Some(format!(
                "{summary} The anomaly `{kind}` was allowed as an exception."
            ));
        } else {
            self.notes
                .push(format!("The anomaly `{kind}` was allowed."));
        }
        self
    }

    /// Records which functions of `history` are read-only in `interface`.
    pub(crate) fn with_interface(self, interface: Interface, history: &History) -> Self {
        self.with_read_only(history, |name| {
            interface
                .declaration(name)
                .is_some_and(|declaration| declaration.access == StateAccess::ReadOnly)
        })
    }

    /// Records the functions of `history` that satisfy `is_read_only`.
    pub(crate) fn with_read_only(
        mut self,
        history: &History,
        is_read_only: impl Fn(&str) -> bool,
    ) -> Self {
        self.read_only_functions = (0..history.functions.len())
            .filter(|&index| is_read_only(&history.functions[index]))
            .collect();
        self
    }

    /// Returns the number of examined results that could have shown a violation, or `None` if the
    /// history tests nothing. A valid report always has evidence.
    #[must_use]
    pub fn evidence(&self) -> Option<Evidence> {
        self.observations?.evidence().ok()
    }

    /// Withdraws the examined results, which show nothing for `reason`.
    pub(crate) fn discard_results(&mut self, reason: &'static str) {
        if let Some(observations) = &mut self.observations {
            *observations = observations.without_results(reason);
        }
    }

    /// Returns the thing that the history lacks, if it was examined and tests nothing.
    fn missing(&self) -> Option<Missing> {
        self.observations?.evidence().err()
    }

    /// Returns the overall verdict. Without [evidence](Self::evidence), it is never valid.
    #[must_use]
    pub fn verdict(&self) -> Verdict {
        if !self.violations.is_empty() {
            return Verdict::Invalid;
        }

        let is_decided = self.undecided.is_empty() && self.unknown_reason.is_none();
        if is_decided && self.evidence().is_some() {
            Verdict::Valid
        } else {
            Verdict::Unknown
        }
    }

    /// Fails a test unless the verdict is valid.
    ///
    /// # Panics
    ///
    /// Panics with the text of the report if the verdict is invalid or unknown.
    #[track_caller]
    pub fn assert_valid(&self) {
        assert!(self.verdict() == Verdict::Valid, "{self}");
    }

    /// Returns a one-sentence summary of the verdict.
    #[must_use]
    pub fn summary(&self) -> String {
        let verdict = self.verdict();
        let specific_summary = match verdict {
            Verdict::Valid => self.valid_summary.clone(),
            Verdict::Unknown => self.explain_unknown(),
            Verdict::Invalid => None,
        };
        specific_summary.unwrap_or_else(|| self.default_summary(verdict))
    }

    /// Returns the most basic reason for an unknown verdict, apart from an exhausted budget.
    fn explain_unknown(&self) -> Option<String> {
        match (self.missing(), &self.unknown_reason) {
            // A checker knows best which kind of result it needs.
            (None, _) | (Some(Missing::Observation(_)), Some(_)) => self.unknown_reason.clone(),
            (Some(missing), _) => Some(format!("Nothing was checked: {}.", missing.reason())),
        }
    }

    /// Returns the summary for a check that has supplied none.
    fn default_summary(&self, verdict: Verdict) -> String {
        let objects = self.object_count;
        let level = self.level.adjective();
        let all = if self.noun.ends_with('x') && objects != 1 {
            format!("{objects} {}es", self.noun)
        } else {
            pluralize(objects, self.noun)
        };

        match verdict {
            Verdict::Valid if objects == 1 => format!("The history is {level}."),
            Verdict::Valid => format!("All {all} are {level}."),
            Verdict::Invalid if self.level.is_isolation() => {
                format!("The history violates {level}.")
            }
            Verdict::Invalid if objects == 1 => format!("The history is not {level}."),
            Verdict::Invalid => {
                let invalid = self.violations.len();
                let verb = if invalid == 1 { "is" } else { "are" };
                format!("{invalid} of {all} {verb} not {level}.")
            }
            Verdict::Unknown if self.observations.is_none() => {
                "Nothing was checked: no operation completed with a usable result.".to_owned()
            }
            Verdict::Unknown if objects == 1 => {
                "No violation was found, but the check did not finish.".to_owned()
            }
            Verdict::Unknown => {
                let undecided = self.undecided.len();
                format!(
                    "No violation was found, but the check did not finish for {undecided} of {all}."
                )
            }
        }
    }

    /// Converts the report into a `CheckResult` for the check called `name`. `history` must be the
    /// history that was checked.
    #[must_use]
    pub fn into_check_result(self, name: &str, history: &History) -> CheckResult {
        let verdict = self.verdict();
        let evidence = self.evidence().ok_or("no operation was checked");
        let mut summary = self.summary();
        for note in &self.notes {
            summary.push(' ');
            summary.push_str(note);
        }

        let is_untested = self.missing().is_some();
        let anomalies: Vec<Anomaly> = self
            .violations
            .into_iter()
            .map(|anomaly| to_run_anomaly(anomaly, history, &self.read_only_functions))
            .collect();
        let count = self.violation_count.max(anomalies.len() as u64);
        let mut result = match verdict {
            Verdict::Unknown if is_untested => {
                CheckResult::untested(name, summary).with_advice(LONGER_RUN_ADVICE)
            }
            Verdict::Unknown => CheckResult::unknown(name, summary),
            _ => AnomalyCollector::from_sample(anomalies, count)
                .into_result(name, &summary, evidence),
        };

        for (stat, value) in self.stats {
            result.stats.insert(stat.to_owned(), value);
        }
        result
    }
}

/// Writes the summary, followed by each violation and its steps.
impl std::fmt::Display for Report {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.summary())?;
        for violation in &self.violations {
            write!(f, "\n{}", violation.summary)?;
            for step in &violation.steps {
                write!(f, "\n  {}", step.text)?;
            }
        }
        for note in &self.notes {
            write!(f, "\n{note}")?;
        }
        Ok(())
    }
}

/// Converts an anomaly to the form used in the results of a run. Fills in `nodes`, and replaces
/// each operation index with the index of its invocation event.
fn to_run_anomaly(mut anomaly: Anomaly<u32>, history: &History, read_only: &[usize]) -> Anomaly {
    // Blame the nodes that served the reads. If there are no reads, list all nodes involved.
    let is_read = |op: &u32| read_only.contains(&history.ops[*op as usize].function.into());
    let has_read = anomaly.ops.iter().any(is_read);
    for op in anomaly.ops.iter().filter(|op| !has_read || is_read(op)) {
        let node = history.values.display(history.origin(*op).node);
        let node = node.trim_matches('"').to_owned();
        if !anomaly.nodes.contains(&node) {
            anomaly.nodes.push(node);
        }
    }
    anomaly.map_ops(|op| history.ops[op as usize].call.into())
}

/// An object whose linearizability could not be decided within the budget.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct UndecidedObject {
    /// The key of the object, or null.
    pub key: Val,
    /// The set element, if elements are checked independently. Null otherwise.
    pub element: Val,
    /// The resource that ran out.
    pub exhausted: Exhausted,
    /// The operations up to this line are linearizable. It is 0 if no such line is known.
    pub linearizable_to_line: u32,
    /// The last history line that belongs to the object.
    pub last_line: u32,
    /// Length, in events, of the prefix that the search explored exhaustively.
    pub explored_events: usize,
    /// Total number of events of the operations that the search must consider.
    pub total_events: usize,
    /// The position at which the search spent most of its budget, if there is one.
    pub hotspot: Option<Hotspot>,
    /// Descriptions of the necessary conditions that were verified for all operations.
    pub verified_conditions: &'static [&'static str],
}

/// A position in a history that consumed a large share of the search steps.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct Hotspot {
    /// Number of pending and indeterminate operations at that position that may change the state.
    pub pending_ops: usize,
}
