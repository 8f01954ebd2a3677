//! A program's view of the file system: a set of paths with access levels. A file has the access of
//! its nearest listed ancestor, and is hidden if there is none.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Component, Path, PathBuf};

/// System directories that programs and their runtimes need to read.
const SYSTEM_DIRS: &str = "/bin /etc /gnu/store /lib /lib32 /lib64 /nix/store /opt /sbin /snap /usr \
                      /sys/devices/system /sys/fs/cgroup /sys/kernel/mm /var/lib/gems";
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
    /// Full access.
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
        view.set_access(Access::Read, SYSTEM_DIRS.split(' '));
        // Container images often keep project sources in `/usr/src`.
        view.set_access(Access::Hidden, ["/dev", "/usr/src"]);
        view.set_access(Access::Device, DEVICES.map(|name| format!("/dev/{name}")));
        view.set_access(Access::Private, ["/tmp", "/dev/shm"]);
        let link = |(name, to)| {
            (
                Path::new("/dev").join(name),
                Path::new("/proc/self").join(to),
            )
        };
        view.symlinks.extend(FD_SYMLINKS.map(link));
        if crate::is_root() {
            view.hide_unreadable(Path::new("/etc"));
        }
        view
    }

    /// Recursively hides the entries of `dir` that are not world-readable.
    fn hide_unreadable(&mut self, dir: &Path) {
        for entry in dir_entries(dir) {
            match entry.metadata() {
                Ok(file) if file.mode() & OTHERS_READ == 0 => {
                    self.set_access(Access::Hidden, [entry.path()]);
                }
                Ok(file) if file.is_dir() => self.hide_unreadable(&entry.path()),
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
            let path = std::path::absolute(path).ok();
            // The sandbox sets up `/proc` separately.
            let path = path.filter(|path| path.exists() && !path.starts_with("/proc"));
            let resolved = path.and_then(|path| match access {
                Access::Hidden => path.canonicalize().ok(),
                _ => self.resolve(&path, MAX_SYMLINKS),
            });
            self.access_by_path
                .extend(resolved.map(|resolved| (resolved, access)));
        }
    }

    /// Makes an absolute path readable. If it is a symbolic link, its target keeps its access
    /// level.
    pub fn expose_without_following(&mut self, path: &Path) {
        let Ok(target) = path.read_link() else {
            return self.set_access(Access::Read, [path]);
        };
        if let Some((dir, name)) = path.parent().zip(path.file_name())
            && let Some(dir) = self.resolve(dir, MAX_SYMLINKS)
        {
            self.symlinks.insert(dir.join(name), target);
            self.traversed_dirs.insert(dir);
        }
    }

    /// Shows the hidden entries of `dir` as empty directories.
    pub fn show_names(&mut self, dir: &Path) {
        if dir.is_dir()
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
        self.link_free_dirs.extend(dir.canonicalize());
    }

    /// Forgets which paths in and below `dir` were hidden.
    pub fn reveal_below(&mut self, dir: &Path) {
        if let Ok(dir) = dir.canonicalize() {
            self.access_by_path
                .retain(|path, access| *access != Access::Hidden || !path.starts_with(&dir));
        }
    }

    /// Canonicalizes `path`. Records the directories and symbolic links that it traverses, so that
    /// the original path also resolves inside the sandbox.
    fn resolve(&mut self, path: &Path, links_left: u32) -> Option<PathBuf> {
        let mut at = PathBuf::from("/");
        for part in path.components().skip(1) {
            self.traversed_dirs.insert(at.clone());
            let next = at.join(part);
            if part == Component::ParentDir {
                at.pop();
            } else if let Ok(target) = next.read_link() {
                at = self.resolve(&at.join(&target), links_left.checked_sub(1)?)?;
                self.symlinks.insert(next, target);
            } else {
                at = next;
            }
        }
        Some(at)
    }

    /// Returns the access level of a canonical path.
    #[must_use]
    pub fn access(&self, path: &Path) -> Access {
        let nearest = path
            .ancestors()
            .find_map(|ancestor| self.access_by_path.get(ancestor));
        nearest.copied().unwrap_or(Access::Hidden)
    }

    /// Returns the entries of `dir` that are listed, or lead to a listed path.
    pub(crate) fn entries_of(&self, dir: &Path) -> Vec<PathBuf> {
        let all = self
            .traversed_dirs
            .iter()
            .chain(self.symlinks.keys())
            .chain(self.access_by_path.keys());
        all.filter(|it| it.parent() == Some(dir)).cloned().collect()
    }

    /// Returns the paths whose access level differs from their parent's, ancestors first.
    pub(crate) fn mount_points(&self) -> impl Iterator<Item = (&Path, Access)> {
        let all = self
            .access_by_path
            .iter()
            .map(|(path, access)| (path.as_path(), *access));
        all.filter(|(path, access)| {
            let inherited = path.parent().map_or(Access::Hidden, |dir| self.access(dir));
            *access != inherited && (*access, inherited) != (Access::Hidden, Access::Private)
        })
    }
}

impl Access {
    /// Returns whether this access level exposes the host's files.
    pub(crate) fn is_shared(self) -> bool {
        !matches!(self, Self::Hidden | Self::Private)
    }
}

/// Returns the entries of `dir`, skipping symbolic links and ignoring errors.
pub(crate) fn dir_entries(dir: &Path) -> impl Iterator<Item = fs::DirEntry> {
    let all = fs::read_dir(dir).into_iter().flatten().flatten();
    all.filter(|entry| entry.file_type().is_ok_and(|kind| !kind.is_symlink()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nearest_ancestor_sets_access_and_paths_stay_reachable() {
        let dir = tempfile::tempdir().unwrap();
        let at = |path: &str| dir.path().canonicalize().unwrap().join(path);
        for path in ["here", "code/lib", "code/runs/n0"] {
            fs::create_dir_all(at(path)).unwrap();
        }
        std::os::unix::fs::symlink("code", at("link")).unwrap();
        let mut view = View::default();
        view.set_access(Access::Read, ["here/../link", "code/lib", "none"].map(at));
        view.set_access(Access::Hidden, ["link/runs", "here"].map(at));
        view.set_access(Access::Write, [at("code/runs/n0")]);
        let mount_points: Vec<&Path> = view.mount_points().map(|(path, _)| path).collect();
        assert_eq!(mount_points, ["code", "code/runs", "code/runs/n0"].map(at));
        assert_eq!(view.access(&at("code/runs/n1/x")), Access::Hidden);
        assert_eq!(view.symlinks[&at("link")], Path::new("code"));
        assert!(view.traversed_dirs.contains(&at("here")));
    }
}
