//! Adds the results for each consistency level to a `CheckDocument`.

use checker::Verdict;
use checker::report::{LevelReport, LevelResult, Staleness};
use results::document::CheckDocument;
use results::document::check::{LevelVerdict, StalenessStats};

/// Adds the per-level verdicts, the strongest levels that hold and the staleness statistics to
/// `document`.
pub(super) fn add_level_results(document: &mut CheckDocument, level_report: &LevelReport) {
    document.levels = level_report.levels.iter().map(level_row).collect();
    let strongest = level_report.strongest.iter();
    document.strongest = strongest.map(|level| level.as_str().to_owned()).collect();
    let violated = level_report.weakest_violated().into_iter();
    document.weakest_violated = violated.map(|level| level.as_str().to_owned()).collect();
    if level_report.has_step_limited_levels {
        let note = "Some levels are undecided. Pass --all-levels to give them more time.";
        document.notes.push(note.to_owned());
    }
    document.staleness = level_report.staleness.as_ref().map(staleness_stats);
}

fn level_row(level: &LevelResult) -> LevelVerdict {
    let violation = level.violation.as_ref();
    let summary = violation.map(|violation| violation.summary.clone());
    let steps = violation.iter().flat_map(|violation| &violation.steps);
    LevelVerdict {
        level: level.level.as_str().to_owned(),
        verdict: match level.holds {
            Some(true) => Verdict::Valid,
            Some(false) => Verdict::Invalid,
            None => Verdict::Unknown,
        },
        reason: summary
            .or_else(|| Some(format!("undecided: {}", level.unknown_reason.as_ref()?)))
            .unwrap_or_default(),
        steps: steps.map(|step| step.text.clone()).collect(),
    }
}

fn staleness_stats(staleness: &Staleness) -> StalenessStats {
    let ms = |ns: u64| ns as f64 / 1e6;
    StalenessStats {
        reads: staleness.reads,
        quorum_visible_reads: staleness.quorum_visible_reads(),
        stale_reads: staleness.stale_reads,
        inversions: staleness.inversions,
        versions_p99: staleness.version_lag.p99,
        versions_max: staleness.version_lag.max,
        behind_p99_ms: ms(staleness.time_lag_ns.p99),
        behind_max_ms: ms(staleness.time_lag_ns.max),
    }
}
