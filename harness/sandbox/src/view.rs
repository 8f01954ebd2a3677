//! The file system as a program sees it: places with their access. The nearest place above a file
//! decides, and what lies below none is hidden.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Component, Path, PathBuf};

/// What programs and their runtimes read.
const SYSTEM: &str = "/bin /etc /gnu/store /lib /lib32 /lib64 /nix/store /opt /sbin /snap /usr \
                      /sys/devices/system /sys/fs/cgroup /sys/kernel/mm /var/lib/gems";
const DEVICES: [&str; 5] = ["full", "null", "random", "urandom", "zero"];
const STREAMS: [(&str, &str); 4] = [
    ("fd", "fd"),
    ("stdin", "fd/0"),
    ("stdout", "fd/1"),
    ("stderr", "fd/2"),
];
/// `S_IROTH`, whose type differs between systems.
const OTHERS_READ: u32 = 0o004;
/// Maximum number of symbolic links in a path, as in the kernel.
const MAX_LINKS: u32 = 40;

/// What a program can do with a file, or with all below a directory.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Access {
    /// Nothing.
    Hidden,
    /// Read and execute.
    Read,
    /// Everything.
    Write,
    /// Read and write, but not change its mode.
    Device,
    /// An empty directory in memory takes its place. Without namespaces it is hidden.
    Private,
}

/// Places with their access, and what leads to them.
#[derive(Debug, Clone, Default)]
pub struct View {
    /// By canonical path.
    places: BTreeMap<PathBuf, Access>,
    /// Symbolic links on the way to places, with their targets.
    pub(crate) links: BTreeMap<PathBuf, PathBuf>,
    /// Directories on the way to places.
    pub(crate) passages: BTreeSet<PathBuf>,
    /// The real paths of places that are mounted under another path.
    sources: BTreeMap<PathBuf, PathBuf>,
}

impl View {
    /// The system, read-only and without its secrets.
    #[must_use]
    pub fn of_system() -> Self {
        let mut view = Self::default();
        view.set(Access::Read, SYSTEM.split(' '));
        // Images of containers have their projects in `/usr/src`.
        view.set(Access::Hidden, ["/dev", "/usr/src"]);
        view.set(Access::Device, DEVICES.map(|name| format!("/dev/{name}")));
        view.set(Access::Private, ["/tmp", "/dev/shm"]);
        let link = |(name, to)| {
            (
                Path::new("/dev").join(name),
                Path::new("/proc/self").join(to),
            )
        };
        view.links.extend(STREAMS.map(link));
        if crate::is_root() {
            view.hide_unreadable(Path::new("/etc"));
        }
        view
    }

    /// Hides what not all users may read.
    fn hide_unreadable(&mut self, dir: &Path) {
        for entry in entries(dir) {
            match entry.metadata() {
                Ok(file) if file.mode() & OTHERS_READ == 0 => {
                    self.set(Access::Hidden, [entry.path()]);
                }
                Ok(file) if file.is_dir() => self.hide_unreadable(&entry.path()),
                _ => {}
            }
        }
    }

    /// Sets the access of paths, following their links. Those that do not exist are left out.
    pub fn set(&mut self, access: Access, paths: impl IntoIterator<Item = impl AsRef<Path>>) {
        for path in paths {
            let path = std::path::absolute(path).ok();
            // Every sandbox has a `/proc` of its own making.
            let path = path.filter(|path| path.exists() && !path.starts_with("/proc"));
            let place = path.and_then(|path| match access {
                Access::Hidden => path.canonicalize().ok(),
                _ => self.resolve(&path, MAX_LINKS),
            });
            self.places.extend(place.map(|place| (place, access)));
        }
    }

    /// Mounts the directory `source` writable at `at`, which need not exist and must be below a
    /// hidden or private place. Requires namespaces.
    ///
    /// # Errors
    /// If `source` does not exist, or `at` has a cycle of links.
    pub fn mount(&mut self, source: &Path, at: &Path) -> std::io::Result<()> {
        let at = self
            .resolve(at, MAX_LINKS)
            .ok_or(std::io::ErrorKind::InvalidInput)?;
        self.sources.insert(at.clone(), source.canonicalize()?);
        self.places.insert(at, Access::Write);
        Ok(())
    }

    /// Returns the path that a place has outside the sandbox.
    pub(crate) fn source<'a>(&'a self, place: &'a Path) -> &'a Path {
        self.sources.get(place).map_or(place, PathBuf::as_path)
    }

    /// The canonical path. Notes what is on the way, so that the given one works inside too.
    fn resolve(&mut self, path: &Path, links_left: u32) -> Option<PathBuf> {
        let mut at = PathBuf::from("/");
        for part in path.components().skip(1) {
            self.passages.insert(at.clone());
            let next = at.join(part);
            if part == Component::ParentDir {
                at.pop();
            } else if let Ok(target) = next.read_link() {
                at = self.resolve(&at.join(&target), links_left.checked_sub(1)?)?;
                self.links.insert(next, target);
            } else {
                at = next;
            }
        }
        Some(at)
    }

    /// The access of a canonical path.
    #[must_use]
    pub fn access(&self, path: &Path) -> Access {
        let nearest = path.ancestors().find_map(|above| self.places.get(above));
        nearest.copied().unwrap_or(Access::Hidden)
    }

    /// The places whose access is not that of their surroundings, outer ones first.
    pub(crate) fn places(&self) -> impl Iterator<Item = (&Path, Access)> {
        let all = self
            .places
            .iter()
            .map(|(path, access)| (path.as_path(), *access));
        all.filter(|(path, access)| {
            let around = path.parent().map_or(Access::Hidden, |dir| self.access(dir));
            *access != around && (*access, around) != (Access::Hidden, Access::Private)
        })
    }
}

impl Access {
    /// Whether the machine's own files are there.
    pub(crate) fn is_shared(self) -> bool {
        !matches!(self, Self::Hidden | Self::Private)
    }
}

/// What is in a directory, without symbolic links.
pub(crate) fn entries(dir: &Path) -> impl Iterator<Item = fs::DirEntry> {
    let all = fs::read_dir(dir).into_iter().flatten().flatten();
    all.filter(|entry| entry.file_type().is_ok_and(|kind| !kind.is_symlink()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_nearest_place_decides_and_ways_to_it_stay() {
        let dir = tempfile::tempdir().unwrap();
        let at = |path: &str| dir.path().canonicalize().unwrap().join(path);
        for path in ["here", "code/lib", "code/runs/n0"] {
            fs::create_dir_all(at(path)).unwrap();
        }
        std::os::unix::fs::symlink("code", at("link")).unwrap();
        let mut view = View::default();
        view.set(Access::Read, ["here/../link", "code/lib", "none"].map(at));
        view.set(Access::Hidden, ["link/runs", "here"].map(at));
        view.set(Access::Write, [at("code/runs/n0")]);
        let places: Vec<&Path> = view.places().map(|(path, _)| path).collect();
        assert_eq!(places, ["code", "code/runs", "code/runs/n0"].map(at));
        assert_eq!(view.access(&at("code/runs/n1/x")), Access::Hidden);
        assert_eq!(view.links[&at("link")], Path::new("code"));
        assert!(view.passages.contains(&at("here")));
    }
}
