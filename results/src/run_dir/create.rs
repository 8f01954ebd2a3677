//! Creates run directories and removes earlier runs from them.

use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};

use super::{OwnFiles, RUN_FILES, ResultKind, RunDirError, is_present};

/// Name of the symlink to the most recent run. It is a sibling of the workload directories.
pub const LATEST_LINK: &str = "latest";

/// Name of the file that keeps a store out of Git.
pub const IGNORE_FILE: &str = ".gitignore";
/// The contents of [`IGNORE_FILE`], which tell it from a file of the user.
pub const IGNORE_TEXT: &str = "# Created by Splitbrain.\n*\n";

/// Creates `<root>/<workload>/<time>-<seed>`, with a numeric suffix if that exists. If this
/// creates `root` too, Git ignores it.
pub fn create_unique_dir(
    root: &Path,
    workload: &str,
    now: &jiff::ZonedDateTime,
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
/// system may not support symlinks or the name may be taken by the user.
pub(super) fn update_latest_link(root: &Path, path: &Path) {
    let Ok(target) = path.strip_prefix(root) else {
        return;
    };
    let name = root.join(LATEST_LINK);
    if is_present(&name) && !name.is_symlink() {
        return;
    }

    let link = tempfile::Builder::new()
        .prefix(".latest.")
        .make_in(root, |link| symlink(target, link));
    if let Ok(link) = link {
        // On failure the temporary link is removed when it is dropped.
        let _ = link.into_temp_path().persist(name);
    }
}

/// Removes the files of an earlier run from `path`. Without one, fails if a file has a name that a
/// run needs.
pub(super) fn remove_previous_run(path: &Path) -> Result<(), RunDirError> {
    if ResultKind::find(path).map_err(RunDirError::read(path))? == Some(ResultKind::Run) {
        return OwnFiles::of_run(path)
            .and_then(OwnFiles::remove)
            .map_err(RunDirError::write(path));
    }

    // A directory is shared with the files that the user has put into it.
    let mut files = RUN_FILES.iter().map(|name| path.join(name));
    match files.find(|file| file.symlink_metadata().is_ok_and(|file| !file.is_dir())) {
        Some(file) => Err(RunDirError::NotEmpty {
            path: path.to_owned(),
            kind: ResultKind::Run,
            example: file,
        }),
        None => Ok(()),
    }
}

/// Returns mode 0644 for output files. Temporary files would otherwise be readable only by their
/// owner.
pub(crate) fn world_readable_permissions() -> Permissions {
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
