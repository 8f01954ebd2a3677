//! `splitbrain/grade/1`: the result of a suite, with points.

use checker::Verdict;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::VerdictDocument;

/// The result of running a suite, as printed by `grade --format json`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct GradeDocument {
    /// The name and version of this format.
    pub schema: String,
    /// The name of the suite.
    pub suite: String,
    /// The title of the suite.
    #[serde(default)]
    pub title: String,
    /// The program that was graded, and its arguments.
    #[serde(default)]
    pub bin: Vec<String>,
    /// The points earned.
    pub points: u32,
    /// The maximum number of points.
    pub max_points: u32,
    /// The combined verdict of all items.
    pub verdict: Verdict,
    /// The command that repeats this grading.
    #[serde(default)]
    pub replay: String,
    /// The sandbox that the programs ran in.
    #[serde(flatten)]
    pub confinement: super::SandboxInfo,
    /// Whether grading was interrupted by Ctrl-C or SIGTERM.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub interrupted: bool,
    /// The run that showed that the program fails to start, if it does. In that case, no items were
    /// run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub start: Option<Box<VerdictDocument>>,
    /// The result of each item. Items that were not run are `unknown` and earn no points.
    pub items: Vec<ItemResult>,
}

impl GradeDocument {
    /// The value of the `schema` field.
    pub const SCHEMA: &'static str = "splitbrain/grade/1";

    /// Creates a grade by summing the points and merging the verdicts of `items`.
    #[must_use]
    pub fn new(suite: &str, title: &str, bin: &[String], items: Vec<ItemResult>) -> Self {
        Self {
            schema: Self::SCHEMA.to_owned(),
            suite: suite.to_owned(),
            title: title.to_owned(),
            bin: bin.to_vec(),
            points: items.iter().map(|item| item.points).sum(),
            max_points: items.iter().map(|item| item.max_points).sum(),
            verdict: Verdict::merge(items.iter().map(|item| item.verdict)),
            replay: String::new(),
            confinement: super::SandboxInfo::default(),
            interrupted: false,
            start: None,
            items,
        }
    }
}

/// The result of one suite item.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ItemResult {
    /// The item id.
    pub id: String,
    /// A short description of the item.
    #[serde(default)]
    pub title: String,
    /// The verdict for this item.
    pub verdict: Verdict,
    /// The points earned.
    pub points: u32,
    /// The maximum number of points.
    pub max_points: u32,
    /// Whether the item checks so little that passing it is weak evidence of correctness.
    pub weak: bool,
    /// The time taken, in seconds.
    #[serde(default)]
    pub time_s: f64,
    /// The reason for a failure, or a warning about an item that passed.
    #[serde(default)]
    pub note: String,
    /// A short label for the cause of the failure. Items that failed for the same reason have the
    /// same label.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub cause: String,
    /// The expected transcript lines that did not match, in machine-readable form.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub mismatches: Vec<Mismatch>,
    /// The mismatches formatted for display, as lines of at most 80 columns.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub details: Vec<String>,
    /// The last lines of the program's stderr, if a transcript failed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub stderr_tail: Vec<String>,
    /// The Gradescope visibility of the item, if the suite sets one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub visibility: Option<String>,
    /// The items of a nested suite.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub items: Vec<ItemResult>,
    /// The runs performed for this item.
    pub runs: Vec<VerdictDocument>,
}

impl ItemResult {
    /// Creates a result that earns `max_points` if `verdict` is valid, and no points otherwise.
    #[must_use]
    pub fn new(id: &str, title: &str, verdict: Verdict, max_points: u32) -> Self {
        Self {
            id: id.to_owned(),
            title: title.to_owned(),
            verdict,
            points: if verdict == Verdict::Valid {
                max_points
            } else {
                0
            },
            max_points,
            weak: false,
            time_s: 0.0,
            note: String::new(),
            cause: String::new(),
            mismatches: Vec::new(),
            details: Vec::new(),
            stderr_tail: Vec::new(),
            items: Vec::new(),
            runs: Vec::new(),
            visibility: None,
        }
    }

    /// Returns the leaf items of a nested suite, or just this item if it has no children.
    #[must_use]
    pub fn leaves(&self) -> Vec<&Self> {
        match self.items.is_empty() {
            true => vec![self],
            false => self.items.iter().flat_map(Self::leaves).collect(),
        }
    }

    /// Returns the first run that did not pass, or `None` if the item as a whole passed.
    #[must_use]
    pub fn failed_run(&self) -> Option<&VerdictDocument> {
        let failed = self.runs.iter().find(|run| run.verdict != Verdict::Valid);
        failed.filter(|_| self.verdict != Verdict::Valid)
    }

    /// Returns a label for the cause of the failure. It omits program-specific details, so it can
    /// group the failures of different submissions.
    #[must_use]
    pub fn failure_kind(&self) -> &str {
        match self.failed_run() {
            Some(run) => run.cause(),
            None if self.cause.is_empty() || !self.mismatches.is_empty() => &self.id,
            None => &self.cause,
        }
    }
}

/// An expected transcript line that the program's output did not match.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Mismatch {
    /// The expected line.
    pub expected: String,
    /// The closest line of the actual output, if any.
    pub actual: Option<String>,
    /// A description of the difference.
    #[serde(default)]
    pub what: String,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn points_are_added_and_verdicts_merged() {
        let items = vec![
            ItemResult::new("a", "", Verdict::Valid, 5),
            ItemResult::new("b", "", Verdict::Unknown, 10),
            ItemResult::new("c", "", Verdict::Valid, 2),
        ];
        let grade = GradeDocument::new("s", "", &[], items);
        assert_eq!((grade.points, grade.max_points), (7, 17));
        assert_eq!(grade.verdict, Verdict::Unknown);
    }
}
