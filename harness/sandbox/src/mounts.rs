//! Enforces a view with a mount namespace: an empty tmpfs root with the visible paths bind-mounted.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::{CStr, CString};
use std::io;
use std::os::fd::{AsFd, AsRawFd};
use std::path::Path;

use libc::{AT_FDCWD, MS_BIND, MS_NODEV, MS_NOSUID, MS_PRIVATE, MS_REC};

use crate::limits::MAX_PROCESSES;
use crate::{Access, Layers, View, lookup, path_to_cstring, sys};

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
    /// Binds a file or directory, unless a program has replaced a part of its path with a link.
    Bind {
        source: CString,
        is_writable: bool,
    },
    /// Makes a directory a mount point, so that it cannot be renamed.
    Pin,
    /// Mounts a file system with the given type and options.
    Mount(&'static CStr, &'static CStr),
    SetReadOnly,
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
    for dir in &view.traversed_dirs {
        steps.insert(dir, vec![MountStep::CreateDir]);
    }

    steps.insert(Path::new("/proc"), vec![MountStep::CreateDir]);
    for (link, target) in &view.symlinks {
        steps.insert(link, vec![MountStep::Symlink(path_to_cstring(target))]);
    }

    for (path, _) in view.mount_points() {
        let step = if lookup::is_dir(path) {
            MountStep::CreateDir
        } else {
            MountStep::CreateFile
        };
        steps.insert(path, vec![step]);
    }

    // A directory that is shared with the host already has its entries.
    steps.retain(|path, _| {
        path.parent()
            .is_some_and(|dir| !view.access(dir).is_shared())
    });
    steps
}

/// Returns the directories in a private tmpfs that lead to a writable path. By renaming one, a
/// program could give its files other paths than the harness expects.
fn movable_ancestors(view: &View) -> BTreeSet<&Path> {
    let mounts: BTreeMap<_, _> = view.mount_points().collect();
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
        last_steps.push((proc, MountStep::SetReadOnly));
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
        let mut steps_by_path = placeholder_steps(view);
        steps_by_path.insert(root, vec![MountStep::Mount(c"tmpfs", EMPTY_TMPFS_OPTIONS)]);

        // These become read-only at the end, after the mount points in them have been created.
        let mut read_only_mounts = vec![root];
        for (path, access) in view.mount_points() {
            let steps = steps_by_path.entry(path).or_default();
            match access {
                Access::Read | Access::Device | Access::Write => steps.push(MountStep::Bind {
                    source: path_to_cstring(path),
                    is_writable: access == Access::Write,
                }),
                Access::Private => steps.push(MountStep::Mount(c"tmpfs", PRIVATE_TMPFS_OPTIONS)),
                Access::Hidden if lookup::is_dir(path) => {
                    steps.push(MountStep::Mount(c"tmpfs", EMPTY_TMPFS_OPTIONS));
                    read_only_mounts.push(path);
                }
                Access::Hidden => steps.push(MountStep::Bind {
                    source: c"/dev/null".into(),
                    is_writable: false,
                }),
            }
            if view.link_free_dirs.iter().any(|dir| path.starts_with(dir)) {
                steps.push(MountStep::DisableLinks);
            }
        }

        for dir in movable_ancestors(view) {
            steps_by_path.entry(dir).or_default().push(MountStep::Pin);
        }

        let mut plan = Self(Vec::new());
        for (path, steps) in steps_by_path {
            for step in steps {
                plan.push(path, step);
            }
        }

        for (path, step) in last_steps {
            plan.push(path, step);
        }
        for path in read_only_mounts {
            plan.push(path, MountStep::SetReadOnly);
        }
        plan.push(root, MountStep::PivotRoot);
        plan
    }

    /// Appends a step for the file that the program will see at `path`.
    fn push(&mut self, path: &Path, step: MountStep) {
        let relative = path.strip_prefix("/").unwrap_or(path);
        let staged_path = Path::new(STAGING_DIR).join(relative);
        self.0.push((path_to_cstring(&staged_path), step));
    }

    /// Builds the new root and pivots into it. The caller must be in new mount and PID namespaces.
    pub(crate) fn apply(&self) -> io::Result<()> {
        sys::mount(None, c"/", None, MS_REC | MS_PRIVATE, None)?;
        for (path, step) in &self.0 {
            step.apply(path)?;
        }
        Ok(())
    }
}

impl MountStep {
    fn apply(&self, path: &CStr) -> io::Result<()> {
        match self {
            Self::CreateDir => sys::mkdir(path, 0o755),
            Self::CreateFile => sys::mknod(path, libc::S_IFREG),
            Self::Symlink(target) => sys::symlink(target, path),
            Self::Bind {
                source,
                is_writable,
            } => bind(source, path, *is_writable),
            Self::Pin => sys::mount(Some(path), path, None, MS_BIND, None),
            Self::Mount(kind, options) => sys::mount(
                Some(kind),
                path,
                Some(kind),
                MS_NOSUID | MS_NODEV,
                Some(options),
            ),
            Self::SetReadOnly => sys::mount_setattr(AT_FDCWD, path, 0, libc::MOUNT_ATTR_RDONLY),
            Self::DisableLinks => {
                sys::mount_setattr(AT_FDCWD, path, 0, libc::MOUNT_ATTR_NOSYMFOLLOW)
            }
            Self::Write(text) => crate::write_kernel_file(path, text.as_bytes()),
            Self::PivotRoot => {
                sys::chdir(path)?;
                sys::pivot_root(c".", c".")?;
                sys::umount2(c".", libc::MNT_DETACH)
            }
        }
    }
}

/// Mounts the canonical path `source` at `target`. Each is resolved only once, because a running
/// program may exchange it with a link.
fn bind(source: &CStr, target: &CStr, is_writable: bool) -> io::Result<()> {
    let tree = sys::open_tree(sys::open_without_links(source)?.as_fd())?;
    if !is_writable {
        let flags = libc::AT_EMPTY_PATH | libc::AT_RECURSIVE;
        sys::mount_setattr(tree.as_raw_fd(), c"", flags, libc::MOUNT_ATTR_RDONLY)?;
    }
    sys::move_mount(tree.as_fd(), target)
}
