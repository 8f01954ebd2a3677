//! Decides which files of a submission are kept when they take too much space.
//!
//! A replay can recreate the recording of a run from its plan and the submission's files. So the
//! recordings go first, starting with those of the runs that passed.

use std::cmp::Reverse;
use std::path::{Path, PathBuf};

use checker::report::Verdict;
use results::document::{GradeDocument, ItemResult};
use results::outcome::STAFF_REPORT_FILE;
use results::run_dir::{
    HISTORY_FILE, JOURNAL_FILE, NODES_DIR, OwnFiles, PLAN_FILE, PROGRAMS_DIR, REPORT_FILE,
    SHRUNK_DIR, START_DIR, disk_usage, remove_and_list, trim_to_size,
};
use sandbox::lookup;

use crate::prepare::kept_copy;
use crate::program::Settings;
use crate::run::report::{save_failure_reports, save_grade_page, save_staff_page};

/// Maximum size of the logs, journals and reports of a submission while it is being graded.
const MAX_RESULT_BYTES: u64 = 256 << 20;

/// Maximum size of all files of a graded submission. It leaves a part of 5 MB for `grade.json`.
const MAX_KEPT_BYTES: u64 = 4_400_000;

/// The entries of a run directory that a replay recreates.
const RECORDING: [&str; 4] = [HISTORY_FILE, JOURNAL_FILE, NODES_DIR, PROGRAMS_DIR];

/// Makes room for the next item, after `items`.
pub(super) fn limit_while_grading(dir: &Path, items: &[ItemResult]) {
    shrink(dir, items, &[], fair_share(dir).min(MAX_RESULT_BYTES));
}

/// Saves the submission without its `omitted` paths and the reports, and reduces the files to their
/// final size. The score depends on neither, so errors are ignored.
pub(super) fn finish(dir: &Path, grade: &GradeDocument, omitted: &[PathBuf], settings: &Settings) {
    if let Some(workspace) = kept_copy::workspace_dir(settings) {
        let _ = kept_copy::save(&workspace, omitted, dir, MAX_KEPT_BYTES);
    }
    shrink(dir, &grade.items, &[], fair_share(dir));
    let _ = save_failure_reports(grade, settings);
    let _ = save_grade_page(dir, grade, settings);

    let pages = [REPORT_FILE, STAFF_REPORT_FILE];
    let remaining = MAX_KEPT_BYTES.saturating_sub(size_of_entries(dir, &pages));
    shrink(dir, &grade.items, &pages, remaining.max(MAX_KEPT_BYTES / 2));
    // The page may link only to the reports that are left.
    let _ = save_staff_page(dir, grade);
}

/// Reduces the files of `items` and of their grade in `dir` to `max_bytes`. The `pages` and the
/// files of the user are neither counted nor deleted.
fn shrink(dir: &Path, items: &[ItemResult], pages: &[&str], max_bytes: u64) {
    let ids = Vec::from_iter(items.iter().map(|item| item.id.clone()));
    let Ok(mut keep) = OwnFiles::of_items(dir, &ids).map(|own| own.others) else {
        return;
    };
    keep.extend(pages.iter().map(|name| dir.join(name)));

    let mut runs: Vec<_> = items
        .iter()
        .flat_map(ItemResult::leaves)
        .flat_map(|item| &item.runs)
        .collect();
    // Without its plan, a later command would take the rest of a run for files of the user.
    let run_dirs = runs.iter().map(|run| PathBuf::from(&run.run_dir));
    for run_dir in run_dirs.chain([dir.join(START_DIR)]) {
        let plans = [run_dir.join(SHRUNK_DIR), run_dir].map(|dir| dir.join(PLAN_FILE));
        keep.extend(plans.into_iter().filter(|plan| lookup::exists(plan)));
    }
    // The recording of a failure that does not replay is the only evidence.
    runs.retain(|run| run.replayable || run.verdict == Verdict::Valid);
    runs.sort_by_cached_key(|run| {
        (
            run.verdict,
            Reverse(size_of_entries(run.run_dir.as_ref(), &RECORDING)),
        )
    });

    let kept_bytes = keep.iter().map(|path| disk_usage(path)).sum();
    let mut total_bytes = disk_usage(dir).saturating_sub(kept_bytes);
    let mut excess: Vec<PathBuf> = Vec::new();
    for names in [&RECORDING[..], &[REPORT_FILE]] {
        for run in &runs {
            if total_bytes > max_bytes {
                let run_dir = Path::new(&run.run_dir);
                total_bytes = total_bytes.saturating_sub(size_of_entries(run_dir, names));
                excess.extend(names.iter().map(|name| run_dir.join(name)));
            }
        }
    }

    excess.retain(|path| !keep.iter().any(|kept| kept.starts_with(path)));
    remove_and_list(dir, excess);
    trim_to_size(dir, &keep, max_bytes);
}

fn size_of_entries(dir: &Path, names: &[&str]) -> u64 {
    names.iter().map(|name| disk_usage(&dir.join(name))).sum()
}

/// Returns a quarter of the disk space that would be free without `dir`, in bytes. A submission
/// that keeps no more than this leaves room for the others.
fn fair_share(dir: &Path) -> u64 {
    let Ok(disk) = nix::sys::statvfs::statvfs(dir) else {
        return u64::MAX;
    };
    // Some file systems report no sizes.
    if disk.blocks() == 0 {
        return u64::MAX;
    }

    let free_bytes = u128::from(disk.blocks_available()) * u128::from(disk.fragment_size());
    let share = (free_bytes + u128::from(disk_usage(dir))) / 4;
    share.try_into().unwrap_or(u64::MAX)
}
