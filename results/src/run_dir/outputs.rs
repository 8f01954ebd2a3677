//! Stores the files that programs have written, in a form that is harmless in a user's project.
//!
//! A result has only regular files. Their names are valid on every file system, and end in
//! [`SAVED_SUFFIX`], so that no test runner or build tool takes one for a source or a manifest.

use std::ffi::OsStr;
use std::fs::{self, File, Permissions};
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use super::trim::MAX_DEPTH;
use super::walk_tree;
use super::{make_writable, remove_tree};
use crate::untrusted::UntrustedDir;
use percent_encoding::{AsciiSet, CONTROLS, percent_encode};

/// The end of the name of each stored file.
pub const SAVED_SUFFIX: &str = ".saved";

/// The characters that NTFS and GitHub's `upload-artifact` reject, and the one that escapes them.
const RESERVED: &AsciiSet = &CONTROLS
    .add(b'"')
    .add(b'%')
    .add(b'*')
    .add(b':')
    .add(b'<')
    .add(b'>')
    .add(b'?')
    .add(b'\\')
    .add(b'|');

/// The length above which a name is shortened, so that it fits in `NAME_MAX` with its suffix.
const MAX_NAME_BYTES: usize = 200;

/// Deletes everything below `dir` except the regular files that `is_wanted` accepts, and the
/// directories that lead to them. It is asked about those directories too.
///
/// # Errors
///
/// Fails if an entry cannot be listed or deleted.
pub fn retain_files(dir: &Path, is_wanted: &dyn Fn(&Path) -> bool) -> io::Result<()> {
    retain_below(dir, 0, is_wanted).map(drop)
}

/// Implements [`retain_files`], and returns whether any file is left.
fn retain_below(dir: &Path, depth: usize, is_wanted: &dyn Fn(&Path) -> bool) -> io::Result<bool> {
    make_writable(dir);

    let mut has_files = false;
    for entry in fs::read_dir(dir)? {
        let entry = entry?;
        let path = entry.path();
        let kind = entry.file_type()?;
        let is_kept = if kind.is_dir() && depth < MAX_DEPTH && is_wanted(&path) {
            retain_below(&path, depth + 1, is_wanted)?
        } else {
            kind.is_file() && is_wanted(&path)
        };

        if !is_kept {
            remove_tree(&path)?;
        }
        has_files |= is_kept;
    }
    Ok(has_files)
}

/// Copies the regular files below `from` to `to`, under harmless names.
///
/// # Errors
///
/// Continues if a file cannot be copied, and returns the first error.
pub fn save_files(from: &Path, to: &Path) -> io::Result<()> {
    let source = UntrustedDir::open(from)?;
    let mut first_error = Ok(());
    for entry in walk_tree(from) {
        let result = match entry {
            Ok(entry) if entry.file_type().is_file() => {
                let name = entry.path().strip_prefix(from);
                save_file(&source, name.expect("the walk stays below its root"), to)
            }
            Ok(_) => Ok(()),
            Err(error) => Err(error.into()),
        };
        first_error = first_error.and(result);
    }
    first_error
}

fn save_file(source: &UntrustedDir, name: &Path, to: &Path) -> io::Result<()> {
    let mut file = match source.open_file(name, u64::MAX) {
        Err(error) if error.kind() == io::ErrorKind::PermissionDenied => {
            fs::set_permissions(source.path().join(name), Permissions::from_mode(0o600))?;
            source.open_file(name, u64::MAX)?
        }
        result => result?,
    };

    let target = to.join(saved_path(name));
    fs::create_dir_all(target.parent().unwrap_or(to))?;
    io::copy(&mut file, &mut File::create_new(target)?).map(drop)
}

/// Returns the relative path under which a result has the file `name`.
fn saved_path(name: &Path) -> PathBuf {
    let mut path = PathBuf::from_iter(name.iter().map(escape_name)).into_os_string();
    path.push(SAVED_SUFFIX);
    path.into()
}

fn escape_name(name: &OsStr) -> String {
    let escaped = percent_encode(name.as_bytes(), RESERVED).to_string();
    if escaped.len() <= MAX_NAME_BYTES {
        return escaped;
    }
    let hash = blake3::hash(name.as_bytes()).to_hex();
    format!("{}-{}", &escaped[..MAX_NAME_BYTES], &hash[..16])
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;

    fn list(dir: &Path) -> Vec<String> {
        let entries = walk_tree(dir).min_depth(1).sort_by_file_name();
        let paths = entries.into_iter().map(|entry| entry.unwrap().into_path());
        paths
            .map(|path| path.strip_prefix(dir).unwrap().display().to_string())
            .collect()
    }

    #[test]
    fn retains_only_wanted_regular_files() {
        let temp = tempfile::tempdir().unwrap();
        let dir = temp.path();
        for name in ["a/new", "a/old", "b/old", "old/new"] {
            fs::create_dir_all(dir.join(name).parent().unwrap()).unwrap();
            fs::write(dir.join(name), "").unwrap();
        }
        symlink("new", dir.join("a/link")).unwrap();
        symlink("/", dir.join("root")).unwrap();

        retain_files(dir, &|path| !path.ends_with("old")).unwrap();

        assert_eq!(list(dir), ["a", "a/new"]);
    }

    #[test]
    fn saved_names_are_harmless_and_distinct() {
        let temp = tempfile::tempdir().unwrap();
        let from = temp.path().join("from");
        let to = temp.path().join("to");
        fs::create_dir_all(from.join("10:30")).unwrap();
        let long_name = ":".repeat(254);
        for name in ["10:30/go.mod", "a\n", "a%0A", &long_name, &long_name[1..]] {
            fs::write(from.join(name), "text").unwrap();
        }

        save_files(&from, &to).unwrap();

        let names = list(&to);
        assert_eq!(names.len(), 6);
        assert_eq!(
            names[2..],
            [
                "10%3A30",
                "10%3A30/go.mod.saved",
                "a%0A.saved",
                "a%250A.saved"
            ]
        );
        assert_eq!(fs::read(to.join("a%0A.saved")).unwrap(), b"text");
    }
}
