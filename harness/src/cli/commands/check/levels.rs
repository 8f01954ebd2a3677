//! Adds the results for each consistency level to a `CheckDocument`.

use checker::report::{LevelReport, LevelResult, Staleness};
use checker::{Level, Verdict};
use results::document::CheckDocument;
use results::document::check::{LevelVerdict, StalenessStats};

/// Adds the per-level verdicts, the strongest levels that hold and the staleness statistics to
/// `document`.
pub(super) fn add_level_results(document: &mut CheckDocument, level_report: &LevelReport) {
    document.levels = level_report.levels.iter().map(level_row).collect();
    document.strongest = level_names(&level_report.strongest);
    document.weakest_violated = level_names(&level_report.weakest_violated());
    if level_report.has_step_limited_levels {
        let note = "Some levels are undecided. Pass --all-levels to give them more time.";
        document.notes.push(note.to_owned());
    }
    document.staleness = level_report.staleness.as_ref().map(staleness_stats);
}

fn level_row(result: &LevelResult) -> LevelVerdict {
    let verdict = match result.holds {
        Some(true) => Verdict::Valid,
        Some(false) => Verdict::Invalid,
        None => Verdict::Unknown,
    };
    let mut row = LevelVerdict {
        level: result.level.as_str().to_owned(),
        verdict,
        reason: String::new(),
        steps: Vec::new(),
    };

    if let Some(violation) = &result.violation {
        row.reason = violation.summary.clone();
        row.steps = violation
            .steps
            .iter()
            .map(|step| step.text.clone())
            .collect();
    } else if let Some(reason) = &result.unknown_reason {
        row.reason = format!("undecided: {reason}");
    }
    row
}

fn level_names(levels: &[Level]) -> Vec<String> {
    levels
        .iter()
        .map(|level| level.as_str().to_owned())
        .collect()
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
