//! Messages about a checked history, shared by terminal and HTML reports.

use checker::formatting::{format_list, pluralize};
use checker::{Level, Verdict};

use crate::document::check::{AnomalyView, LevelVerdict, StalenessStats, UndecidedObject};
use crate::document::{CheckDocument, WitnessOp};
use crate::quote::escape_and_truncate_middle;

/// The maximum length in characters of a summary, step or error, which may quote untrusted text.
const MAX_MESSAGE_CHARS: usize = 600;
/// Maximum number of steps shown per violation.
const MAX_STEPS: usize = 40;
/// Maximum length of an operation in characters.
const MAX_OPERATION_CHARS: usize = 160;

/// The column titles of the table of consistency levels.
pub(super) const LEVEL_COLUMNS: [&str; 3] = ["consistency level", "result", "details"];

/// Returns the headline, and whether it is `check.summary`. Two cases use other text: a read error
/// without violations uses the error, and a violation in a single-object history uses its own
/// summary.
pub(super) fn headline_text(check: &CheckDocument) -> (String, bool) {
    match (&check.broken_off, &check.violations[..]) {
        (Some(error), []) => (escape_and_truncate_message(error), false),
        (_, [worst, ..])
            if check.objects == 1 && (check.violations.len() == 1 || is_transactional(check)) =>
        {
            (escape_and_truncate_message(&worst.summary), false)
        }
        _ => (check.summary.clone(), true),
    }
}

fn is_transactional(check: &CheckDocument) -> bool {
    Level::from_name(&check.level).is_some_and(Level::is_isolation)
}

/// Returns the violations to explain, of which there are at most `limit`. For transactions, that is
/// the worst one, because the others are usually its consequences.
pub(super) fn shown_violations(check: &CheckDocument, limit: usize) -> &[AnomalyView] {
    let limit = if is_transactional(check) { 1 } else { limit };
    &check.violations[..check.violations.len().min(limit)]
}

/// Describes the violations after the first `shown`, if there are any.
pub(super) fn describe_omitted(check: &CheckDocument, shown: usize) -> Option<String> {
    let rest = check
        .violations
        .get(shown..)
        .filter(|rest| !rest.is_empty())?;
    let mut kinds: Vec<String> = rest.iter().map(|found| found.kind.to_string()).collect();
    kinds.dedup();
    let kinds = is_transactional(check).then(|| format!(" ({})", kinds.join(", ")));
    let more = pluralize(rest.len(), "more violation");
    Some(format!(
        "Use --format json to see {more}{}.",
        kinds.unwrap_or_default()
    ))
}

/// Returns the steps that explain a violation. Steps beyond `MAX_STEPS` are replaced by a note.
pub(super) fn explanation_steps(steps: &[impl AsRef<str>]) -> Vec<String> {
    let more = steps.len().saturating_sub(MAX_STEPS);
    let steps = steps.iter().take(MAX_STEPS);
    let mut steps: Vec<String> = steps
        .map(|step| escape_and_truncate_message(step.as_ref()))
        .collect();
    if more > 0 {
        let more = pluralize(more, "more step");
        steps.push(format!("Use --format json to see {more}."));
    }
    steps
}

/// Truncates a message to `MAX_MESSAGE_CHARS` and escapes control characters.
pub(super) fn escape_and_truncate_message(message: &str) -> String {
    escape_and_truncate_middle(message, MAX_MESSAGE_CHARS)
}

/// Maximum length of a key in characters.
const MAX_KEY_CHARS: usize = 60;

/// Formats the name of an object, such as `key "x"` or `element 7`.
fn object_name(key: &str) -> String {
    let noun = if key.starts_with("element ") {
        ""
    } else {
        "key "
    };
    format!("{noun}{}", escape_and_truncate_middle(key, MAX_KEY_CHARS))
}

/// Returns a suffix such as ` on key "x"`, or an empty string if there is no key.
pub(super) fn key_suffix(key: Option<&String>) -> String {
    key.map_or_else(String::new, |key| format!(" on {}", object_name(key)))
}

/// Returns at most `limit` operations: those that the explanation mentions, and then the latest.
pub(super) fn select_ops(ops: &[WitnessOp], limit: usize) -> Vec<&WitnessOp> {
    let mut others = 0..limit.saturating_sub(ops.iter().filter(|op| op.is_told).count());
    let mut selected = Vec::from_iter(
        ops.iter()
            .rev()
            .filter(|op| op.is_told || others.next().is_some())
            .take(limit),
    );
    selected.reverse();
    selected
}

/// Describes an operation for a table or tooltip, with its outcome unless it succeeded.
pub(super) fn describe_operation(op: &WitnessOp) -> String {
    let outcome = match op.end_line {
        None => " (indeterminate)",
        Some(_) if op.has_failed => " (failed)",
        Some(_) => "",
    };
    let indices = Vec::from_iter(op.indices.iter().map(i64::to_string)).join(", ");
    let source = (!indices.is_empty()).then(|| format!(" (:index {indices})"));
    escape_and_truncate_middle(&op.op, MAX_OPERATION_CHARS) + outcome + &source.unwrap_or_default()
}

