//! The `consistency` check, which determines the consistency levels that the history satisfies.

use checker::consistency::build_level_report;
use checker::history::{History, HistoryBuilder};
use checker::models::{ModelKind, Settings as CheckerSettings};
use checker::report::{Anomaly, AnomalyKind, CheckResult, LevelReport, LevelResult};
use checker::{Budget, Level, Verdict};
use serde_json::{Map, Value};

use super::{CompletedOp, messages, progress, ties, to_events};
use crate::event::Event;
use crate::workload::scenario::register::Settings;

/// The name of the check.
const NAME: &str = "consistency";
/// The levels that the summary always mentions, weakest first.
const REPORTED_LEVELS: [Level; 3] = [Level::Regular, Level::MonotonicReads, Level::Linearizable];

/// Checks `ops` against the consistency level that `settings` requires.
pub(super) fn check(settings: &Settings, ops: &[CompletedOp]) -> CheckResult {
    let result = match analyze(ops) {
        Ok(analysis) => analysis.to_check_result(settings, ops),
        Err(reason) => CheckResult::unknown(NAME, reason),
    };
    result.with_stat("level", settings.level.as_str())
}

/// A history and its result for each consistency level.
struct Analysis {
    history: History,
    level_report: LevelReport,
}

fn analyze(ops: &[CompletedOp]) -> Result<Analysis, String> {
    let counts = progress::OpCounts::from_ops(ops);
    if counts.ok_writes == 0 || counts.reads_with_value == 0 {
        return Err(
            "Could not check consistency: no write was acknowledged, or no read returned a value."
                .to_owned(),
        );
    }
    let history = build_history(ops)?;
    let level_report = build_level_report(
        &history,
        &CheckerSettings::default(),
        None,
        &Budget::DEFAULT,
    )
    .map_err(|error| error.to_string())?;
    match &level_report.unknown_reason {
        Some(why) => Err(format!("Could not check consistency: {why}.")),
        None => Ok(Analysis {
            history,
            level_report,
        }),
    }
}

fn build_history(ops: &[CompletedOp]) -> Result<History, String> {
    let mut builder = HistoryBuilder::default();
    for event in to_events(ops) {
        let result = match &event {
            Event::Invoke(op) => builder.invoke(op),
            Event::Complete(op) => builder.complete(op),
            _ => Ok(()),
        };
        result.map_err(|problem| format!("Invalid history: {problem}"))?;
    }
    Ok(builder.finish())
}

impl Analysis {
    fn holds(&self, level: Level) -> Option<bool> {
        self.level_report.level(level).and_then(|level| level.holds)
    }

    fn to_check_result(&self, settings: &Settings, ops: &[CompletedOp]) -> CheckResult {
        let mut anomalies = ties::find(ops);
        let ties = anomalies.len();
        let required = settings.level;
        let verdict = match self.holds(required) {
            Some(false) => Verdict::Invalid,
            _ if ties > 0 => Verdict::Invalid,
            Some(true) => Verdict::Valid,
            None => Verdict::Unknown,
        };
        if self.holds(required) == Some(false)
            && let Some(violation) = self.violation(required)
        {
            let is_regular = self.holds(Level::Regular) == Some(true);
            let mut anomaly = to_run_anomaly(violation, ops);
            anomaly.summary += messages::possible_causes(required, is_regular);
            anomalies.insert(0, anomaly);
        }
        anomalies.truncate(CheckResult::MAX_ANOMALIES);
        let tie = anomalies
            .iter()
            .find(|found| found.kind == AnomalyKind::VersionTie);
        let tie = tie.map(|tie| tie.summary.clone());
        let levels = Some(self.summary(required));
        let staleness = self
            .level_report
            .staleness
            .as_ref()
            .and_then(messages::describe_staleness);
        // Put the reason for the verdict first.
        let summary = match self.holds(required) {
            Some(true) => [tie, levels, staleness],
            _ => [levels, staleness, tie],
        };
        let summary: Vec<String> = summary.into_iter().flatten().collect();
        let result = CheckResult {
            verdict,
            anomalies,
            ..CheckResult::valid(NAME, summary.join(" "))
        };
        self.with_stats(result, ops).with_stat("version_ties", ties)
    }

