//! `splitbrain/class/1`: the grades of many submissions.

use checker::Verdict;
use checker::formatting::format_truncated_list;
use percent_encoding::percent_decode_str;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{GradeDocument, ItemCause, ItemResult, Points, Record};

/// The length at which directory names are shortened. File systems allow 255 bytes.
const MAX_DIR_NAME_BYTES: usize = 200;
/// The number of undecided items that the note of a submission names.
const MAX_UNDECIDED_ITEMS: usize = 4;

/// The grades of all submissions, as printed by `grade --all --format json`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ClassDocument {
    /// The name and version of this format.
    pub schema: String,
    /// The name of the suite.
    pub suite: String,
    /// A hash of the location of the submissions and of the shard. Without `--out`, a later command
    /// with the same hash and suite continues this result.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub settings_hash: String,
    /// A hash of the suite, the options and the names of all submissions. Shards must agree on it.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub plan_hash: String,
    /// The names of the submissions that other shards grade.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub other_shards: Vec<String>,
    /// The submissions, sorted by their labels. With a roster, also the students who have none.
    pub submissions: Vec<Submission>,
    /// The hashes of the gradebooks that an earlier version has written for this class.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub gradebooks: Vec<String>,
    /// The entries of the submissions directory that belong to no submission, such as hidden files.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub ignored: Vec<String>,
    /// The inputs that a later command may leave out. Earlier versions have stored none.
    #[serde(default, skip_serializing)]
    #[schemars(skip)]
    pub record: Option<Record>,
}

/// The files of one student, and their grade.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Submission {
    /// The name of the submission's file or directory, or the part of it that names the student.
    pub name: String,
    /// The entries of the submissions directory that it consists of, unless that is just `name`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub merged: Vec<String>,
    /// Its author in the roster, or the members of a group.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub students: Vec<Student>,
    /// Whether the learning management system has marked it as late.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_late: bool,
    /// A hash of the contents of its files, without their names and without documents.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub contents_hash: String,
    /// The submission's grade. It lists every item, even if none could be run.
    pub grade: GradeDocument,
}

/// A student of the roster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Student {
    /// The ID by which files are matched.
    pub id: String,
    /// The name, which anonymous grading leaves empty.
    pub name: String,
}

impl Student {
    /// Returns the label of the submission `name`, whose authors are `students`.
    #[must_use]
    pub fn label(students: &[Self], name: &str) -> String {
        match students {
            [student] if !student.name.is_empty() => format!("{} ({})", student.name, student.id),
            _ => name.to_owned(),
        }
    }
}

impl ClassDocument {
    /// The value of the `schema` field.
    pub const SCHEMA: &'static str = "splitbrain/class/1";

    /// Creates a class without submissions.
    #[must_use]
    pub fn new(suite: String) -> Self {
        Self {
            schema: Self::SCHEMA.to_owned(),
            suite,
            settings_hash: String::new(),
            plan_hash: String::new(),
            other_shards: Vec::new(),
            submissions: Vec::new(),
            gradebooks: Vec::new(),
            ignored: Vec::new(),
            record: None,
        }
    }

    /// Returns the combined verdict of all submissions.
    #[must_use]
    pub fn verdict(&self) -> Verdict {
        Verdict::merge(self.submitted().map(Submission::verdict))
    }

    /// Returns the title of the suite.
    #[must_use]
    pub fn title(&self) -> &str {
        let first = self.submissions.first();
        first.map_or("", |submission| &submission.grade.title)
    }

    /// Returns the highest possible score.
    #[must_use]
    pub fn max_points(&self) -> u32 {
        let first = self.submissions.first();
        first.map_or(0, |submission| submission.grade.max_points)
    }

    /// Returns the IDs of the suite's items that `--item` has always left out.
    #[must_use]
    pub fn omitted_items(&self) -> &[String] {
        let record = self.record.as_ref();
        record.map_or(&[], |record| &record.omitted_items)
    }

    /// Returns the rows that may reach a student: every item of the suite has a current result, and
    /// nothing waits for the teacher or the machine.
    pub fn current_submissions(&self) -> impl Iterator<Item = &Submission> {
        let has_all_items = self.omitted_items().is_empty();
        self.submissions
            .iter()
            .filter(move |row| has_all_items && row.is_finished() && !row.grade.is_incomplete())
    }

    /// Returns the IDs of the suite's top-level items.
    pub fn item_ids(&self) -> impl Iterator<Item = &str> {
        // Every submission lists the same items.
        let items = match self.submissions.first() {
            Some(submission) => submission.grade.items.as_slice(),
            None => &[],
        };
        items.iter().map(|item| item.id.as_str())
    }

