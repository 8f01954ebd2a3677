//! Removes directory trees created by untrusted programs, which may be very deep or read-only.

use std::fs::{self, File, Permissions};
use std::io;
use std::os::unix::fs::{OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};

use cap_std::fs::{Dir, MetadataExt};

/// Removes a file, or a directory and its contents. Succeeds if `path` does not exist.
///
/// Nested directories are first moved directly below `path`, so neither `PATH_MAX` nor the limit on
/// open files restricts the depth. No link leads out of the tree, even if a program changes it
/// meanwhile.
///
/// # Errors
///
/// Fails if an entry cannot be removed, for example a file in a directory that another user owns.
pub fn remove_tree(path: &Path) -> io::Result<()> {
    let result = match fs::symlink_metadata(path) {
        Ok(metadata) if metadata.is_dir() => remove_directory(path),
        Ok(_) => fs::remove_file(path),
        Err(error) => Err(error),
    };
    match result {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        other => other,
    }
}

fn remove_directory(path: &Path) -> io::Result<()> {
    let root = open_without_following(path)?;
    let mut next_suffix = 0;
    let mut stack = vec![PathBuf::from(".")];
    while let Some(name) = stack.pop() {
        let is_root = name == Path::new(".");
        unlock(&root, &name);
        for entry in root.read_dir(&name)? {
            let entry = entry?;
            let child = name.join(entry.file_name());
            if !entry.file_type()?.is_dir() {
                entry.remove_file()?;
            } else if is_root {
                stack.push(child);
            } else {
                stack.push(move_to_root(&root, &child, &mut next_suffix)?);
            }
        }
        if !is_root {
            root.remove_dir(name)?;
        }
    }
    fs::remove_dir(path)
}

fn open_without_following(path: &Path) -> io::Result<Dir> {
    let mut options = File::options();
    options
        .read(true)
        .custom_flags(libc::O_DIRECTORY | libc::O_NOFOLLOW);
    // This never applies to root, for whom a link in place of the directory would be dangerous.
    let inside = options.open(path.join("."));
    if inside.is_err_and(|error| error.kind() == io::ErrorKind::PermissionDenied) {
        make_writable(path);
    }
    options.open(path).map(Dir::from_std_file)
}

/// Moves the directory `name` directly below `root` under an unused name, and returns that name.
fn move_to_root(root: &Dir, name: &Path, next_suffix: &mut u64) -> io::Result<PathBuf> {
    unlock(root, name);
    loop {
        let target = PathBuf::from(format!(".removed.{next_suffix}"));
        *next_suffix += 1;
        if root.symlink_metadata(&target).is_err() {
            root.rename(name, root, &target)?;
            return Ok(target);
        }
    }
}

/// Like [`make_writable`], for the directory `name` beneath `root`.
fn unlock(root: &Dir, name: &Path) {
    let is_open = |dir: cap_std::fs::Metadata| dir.mode() & 0o700 == 0o700;
    if !root.symlink_metadata(name).is_ok_and(is_open) {
        let mode = cap_std::fs::Permissions::from_std(Permissions::from_mode(0o755));
        let _ = root.set_permissions(name, mode);
    }
}

/// Sets the mode of a directory to 0755. Errors are ignored, because the write that follows will
/// report them.
pub fn make_writable(directory: &Path) {
    let _ = fs::set_permissions(directory, Permissions::from_mode(0o755));
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::fs::symlink;

    /// Creates `levels` nested directories. The full path can exceed `PATH_MAX`.
    pub(super) fn create_deep_tree(top: &Path, levels: u32) {
        fs::create_dir(top).expect("create directory");
        for _ in 0..levels {
            // Build from the inside out, by moving the tree into a new parent, so that paths stay
            // short.
            let outer = top.with_extension("outer");
            fs::create_dir(&outer).expect("create directory");
            fs::rename(top, outer.join("d")).expect("rename succeeds");
            fs::rename(&outer, top).expect("rename succeeds");
        }
    }

    #[test]
    fn removes_deep_read_only_tree_without_following_symlinks() {
        let temp = tempfile::tempdir().expect("create directory");
        let top = temp.path().join("top");
        let other = temp.path().join("other");
        create_deep_tree(&top, 5_000);
        fs::write(&other, "text").expect("write succeeds");
        symlink(&other, top.join("link")).expect("symlink operation succeeds");
        symlink("/dev/zero", top.join("endless")).expect("symlink operation succeeds");

        let locked = top.join("locked");
        fs::create_dir_all(locked.join("inner")).expect("create directory");
        fs::write(locked.join("inner/file"), "x").expect("write succeeds");
        for path in [locked.join("inner"), locked] {
            fs::set_permissions(path, Permissions::from_mode(0o500)).expect("read-only");
        }

        remove_tree(&top).expect("remove succeeds");
        assert!(!top.exists());
        assert_eq!(fs::read_to_string(&other).expect("still there"), "text");

        remove_tree(&top).expect("nothing to remove");
        remove_tree(&other).expect("a file is removed as well");
        assert!(!other.exists());
    }
}
