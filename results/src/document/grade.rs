//! `splitbrain/grade/1`: the result of a suite, with points.

use std::collections::BTreeSet;

use checker::Verdict;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Adjustment, ItemCause, ItemResult, Points, UncaughtError, VerdictDocument};
use crate::quote::shell_quote;

/// The result of running a suite, as printed by `grade --format json`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct GradeDocument {
    /// The name and version of this format.
    pub schema: String,
    /// The name of the suite.
    pub suite: String,
    /// The title of the suite.
    pub title: String,
    /// The rules that the suite adds to the task.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub rules: String,
    /// The program that was graded, and its arguments.
    pub bin: Vec<String>,
    /// The points earned.
    pub points: Points,
    /// The maximum number of points.
    pub max_points: u32,
    /// The points that the teacher has set. `points` includes them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub adjustment: Option<Adjustment>,
    /// The combined verdict of all items.
    pub verdict: Verdict,
    /// The command that repeats this grading.
    pub replay: String,
    /// For a submission of a class, the arguments of `grade` with which its author gets this result
    /// in their own folder, starting with the suite and any `--item`. Empty if they are unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub student_args: Option<Vec<String>>,
    /// The sandbox that the programs ran in.
    #[serde(flatten)]
    pub confinement: super::SandboxInfo,
    /// Whether grading was interrupted by Ctrl-C or SIGTERM.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub interrupted: bool,
    /// With `grade --all`, a hash of the submission's files, the items and the options.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub inputs_hash: String,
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
            adjustment: None,
            rules: String::new(),
            replay: String::new(),
            student_args: None,
            confinement: super::SandboxInfo::default(),
            interrupted: false,
            inputs_hash: String::new(),
            start: None,
            items,
        }
    }

    /// Returns this grade with the items of `all_items` that it lacks, and in their order. Without
    /// any, it stays as it is.
    #[must_use]
    pub fn with_other_items(self, all_items: &[ItemResult]) -> Self {
        if all_items.is_empty() {
            return self;
        }

        let mut items = Vec::new();
        for other in all_items {
            let own = self.items.iter().find(|item| item.id == other.id);
            items.push(own.unwrap_or(other).clone());
        }
        self.with_items(items)
    }

    /// Returns this grade with other items, and with their totals.
    #[must_use]
    pub fn with_items(self, items: Vec<ItemResult>) -> Self {
        let has_started = items.iter().any(|item| item.verdict != Verdict::Invalid);
        let totals = Self::new("", "", &[], items);
        Self {
            points: totals.points,
            max_points: totals.max_points,
            verdict: totals.verdict,
            items: totals.items,
            start: self.start.filter(|_| !has_started),
            ..self
        }
    }

    /// Returns whether `other` has the same results for the same inputs, so that one page serves
    /// both. Their paths may differ.
    #[must_use]
    pub fn has_same_results(&self, other: &Self) -> bool {
        let is_same_item = |(own, other): (&ItemResult, &ItemResult)| {
            (&own.id, own.verdict, &own.cause) == (&other.id, other.verdict, &other.cause)
                && (own.points, own.max_points) == (other.points, other.max_points)
        };
        (&self.inputs_hash, &self.adjustment) == (&other.inputs_hash, &other.adjustment)
            && (&self.bin, &self.title, &self.rules) == (&other.bin, &other.title, &other.rules)
            && self.items.len() == other.items.len()
            && self.items.iter().zip(&other.items).all(is_same_item)
    }

    /// Returns whether an item of a class is still waiting to be graded.
    #[must_use]
    pub fn has_pending_items(&self) -> bool {
        self.items.iter().any(ItemResult::is_pending)
    }

    /// Returns the items, with each nested suite replaced by its leaf items.
    pub(crate) fn leaves(&self) -> Vec<&ItemResult> {
        self.items.iter().flat_map(ItemResult::leaves).collect()
    }

    /// Returns the distinct uncaught errors that occurred only in items that passed.
    pub(crate) fn uncaught_warnings(&self) -> Vec<&UncaughtError> {
        let mut items = self.leaves();
        items.sort_by_key(|item| item.verdict == Verdict::Valid);

        let mut seen = BTreeSet::new();
        let mut errors = Vec::new();
        for item in items {
            if let Some(error) = &item.uncaught {
                let is_new = seen.insert(error.identity());
                if is_new && item.verdict == Verdict::Valid {
                    errors.push(error);
                }
            }
        }
        errors
    }

    /// Iterates over the runs of all items, and the failed startup check.
    pub fn runs(&self) -> impl Iterator<Item = &VerdictDocument> {
        self.leaves()
            .into_iter()
            .flat_map(|item| &item.runs)
            .chain(self.start.as_deref())
    }

    /// Returns whether the state of the machine may have kept any item from being decided.
    #[must_use]
    pub fn is_worth_retrying(&self) -> bool {
        self.items.iter().any(ItemResult::is_worth_retrying)
    }

    /// Returns the points, or `None` if the program was not graded: the machine is known to have
    /// failed, an item is pending, an adjustment awaits confirmation, or none of the attempted
    /// items was decided.
    ///
    /// Any other undecided item only earns no points. A program can cause that on purpose, so it
    /// must not affect the remaining items. Points that the teacher has set are decided.
    #[must_use]
    pub fn score(&self) -> Option<Points> {
        if self.is_incomplete() {
            return None;
        }

        let open = self.undecided_items();
        let mut attempted = self.leaves();
        attempted.retain(|item| item.cause != ItemCause::NotAttempted);
        let is_decided = open.is_empty() || open.len() < attempted.len();
        is_decided.then_some(self.points)
    }

    /// Returns whether the grade waits for the teacher or the machine, and not for the student.
    #[must_use]
    pub fn is_incomplete(&self) -> bool {
        let is_spoiled =
            |item: &ItemResult| matches!(item.cause, ItemCause::MachineFailed | ItemCause::NotRun);
        self.awaits_confirmation() || self.undecided_items().into_iter().any(is_spoiled)
    }

    /// Returns the leaf items whose verdict is unknown, unless the teacher has set their points.
    #[must_use]
    pub fn undecided_items(&self) -> Vec<&ItemResult> {
        if self.set_total().is_some() {
            return Vec::new();
        }
        self.items
            .iter()
            .filter(|item| !item.is_adjusted())
            .flat_map(ItemResult::leaves)
            .filter(|item| item.verdict == Verdict::Unknown)
            .collect()
    }

    /// Returns whether any item must not be shown to students.
    #[must_use]
    pub fn has_hidden_items(&self) -> bool {
        self.items.iter().any(ItemResult::has_hidden_items)
    }

    /// Returns whether the staff has a page of its own, with hidden items or with links to runs.
    #[must_use]
    pub fn has_staff_page(&self) -> bool {
        self.student_args.is_some() || self.has_hidden_items()
    }

    /// Returns the command with which a student runs one item, or else all items of this grade.
    pub(crate) fn student_command(&self, item: Option<&str>) -> Option<String> {
        let (suite, mut flags) = self.student_args.as_ref()?.split_first()?;
        let mut ids = Vec::from_iter(item);
        // The staff's own selection may name hidden items.
        while let [flag, _, rest @ ..] = flags
            && flag == "--item"
        {
            flags = rest;
            if ids.is_empty() {
                ids.extend(self.items.iter().map(|item| item.id.as_str()));
            }
        }

        let mut words = vec!["splitbrain", "grade", suite];
        words.extend(ids.into_iter().flat_map(|id| ["--item", id]));
        words.extend(flags.iter().map(String::as_str));
        Some(Vec::from_iter(words.into_iter().map(shell_quote)).join(" "))
    }

    /// Returns the grade as a student may see it. The hidden items do not affect its points or its
    /// verdict. A total that the teacher has set stays, with its maximum.
    #[must_use]
    pub fn without_hidden_items(&self) -> Self {
        if !self.has_hidden_items() {
            return self.clone();
        }
        let items = self
            .items
            .iter()
            .filter_map(ItemResult::without_hidden_items);
        let mut visible = Self {
            confinement: self.confinement.clone(),
            start: self.start.clone(),
            rules: self.rules.clone(),
            adjustment: self.adjustment.clone(),
            student_args: self.student_args.clone(),
            ..Self::new(&self.suite, &self.title, &self.bin, items.collect())
        };
        if let Some(total) = self.set_total() {
            visible.points = total;
            visible.max_points = self.max_points;
        }
        visible
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hidden_items_do_not_affect_the_visible_grade() {
        let visible_grade = |hidden_verdict| {
            let hidden = ItemResult {
                visibility: Some("after_due_date".to_owned()),
                note: format!("secret {hidden_verdict}"),
                ..ItemResult::new("secret", "", hidden_verdict, 3)
            };
            let nested = ItemResult {
                note: hidden.note.clone(),
                items: vec![hidden.clone(), ItemResult::new("b", "", Verdict::Valid, 1)],
                ..ItemResult::new("nested", "", hidden_verdict, 20)
            };
            GradeDocument::new("s", "", &[], vec![hidden, nested]).without_hidden_items()
        };

        let grade = visible_grade(Verdict::Invalid);
        assert_eq!(grade, visible_grade(Verdict::Valid));
        assert_eq!(grade.points, 5);
        assert_eq!(grade.max_points, 5);
        assert!(!format!("{grade:?}").contains("secret"));
    }

    #[test]
    fn machine_failure_leaves_no_score() {
        let failed = ItemResult::new("a", "", Verdict::Invalid, 5);
        let score = |cause| {
            let undecided = ItemResult {
                cause,
                ..ItemResult::new("b", "", Verdict::Unknown, 5)
            };
            GradeDocument::new("s", "", &[], vec![failed.clone(), undecided]).score()
        };
        assert_eq!(score("".into()), Some(0.into()));
        assert_eq!(score(ItemCause::MachineFailed), None);
    }

    #[test]
    fn undecided_item_does_not_withhold_the_others() {
        let item = |verdict, cause| ItemResult {
            cause,
            ..ItemResult::new("a", "", verdict, 5)
        };
        let score_next_to = |other| {
            let undecided = item(Verdict::Unknown, ItemCause::MachineOrProgram);
            GradeDocument::new("s", "", &[], vec![undecided, other]).score()
        };
        assert_eq!(
            score_next_to(item(Verdict::Valid, "".into())),
            Some(5.into())
        );
        assert_eq!(
            score_next_to(item(Verdict::Invalid, "".into())),
            Some(0.into())
        );
        assert_eq!(
            score_next_to(item(Verdict::Invalid, ItemCause::NotAttempted)),
            None
        );
        assert_eq!(score_next_to(item(Verdict::Unknown, "".into())), None);
    }

    #[test]
    fn points_are_added_and_verdicts_merged() {
        let items = vec![
            ItemResult::new("a", "", Verdict::Valid, 5),
            ItemResult::new("b", "", Verdict::Unknown, 10),
            ItemResult::new("c", "", Verdict::Valid, 2),
        ];
        let grade = GradeDocument::new("s", "", &[], items);
        assert_eq!(grade.points, 7);
        assert_eq!(grade.max_points, 17);
        assert_eq!(grade.verdict, Verdict::Unknown);
    }

    #[test]
    fn staff_has_a_page_only_if_it_differs() {
        let mut grade = crate::document::fixtures::grade();
        assert!(!grade.has_staff_page());

        grade.items[0].visibility = Some("hidden".to_owned());

        assert!(grade.has_staff_page());
    }
}
