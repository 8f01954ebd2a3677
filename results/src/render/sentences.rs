//! Sentences about a recorded history, for terminals and HTML pages.

use checker::levels::Level;
use checker::{Verdict, listed};

use super::text::counted;
use crate::document::check::{LevelRow, StalenessFigures, Undecided, Violation};
use crate::document::{CheckDocument, CheckedOp};
use crate::quote::shorten;

/// Maximum length of a sentence in characters: it may quote untrusted text.
const MAX_SENTENCE: usize = 600;
/// Maximum number of steps shown per violation.
const MAX_STEPS: usize = 16;
/// Maximum length of an operation in characters.
const MAX_OPERATION: usize = 160;

/// The column titles of the table of consistency levels.
pub(super) const LEVEL_COLUMNS: [&str; 3] = ["consistency level", "result", "details"];

/// The headline, and whether it is the summary of all. An error in the file or the only violation
/// takes precedence.
pub(super) fn finding(check: &CheckDocument) -> (String, bool) {
    match (&check.broken_off, &check.violations[..]) {
        (Some(error), []) => (clipped(error), false),
        (_, [only]) if check.objects == 1 => (located(only), false),
        _ => (check.summary.clone(), true),
    }
}

/// The steps that explain a violation, limited in number.
pub(super) fn steps(violation: &Violation) -> Vec<String> {
    let steps = violation.steps.iter().take(MAX_STEPS);
    let mut steps: Vec<String> = steps.map(|step| clipped(step)).collect();
    let more = violation.steps.len().saturating_sub(MAX_STEPS);
    if more > 0 {
        let more = counted(more as u64, "more step");
        steps.push(format!("Use --format json to see {more}."));
    }
    steps
}

/// Shortens a sentence to its maximum length.
pub(super) fn clipped(sentence: &str) -> String {
    shorten(sentence, MAX_SENTENCE)
}

/// Maximum length of a key in characters.
const MAX_KEY: usize = 60;

/// Names an object: `key "x"` or `element 7`.
fn object_name(key: &str) -> String {
    let noun = if key.starts_with("element ") {
        ""
    } else {
        "key "
    };
    format!("{noun}{}", shorten(key, MAX_KEY))
}

/// ` on key "x"`, if the object has a key.
pub(super) fn of_key(key: Option<&String>) -> String {
    key.map_or_else(String::new, |key| format!(" on {}", object_name(key)))
}

/// Returns the summary of a violation, followed by its object unless the summary names it.
pub(super) fn located(violation: &Violation) -> String {
    let summary = clipped(&violation.summary);
    match violation.key.as_deref().map(object_name) {
        Some(name) if !summary.contains(&name) => format!("{summary} ({name})"),
        _ => summary,
    }
}

/// Describes an operation for a table or tooltip, with its outcome unless it succeeded.
pub(super) fn operation(op: &CheckedOp) -> String {
    let outcome = match op.end_line {
        None => " (indeterminate)",
        Some(_) if op.has_failed => " (failed)",
        Some(_) => "",
    };
    shorten(&op.op, MAX_OPERATION) + outcome
}

/// Returns one `explain` command for each kind of violation.
pub(super) fn explain_commands(violations: &[Violation]) -> Vec<String> {
    let mut kinds: Vec<&str> = violations.iter().map(|found| found.kind.as_str()).collect();
    kinds.sort_unstable();
    kinds.dedup();
    let commands = kinds
        .iter()
        .map(|kind| format!("splitbrain explain {kind}"));
    commands.collect()
}

/// The strongest consistency levels that hold for a history that is not linearizable.
pub(super) fn strongest(check: &CheckDocument) -> String {
    let meaning = |word: &str| Level::of(word).map_or("", Level::meaning);
    match &check.strongest[..] {
        [] => "No weaker consistency level could be confirmed.".to_owned(),
        [only] => format!(
            "The strongest consistency level that holds is {only}: {}.",
            meaning(only)
        ),
        [first, others @ ..] => {
            let mut all = vec![format!("{first} ({})", meaning(first))];
            all.extend_from_slice(others);
            format!("These weaker consistency levels hold: {}.", listed(&all))
        }
    }
}

/// Each level with its meaning if it holds, or else the reason; repetitions are abbreviated.
pub(super) fn level_rows(check: &CheckDocument) -> impl Iterator<Item = (&LevelRow, String)> {
    let above = std::iter::once(None).chain(check.levels.iter().map(Some));
    check.levels.iter().zip(above).map(|(row, above)| {
        let is_same = above.is_some_and(|above| above.why == row.why);
        let why = match row.verdict {
            Verdict::Valid => Level::of(&row.level).map_or("", Level::meaning).to_owned(),
            _ if is_same => "same as above".to_owned(),
            _ => clipped(&row.why),
        };
        (row, why)
    })
}

/// What was proved of an undecided object, and what a decision would need.
pub(super) fn undecided(undecided: &Undecided) -> String {
    let text = format!(
        "Inconclusive{}: {}. The history is consistent up to line {} of {}.",
        of_key(undecided.key.as_ref()),
        undecided.lacking,
        undecided.fits_to_line,
        undecided.last_line
    );
    let more = undecided.proved.iter().chain(&undecided.needed);
    more.fold(text, |text, sentence| format!("{text} {sentence}"))
}

/// Coverage of a valid history: concurrency, faults, and reads that could have been stale.
pub(super) fn coverage(check: &CheckDocument) -> String {
    let coverage = check.coverage;
    let faults = coverage.during_faults.map(|count| match count {
        0 => " No operation overlapped a fault.".to_owned(),
        count => format!(
            " {} may have overlapped a fault.",
            counted(count, "operation")
        ),
    });
    let faults = faults.unwrap_or_default();
    if coverage.overlapping == 0 {
        return format!(
            "No operations were concurrent, so this history is unlikely to reveal \
            bugs.{faults}"
        );
    }
    format!(
        "Coverage: {} of {} operations were concurrent (up to {} at once), {} could have revealed \
         a stale value, and {} had an unknown outcome.{faults}",
        coverage.overlapping,
        check.judged,
        coverage.most_open,
        counted(coverage.exposed_reads, "read"),
        counted(coverage.indeterminate, "operation"),
    )
}

/// Staleness of reads.
pub(super) fn staleness(stale: &StalenessFigures) -> String {
    let seen = format!(
        "Quorum visibility: {} of {} reads returned the latest acknowledged write or a concurrent \
         one.",
        stale.quorum_visible_reads, stale.reads,
    );
    let others = match (stale.stale_reads, counted(stale.versions_max, "version")) {
        (0, _) => String::new(),
        // Times are optional in a history.
        (_, versions) if stale.behind_max_ms == 0.0 => {
            let nearly_all = counted(stale.versions_p99, "version");
            format!(" Stale reads were at most {versions} behind (p99: {nearly_all}).")
        }
        (_, versions) => format!(
            " Stale reads were at most {versions} and {:.1} ms behind (p99: {} and {:.1} ms).",
            stale.behind_max_ms,
            counted(stale.versions_p99, "version"),
            stale.behind_p99_ms,
        ),
    };
    let inversions = match stale.inversions {
        0 => String::new(),
        count => format!(
            " {} returned an older version than an earlier read.",
            counted(count, "read")
        ),
    };
    seen + &others + &inversions
}
