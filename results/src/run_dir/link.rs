//! Copies results without taking more space.

use std::path::Path;
use std::{fs, io};

use super::is_present;
use super::walk_tree;

/// Gives `to` a hard link to, or else a copy of, each regular file below `from` that it lacks.
/// Symbolic links are not followed on either side.
///
/// # Errors
///
/// Continues if a file cannot be created, and returns the first error.
/// Missing and forbidden files are skipped, because a program can make its own unreadable.
pub fn link_tree(from: &Path, to: &Path) -> io::Result<()> {
    let mut first_error = Ok(());
    for entry in walk_tree(from).follow_root_links(false) {
        let entry = match entry.map_err(io::Error::from) {
            Ok(entry) => entry,
            Err(error) if is_inaccessible(&error) => continue,
            Err(error) => {
                first_error = first_error.and(Err(error));
                continue;
            }
        };

        let mut target = to.to_owned();
        target.extend(
            entry
                .path()
                .strip_prefix(from)
                .expect("the walk stays below its root"),
        );
        if entry.file_type().is_dir() {
            if target.is_symlink() {
                return Err(io::ErrorKind::NotADirectory.into());
            }
            first_error = first_error.and(fs::create_dir_all(&target));
        } else if entry.file_type().is_file() && !is_present(&target) {
            first_error = first_error.and(link_or_copy(entry.path(), &target));
        }
    }
    first_error
}

fn is_inaccessible(error: &io::Error) -> bool {
    matches!(
        error.kind(),
        io::ErrorKind::NotFound | io::ErrorKind::PermissionDenied
    )
}

pub(super) fn link_or_copy(from: &Path, to: &Path) -> io::Result<()> {
    if fs::hard_link(from, to).is_ok() {
        return Ok(());
    }
    match fs::File::open(from) {
        Err(error) if is_inaccessible(&error) => Ok(()),
        _ => fs::copy(from, to).map(drop),
    }
}
