//! The files that belong to a project.

use results::run_dir::PLAN_FILE;
use sandbox::lookup;
use walkdir::DirEntry;

const SKIPPED_DIRS: [&str; 5] = [".git", "runs", "node_modules", "site-packages", "target"];

/// Returns whether an entry has packages or results, rather than the project's own code.
pub(crate) fn is_skipped(entry: &DirEntry) -> bool {
    let is_run = entry.file_type().is_dir() && lookup::exists(entry.path().join(PLAN_FILE));
    is_run || SKIPPED_DIRS.iter().any(|name| entry.file_name() == *name)
}
