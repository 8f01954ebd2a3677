//! GitHub Actions workflow commands, and escaping that keeps other output from being run as one.

use checker::Verdict;
use serde_json::json;

use super::report::TestReport;
use crate::quote::escape_and_truncate_middle;

/// The number of annotations of one kind that GitHub shows per step.
const MAX_ANNOTATIONS: usize = 10;

/// Neutralizes workflow commands in `text`, so that no line starts with `::` or contains `##[`. If
/// `text` is JSON, its parsed value is unchanged.
#[must_use]
pub fn escape_workflow_commands(text: &str) -> String {
    let marker = if text.starts_with(['{', '[']) {
        "#\\u0023["
    } else {
        "## ["
    };
    let lines =
        text.split_inclusive(['\n', '\r'])
            .map(|line| match line.trim_start().starts_with("::") {
                true => line.replacen("::", ": :", 1),
                false => line.to_owned(),
            });
    lines.collect::<String>().replace("##[", marker)
}

fn workflow_command(kind: &str, title: &str, message: &str) -> String {
    let escape_data = |text: &str| {
        text.replace('%', "%25")
            .replace('\r', "%0D")
            .replace('\n', "%0A")
            .replace("##[", "## [")
    };
    let title = escape_data(&escape_and_truncate_middle(title, 200))
        .replace(':', "%3A")
        .replace(',', "%2C");
    format!("::{kind} title={title}::{}\n", escape_data(message))
}

impl TestReport {
    /// Renders GitHub annotations: errors for invalid cases and warnings for unknown ones, at most
    /// ten of each.
    #[must_use]
    pub fn to_annotations(&self) -> String {
        let mut text = String::new();
        for (kind, verdict) in [("error", Verdict::Invalid), ("warning", Verdict::Unknown)] {
            for case in self
                .cases
                .iter()
                .filter(|case| case.verdict == verdict)
                .take(MAX_ANNOTATIONS)
            {
                let note = [escape_and_truncate_middle(&case.note, 1000)];
                let lines = [&note[..], &case.steps].concat().join("\n");
                let message = format!("{lines}\n{}", case.replay);
                text += &workflow_command(
                    kind,
                    &format!("{}: {}", self.name, case.name),
                    message.trim_end(),
                );
            }
        }
        text
    }

    /// Renders the two notices from which GitHub Classroom reads the score.
    #[must_use]
    pub fn to_classroom(&self) -> String {
        let [points, max_points] = self.points();
        let report = json!({"totalPoints": points, "maxPoints": max_points}).to_string();
        workflow_command(
            "notice",
            "Autograding complete",
            &format!("Points {points}/{max_points}"),
        ) + &workflow_command("notice", "Autograding report", &report)
    }
}
