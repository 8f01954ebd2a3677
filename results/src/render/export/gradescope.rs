//! Gradescope's `results.json`.

use checker::Verdict;
use serde_json::{Value, json};

use super::report::{ReportCase, TestReport};
use crate::document::{GradeDocument, ItemResult};
use crate::render::terminal::to_plain_text;

/// Renders a grade as Gradescope's `results.json`.
///
/// If nothing was decided or the machine failed, the file has no score. Gradescope then reports an
/// autograder error instead of recording zero points.
#[must_use]
pub fn grade_to_gradescope(grade: &GradeDocument) -> String {
    if grade.score().is_none() {
        let visible = grade.without_hidden_items();
        let reason = visible
            .items
            .iter()
            .find(|item| item.verdict == Verdict::Unknown)
            .map_or("the autograder could not finish", |item| &item.note);
        let document = json!({
            "output": format!("Not graded: {reason}"),
            "output_format": "text",
            "stdout_visibility": "hidden",
        });
        return format!("{document:#}\n");
    }
    let items = grade.items.iter().flat_map(split_by_visibility).collect();
    let report = TestReport::from_grade(&GradeDocument::new(&grade.suite, "", &[], items));
    let mut document = report.to_gradescope();
    if grade.adjustment.is_some() {
        document["score"] = json!(grade.points);
        if let Some(text) = grade.without_hidden_items().describe_adjustment() {
            document["output"] = text.into();
            document["output_format"] = "text".into();
        }
    }
    format!("{document:#}\n")
}

/// Splits a nested suite that has hidden items into a visible and a hidden test, whose points add
/// up to the item's. Any other item remains one test.
fn split_by_visibility(item: &ItemResult) -> Vec<ItemResult> {
    let Some(visibility) = item.hidden_until() else {
        return vec![item.clone()];
    };
    let mut hidden = ItemResult {
        visibility: Some(visibility.to_owned()),
        ..item.clone()
    };
    let Some(visible) = item.without_hidden_items() else {
        return vec![hidden];
    };

    hidden.id += " (hidden items)";
    hidden.points = item.points.saturating_sub(visible.points);
    hidden.max_points = item.max_points.saturating_sub(visible.max_points);
    vec![visible, hidden]
}

/// Returns the entry of `tests` for a case. `number` counts from 1.
fn test_entry(case: &ReportCase, number: usize) -> Value {
    let output = format!(
        "{}: {}\n\n{}",
        case.verdict.label(),
        case.note,
        to_plain_text(&case.account)
    );
    json!({
        "name": case.name,
        "number": number.to_string(),
        "score": case.points,
        "max_score": case.max_points,
        "status": if case.verdict == Verdict::Valid { "passed" } else { "failed" },
        "output": output.trim_end(),
        "visibility": case.visibility.as_deref().unwrap_or("visible"),
        "extra_data": {"verdict": case.verdict, "replay": case.replay},
    })
}

impl TestReport {
    /// Renders Gradescope's `results.json`. All output is plain text, and the output of a hidden
    /// test appears only in that test's entry.
    pub(super) fn to_gradescope(&self) -> Value {
        let tests: Value = self
            .cases
            .iter()
            .enumerate()
            .map(|(index, case)| test_entry(case, index + 1))
            .collect();
        let time_s: f64 = self.cases.iter().map(|case| case.time_s).sum();
        json!({
            "score": self.points(),
            "execution_time": time_s.ceil() as u64,
            "test_output_format": "text",
            "test_name_format": "text",
            "stdout_visibility": "hidden",
            "tests": tests,
        })
    }
}
