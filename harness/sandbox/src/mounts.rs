//! Enforces a view with a mount namespace: an empty tmpfs root with the visible paths bind-mounted.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::{CStr, CString};
use std::io;
use std::path::Path;

use libc::{MS_BIND, MS_NODEV, MS_NOSUID, MS_PRIVATE, MS_REC};

use crate::limits::MAX_PROCESSES;
use crate::{Access, Layers, View, path_to_cstring, sys};

/// Staging directory for the new root. It is safe to cover because no bind mount uses it as source.
const STAGING_DIR: &str = "/proc";
const EMPTY_TMPFS_OPTIONS: &CStr = c"mode=755";
const PRIVATE_TMPFS_OPTIONS: &CStr = c"mode=1777,size=256m,nr_inodes=65536";

/// A setup operation on a path.
#[derive(Debug)]
enum MountStep {
    CreateDir,
    CreateFile,
    Symlink(CString),
    Bind(CString),
    /// Makes a directory a mount point, so that it cannot be renamed.
    Pin,
    /// Mounts a file system with the given type and options.
    Mount(&'static CStr, &'static CStr),
    SetReadOnly {
        recursive: bool,
    },
    DisableLinks,
    Write(String),
    PivotRoot,
}

/// The steps that build the sandbox's root file system, in execution order. Each is paired with its
/// target path under `STAGING_DIR`.
#[derive(Debug)]
pub(crate) struct MountPlan(Vec<(CString, MountStep)>);

/// Returns the steps that create the directories, symbolic links and mount points of `view`.
fn placeholder_steps(view: &View) -> BTreeMap<&Path, Vec<MountStep>> {
    // Ordered by path, so that a directory precedes its contents.
    let mut steps = BTreeMap::<&Path, Vec<MountStep>>::new();
    let directories = view
        .traversed_dirs
        .iter()
        .map(|dir| dir.as_path())
        .chain([Path::new("/proc")]);
    let links = view
        .symlinks
        .iter()
        .map(|(at, to)| (at.as_path(), MountStep::Symlink(path_to_cstring(to))));
    let mount_points = view.mount_points().map(|(at, _)| {
        (
            at,
            if at.is_dir() {
                MountStep::CreateDir
            } else {
                MountStep::CreateFile
            },
        )
    });
    for (path, step) in directories
        .map(|dir| (dir, MountStep::CreateDir))
        .chain(links)
        .chain(mount_points)
    {
        if path
            .parent()
            .is_some_and(|dir| !view.access(dir).is_shared())
        {
            steps.insert(path, vec![step]);
        }
    }
    steps
}

/// Returns the directories in a private tmpfs that lead to a writable path. By renaming one, a
/// program could give its files other paths than the harness expects.
fn movable_ancestors(view: &View) -> BTreeSet<&Path> {
    let mounts = BTreeMap::from_iter(view.mount_points());
    let is_movable = |dir: &&Path| {
        let nearest_mount = dir.ancestors().find_map(|parent| mounts.get(parent));
        nearest_mount == Some(&Access::Private) && !mounts.contains_key(dir)
    };

    let mut dirs = BTreeSet::new();
    for (path, access) in &mounts {
        if *access == Access::Write {
            dirs.extend(path.ancestors().filter(is_movable));
        }
    }
    dirs
}

impl MountPlan {
    /// Plans the mounts of a program under test.
    pub(crate) fn for_program(view: &View, layers: Layers) -> Self {
        let proc = Path::new("/proc");
        // Hide the namespace's init process, which has the harness's command line.
        let mut last_steps = vec![(proc, MountStep::Mount(c"proc", c"hidepid=ptraceable"))];
        if layers.has_namespaced_pid_max && crate::is_root() {
            let limit = MountStep::Write(MAX_PROCESSES.to_string());
            last_steps.push((Path::new("/proc/sys/kernel/pid_max"), limit));
        }
        last_steps.push((proc, MountStep::SetReadOnly { recursive: false }));
        Self::new(view, last_steps)
    }

