//! Workflow commands of GitHub Actions, and text that must not be taken for any.

use checker::Verdict;
use serde_json::json;

use super::report::Report;
use crate::quote::shorten;

/// GitHub drops further annotations of one kind in a step.
const MAX_ANNOTATIONS: usize = 10;

/// A text in which a runner finds no command: no line begins with `::`, and none has `##[`. In JSON
/// the values stay the same.
#[must_use]
pub fn without_commands(text: &str) -> String {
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

fn command(kind: &str, title: &str, message: &str) -> String {
    let data = |text: &str| {
        text.replace('%', "%25")
            .replace('\r', "%0D")
            .replace('\n', "%0A")
            .replace("##[", "## [")
    };
    let title = data(&shorten(title, 200))
        .replace(':', "%3A")
        .replace(',', "%2C");
    format!("::{kind} title={title}::{}\n", data(message))
}

impl Report {
    /// An error for each of the first invalid cases, and a warning for unknown ones.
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
                let message = format!("{}\n{}", shorten(&case.note, 1000), case.replay);
                text += &command(
                    kind,
                    &format!("{}: {}", self.name, case.name),
                    message.trim_end(),
                );
            }
        }
        text
    }

    /// The two notices from which GitHub Classroom takes the points.
    #[must_use]
    pub fn to_classroom(&self) -> String {
        let [points, most] = self.points();
        let report = json!({"totalPoints": points, "maxPoints": most}).to_string();
        command(
            "notice",
            "Autograding complete",
            &format!("Points {points}/{most}"),
        ) + &command("notice", "Autograding report", &report)
    }
}
