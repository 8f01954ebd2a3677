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

/// A cause of lost points, and the submissions that have it.
#[derive(Debug)]
pub struct SharedMistake<'a> {
    /// The first item that failed by it.
    pub example: &'a ItemResult,
    /// The names of the submissions.
    pub names: Vec<&'a str>,
}

impl ClassDocument {
    /// The name of the format.
    pub const SCHEMA: &'static str = "splitbrain/class/1";

    /// All submissions together.
    #[must_use]
    pub fn verdict(&self) -> Verdict {
        Verdict::merge(self.submissions.iter().map(|one| one.grade.verdict))
    }

    /// The ids of the items.
    pub fn item_ids(&self) -> impl Iterator<Item = &str> {
        let items = self
            .submissions
            .iter()
            .take(1)
            .flat_map(|one| &one.grade.items);
        items.map(|item| item.id.as_str())
    }

    /// The result in a sentence.
    #[must_use]
    pub fn summary(&self) -> String {
        let mut points: Vec<u32> = self
            .submissions
            .iter()
            .map(|one| one.grade.points)
            .collect();
        points.sort_unstable();
        let passed = self
            .submissions
            .iter()
            .filter(|one| one.grade.verdict == Verdict::Valid)
            .count();
        let (all, median) = (points.len(), points.get(points.len() / 2).unwrap_or(&0));
        format!("{passed} of {all} submissions passed every item. Median score: {median}.")
    }

    /// All causes, the most common first.
    #[must_use]
    pub fn mistakes(&self) -> Vec<SharedMistake<'_>> {
        let mut by_cause: BTreeMap<&str, SharedMistake<'_>> = BTreeMap::new();
        for Submission { name, grade } in &self.submissions {
            let items = grade.items.iter().flat_map(ItemResult::leaves);
            for example in items.filter(|item| item.verdict != Verdict::Valid) {
                let fresh = SharedMistake {
                    example,
                    names: Vec::new(),
                };
                let names = &mut by_cause
                    .entry(example.kind_of_failure())
                    .or_insert(fresh)
                    .names;
                if names.last() != Some(&name.as_str()) {
                    names.push(name);
                }
            }
        }
        let mut all: Vec<SharedMistake<'_>> = by_cause.into_values().collect();
        all.sort_by_key(|mistake| std::cmp::Reverse(mistake.names.len()));
        all
    }
}

impl Submission {
    /// Its first failure: item, seed and cause, or why nothing was run.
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
