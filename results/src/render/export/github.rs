//! GitHub Actions workflow commands, and escaping that keeps other output from being run as one.

use checker::Verdict;

use super::report::{ReportCase, TestReport};
use crate::quote::escape_and_truncate_middle;

/// The number of annotations of one kind that GitHub shows per step.
const MAX_ANNOTATIONS: usize = 10;
/// Maximum length of an annotation's title.
const MAX_TITLE_CHARS: usize = 200;
/// Maximum length of the note that starts an annotation.
const MAX_NOTE_CHARS: usize = 1000;

/// Neutralizes workflow commands in `text`, so that no line starts with `::` or contains `##[`. If
/// `text` is JSON, its parsed value is unchanged.
#[must_use]
pub fn escape_workflow_commands(text: &str) -> String {
    let mut escaped = String::new();
    for line in text.split_inclusive(['\n', '\r']) {
        if line.trim_start().starts_with("::") {
            escaped += &line.replacen("::", ": :", 1);
        } else {
            escaped += line;
        }
    }

    let is_json = text.starts_with(['{', '[']);
    let replacement = if is_json { "#\\u0023[" } else { "## [" };
    escaped.replace("##[", replacement)
}

fn workflow_command(kind: &str, title: &str, message: &str) -> String {
    let title = escape_data(&escape_and_truncate_middle(title, MAX_TITLE_CHARS))
        .replace(':', "%3A")
        .replace(',', "%2C");
    format!("::{kind} title={title}::{}\n", escape_data(message))
}

/// Escapes text so that it stays within one workflow command.
fn escape_data(text: &str) -> String {
    text.replace('%', "%25")
        .replace('\r', "%0D")
        .replace('\n', "%0A")
        .replace("##[", "## [")
}

/// Returns the note, the steps and the replay command of a case.
fn annotation_message(case: &ReportCase) -> String {
    let mut lines = vec![escape_and_truncate_middle(&case.note, MAX_NOTE_CHARS)];
    lines.extend_from_slice(&case.steps);
    lines.push(case.replay.clone());
    lines.join("\n").trim_end().to_owned()
}

impl TestReport {
    /// Renders GitHub annotations: errors for invalid cases and warnings for unknown ones, at most
    /// ten of each.
    #[must_use]
    pub fn to_annotations(&self) -> String {
        let mut text = String::new();
        for (kind, verdict) in [("error", Verdict::Invalid), ("warning", Verdict::Unknown)] {
            let cases = self.cases.iter().filter(|case| case.verdict == verdict);
            for case in cases.take(MAX_ANNOTATIONS) {
                let title = format!("{}: {}", self.name, case.name);
                text += &workflow_command(kind, &title, &annotation_message(case));
            }
        }
        text
    }
}
