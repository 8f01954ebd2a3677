//! What a command has left in its directory, whichever command it was.

use std::path::{Path, PathBuf};

use crate::campaign::{CampaignDir, CampaignDocument, MANIFEST, Records};
use crate::document::{ClassDocument, GradeDocument, VerdictDocument};
use crate::run_dir::{RunDirError, VERDICT, read_json};

/// The document of a grading.
pub const GRADE: &str = "grade.json";
/// The document of a class.
pub const CLASS: &str = "class.json";
/// In the directory of a class: that of each grading, by the name of the submission.
pub const SUBMISSIONS: &str = "submissions";

/// A result, and where its files are.
#[derive(Debug, Clone)]
pub struct Outcome {
    /// Its directory.
    pub dir: PathBuf,
    /// Its document.
    pub document: Document,
}

/// The kinds of result.
#[derive(Debug, Clone)]
pub enum Document {
    /// Of `test` and `cluster`.
    Run(Box<VerdictDocument>),
    /// Of `grade`.
    Grade(GradeDocument),
    /// Of `grade --all`.
    Class(ClassDocument),
    /// Of `campaign` and `merge`.
    Campaign(Box<CampaignDocument>, Records),
}

impl Outcome {
    /// The outcome of a run.
    #[must_use]
    pub fn of_run(run: &VerdictDocument) -> Self {
        Self {
            dir: run.run_dir.clone().into(),
            document: Document::Run(Box::new(run.clone())),
        }
    }

    /// What `--format json` prints.
    ///
    /// # Errors
    /// Those of serde.
    pub fn to_json(&self) -> serde_json::Result<String> {
        Ok(match &self.document {
            Document::Run(run) => serde_json::to_string_pretty(run),
            Document::Grade(grade) => serde_json::to_string_pretty(grade),
            Document::Class(class) => serde_json::to_string_pretty(class),
            Document::Campaign(campaign, _) => serde_json::to_string_pretty(campaign),
        }? + "\n")
    }

    /// Reads a directory, or the one that a file is in.
    ///
    /// # Errors
    /// When it has no document, or that cannot be read.
    pub fn open(path: &Path) -> Result<Self, RunDirError> {
        let dir = path
            .parent()
            .filter(|_| path.is_file())
            .unwrap_or(path)
            .to_owned();
        let mut names = [VERDICT, GRADE, CLASS, MANIFEST].into_iter();
        let document = match names.find(|name| dir.join(name).is_file()) {
            Some(VERDICT) => Document::Run(read_json(&dir.join(VERDICT))?),
            Some(GRADE) => Document::Grade(read_json(&dir.join(GRADE))?),
            Some(CLASS) => Document::Class(read_json(&dir.join(CLASS))?),
            Some(_) => {
                let records = CampaignDir(&dir).read()?;
                Document::Campaign(Box::new(CampaignDocument::of(&records)), records)
            }
            None => return Err(RunDirError::NoResult { path: dir }),
        };
        Ok(Self { dir, document })
    }
}
