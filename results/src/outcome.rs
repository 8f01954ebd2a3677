//! Loads the result that a command stored in its output directory, whichever command it was.

use std::path::{Path, PathBuf};

use crate::campaign::{CampaignDir, CampaignDocument, MANIFEST_FILE, Records};
use crate::document::{ClassDocument, GradeDocument, Submission, VerdictDocument};
use crate::exit::Exit;
use crate::run_dir::names::REPLACED_DIR;
pub use crate::run_dir::names::{
    CLASS_FILE, EXPORT_DIR, GRADE_FILE, STAFF_REPORT_FILE, SUBMISSIONS_DIR,
};
use crate::run_dir::{
    PLAN_FILE, RunDir, RunDirError, VERDICT_FILE, is_present, locate_grade, read_document,
    read_verdict, resolve_subdir, write_json,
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

    /// Serializes the document as `--format json` prints it.
    ///
    /// # Errors
    ///
    /// Fails if serialization fails.
    pub fn to_json(&self) -> serde_json::Result<String> {
        let json = match &self.document {
            ResultDocument::Run(run) => serde_json::to_string_pretty(run.as_ref())?,
            ResultDocument::Grade(grade) => serde_json::to_string_pretty(grade)?,
            ResultDocument::Class(class) => serde_json::to_string_pretty(class)?,
            ResultDocument::Campaign(campaign, _) => {
                serde_json::to_string_pretty(campaign.as_ref())?
            }
        };
        Ok(json + "\n")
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

/// Atomically writes [`CLASS_FILE`] in `dir`.
pub fn write_class_file(dir: &Path, class: &ClassDocument) -> Result<(), RunDirError> {
    write_json(&dir.join(CLASS_FILE), class)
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

/// Reads a class. `class.json` is written only at the start and the end of grading, so the grades
/// that have finished in between are read from their own files.
fn read_class(dir: &Path) -> Result<ClassDocument, RunDirError> {
    let mut class = read_class_file(dir)?;
    for submission in &mut class.submissions {
        let grade_dir = resolve_submission_dir(dir, submission)?;
        locate_grade(&mut submission.grade, &grade_dir)?;

        if !submission.is_finished()
            && let Some(grade) = read_saved_grade(dir, submission)?
        {
            submission.grade = grade;
        }
    }
    Ok(class)
}
