//! What is known of levels, in the document.

use checker::Verdict;
use checker::judge::{LevelReport, LevelResult};
use checker::levels::Staleness;
use results::document::CheckDocument;
use results::document::check::{LevelRow, StalenessFigures};

/// Adds what is known of all levels.
pub(super) fn add(document: &mut CheckDocument, level_report: &LevelReport) {
    document.levels = level_report.levels.iter().map(row).collect();
    let strongest = level_report.strongest.iter();
    document.strongest = strongest.map(|level| level.word().to_owned()).collect();
    document.staleness = level_report.staleness.as_ref().map(figures);
}

fn row(level: &LevelResult) -> LevelRow {
    let violation = level.violation.as_ref();
    let why = violation.map(|violation| violation.summary.clone());
    LevelRow {
        level: level.level.word().to_owned(),
        verdict: match level.holds {
            Some(true) => Verdict::Valid,
            Some(false) => Verdict::Invalid,
            None => Verdict::Unknown,
        },
        why: why
            .or_else(|| Some(format!("undecided: {}", level.unknown.as_ref()?)))
            .unwrap_or_default(),
        steps: violation.map_or_else(Vec::new, |violation| violation.steps.clone()),
    }
}

fn figures(staleness: &Staleness) -> StalenessFigures {
    let ms = |ns: u64| ns as f64 / 1e6;
    StalenessFigures {
        reads: staleness.reads,
        quorum_visible_reads: staleness.quorum_visible_reads(),
        stale_reads: staleness.stale_reads,
        inversions: staleness.inversions,
        versions_p99: staleness.versions.p99,
        versions_max: staleness.versions.max,
        behind_p99_ms: ms(staleness.behind_ns.p99),
        behind_max_ms: ms(staleness.behind_ns.max),
    }
}
