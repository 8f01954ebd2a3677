//! `splitbrain/class/1`: the grades of many submissions.

use std::collections::BTreeMap;

use checker::Verdict;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::grade::{GradeDocument, ItemResult};

/// The length at which directory names are shortened. File systems allow 255 bytes.
const MAX_DIR_NAME_BYTES: usize = 200;

/// The grades of all submissions, as printed by `grade --all --format json`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ClassDocument {
    /// The name and version of this format.
    pub schema: String,
    /// The name of the suite.
    pub suite: String,
    /// A hash of the suite, the options and the location of the submissions. A later command with
    /// the same hash continues this result.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub settings_hash: String,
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

    /// Returns the scores of the graded submissions in ascending order.
    #[must_use]
    pub fn scores(&self) -> Vec<u32> {
        let all = self.submissions.iter();
        let mut scores: Vec<u32> = all.filter_map(|it| it.grade.score()).collect();
        scores.sort_unstable();
        scores
    }

    /// Returns the submissions that have no score.
    pub fn not_graded(&self) -> impl Iterator<Item = &Submission> + Clone {
        self.submissions
            .iter()
            .filter(|it| it.grade.score().is_none())
    }

    /// Returns a summary with the number of passing submissions and the median score.
    #[must_use]
    pub fn summary(&self) -> String {
        let (all, scores) = (self.submissions.len(), self.scores());
        let passed = self.submissions.iter();
        let passed = passed
            .filter(|it| it.grade.verdict == Verdict::Valid)
            .count();
        let mut text = format!("{passed} of {all} submissions passed every item.");
        if let Some(median) = scores.get(scores.len() / 2) {
            text += &format!(" Median score: {median}.");
        }
        if scores.len() < all {
            text += &format!(" Not graded: {}.", all - scores.len());
        }
        let is_partial = |submission: &&Submission| {
            let mut items = submission.grade.items.iter().flat_map(ItemResult::leaves);
            submission.grade.score().is_some() && items.any(|item| item.verdict == Verdict::Unknown)
        };
        let partial = self.submissions.iter().filter(is_partial).count();
        if partial > 0 {
            text += &format!(" Partly graded: {partial}.");
        }
        text
    }

    /// Groups the graded submissions by failure cause, most common cause first.
    #[must_use]
    pub fn failure_groups(&self) -> Vec<FailureGroup<'_>> {
        let mut by_cause: BTreeMap<&str, FailureGroup<'_>> = BTreeMap::new();
        let graded = self
            .submissions
            .iter()
            .filter(|it| it.grade.score().is_some());
        for Submission { name, grade } in graded {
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
    /// Returns the name of the directory that holds the results of this submission. Characters that
    /// are special in paths, class paths or placeholders are percent-encoded.
    #[must_use]
    pub fn dir_name(&self) -> String {
        let encode = |(at, c): (usize, char)| match "#%/:{".contains(c) || (at, c) == (0, '.') {
            true => format!("%{:02X}", u32::from(c)),
            false => c.to_string(),
        };
        let name: String = self.name.char_indices().map(encode).collect();
        if name.len() <= MAX_DIR_NAME_BYTES {
            return name;
        }
        let hash = blake3::hash(name.as_bytes()).to_hex();
        format!(
            "{}-{hash:.8}",
            &name[..name.floor_char_boundary(MAX_DIR_NAME_BYTES)]
        )
    }

    /// Returns whether grading has ended for this submission, with or without a score.
    #[must_use]
    pub fn is_finished(&self) -> bool {
        !self.grade.inputs_hash.is_empty() || self.grade.verdict != Verdict::Unknown
    }

    /// Describes the first failure, or the reason why the submission was not graded. Returns an
    /// empty string if every item passed.
    #[must_use]
    pub fn first_failure(&self) -> String {
        let mut leaves = self.grade.items.iter().flat_map(ItemResult::leaves);
        if let Some(item) = leaves.find(|item| item.verdict == Verdict::Unknown) {
            return match self.grade.score() {
                Some(_) => format!("{} not graded: {}", item.id, item.note),
                None => format!("not graded: {}", item.note),
            };
        }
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
