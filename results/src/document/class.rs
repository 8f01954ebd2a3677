//! `splitbrain/class/1`: the grades of many submissions.

use std::collections::BTreeMap;

use checker::Verdict;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::grade::{GradeDocument, ItemResult};

/// The grades of all submissions, as printed by `grade --all --format json`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ClassDocument {
    /// The name and version of this format.
    pub schema: String,
    /// The name of the suite.
    pub suite: String,
    /// The submissions, sorted by name.
    pub submissions: Vec<Submission>,
}

/// One entry of the submissions directory.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Submission {
    /// The name of the submission's file or directory.
    pub name: String,
    /// The submission's grade. It lists every item, even if none could be run.
    pub grade: GradeDocument,
}

/// A failure cause and the submissions that lost points to it.
#[derive(Debug)]
pub struct FailureGroup<'a> {
    /// The first item that failed with this cause.
    pub example: &'a ItemResult,
    /// The names of the affected submissions.
    pub names: Vec<&'a str>,
}

impl ClassDocument {
    /// The value of the `schema` field.
    pub const SCHEMA: &'static str = "splitbrain/class/1";

    /// Returns the combined verdict of all submissions.
    #[must_use]
    pub fn verdict(&self) -> Verdict {
        Verdict::merge(
            self.submissions
                .iter()
                .map(|submission| submission.grade.verdict),
        )
    }

    /// Returns the IDs of the suite's top-level items.
    pub fn item_ids(&self) -> impl Iterator<Item = &str> {
        let items = self
            .submissions
            .iter()
            .take(1)
            .flat_map(|submission| &submission.grade.items);
        items.map(|item| item.id.as_str())
    }

    /// Returns a summary with the number of passing submissions and the median score.
    #[must_use]
    pub fn summary(&self) -> String {
        let mut points: Vec<u32> = self
            .submissions
            .iter()
            .map(|submission| submission.grade.points)
            .collect();
        points.sort_unstable();
        let passed = self
            .submissions
            .iter()
            .filter(|submission| submission.grade.verdict == Verdict::Valid)
            .count();
        let (all, median) = (points.len(), points.get(points.len() / 2).unwrap_or(&0));
        format!("{passed} of {all} submissions passed every item. Median score: {median}.")
    }

    /// Groups the submissions by failure cause, most common cause first.
    #[must_use]
    pub fn failure_groups(&self) -> Vec<FailureGroup<'_>> {
        let mut by_cause: BTreeMap<&str, FailureGroup<'_>> = BTreeMap::new();
        for Submission { name, grade } in &self.submissions {
            let items = grade.items.iter().flat_map(ItemResult::leaves);
            for example in items.filter(|item| item.verdict != Verdict::Valid) {
                let empty_group = FailureGroup {
                    example,
                    names: Vec::new(),
                };
                let names = &mut by_cause
                    .entry(example.failure_kind())
                    .or_insert(empty_group)
                    .names;
                if names.last() != Some(&name.as_str()) {
                    names.push(name);
                }
            }
        }
        let mut all: Vec<FailureGroup<'_>> = by_cause.into_values().collect();
        all.sort_by_key(|group| std::cmp::Reverse(group.names.len()));
        all
    }
}

impl Submission {
    /// Describes the first failure, or the reason why the program did not start. Returns an empty
    /// string if every item passed.
    #[must_use]
    pub fn first_failure(&self) -> String {
        if let Some(start) = &self.grade.start {
            return start.summary.clone();
        }
        let mut items = self.grade.items.iter();
        let failed = items.find(|item| item.verdict != Verdict::Valid);
        failed.map_or_else(String::new, |item| match item.failed_run() {
            Some(run) => format!("seed {}: {}", crate::seed::display(&run.seed), run.cause()),
            None => item.note.clone(),
        })
    }
}
