//! Creates run directories and removes earlier runs from them.

use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};

use super::tree::remove_tree;
use super::{
    ENVIRONMENT, HISTORY, JOURNAL, NODES, PLAN, PROGRAMS, REPORT, RunDirError, SCENARIO, SHRINK,
    VERDICT, WORKLOAD,
};

/// The link to the last run, beside the workloads' directories.
const LATEST: &str = "latest";

/// Names of all files and directories that a run leaves in its directory.
/// They are removed in this order: a kill must not leave an old verdict beside a new record.
pub(crate) const RUN_FILES: &[&str] = &[
    VERDICT,
    REPORT,
    SHRINK,
    HISTORY,
    JOURNAL,
    NODES,
    PROGRAMS,
    SCENARIO,
    WORKLOAD,
    ENVIRONMENT,
    PLAN,
];

/// Creates `<root>/<workload>/<time>-<seed>`, with a numeric suffix if that exists.
pub(super) fn make_unique(
    root: &Path,
    workload: &str,
    now: &jiff::Zoned,
    seed: &str,
) -> Result<PathBuf, RunDirError> {
    let parent = root.join(as_name(workload));
    fs::create_dir_all(&parent).map_err(RunDirError::create(&parent))?;
    let name = format!("{}-{}", now.strftime("%Y%m%dT%H%M%S"), as_name(seed));
    let mut path = parent.join(&name);
    for n in 2.. {
        match fs::create_dir(&path) {
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {
                path = parent.join(format!("{name}-{n}"));
            }
            made => {
                made.map_err(RunDirError::create(&path))?;
                break;
            }
        }
    }
    Ok(path)
}

/// Points `<root>/latest` to this run, replacing an earlier link atomically. Errors are ignored:
/// the file system may have no links, or something else has that name.
pub(super) fn point_latest(root: &Path, path: &Path) {
    let Ok(target) = path.strip_prefix(root) else {
        return;
    };
    let link = tempfile::Builder::new()
        .prefix(".latest.")
        .make_in(root, |link| symlink(target, link));
    if let Ok(link) = link {
        // On failure the temporary link is removed when it is dropped.
        let _ = link.into_temp_path().persist(root.join(LATEST));
    }
}

/// Removes an earlier run; any other content is an error.
pub(super) fn make_fresh(path: &Path) -> Result<(), RunDirError> {
    let mut entries = Vec::new();
    for entry in fs::read_dir(path).map_err(RunDirError::read(path))? {
        entries.push(entry.map_err(RunDirError::read(path))?.file_name());
    }
    let is_run_file = |name: &std::ffi::OsString| RUN_FILES.iter().any(|known| name == known);
    let is_run = entries.iter().any(|name| name == PLAN) && entries.iter().all(is_run_file);
    if !entries.is_empty() && !is_run {
        return Err(RunDirError::Occupied {
            path: path.to_owned(),
        });
    }
    for name in RUN_FILES {
        let path = path.join(name);
        remove_tree(&path).map_err(RunDirError::write(&path))?;
    }
    Ok(())
}

/// The mode of published files; temporary files are private by default.
pub(super) fn readable() -> Permissions {
    Permissions::from_mode(0o644)
}

/// Turns a text into a file name, without characters that could lead to another directory.
fn as_name(text: &str) -> String {
    let plain = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_' | '.');
    let name: String = text
        .chars()
        .map(|c| if plain(c) { c } else { '-' })
        .collect();
    if name.starts_with('.') || name.is_empty() || name == LATEST {
        format!("_{name}")
    } else {
        name
    }
}

#[cfg(test)]
mod tests {
    use super::as_name;

    #[test]
    fn a_name_stays_in_its_directory() {
        assert_eq!(as_name("g-counter"), "g-counter");
        assert_eq!(as_name("../x y"), "_..-x-y");
        assert_eq!(as_name("latest"), "_latest");
        assert_eq!(as_name(""), "_");
    }
}
