//! Quotes the line of code at which a test has failed.

use std::path::Path;

use checker::formatting::truncate;
use results::VerdictDocument;
use results::run_dir::walk_tree;
use results::untrusted::UntrustedDir;

use crate::program::Settings;
use crate::program::files::is_own_code;

const MAX_SEARCHED_ENTRIES: usize = 20_000;
const MAX_SOURCE_BYTES: u64 = 1 << 20;
const MAX_LINE_CHARS: usize = 200;

/// Starts the explanation of each failed test with its line from `project`. The files of a graded
/// run may be the teacher's secret.
pub(super) fn quote(document: &mut VerdictDocument, project: &Path, settings: &Settings) {
    if settings.trust().is_graded() {
        return;
    }

    for anomaly in document
        .checks
        .iter_mut()
        .flat_map(|check| &mut check.anomalies)
    {
        if let Some(site) = anomaly.failed_test()
            && let Some(location) = &site.location
            && let Some(line) = read_line(project, location)
        {
            anomaly
                .steps
                .insert(0, format!("{location}: `{line}`").into());
        }
    }
}

/// Returns the line at `FILE:LINE`, if exactly one file of the project has that name.
fn read_line(project: &Path, location: &str) -> Option<String> {
    let (name, number) = location.rsplit_once(':')?;
    let index = number.parse::<usize>().ok()?.checked_sub(1)?;

    let mut files = walk_tree(project)
        .min_depth(1)
        .into_iter()
        .filter_entry(is_own_code)
        .take(MAX_SEARCHED_ENTRIES)
        .flatten()
        .filter(|entry| entry.file_name() == name);
    let file = files.next()?;
    if files.next().is_some() {
        return None;
    }

    let path = file.path().strip_prefix(project).ok()?.to_str()?;
    let bytes = UntrustedDir::open(project)
        .ok()?
        .read(path, MAX_SOURCE_BYTES)
        .ok()?;
    let text = String::from_utf8_lossy(&bytes);
    Some(truncate(text.lines().nth(index)?.trim(), MAX_LINE_CHARS))
}
