//! Loads the result that a command stored in its output directory, whichever command it was.

use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use crate::campaign::{CampaignDir, CampaignDocument, MANIFEST_FILE, Records};
use crate::document::{
    ClassDocument, GradeDocument, ItemCause, ItemResult, Record, Submission, VerdictDocument,
};
use crate::exit::Exit;
use crate::json;
use crate::run_dir::names::REPLACED_DIR;
pub use crate::run_dir::names::{
    CLASS_FILE, EXPORT_DIR, GRADE_FILE, STAFF_REPORT_FILE, SUBMISSIONS_DIR, UPLOAD_SUFFIX,
    UPLOADS_DIR,
};
use crate::run_dir::{
    PLAN_FILE, RunDir, RunDirError, VERDICT_FILE, is_present, locate_grade, read_document,
    read_json, read_verdict, resolve_subdir, write_json,
};

/// A command's result document and the directory in which it is stored.
#[derive(Debug, Clone)]
pub struct CommandOutcome {
    /// The directory that contains the result's files.
    pub dir: PathBuf,
    /// The parsed result.
    pub document: ResultDocument,
}

/// A result document of any kind.
#[derive(Debug, Clone)]
pub enum ResultDocument {
    /// The result of `test`.
    Run(Box<VerdictDocument>),
    /// The result of `grade`.
    Grade(GradeDocument),
    /// The result of `grade --all`.
    Class(ClassDocument),
    /// The result of `campaign`, with the records that it was computed from.
    Campaign(Box<CampaignDocument>, Records),
}

impl CommandOutcome {
    /// Creates the outcome of a single run from its verdict.
    #[must_use]
    pub fn from_run(run: &VerdictDocument) -> Self {
        Self {
            dir: run.run_dir.clone().into(),
            document: ResultDocument::Run(Box::new(run.clone())),
        }
    }

    /// Adds the sequence of messages to the failed runs that were stored without one, as far as
    /// their recordings still exist.
    pub fn add_sequences(&mut self) {
        match &mut self.document {
            ResultDocument::Run(run) => add_sequence(run),
            ResultDocument::Grade(grade) => add_item_sequences(&mut grade.items),
            ResultDocument::Class(_) | ResultDocument::Campaign(..) => {}
        }
    }

    /// Serializes the document as `--format json` prints it.
    ///
    /// # Errors
    ///
    /// Fails if serialization fails.
    pub fn to_json(&self) -> serde_json::Result<String> {
        match &self.document {
            ResultDocument::Run(run) => json::to_text(run.as_ref()),
            ResultDocument::Grade(grade) => json::to_text(grade),
            ResultDocument::Class(class) => json::to_text(class),
            ResultDocument::Campaign(campaign, _) => json::to_text(campaign.as_ref()),
        }
    }

    /// Loads the result in the directory `path`. If `path` is a file, uses its parent directory.
    ///
    /// # Errors
    ///
    /// Fails if the directory contains no result document, or if the document cannot be read.
    pub fn open(path: &Path) -> Result<Self, RunDirError> {
        let dir = match path.parent() {
            Some(parent) if path.is_file() => parent.to_owned(),
            _ => path.to_owned(),
        };
        let has_file = |name: &str| is_present(&dir.join(name));

        if has_file(PLAN_FILE) {
            // Report a run in another format as such, and not as a corrupt verdict.
            RunDir::open(&dir)?;
        }

        let document = if has_file(VERDICT_FILE) {
            ResultDocument::Run(Box::new(read_verdict(&dir)?))
        } else if has_file(GRADE_FILE) {
            ResultDocument::Grade(read_grade(&dir)?)
        } else if has_file(CLASS_FILE) {
            ResultDocument::Class(read_class(&dir)?)
        } else if has_file(MANIFEST_FILE) {
            let records = CampaignDir(&dir).read()?;
            let campaign = CampaignDir(&dir).read_result(&records)?;
            ResultDocument::Campaign(Box::new(campaign), records)
        } else if is_present(&resolve_subdir(&dir, REPLACED_DIR)?.join(GRADE_FILE)) {
            return Self::open(&dir.join(REPLACED_DIR));
        } else {
            return Err(RunDirError::NoResult { path: dir });
        };
        Ok(Self { dir, document })
    }
}

fn add_item_sequences(items: &mut [ItemResult]) {
    for item in items {
        item.runs.iter_mut().for_each(add_sequence);
        add_item_sequences(&mut item.items);
    }
}

fn add_sequence(run: &mut VerdictDocument) {
    if run.evidence.sequence.is_empty()
        && run.primary_anomaly().is_some()
        && let Ok(dir) = RunDir::open(run.run_dir.as_ref())
    {
        // Without its recording, a report shows the witness alone.
        let _ = dir.add_sequence(run);
    }
}

/// Returns the directory that holds the results of `submission` in the class result `class_dir`.
#[must_use]
pub fn submission_dir(class_dir: &Path, submission: &Submission) -> PathBuf {
    class_dir.join(SUBMISSIONS_DIR).join(submission.dir_name())
}