    /// Plans the mounts of a process that creates sandboxes, for which it needs all of `/proc`.
    pub(crate) fn for_supervisor(view: &View) -> Self {
        Self::new(
            view,
            vec![(Path::new("/proc"), MountStep::Mount(c"proc", c""))],
        )
    }

    fn new(view: &View, last_steps: Vec<(&Path, MountStep)>) -> Self {
        let root = Path::new("/");
        let mut steps = placeholder_steps(view);
        steps.insert(root, vec![MountStep::Mount(c"tmpfs", EMPTY_TMPFS_OPTIONS)]);
        let mut read_only_mounts = vec![root];
        for (path, access) in view.mount_points() {
            let read_only = |from| {
                vec![
                    MountStep::Bind(from),
                    MountStep::SetReadOnly { recursive: true },
                ]
            };
            steps.entry(path).or_default().extend(match access {
                Access::Read | Access::Device => read_only(path_to_cstring(path)),
                Access::Write => vec![MountStep::Bind(path_to_cstring(path))],
                Access::Private => vec![MountStep::Mount(c"tmpfs", PRIVATE_TMPFS_OPTIONS)],
                Access::Hidden if path.is_dir() => {
                    read_only_mounts.push(path);
                    vec![MountStep::Mount(c"tmpfs", EMPTY_TMPFS_OPTIONS)]
                }
                Access::Hidden => read_only(c"/dev/null".into()),
            });
            if view.link_free_dirs.iter().any(|dir| path.starts_with(dir)) {
                steps.entry(path).or_default().push(MountStep::DisableLinks);
            }
        }
        for dir in movable_ancestors(view) {
            steps.entry(dir).or_default().push(MountStep::Pin);
        }
        let all = steps
            .into_iter()
            .flat_map(|(path, steps)| steps.into_iter().map(move |step| (path, step)));
        let last = read_only_mounts
            .into_iter()
            .map(|path| (path, MountStep::SetReadOnly { recursive: false }));
        let all = all
            .chain(last_steps)
            .chain(last)
            .chain([(root, MountStep::PivotRoot)]);
        let staged = |path: &Path| {
            path_to_cstring(&Path::new(STAGING_DIR).join(path.strip_prefix(root).unwrap_or(path)))
        };
        Self(all.map(|(path, step)| (staged(path), step)).collect())
    }

    /// Builds the new root and pivots into it. The caller must be in new mount and PID namespaces.
    pub(crate) fn apply(&self) -> io::Result<()> {
        sys::mount(None, c"/", None, MS_REC | MS_PRIVATE, None)?;
        self.0.iter().try_for_each(|(path, step)| step.apply(path))
    }
}

impl MountStep {
    fn apply(&self, path: &CStr) -> io::Result<()> {
        match self {
            Self::CreateDir => sys::mkdir(path, 0o755),
            Self::CreateFile => sys::mknod(path, libc::S_IFREG),
            Self::Symlink(target) => sys::symlink(target, path),
            Self::Bind(source) => sys::mount(Some(source), path, None, MS_BIND | MS_REC, None),
            Self::Pin => sys::mount(Some(path), path, None, MS_BIND, None),
            Self::Mount(kind, options) => sys::mount(
                Some(kind),
                path,
                Some(kind),
                MS_NOSUID | MS_NODEV,
                Some(options),
            ),
            Self::SetReadOnly { recursive } => {
                let flags = if *recursive { libc::AT_RECURSIVE } else { 0 };
                sys::mount_setattr(path, flags, libc::MOUNT_ATTR_RDONLY)
            }
            Self::DisableLinks => sys::mount_setattr(path, 0, libc::MOUNT_ATTR_NOSYMFOLLOW),
            Self::Write(text) => crate::write_kernel_file(path, text.as_bytes()),
            Self::PivotRoot => {
                sys::chdir(path)?;
                sys::pivot_root(c".", c".")?;
                sys::umount2(c".", libc::MNT_DETACH)
            }
        }
    }
}
