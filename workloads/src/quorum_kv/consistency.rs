//! `consistency`: which level held.

use checker::Verdict;
use checker::judge::{
    LevelReport, LevelResult, ModelKind, Settings as ForJudge, Violation, level_report,
};
use checker::levels::Level;
use checker::recorded::{History, HistoryBuilder};
use checker::run::{Anomaly, CheckResult};
use checker::search::Budget;
use serde_json::{Map, Value};

use super::settings::Settings;
use super::{Done, events, progress, sentences, ties};
use crate::Event;

/// The check's name.
const NAME: &str = "consistency";
/// The levels that are always named, weaker ones first.
const TOLD: [Level; 3] = [Level::Regular, Level::MonotonicReads, Level::Linearizable];

pub(super) fn check(settings: &Settings, ops: &[Done]) -> CheckResult {
    let result = match judged(ops) {
        Ok(judged) => judged.result(settings, ops),
        Err(why) => CheckResult::unknown(NAME, why),
    };
    result.with_figure("level", settings.level.word())
}

/// What is known of a history.
struct Judged {
    history: History,
    level_report: LevelReport,
}

fn judged(ops: &[Done]) -> Result<Judged, String> {
    let counts = progress::Counts::of(ops);
    if counts.acknowledged == 0 || counts.found == 0 {
        return Err(
            "Could not check consistency: no write was acknowledged, or no read returned a value."
                .to_owned(),
        );
    }
    let history = history(ops)?;
    let level_report = level_report(&history, &ForJudge::default(), None, &Budget::AMPLE)
        .map_err(|misfit| misfit.to_string())?;
    match &level_report.unknown {
        Some(why) => Err(format!("Could not check consistency: {why}.")),
        None => Ok(Judged {
            history,
            level_report,
        }),
    }
}

fn history(ops: &[Done]) -> Result<History, String> {
    let mut builder = HistoryBuilder::default();
    for event in events(ops) {
        let taken = match &event {
            Event::Invoke(op) => builder.invoke(op),
            Event::Complete(op) => builder.complete(op),
            _ => Ok(()),
        };
        taken.map_err(|problem| format!("Invalid history: {problem}"))?;
    }
    Ok(builder.finish())
}

impl Judged {
    fn holds(&self, level: Level) -> Option<bool> {
        self.level_report.level(level).and_then(|level| level.holds)
    }

    fn result(&self, settings: &Settings, ops: &[Done]) -> CheckResult {
        let mut findings = ties::find(ops);
        let ties = findings.len();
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
            let mut anomaly = anomaly(&violation, ops);
            anomaly.summary += sentences::cause(required, is_regular);
            findings.insert(0, anomaly);
        }
        findings.truncate(CheckResult::MAX_ANOMALIES);
        let tie = findings.iter().find(|found| found.kind == ties::KIND);
        let tie = tie.map(|tie| tie.summary.clone());
        let levels = Some(self.summary(required));
        let staleness = self
            .level_report
            .staleness
            .as_ref()
            .and_then(sentences::staleness);
        // What decides comes first.
        let summary = match self.holds(required) {
            Some(true) => [tie, levels, staleness],
            _ => [levels, staleness, tie],
        };
        let summary: Vec<String> = summary.into_iter().flatten().collect();
        let result = CheckResult {
            verdict,
            anomalies: findings,
            ..CheckResult::valid(NAME, summary.join(" "))
        };
        self.with_figures(result, ops)
            .with_figure("version_ties", ties)
    }

    /// Which levels held, and why the one that matters most did not.
    fn summary(&self, required: Level) -> String {
        let mut levels = TOLD.to_vec();
        if !levels.contains(&required) {
            levels.insert(0, required);
        }
        if self.holds(Level::Linearizable) == Some(true) {
            return sentences::linearizable(required);
        }
        let of = |holds| {
            let levels = levels.iter().copied();
            levels.filter(|level| self.holds(*level) == holds).collect()
        };
        let (held, broken, open): (Vec<Level>, Vec<Level>, Vec<Level>) =
            (of(Some(true)), of(Some(false)), of(None));
        let telling = broken.iter().find(|level| **level == required);
        let telling = telling.or(broken.first());
        let why = telling.and_then(|level| self.violation(*level));
        let why = why.map(|violation| violation.summary);
        let level = |level: &Level| {
            self.level_report
                .level(*level)
                .and_then(|r| r.unknown.clone())
        };
        let lacking = open.first().and_then(level);
        sentences::levels(&held, (&broken, why), (&open, lacking))
    }

    /// Why a level does not hold.
    fn violation(&self, level: Level) -> Option<Violation> {
        let of_rung = |level: &LevelResult| level.violation.clone();
        let weaker = self.level_report.level(level).and_then(of_rung);
        if level != Level::Linearizable {
            return weaker;
        }
        // That of one key is shorter.
        let judgement = ModelKind::Kv.judge(&ForJudge::default(), &self.history, &Budget::AMPLE);
        let violation = judgement.ok()?.violations.into_iter().next();
        violation.or(weaker)
    }

    fn with_figures(&self, result: CheckResult, ops: &[Done]) -> CheckResult {
        let counts = progress::Counts::of(ops);
        let levels = self.level_report.levels.iter();
        let levels: Map<String, Value> = levels
            .map(|level| (level.level.word().to_owned(), Value::from(level.holds)))
            .collect();
        let strongest = self.level_report.strongest.iter().map(|level| level.word());
        let result = result
            .with_figure("levels", levels)
            .with_figure("strongest", strongest.collect::<Vec<_>>())
            .with_figure("writes_acknowledged", counts.acknowledged)
            .with_figure("reads_answered", counts.read);
        let Some(staleness) = &self.level_report.staleness else {
            return result;
        };
        let ms = |ns: u64| ns as f64 / 1e6;
        result
            .with_figure("quorum_visible_reads", staleness.quorum_visible_reads())
            .with_figure("stale_reads", staleness.stale_reads)
            .with_figure("inversions", staleness.inversions)
            .with_figure("versions_behind_p99", staleness.versions.p99)
            .with_figure("versions_behind_max", staleness.versions.max)
            .with_figure("behind_p99_ms", ms(staleness.behind_ns.p99))
            .with_figure("behind_max_ms", ms(staleness.behind_ns.max))
    }
}

fn anomaly(violation: &Violation, ops: &[Done]) -> Anomaly {
    let sentences = std::iter::once(&violation.summary).chain(&violation.steps);
    let sentences: Vec<&str> = sentences.map(String::as_str).collect();
    let anomaly = Anomaly::new(violation.kind, sentences.join(" "));
    let proof = violation.proof.iter();
    let proof = proof.filter_map(|op| ops.get(*op as usize));
    proof.fold(anomaly, |anomaly, done| anomaly.with_op(&done.op))
}
