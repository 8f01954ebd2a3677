//! A program's view of the file system: a set of paths with access levels. A file has the access of
//! its nearest listed ancestor, and is hidden if there is none.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Component, Path, PathBuf};

use crate::{TMP_DIRS, lookup};

/// System directories that programs and their runtimes need to read.
const SYSTEM_DIRS: &[&str] = &[
    "/bin",
    "/etc",
    "/gnu/store",
    "/lib",
    "/lib32",
    "/lib64",
    "/nix/store",
    "/opt",
    "/sbin",
    "/snap",
    "/usr",
    "/sys/devices/system",
    "/sys/fs/cgroup",
    "/sys/kernel/mm",
    "/var/lib/gems",
];
const DEVICES: [&str; 5] = ["full", "null", "random", "urandom", "zero"];
const FD_SYMLINKS: [(&str, &str); 4] = [
    ("fd", "fd"),
    ("stdin", "fd/0"),
    ("stdout", "fd/1"),
    ("stderr", "fd/2"),
];
/// `S_IROTH`, whose type differs between systems.
const OTHERS_READ: u32 = 0o004;
/// Maximum number of symbolic links in a path, as in the kernel.
const MAX_SYMLINKS: u32 = 40;

/// The access that a program has to a file or directory tree.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Access {
    /// No access.
    Hidden,
    /// Read and execute.
    Read,
    /// Full access to a directory.
    Write,
    /// Read and write access to a device file, without permission to change its mode.
    Device,
    /// The program sees an empty, writable tmpfs in place of the directory. Without namespaces, the
    /// directory is hidden.
    Private,
}

/// Paths with their access levels, plus the directories and symbolic links needed to reach them.
#[derive(Debug, Clone, Default)]
pub struct View {
    /// Access levels by canonical path.
    access_by_path: BTreeMap<PathBuf, Access>,
    /// Symbolic links traversed to reach the paths in `access_by_path`, with their targets.
    pub(crate) symlinks: BTreeMap<PathBuf, PathBuf>,
    /// Directories traversed to reach the paths in `access_by_path`.
    pub(crate) traversed_dirs: BTreeSet<PathBuf>,
    /// The canonical paths below which symbolic links are not followed.
    pub(crate) link_free_dirs: Vec<PathBuf>,
}

impl View {
    /// Returns a view with read-only system directories and with sensitive files hidden.
    #[must_use]
    pub fn with_system_defaults() -> Self {
        let mut view = Self::default();
        view.set_access(Access::Read, SYSTEM_DIRS);
        // Container images often keep project sources in `/usr/src`.
        view.set_access(Access::Hidden, ["/dev", "/usr/src"]);
        view.set_access(Access::Device, DEVICES.map(|name| format!("/dev/{name}")));
        view.set_access(Access::Private, ["/dev/shm"]);
        view.set_access(Access::Private, TMP_DIRS);

        for (name, target) in FD_SYMLINKS {
            let link = Path::new("/dev").join(name);
            view.symlinks
                .insert(link, Path::new("/proc/self").join(target));
        }
        if crate::is_root() {
            view.hide_unreadable(Path::new("/etc"));
        }
        view
    }

    /// Recursively hides the entries of `dir` that are not world-readable.
    fn hide_unreadable(&mut self, dir: &Path) {
        for entry in dir_entries(dir) {
            match lookup::ok(dir, entry.metadata()) {
                Some(file) if file.mode() & OTHERS_READ == 0 => {
                    self.set_access(Access::Hidden, [entry.path()]);
                }
                Some(file) if file.is_dir() => self.hide_unreadable(&entry.path()),
                _ => {}
            }
        }
    }

    /// Sets the access level of `paths`, following symbolic links. Skips paths that do not exist.
    pub fn set_access(
        &mut self,
        access: Access,
        paths: impl IntoIterator<Item = impl AsRef<Path>>,
    ) {
        for path in paths {
            self.set_path_access(access, path.as_ref());
        }
    }