    /// Returns the scores of the graded submissions in ascending order.
    #[must_use]
    pub fn scores(&self) -> Vec<Points> {
        let mut scores: Vec<Points> = self
            .submissions
            .iter()
            .filter_map(|submission| submission.grade.score())
            .collect();
        scores.sort_unstable();
        scores
    }

    /// Returns the submissions that have a score.
    pub(crate) fn graded(&self) -> impl Iterator<Item = &Submission> {
        self.submissions
            .iter()
            .filter(|submission| submission.grade.score().is_some())
    }

    /// Returns the rows of the students who have handed something in.
    pub(super) fn submitted(&self) -> impl Iterator<Item = &Submission> + Clone {
        self.submissions
            .iter()
            .filter(|submission| !submission.is_missing())
    }

    /// Returns whether the submissions were matched with a roster.
    #[must_use]
    pub fn has_roster(&self) -> bool {
        let mut submissions = self.submissions.iter();
        submissions.any(|submission| !submission.students.is_empty())
    }

    /// Returns the submissions that have no score.
    pub fn not_graded(&self) -> impl Iterator<Item = &Submission> + Clone {
        self.submitted()
            .filter(|submission| submission.grade.score().is_none())
    }

    /// Returns a summary with the number of passing submissions and the median score.
    #[must_use]
    pub fn summary(&self) -> String {
        let total = self.submitted().count();
        let passed = self
            .submissions
            .iter()
            .filter(|submission| submission.verdict() == Verdict::Valid)
            .count();
        let mut text = format!("{passed} of {total} submissions passed every item.");

        let scores = self.scores();
        if let Some(&upper) = scores.get(scores.len() / 2) {
            let lower = scores[(scores.len() - 1) / 2];
            let median = lower.midpoint(upper);
            text += &format!(" Median score: {median}.");
        }
        let not_graded = self.not_graded().count();
        if not_graded > 0 {
            text += &format!(" Not graded: {not_graded}.");
        }

        let partly_graded = self
            .graded()
            .filter(|submission| !submission.grade.undecided_items().is_empty())
            .count();
        if partly_graded > 0 {
            text += &format!(" Partly graded: {partly_graded}.");
        }
        if total < self.submissions.len() {
            text += &format!(" Not submitted: {}.", self.submissions.len() - total);
        }
        text
    }

    /// Returns sentences that name every file that is not a submission of its own.
    #[must_use]
    pub fn roster_notes(&self) -> Vec<String> {
        let mut notes = Vec::new();
        for submission in &self.submissions {
            let Submission { name, merged, .. } = submission;
            if merged.len() > 1 && submission.students.is_empty() {
                notes.push(format!(
                    "Warning: merged {} into the submission {name}. If they are from different \
                     students, rename them.",
                    merged.join(", ")
                ));
            }
        }
        if !self.other_shards.is_empty() {
            notes.push(format!(
                "Other shards grade {} more. Combine the results with `grade --merge`.",
                self.other_shards.len()
            ));
        }
        if !self.ignored.is_empty() {
            notes.push(format!("Ignored: {}.", self.ignored.join(", ")));
        }
        notes
    }
}

impl Submission {
    /// Returns the name that the directory of a submission's results encodes.
    #[must_use]
    pub fn name_of_dir(dir_name: &str) -> String {
        percent_decode_str(dir_name)
            .decode_utf8_lossy()
            .into_owned()
    }

    /// Returns the name and the ID of the student, or else the name of the submission.
    #[must_use]
    pub fn label(&self) -> String {
        Student::label(&self.students, &self.name)
    }

    /// Returns the verdict of its grade, which is no pass while an adjustment awaits confirmation.
    #[must_use]
    pub fn verdict(&self) -> Verdict {
        if self.grade.awaits_confirmation() {
            self.grade.verdict.max(Verdict::Unknown)
        } else {
            self.grade.verdict
        }
    }

    /// Returns whether this is the row of a student who has submitted nothing.
    #[must_use]
    pub fn is_missing(&self) -> bool {
        let first = self.grade.items.first();
        first.is_some_and(|item| item.cause == ItemCause::NotSubmitted)
    }

    /// Returns the name of the directory that holds the results of this submission. Characters that
    /// are special in paths, class paths or placeholders are percent-encoded.
    #[must_use]
    pub fn dir_name(&self) -> String {
        let mut name = String::new();
        for (offset, character) in self.name.char_indices() {
            let is_leading_dot = offset == 0 && character == '.';
            if is_leading_dot || "#%/:{".contains(character) {
                name += &format!("%{:02X}", u32::from(character));
            } else {
                name.push(character);
            }
        }
        if name.len() <= MAX_DIR_NAME_BYTES {
            return name;
        }

        let prefix = &name[..name.floor_char_boundary(MAX_DIR_NAME_BYTES)];
        let hash = blake3::hash(name.as_bytes()).to_hex();
        format!("{prefix}-{hash:.8}")
    }

