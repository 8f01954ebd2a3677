//! Writes the pages that a full disk or a kill has left out of a result.

use std::path::Path;

use checker::Verdict;
use results::campaign::{RUNS_DIR, Records};
use results::document::Submission;
use results::outcome::{CommandOutcome, GRADE_FILE, STAFF_REPORT_FILE, submission_dir};
use results::run_dir::{
    REMOVED_FILE, REPORT_FILE, RunDirError, VERDICT_FILE, has_recording, read_text, resolve_subdir,
};

use super::{save_grade_page, save_html};
use crate::program::Settings;

/// Writes the page of the run in `dir`, if it has none and its files are left. Returns whether it
/// did.
pub(crate) fn save_for_run(dir: &Path, settings: &Settings) -> Result<bool, RunDirError> {
    let is_missing =
        has_recording(dir) && dir.join(VERDICT_FILE).exists() && !dir.join(REPORT_FILE).exists();
    if is_missing {
        save_html(&CommandOutcome::open(dir)?, settings)?;
    }
    Ok(is_missing)
}

/// Writes the missing pages of a graded submission, and those of its failed runs.
pub(crate) fn save_for_submission(
    class_dir: &Path,
    submission: &Submission,
    settings: &Settings,
) -> Result<(), RunDirError> {
    let dir = submission_dir(class_dir, submission);
    let grade = &submission.grade;
    if !dir.join(GRADE_FILE).exists() {
        return Ok(());
    }

    // These files were deleted to save space.
    let removed = read_text(&dir.join(REMOVED_FILE)).unwrap_or_default();
    let mut is_outdated = !dir.join(REPORT_FILE).exists()
        || (grade.has_staff_page() && !dir.join(STAFF_REPORT_FILE).exists());
    for run in grade.runs().filter(|run| run.verdict != Verdict::Valid) {
        let run_dir = Path::new(&run.run_dir);
        let page = run_dir
            .strip_prefix(&dir)
            .unwrap_or(run_dir)
            .join(REPORT_FILE);
        if !removed.contains(&*page.to_string_lossy()) {
            is_outdated |= save_for_run(run_dir, settings)?;
        }
    }

    if is_outdated {
        save_grade_page(&dir, grade, settings)?;
    }
    Ok(())
}

/// Writes the missing pages of the runs of a campaign that did not pass.
pub(crate) fn save_for_campaign(
    dir: &Path,
    records: &Records,
    settings: &Settings,
) -> Result<(), RunDirError> {
    for (_, run) in records.non_control_runs() {
        let name = Path::new(RUNS_DIR).join(&run.id);
        if run.verdict != Verdict::Valid && !dir.join(&name).join(REPORT_FILE).exists() {
            save_for_run(&resolve_subdir(dir, name)?, settings)?;
        }
    }
    Ok(())
}