/// Returns one `explain` command for each kind of violation.
pub(super) fn explain_commands(violations: &[AnomalyView]) -> Vec<String> {
    let mut kinds: Vec<&str> = violations.iter().map(|found| found.kind.as_str()).collect();
    kinds.sort_unstable();
    kinds.dedup();
    let commands = kinds
        .iter()
        .map(|kind| format!("splitbrain explain {kind}"));
    commands.collect()
}

/// Describes the strongest levels that hold, and the weakest isolation levels that do not.
pub(super) fn describe_levels(check: &CheckDocument) -> String {
    let mut text = describe_strongest_levels(check);
    if is_transactional(check) && !check.weakest_violated.is_empty() {
        let verb = if check.weakest_violated.len() == 1 {
            "level is"
        } else {
            "levels are"
        };
        text += &format!(
            " The weakest violated {verb} {}.",
            format_list(&check.weakest_violated)
        );
    }
    text
}

fn describe_strongest_levels(check: &CheckDocument) -> String {
    let noun = if is_transactional(check) {
        "isolation"
    } else {
        "consistency"
    };
    let meaning = |name: &str| Level::from_name(name).map_or("", Level::description);
    match &check.strongest[..] {
        [] => format!("No weaker {noun} level could be confirmed."),
        [only] => format!(
            "The strongest {noun} level that holds is {only}: {}.",
            meaning(only)
        ),
        [first, others @ ..] => {
            let mut all = vec![format!("{first} ({})", meaning(first))];
            all.extend_from_slice(others);
            format!(
                "The strongest {noun} levels that hold are {}.",
                format_list(&all)
            )
        }
    }
}

/// Returns each consistency level with its table text: the level's definition if it holds, and
/// otherwise the reason. A repeated reason becomes "same as above".
pub(super) fn level_rows(check: &CheckDocument) -> impl Iterator<Item = (&LevelVerdict, String)> {
    let above = std::iter::once(None).chain(check.levels.iter().map(Some));
    check.levels.iter().zip(above).map(|(row, above)| {
        let is_same = above.is_some_and(|above| above.reason == row.reason);
        let details = match row.verdict {
            Verdict::Valid => Level::from_name(&row.level)
                .map_or("", Level::description)
                .to_owned(),
            _ if is_same => "same as above".to_owned(),
            _ => escape_and_truncate_message(&row.reason),
        };
        (row, details)
    })
}

/// Describes an undecided object: the limit that was hit, the verified properties, and the
/// resources needed for a verdict.
pub(super) fn describe_undecided(undecided: &UndecidedObject) -> String {
    let text = format!(
        "Inconclusive{}: {}. The history is consistent up to line {} of {}.",
        key_suffix(undecided.key.as_ref()),
        undecided.lacking,
        undecided.fits_to_line,
        undecided.last_line
    );
    let more = undecided.proved.iter().chain(&undecided.needed);
    more.fold(text, |text, sentence| format!("{text} {sentence}"))
}

/// Describes the coverage of a valid history: concurrency, faults, and reads that could have been
/// stale.
pub(super) fn describe_coverage(check: &CheckDocument) -> String {
    let coverage = check.coverage;
    let faults = coverage.during_faults.map(|count| match count {
        0 => " No operation overlapped a fault.".to_owned(),
        count => format!(
            " {} may have overlapped a fault.",
            pluralize(count, "operation")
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
        pluralize(coverage.exposed_reads, "read"),
        pluralize(coverage.indeterminate, "operation"),
    )
}

/// Describes the staleness of reads: quorum visibility, lag and inversions.
pub(super) fn describe_staleness(stale: &StalenessStats) -> String {
    let visibility = format!(
        "Quorum visibility: {} of {} reads returned the latest acknowledged write or a concurrent \
         one.",
        stale.quorum_visible_reads, stale.reads,
    );
    let lag = match (stale.stale_reads, pluralize(stale.versions_max, "version")) {
        (0, _) => String::new(),
        // A history need not have timestamps, in which case the lag is only known in versions.
        (_, versions) if stale.behind_max_ms == 0.0 => {
            let p99 = pluralize(stale.versions_p99, "version");
            format!(" Stale reads were at most {versions} behind (p99: {p99}).")
        }
        (_, versions) => format!(
            " Stale reads were at most {versions} and {:.1} ms behind (p99: {} and {:.1} ms).",
            stale.behind_max_ms,
            pluralize(stale.versions_p99, "version"),
            stale.behind_p99_ms,
        ),
    };
    let inversions = match stale.inversions {
        0 => String::new(),
        count => format!(
            " {} returned an older version than an earlier read.",
            pluralize(count, "read")
        ),
    };
    visibility + &lag + &inversions
}