    /// Returns whether grading has ended for this submission, with or without a score.
    #[must_use]
    pub fn is_finished(&self) -> bool {
        let is_decided = self.grade.verdict != Verdict::Unknown && !self.grade.has_pending_items();
        !self.grade.inputs_hash.is_empty() || is_decided || self.is_missing()
    }

    /// Returns the note of its row: whether it was late or adjusted, and its first failure.
    #[must_use]
    pub fn note(&self) -> String {
        let mut parts = Vec::new();
        if self.is_late {
            parts.push("late".to_owned());
        }
        match &self.grade.adjustment {
            Some(adjustment) if adjustment.is_unconfirmed => {}
            Some(adjustment) if adjustment.is_outdated => {
                parts.push("changed since it was adjusted".to_owned());
            }
            Some(_) => parts.push("adjusted".to_owned()),
            None => {}
        }
        parts.push(self.first_failure());
        parts.retain(|part| !part.is_empty());
        parts.join("; ")
    }

    /// Describes the first failure, or the reason why the submission was not graded. Returns an
    /// empty string if every item passed.
    #[must_use]
    pub fn first_failure(&self) -> String {
        if let Some(change) = self.grade.describe_new_maximum() {
            return format!("not graded: {change}");
        }
        if self.is_missing() {
            return "not submitted".to_owned();
        }
        if let Some(reason) = self.describe_undecided_items() {
            return reason;
        }
        if let Some(start) = &self.grade.start {
            return start.summary.clone();
        }

        match self.first_failed_item() {
            Some(item) if item.has_run() => item.failure_title(),
            Some(item) => item.note.clone(),
            None => String::new(),
        }
    }

    /// Names the items that were not graded, if there are any, and the reason for the first one.
    fn describe_undecided_items(&self) -> Option<String> {
        let items = self.grade.undecided_items();
        let ItemResult { id, note, .. } = items.first()?;
        if self.grade.score().is_none() {
            return Some(format!("not graded: {note}"));
        }
        if items.len() == 1 {
            return Some(format!("item {id} not graded: {note}"));
        }

        let ids = items.iter().map(|item| item.id.clone());
        let ids = format_truncated_list(ids, MAX_UNDECIDED_ITEMS);
        Some(format!("items {ids} not graded. Item {id}: {note}"))
    }

    pub(super) fn first_failed_item(&self) -> Option<&ItemResult> {
        first_failure(&self.grade.leaves())
    }
}

/// Returns the first failed item. One that was not attempted counts only if no other has failed.
pub(super) fn first_failure<'a>(items: &[&'a ItemResult]) -> Option<&'a ItemResult> {
    let failed = items.iter().filter(|item| item.verdict == Verdict::Invalid);
    failed
        .min_by_key(|item| item.cause == ItemCause::NotAttempted)
        .copied()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn submission(name: &str, items: Vec<ItemResult>) -> Submission {
        Submission {
            name: name.to_owned(),
            merged: Vec::new(),
            students: Vec::new(),
            is_late: false,
            contents_hash: String::new(),
            grade: GradeDocument::new("suite", "", &[], items),
        }
    }

    #[test]
    fn name_of_a_directory_has_no_special_characters() {
        let dir_name = |name| submission(name, Vec::new()).dir_name();
        assert_eq!(dir_name("ada.py"), "ada.py");
        assert_eq!(dir_name(".."), "%2E.");
        assert_eq!(dir_name("a/b:{c}#%"), "a%2Fb%3A%7Bc}%23%25");
    }

    #[test]
    fn note_names_every_undecided_item() {
        let note = |verdicts: [Verdict; 3]| {
            let mut items = Vec::new();
            for (id, verdict) in ["a", "b", "c"].into_iter().zip(verdicts) {
                items.push(ItemResult {
                    note: format!("why {id}"),
                    ..ItemResult::new(id, "", verdict, 5)
                });
            }
            submission("ada", items).first_failure()
        };

        use Verdict::{Invalid, Unknown, Valid};
        assert_eq!(note([Invalid, Unknown, Valid]), "item b not graded: why b");
        assert_eq!(
            note([Unknown, Valid, Unknown]),
            "items a and c not graded. Item a: why a"
        );
        assert_eq!(note([Unknown; 3]), "not graded: why a");
    }
}
