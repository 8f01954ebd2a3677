//! Formats the outcome of a replay.

use std::fmt::Write;

use checker::Verdict;

use super::retest::{NearbySchedules, RetestOutcome};
use crate::run::describe::format_seconds;
use crate::run::diff::summary::{common_prefix_len, excerpt, format_thousands};
use crate::run::{Comparison, Divergence};

/// Information about the recorded and the replayed run, in addition to their journals.
#[derive(Debug, Clone, Default)]
pub struct ReplayContext {
    /// Whether the program's own files have changed since the run.
    pub is_program_changed: bool,
    /// The outcome of retesting, if the program has changed or a failure did not repeat exactly.
    pub retest: Option<RetestOutcome>,
    /// Lines that name the failures, if both runs failed.
    pub failures: String,
    /// The other schedules that were tried. The remaining fields are about the recorded one.
    pub nearby: NearbySchedules,
    /// Changes to the environment since the run, or `None` if that of the replay cannot be read.
    pub changes: Option<Vec<String>>,
    /// Warnings from the runs that may explain a divergence.
    pub warnings: Vec<String>,
    /// Summaries of the recorded verdict and the new verdict, in that order.
    pub verdicts: Option<(String, String)>,
}

impl ReplayContext {
    fn is_same_verdict(&self) -> bool {
        self.verdicts
            .as_ref()
            .is_none_or(|(recorded, replayed)| recorded == replayed)
    }
}

/// Returns whether the replay reproduced the run. Another journal or verdict is invalid. Output
/// that differs or cannot be compared is unknown.
#[must_use]
pub fn replay_verdict(comparison: &Comparison, context: &ReplayContext) -> Verdict {
    if !context.is_same_verdict() {
        return Verdict::Invalid;
    }
    match comparison {
        Comparison::Identical { .. } => Verdict::Valid,
        Comparison::Unconfirmed { .. } => Verdict::Unknown,
        Comparison::Diverged(_) => Verdict::Invalid,
    }
}

/// Formats the outcome of a replay as a multi-line report.
#[must_use]
pub fn format_report(comparison: &Comparison, context: &ReplayContext) -> String {
    let mut text = String::new();
    if let Some(retest) = context.retest {
        text += &retest.headline(context.is_program_changed, context.nearby);
        text += &context.failures;
    }
    text += &match comparison {
        Comparison::Identical { lines, hash } => {
            let lines = format_thousands(*lines);
            format!("The replay is identical: {lines} journal lines, hash {hash}.\n")
        }
        Comparison::Unconfirmed { lines, discrepancy } => {
            let lines = format_thousands(*lines);
            format!("The journal of the replay matches ({lines} lines), but {discrepancy}.\n")
        }
        Comparison::Diverged(divergence) => format_divergence(divergence, context.retest.is_some()),
    };
    if context.retest.is_none() {
        text += &context.failures;
    }

    if let Some((recorded, replayed)) = &context.verdicts
        && recorded != replayed
        && !context.nearby.has_failed
    {
        let _ = write!(
            text,
            "\nThe verdict differs:\n  recorded  {recorded}\n  replayed  {replayed}\n"
        );
    }
    if comparison.has_difference() || !context.is_same_verdict() || context.is_program_changed {
        text += &format_possible_causes(context);
    }
    text
}

fn format_divergence(divergence: &Divergence, is_expected: bool) -> String {
    let prefix = if is_expected {
        ""
    } else {
        "The replay diverged. "
    };
    let mut text = format!(
        "{prefix}The first difference is in journal line {}, at {}:\n\n",
        format_thousands(divergence.line),
        format_seconds(divergence.time_ns)
    );

    let recorded_line = line_or_end(divergence.first.as_ref());
    let replayed_line = line_or_end(divergence.second.as_ref());
    let offset = common_prefix_len(&recorded_line, &replayed_line);
    let (recorded, column) = excerpt(&recorded_line, offset);
    let (replayed, _) = excerpt(&replayed_line, offset);
    let _ = writeln!(text, "  recorded  {recorded}\n  replayed  {replayed}");
    let _ = writeln!(text, "            {}^", " ".repeat(column));

    if !divergence.context.is_empty() {
        let _ = writeln!(
            text,
            "\nPreceding events involving {} (identical in both runs):\n",
            divergence.endpoints.join(" and ")
        );
        for line in &divergence.context {
            let (line_start, _) = excerpt(line, 0);
            let _ = writeln!(text, "  {line_start}");
        }
    }
    text
}

/// Formats a journal line, or a placeholder if the journal has ended.
fn line_or_end(line: Option<&impl ToString>) -> String {
    match line {
        Some(line) => line.to_string(),
        None => "(end of journal)".to_owned(),
    }
}

fn format_possible_causes(context: &ReplayContext) -> String {
    let mut text = String::new();
    match &context.changes {
        None => text.push_str(
            "\nThe environment.json of the replay cannot be read, so changes cannot be \
             detected.\n",
        ),
        Some(changes) if changes.is_empty() => text.push_str(
            "\nNo change to the environment was detected. The program may depend on something \
             that\nvirtual time does not control, or this may be a bug in Splitbrain.\n",
        ),
        Some(changes) => {
            text.push_str("\nChanges since the run was recorded:\n");
            for change in changes {
                let _ = writeln!(text, "  - {change}");
            }
        }
    }

    if !context.warnings.is_empty() {
        text.push_str("\nWarnings from the run:\n");
        for warning in &context.warnings {
            let _ = writeln!(text, "  - {warning}");
        }
    }
    text
}