    /// Like [`Self::set_access`], for one path.
    fn set_path_access(&mut self, access: Access, path: &Path) {
        let Ok(path) = std::path::absolute(path) else {
            return;
        };
        // The sandbox sets up `/proc` separately.
        if !lookup::exists(&path) || path.starts_with("/proc") {
            return;
        }

        let real_path = match access {
            Access::Hidden => lookup::canonicalize(&path),
            _ => self.resolve(&path, MAX_SYMLINKS),
        };
        if let Some(real_path) = real_path {
            self.access_by_path.insert(real_path, access);
        }
    }

    /// Makes the absolute `path` writable, unless it resolves to a place outside of `top`. It is
    /// resolved only once, because a running program may exchange it with a link.
    pub fn set_writable_within(&mut self, path: &Path, top: &Path) {
        if let Some(top) = lookup::canonicalize(top)
            && let Some(real_path) = self.resolve(path, MAX_SYMLINKS)
            && real_path.starts_with(top)
            && lookup::exists(&real_path)
        {
            self.access_by_path.insert(real_path, Access::Write);
        }
    }

    /// Makes an absolute path readable. If it is a symbolic link, its target keeps its access
    /// level.
    pub fn expose_without_following(&mut self, path: &Path) {
        let Some(target) = lookup::read_link(path) else {
            self.set_access(Access::Read, [path]);
            return;
        };

        if let Some(parent) = path.parent()
            && let Some(name) = path.file_name()
            && let Some(dir) = self.resolve(parent, MAX_SYMLINKS)
        {
            self.symlinks.insert(dir.join(name), target);
            self.traversed_dirs.insert(dir);
        }
    }

    /// Shows the hidden entries of `dir` as empty directories.
    pub fn show_names(&mut self, dir: &Path) {
        if lookup::is_dir(dir)
            && let Some(dir) = self.resolve(dir, MAX_SYMLINKS)
        {
            self.traversed_dirs
                .extend(dir_entries(&dir).map(|entry| entry.path()));
            self.traversed_dirs.insert(dir);
        }
    }

    /// Makes the symbolic links in the listed paths below `dir` fail with `ELOOP`. This needs
    /// namespaces.
    pub fn disable_links_below(&mut self, dir: &Path) {
        if let Some(dir) = lookup::canonicalize(dir) {
            self.link_free_dirs.push(dir);
        }
    }

    /// Forgets which paths in and below `dir` were hidden.
    pub fn reveal_below(&mut self, dir: &Path) {
        if let Some(dir) = lookup::canonicalize(dir) {
            self.access_by_path
                .retain(|path, access| *access != Access::Hidden || !path.starts_with(&dir));
        }
    }

    /// Canonicalizes `path`. Records the directories and symbolic links that it traverses, so that
    /// the original path also resolves inside the sandbox.
    fn resolve(&mut self, path: &Path, links_left: u32) -> Option<PathBuf> {
        let mut current = PathBuf::from("/");
        for part in path.components().skip(1) {
            self.traversed_dirs.insert(current.clone());

            let next = current.join(part);
            if part == Component::ParentDir {
                current.pop();
            } else if let Some(target) = lookup::read_link(&next) {
                current = self.resolve(&current.join(&target), links_left.checked_sub(1)?)?;
                self.symlinks.insert(next, target);
            } else {
                current = next;
            }
        }
        Some(current)
    }

    /// Returns the access level of a canonical path.
    #[must_use]
    pub fn access(&self, path: &Path) -> Access {
        let nearest = path
            .ancestors()
            .find_map(|ancestor| self.access_by_path.get(ancestor));
        nearest.copied().unwrap_or(Access::Hidden)
    }

    /// Returns the canonical paths that were given read access.
    pub fn readable_paths(&self) -> impl Iterator<Item = &Path> {
        let entries = self.access_by_path.iter();
        let readable = entries.filter(|(_, access)| **access == Access::Read);
        readable.map(|(path, _)| path.as_path())
    }