    /// Lists the levels that held and explains the most relevant violation.
    fn summary(&self, required: Level) -> String {
        let mut levels = REPORTED_LEVELS.to_vec();
        if !levels.contains(&required) {
            levels.insert(0, required);
        }
        if self.holds(Level::Linearizable) == Some(true) {
            return messages::describe_linearizable(required);
        }
        let levels_where = |holds| {
            let levels = levels.iter().copied();
            levels.filter(|level| self.holds(*level) == holds).collect()
        };
        let (held, violated, unknown): (Vec<Level>, Vec<Level>, Vec<Level>) = (
            levels_where(Some(true)),
            levels_where(Some(false)),
            levels_where(None),
        );
        let most_relevant = violated.iter().find(|level| **level == required);
        let most_relevant = most_relevant.or(violated.first());
        let explanation = most_relevant.and_then(|level| self.violation(*level));
        let explanation = explanation.map(|violation| violation.summary);
        let unknown_reason = |level: &Level| {
            self.level_report
                .level(*level)
                .and_then(|r| r.unknown_reason.clone())
        };
        let reason = unknown.first().and_then(unknown_reason);
        messages::describe_levels(&held, (&violated, explanation), (&unknown, reason))
    }

    /// Returns a violation of `level`, if there is one.
    fn violation(&self, level: Level) -> Option<Anomaly<u32>> {
        let level_violation = |level: &LevelResult| level.violation.clone();
        let weaker = self.level_report.level(level).and_then(level_violation);
        if level != Level::Linearizable {
            return weaker;
        }
        // Prefer a single-key witness, which is shorter.
        let report =
            ModelKind::Kv.check(&CheckerSettings::default(), &self.history, &Budget::DEFAULT);
        let violation = report.ok()?.violations.into_iter().next();
        violation.or(weaker)
    }

    fn with_stats(&self, result: CheckResult, ops: &[CompletedOp]) -> CheckResult {
        let counts = progress::OpCounts::from_ops(ops);
        let levels = self.level_report.levels.iter();
        let levels: Map<String, Value> = levels
            .map(|level| (level.level.as_str().to_owned(), Value::from(level.holds)))
            .collect();
        let strongest = self
            .level_report
            .strongest
            .iter()
            .map(|level| level.as_str());
        let result = result
            .with_stat("levels", levels)
            .with_stat("strongest", strongest.collect::<Vec<_>>())
            .with_stat("writes_acknowledged", counts.ok_writes)
            .with_stat("reads_answered", counts.ok_reads);
        let Some(staleness) = &self.level_report.staleness else {
            return result;
        };
        let ms = |ns: u64| ns as f64 / 1e6;
        result
            .with_stat("quorum_visible_reads", staleness.quorum_visible_reads())
            .with_stat("stale_reads", staleness.stale_reads)
            .with_stat("inversions", staleness.inversions)
            .with_stat("versions_behind_p99", staleness.version_lag.p99)
            .with_stat("versions_behind_max", staleness.version_lag.max)
            .with_stat("behind_p99_ms", ms(staleness.time_lag_ns.p99))
            .with_stat("behind_max_ms", ms(staleness.time_lag_ns.max))
    }
}

/// Converts a checker violation, which refers to operations by their position in `ops`, to an
/// anomaly that uses history indices. Every operation of the witness becomes evidence.
fn to_run_anomaly(violation: Anomaly<u32>, ops: &[CompletedOp]) -> Anomaly {
    let op = |index: u32| &ops[index as usize].op;
    let witness: Vec<_> = violation.witness.iter().copied().map(op).collect();
    let mut anomaly = violation.map_ops(|index| op(index).invocation.index);
    anomaly.ops.clear();
    witness.into_iter().fold(anomaly, Anomaly::with_op)
}
