//! Finds the smallest run that fails like a given one.

use std::path::{Path, PathBuf};

use crate::document::{GradeDocument, VerdictDocument};
use crate::render::blocks::grade::group_by_cause;
use crate::run_dir::{PLAN_FILE, SHRUNK_DIR, SHRUNK_SUFFIX, read_verdict, resolve_subdir};

/// The smallest run that fails like the run of a page.
#[derive(Debug, Clone)]
pub struct SmallestRun {
    /// The verdict that has it as its reported run.
    pub(super) original: VerdictDocument,
    /// The text of a link to it, if it is not this run's own.
    pub(super) origin: String,
    /// The directory of a page that has more about it, relative to the directory of this run.
    pub(super) page_dir: Option<PathBuf>,
    /// Whether it was shrunk from this run, and not from another one with the same failure.
    pub(super) is_own: bool,
}

impl SmallestRun {
    /// Returns the run to which `run` was shrunk, or else that of an item of `grade` with the same
    /// failure.
    #[must_use]
    pub fn find(run: &VerdictDocument, grade: Option<&GradeDocument>) -> Option<Self> {
        run.primary_anomaly()?;
        Self::from_reduction(run)
            .or_else(|| Self::from_sibling(run))
            .or_else(|| Self::from_other_item(run, grade?))
    }

    fn from_reduction(run: &VerdictDocument) -> Option<Self> {
        let is_shrunk = run.reduction.as_ref()?.smallest.is_some();
        is_shrunk.then(|| Self {
            original: run.clone(),
            origin: String::new(),
            page_dir: Some(SHRUNK_DIR.into()),
            is_own: true,
        })
    }

    /// Reads the result of `shrink` or of a campaign, which is next to the run.
    fn from_sibling(run: &VerdictDocument) -> Option<Self> {
        let dir = Path::new(&run.run_dir);
        let name = format!("{}{SHRUNK_SUFFIX}", dir.file_name()?.to_str()?);
        let sibling = resolve_subdir(dir.parent()?, &name).ok()?;
        let smallest = read_verdict(&sibling).ok()?;
        // The directory of the run may have been used again since.
        let written_at = |dir: &Path| dir.join(PLAN_FILE).metadata().ok()?.modified().ok();
        (written_at(dir)? <= written_at(&sibling)?).then(|| Self {
            original: smallest,
            origin: String::new(),
            page_dir: Some(Path::new("..").join(name)),
            is_own: true,
        })
    }

    fn from_other_item(run: &VerdictDocument, grade: &GradeDocument) -> Option<Self> {
        let is_this_run = |other: &VerdictDocument| other.run_dir == run.run_dir;
        let causes = group_by_cause(grade);
        let cause = causes
            .iter()
            .find(|items| items.iter().any(|item| item.runs.iter().any(is_this_run)))?;
        let other = cause[0].failed_run()?;
        Some(Self {
            origin: format!("Smallest run, from {}", cause[0].id),
            page_dir: Some(relative_path(run.run_dir.as_ref(), other.run_dir.as_ref())),
            is_own: false,
            ..Self::from_reduction(other)?
        })
    }
}

/// Returns the path from the directory `from` to `to`, which both start in the same directory.
fn relative_path(from: &Path, to: &Path) -> PathBuf {
    let common = from
        .iter()
        .zip(to)
        .take_while(|(own, other)| own == other)
        .count();
    let mut path = PathBuf::from_iter(from.iter().skip(common).map(|_| ".."));
    path.extend(to.iter().skip(common));
    path
}