    /// Returns whether the program finds anything at a canonical path that exists on the host.
    #[must_use]
    pub fn shows(&self, path: &Path) -> bool {
        self.access(path).is_shared()
            || self.traversed_dirs.contains(path)
            || self.access_by_path.get(path) == Some(&Access::Private)
    }

    /// Returns the entries of [`TMP_DIRS`] that are listed, or lead to a listed path.
    pub(crate) fn tmp_entries(&self) -> Vec<PathBuf> {
        self.traversed_dirs
            .iter()
            .chain(self.symlinks.keys())
            .chain(self.access_by_path.keys())
            .filter(|path| {
                TMP_DIRS
                    .iter()
                    .any(|dir| path.parent() == Some(dir.as_ref()))
            })
            .cloned()
            .collect()
    }

    /// Returns the paths whose access level differs from their parent's, ancestors first.
    pub(crate) fn mount_points(&self) -> impl Iterator<Item = (&Path, Access)> {
        self.access_by_path
            .iter()
            .map(|(path, access)| (path.as_path(), *access))
            .filter(|(path, access)| {
                let inherited = path.parent().map_or(Access::Hidden, |dir| self.access(dir));
                let is_hidden_by_tmpfs = *access == Access::Hidden && inherited == Access::Private;
                *access != inherited && !is_hidden_by_tmpfs
            })
    }
}

impl Access {
    /// Returns whether this access level exposes the host's files.
    pub(crate) fn is_shared(self) -> bool {
        !matches!(self, Self::Hidden | Self::Private)
    }
}

/// Returns the entries of `dir`, skipping symbolic links.
pub(crate) fn dir_entries(dir: &Path) -> impl Iterator<Item = fs::DirEntry> {
    lookup::dir_entries(dir).filter(|entry| entry.file_type().is_ok_and(|kind| !kind.is_symlink()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nearest_ancestor_sets_access_and_paths_stay_reachable() {
        let dir = tempfile::tempdir().unwrap();
        let in_dir = |path: &str| dir.path().canonicalize().unwrap().join(path);
        for path in ["here", "code/lib", "code/runs/n0"] {
            fs::create_dir_all(in_dir(path)).unwrap();
        }

        std::os::unix::fs::symlink("code", in_dir("link")).unwrap();
        let mut view = View::default();
        view.set_access(
            Access::Read,
            ["here/../link", "code/lib", "none"].map(in_dir),
        );
        view.set_access(Access::Hidden, ["link/runs", "here"].map(in_dir));
        view.set_access(Access::Write, [in_dir("code/runs/n0")]);
        let mount_points: Vec<&Path> = view.mount_points().map(|(path, _)| path).collect();
        assert_eq!(
            mount_points,
            ["code", "code/runs", "code/runs/n0"].map(in_dir)
        );
        assert_eq!(view.access(&in_dir("code/runs/n1/x")), Access::Hidden);
        assert_eq!(view.symlinks[&in_dir("link")], Path::new("code"));
        assert!(view.traversed_dirs.contains(&in_dir("here")));
    }

    #[test]
    fn link_grants_no_writing_outside_of_its_project() {
        let dir = tempfile::tempdir().unwrap();
        let in_dir = |path: &str| dir.path().canonicalize().unwrap().join(path);
        for path in ["project/server", "cache"] {
            fs::create_dir_all(in_dir(path)).unwrap();
        }
        std::os::unix::fs::symlink("../cache", in_dir("project/client")).unwrap();

        let mut view = View::default();
        for path in ["project/server", "project/client"] {
            view.set_writable_within(&in_dir(path), &in_dir("project"));
        }

        assert_eq!(view.access(&in_dir("project/server")), Access::Write);
        assert_eq!(view.access(&in_dir("cache")), Access::Hidden);
    }
}
