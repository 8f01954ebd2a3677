//! Creates run directories and removes earlier runs from them.

use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};

use super::remove::remove_tree;
use super::{
    CANDIDATE_DIR, ENVIRONMENT_FILE, HISTORY_FILE, JOURNAL_FILE, NODES_DIR, PLAN_FILE,
    PROGRAMS_DIR, REMOVED_FILE, REPORT_FILE, RunDirError, SCENARIO_FILE, SHRINK_FILE, SHRUNK_DIR,
    VERDICT_FILE, WORKLOAD_FILE,
};

/// Name of the symlink to the most recent run. It is a sibling of the workload directories.
pub const LATEST_LINK: &str = "latest";

/// Name of the file that keeps a store out of Git.
pub const IGNORE_FILE: &str = ".gitignore";
/// The contents of [`IGNORE_FILE`], which tell it from a file of the user.
pub const IGNORE_TEXT: &str = "# Created by Splitbrain.\n*\n";

/// Names of all files and directories that a run can create in its directory.
///
/// `remove_previous_run` removes them in this order. The verdict comes first, so that a kill cannot
/// leave a stale verdict next to newer files.
pub(crate) const RUN_FILES: &[&str] = &[
    VERDICT_FILE,
    REPORT_FILE,
    SHRINK_FILE,
    SHRUNK_DIR,
    CANDIDATE_DIR,
    REMOVED_FILE,
    HISTORY_FILE,
    JOURNAL_FILE,
    NODES_DIR,
    PROGRAMS_DIR,
    SCENARIO_FILE,
    WORKLOAD_FILE,
    ENVIRONMENT_FILE,
    PLAN_FILE,
];

/// Creates `<root>/<workload>/<time>-<seed>`, with a numeric suffix if that exists. If this
/// creates `root` too, Git ignores it.
pub fn create_unique_dir(
    root: &Path,
    workload: &str,
    now: &jiff::Zoned,
    seed: &str,
) -> Result<PathBuf, RunDirError> {
    let is_new_store = fs::create_dir(root).is_ok();
    let parent = root.join(sanitize_file_name(workload));
    fs::create_dir_all(&parent).map_err(RunDirError::create(&parent))?;

    let name = format!(
        "{}-{}",
        now.strftime("%Y%m%dT%H%M%S"),
        sanitize_file_name(seed)
    );

    let mut path = parent.join(&name);
    let mut suffix = 1;
    loop {
        match fs::create_dir(&path) {
            Ok(()) => break,
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {
                suffix += 1;
                path = parent.join(format!("{name}-{suffix}"));
            }
            Err(source) => return Err(RunDirError::Create { path, source }),
        }
    }

    if is_new_store {
        // A parallel run would take a partial or temporary file in `root` for one of the project.
        let draft = path.join(IGNORE_FILE);
        fs::write(&draft, IGNORE_TEXT).map_err(RunDirError::write(&draft))?;
        fs::rename(&draft, root.join(IGNORE_FILE)).map_err(RunDirError::write(&draft))?;
    }
    Ok(path)
}

/// Atomically points the symlink `<root>/latest` to `path`. Errors are ignored, because the file
/// system may not support symlinks or the name may be taken by a directory.
pub(super) fn update_latest_link(root: &Path, path: &Path) {
    let Ok(target) = path.strip_prefix(root) else {
        return;
    };
    let link = tempfile::Builder::new()
        .prefix(".latest.")
        .make_in(root, |link| symlink(target, link));
    if let Ok(link) = link {
        // On failure the temporary link is removed when it is dropped.
        let _ = link.into_temp_path().persist(root.join(LATEST_LINK));
    }
}

/// Removes the files of an earlier run from `path`. Fails without removing anything if the
/// directory contains other files.
pub(super) fn remove_previous_run(path: &Path) -> Result<(), RunDirError> {
    let mut entries = Vec::new();
    for entry in fs::read_dir(path).map_err(RunDirError::read(path))? {
        entries.push(entry.map_err(RunDirError::read(path))?.file_name());
    }

    let is_run_file = |name: &std::ffi::OsString| RUN_FILES.iter().any(|known| name == known);
    let is_run = entries.iter().any(|name| name == PLAN_FILE) && entries.iter().all(is_run_file);
    if !entries.is_empty() && !is_run {
        return Err(RunDirError::NotEmpty {
            path: path.to_owned(),
        });
    }

    for name in RUN_FILES {
        let file = path.join(name);
        remove_tree(&file).map_err(RunDirError::write(&file))?;
    }
    Ok(())
}

/// Returns mode 0644 for output files. Temporary files would otherwise be readable only by their
/// owner.
pub(super) fn world_readable_permissions() -> Permissions {
    Permissions::from_mode(0o644)
}

/// Converts a string to a safe file name that cannot escape its directory or collide with `latest`.
fn sanitize_file_name(text: &str) -> String {
    let is_safe = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_' | '.');
    let name: String = text
        .chars()
        .map(|c| if is_safe(c) { c } else { '-' })
        .collect();
    if name.starts_with('.') || name.is_empty() || name == LATEST_LINK {
        format!("_{name}")
    } else {
        name
    }
}

#[cfg(test)]
mod tests {
    use super::sanitize_file_name;

    #[test]
    fn sanitized_name_cannot_escape_directory() {
        assert_eq!(sanitize_file_name("g-counter"), "g-counter");
        assert_eq!(sanitize_file_name("../x y"), "_..-x-y");
        assert_eq!(sanitize_file_name("latest"), "_latest");
        assert_eq!(sanitize_file_name(""), "_");
    }
}
