//! Enforces a view with a mount namespace: an empty tmpfs root with the visible paths bind-mounted.

use std::collections::BTreeMap;
use std::ffi::{CStr, CString};
use std::io;
use std::path::Path;

use libc::{AT_FDCWD, MS_BIND, MS_NODEV, MS_NOSUID, MS_PRIVATE, MS_REC};

use crate::limits::PROCESSES;
use crate::{Access, Layers, View, c_path};

/// Staging directory for the new root. It is safe to cover because no bind mount uses it as source.
const STAGE: &str = "/proc";
const EMPTY: &CStr = c"mode=755";
const PRIVATE: &CStr = c"mode=1777,size=256m,nr_inodes=65536";

/// A setup operation on a path.
#[derive(Debug)]
enum Step {
    Directory,
    File,
    Link(CString),
    Bind(CString),
    /// Mounts a file system with the given type and options.
    Mount(&'static CStr, &'static CStr),
    ReadOnly {
        recursively: bool,
    },
    Write(String),
    PivotRoot,
}

/// The setup steps, in execution order.
#[derive(Debug)]
pub(crate) struct Mounts(Vec<(CString, Step)>);

impl Mounts {
    pub(crate) fn new(view: &View, layers: Layers) -> Self {
        let (root, proc) = (Path::new("/"), Path::new("/proc"));
        // Ordered by path, so that a directory precedes its contents.
        let mut steps = BTreeMap::<&Path, Vec<Step>>::new();
        let directories = view.passages.iter().map(|dir| dir.as_path()).chain([proc]);
        let links = view
            .links
            .iter()
            .map(|(at, to)| (at.as_path(), Step::Link(c_path(to))));
        let points = view.places().map(|(at, _)| {
            (
                at,
                if view.source(at).is_dir() {
                    Step::Directory
                } else {
                    Step::File
                },
            )
        });
        for (path, step) in directories
            .map(|dir| (dir, Step::Directory))
            .chain(links)
            .chain(points)
        {
            if path
                .parent()
                .is_some_and(|dir| !view.access(dir).is_shared())
            {
                steps.insert(path, vec![step]);
            }
        }
        steps.insert(root, vec![Step::Mount(c"tmpfs", EMPTY)]);
        let mut made = vec![root, proc];
        for (path, access) in view.places() {
            let read_only = |from| vec![Step::Bind(from), Step::ReadOnly { recursively: true }];
            steps.entry(path).or_default().extend(match access {
                Access::Read | Access::Device => read_only(c_path(path)),
                Access::Write => vec![Step::Bind(c_path(view.source(path)))],
                Access::Private => vec![Step::Mount(c"tmpfs", PRIVATE)],
                Access::Hidden if path.is_dir() => {
                    made.push(path);
                    vec![Step::Mount(c"tmpfs", EMPTY)]
                }
                Access::Hidden => read_only(c"/dev/null".into()),
            });
        }
        // Hide the namespace's init process, which has the harness's command line.
        steps
            .entry(proc)
            .or_default()
            .push(Step::Mount(c"proc", c"hidepid=ptraceable"));
        if layers.pid_max && crate::is_root() {
            steps.insert(
                Path::new("/proc/sys/kernel/pid_max"),
                vec![Step::Write(PROCESSES.to_string())],
            );
        }
        let all = steps
            .into_iter()
            .flat_map(|(path, steps)| steps.into_iter().map(move |step| (path, step)));
        let last = made
            .into_iter()
            .map(|path| (path, Step::ReadOnly { recursively: false }));
        let all = all.chain(last).chain([(root, Step::PivotRoot)]);
        let staged =
            |path: &Path| c_path(&Path::new(STAGE).join(path.strip_prefix(root).unwrap_or(path)));
        Self(all.map(|(path, step)| (staged(path), step)).collect())
    }

    /// Builds the new root and pivots into it. The caller must be in new mount and PID namespaces.
    pub(crate) fn apply(&self) -> io::Result<()> {
        call!(SYS_mount, 0, c"/".as_ptr(), 0, MS_REC | MS_PRIVATE, 0)?;
        self.0.iter().try_for_each(|(path, step)| step.apply(path))
    }
}

impl Step {
    fn apply(&self, path: &CStr) -> io::Result<()> {
        let at = path.as_ptr();
        let result = match self {
            Self::Directory => call!(SYS_mkdirat, AT_FDCWD, at, 0o755),
            Self::File => call!(SYS_mknodat, AT_FDCWD, at, libc::S_IFREG, 0),
            Self::Link(to) => call!(SYS_symlinkat, to.as_ptr(), AT_FDCWD, at),
            Self::Bind(from) => call!(SYS_mount, from.as_ptr(), at, 0, MS_BIND | MS_REC, 0),
            Self::Mount(kind, options) => {
                let (kind, flags) = (kind.as_ptr(), MS_NOSUID | MS_NODEV);
                call!(SYS_mount, kind, at, kind, flags, options.as_ptr())
            }
            Self::ReadOnly { recursively } => {
                let set = [libc::MOUNT_ATTR_RDONLY, 0, 0, 0];
                let flags = if *recursively { libc::AT_RECURSIVE } else { 0 };
                call!(
                    SYS_mount_setattr,
                    AT_FDCWD,
                    at,
                    flags,
                    set.as_ptr(),
                    size_of_val(&set)
                )
            }
            Self::Write(text) => return crate::write(path, text.as_bytes()),
            Self::PivotRoot => {
                let here = c".".as_ptr();
                call!(SYS_chdir, at)?;
                call!(SYS_pivot_root, here, here)?;
                call!(SYS_umount2, here, libc::MNT_DETACH)
            }
        };
        result.map(drop)
    }
}