/// Reads the saved grade of a submission, if it has one.
///
/// # Errors
///
/// Fails if the grade cannot be read, is damaged, or has a later format.
pub fn read_saved_grade(
    class_dir: &Path,
    submission: &Submission,
) -> Result<Option<GradeDocument>, RunDirError> {
    read_grade_file(&resolve_submission_dir(class_dir, submission)?)
}

/// Reads [`GRADE_FILE`] in `dir`, if there is one.
///
/// # Errors
///
/// Fails like [`read_saved_grade`].
pub fn read_grade_file(dir: &Path) -> Result<Option<GradeDocument>, RunDirError> {
    match read_grade(dir) {
        // A running command may delete the file at any time.
        Err(error) if error.exit_code() == Exit::NoInput => Ok(None),
        result => result.map(Some),
    }
}

/// Returns the directory that has the pages of `grade`, the committed grade of the submission in
/// `dir`. A regrade that was interrupted has set them aside.
///
/// # Errors
///
/// Fails like [`read_saved_grade`].
pub fn find_saved_grade(dir: &Path, grade: &GradeDocument) -> Result<Option<PathBuf>, RunDirError> {
    if !is_present(&dir.join(REPLACED_DIR)) {
        return Ok(Some(dir.to_owned()));
    }
    for candidate in [resolve_subdir(dir, REPLACED_DIR)?, dir.to_owned()] {
        if read_grade_file(&candidate)?.is_some_and(|saved| saved.has_same_results(grade)) {
            return Ok(Some(candidate));
        }
    }
    Ok(None)
}

/// Atomically writes [`CLASS_FILE`] in `dir`, with the record of the class.
pub fn write_class_file(dir: &Path, class: &ClassDocument) -> Result<(), RunDirError> {
    #[derive(Serialize)]
    struct StoredClass<'a> {
        #[serde(flatten)]
        class: &'a ClassDocument,
        #[serde(skip_serializing_if = "Option::is_none")]
        record: Option<&'a Record>,
    }

    let record = class.record.as_ref();
    write_json(&dir.join(CLASS_FILE), &StoredClass { class, record })
}

/// Reads only the record of the class in `dir`, which is much faster than reading its grades.
pub fn read_record(dir: &Path) -> Result<Option<Record>, RunDirError> {
    #[derive(Deserialize)]
    struct StoredClass {
        record: Option<Record>,
    }

    Ok(read_json::<StoredClass>(&dir.join(CLASS_FILE))?.record)
}

/// Reads [`CLASS_FILE`] in `dir` as it is stored. Its paths and commands are untrusted, so use
/// [`CommandOutcome::open`] to show it.
pub fn read_class_file(dir: &Path) -> Result<ClassDocument, RunDirError> {
    read_document(&dir.join(CLASS_FILE))
}

/// Like [`submission_dir`], but fails if a link leads out of `class_dir`.
pub fn resolve_submission_dir(
    class_dir: &Path,
    submission: &Submission,
) -> Result<PathBuf, RunDirError> {
    resolve_subdir(
        class_dir,
        Path::new(SUBMISSIONS_DIR).join(submission.dir_name()),
    )
}

fn read_grade(dir: &Path) -> Result<GradeDocument, RunDirError> {
    let mut grade = read_document(&dir.join(GRADE_FILE))?;
    locate_grade(&mut grade, dir)?;
    Ok(grade)
}

/// Reads a class. `class.json` is written only at the start and the end of its first grading, so
/// the grades that have finished in between are read from their own files.
fn read_class(dir: &Path) -> Result<ClassDocument, RunDirError> {
    let mut class = read_class_file(dir)?;
    for submission in &mut class.submissions {
        let grade_dir = resolve_submission_dir(dir, submission)?;
        locate_grade(&mut submission.grade, &grade_dir)?;

        let is_expected = |grade: &GradeDocument| {
            let Some(record) = &class.record else {
                return true;
            };
            record.pending.get(&submission.name) == Some(&grade.inputs_hash)
        };
        if !submission.is_finished()
            && !is_present(&grade_dir.join(REPLACED_DIR))
            && let Some(grade) = read_grade_file(&grade_dir)?.filter(is_expected)
        {
            submission.grade = grade;
        }
    }
    Ok(class)
}

/// Enters the progress of the regrade that is running in `dir` into its `class`. The result is only
/// for watching, because it mixes new grades with earlier inputs.
pub fn enter_progress(dir: &Path, class: &mut ClassDocument) {
    for submission in &mut class.submissions {
        if !is_present(&submission_dir(dir, submission).join(REPLACED_DIR)) {
            continue;
        }
        if let Ok(Some(grade)) = read_saved_grade(dir, submission) {
            submission.grade = grade;
            continue;
        }
        submission.grade.inputs_hash.clear();
        for item in &mut submission.grade.items {
            item.cause = ItemCause::NotRun;
        }
    }
}
