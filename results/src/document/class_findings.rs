//! The facts that only the comparison of a class's submissions shows.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use checker::Verdict;

use super::class::first_failure;
use super::{ClassDocument, ItemResult, Submission};

/// The remedy for an adjustment whose maximum has changed.
const CONFIRMATION: &str = "Set the points again with `--overrides FILE`. To confirm the same \
                            number, change the `reason`.";

/// The submissions whose first failure is the same item, for the same kind of reason.
#[derive(Debug)]
pub struct FailureGroup<'a> {
    /// That failure in the first submission.
    pub example: &'a ItemResult,
    /// The submissions, sorted by name.
    pub submissions: Vec<&'a Submission>,
    /// The IDs of the items that all of them failed.
    pub items: Vec<&'a str>,
}

impl ClassDocument {
    /// Groups the graded submissions by their first failure, largest group first. Suites start with
    /// their most specific items, and later failures are often consequences.
    #[must_use]
    pub fn failure_groups(&self) -> Vec<FailureGroup<'_>> {
        let mut by_mistake = BTreeMap::new();
        for submission in self.graded() {
            let Some(example) = submission.first_failed_item() else {
                continue;
            };
            let items = submission.grade.items.iter();
            let mut items = Vec::from_iter(items.filter(|item| item.verdict == Verdict::Invalid));
            let first_cause = first_failure(&items).map(|item| &item.cause);
            items.retain(|item| Some(&item.cause) == first_cause);
            let failed = Vec::from_iter(items.iter().map(|item| item.id.as_str()));

            let mistake = (failed.first().copied(), example.failure_title());
            let group = by_mistake.entry(mistake).or_insert_with(|| FailureGroup {
                example,
                submissions: Vec::new(),
                items: failed.clone(),
            });
            group.submissions.push(submission);
            group.items.retain(|id| failed.contains(id));
        }

        let mut groups: Vec<FailureGroup<'_>> = by_mistake.into_values().collect();
        groups.sort_by_key(|group| (Reverse(group.submissions.len()), &group.submissions[0].name));
        groups
    }

    /// Groups the submissions that have undecided items by what the teacher can do about it.
    pub(crate) fn undecided_by_remedy(&self) -> BTreeMap<&'static str, Vec<&Submission>> {
        let mut groups: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for submission in self.submitted() {
            if submission.grade.awaits_confirmation() {
                continue;
            }
            if let Some(item) = submission.grade.undecided_items().first() {
                groups
                    .entry(item.cause.remedy())
                    .or_default()
                    .push(submission);
            }
        }
        for submission in &self.submissions {
            if submission.grade.awaits_confirmation() {
                groups.entry(CONFIRMATION).or_default().push(submission);
            }
        }
        groups
    }

    /// Returns each set of submissions whose files have the same contents, the largest first.
    pub(crate) fn identical_groups(&self) -> Vec<Vec<&Submission>> {
        let mut by_contents: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for submission in &self.submissions {
            let group = by_contents.entry(submission.contents_hash.as_str());
            group.or_default().push(submission);
        }
        by_contents.remove("");

        let mut groups = Vec::from_iter(by_contents.into_values());
        groups.retain(|group| group.len() > 1);
        groups.sort_by_key(|group| (Reverse(group.len()), &group[0].name));
        groups
    }

    /// Returns the IDs of the items that several submissions fail, and none passes.
    pub(crate) fn items_failed_by_all(&self) -> Vec<&str> {
        let mut ids = Vec::from_iter(self.item_ids());
        ids.retain(|id| {
            let items = self.submitted().flat_map(|row| &row.grade.items);
            let results = items.filter(|item| item.id == *id);
            let count = |verdict| {
                results
                    .clone()
                    .filter(|item| item.verdict == verdict)
                    .count()
            };
            count(Verdict::Invalid) > 1 && count(Verdict::Valid) == 0
        });
        ids
    }
}
