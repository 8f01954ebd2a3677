//! Enforces a view with a Landlock ruleset. With namespaces, the ruleset closes a gap in read-only
//! mounts, which still allow writing to FIFOs and sockets.

use std::ffi::CString;
use std::fs::File;
use std::io;
use std::os::fd::{AsFd, AsRawFd, OwnedFd, RawFd};
use std::path::{Path, PathBuf};

use landlock::{
    ABI, Access as _, AccessFs, BitFlags, PathBeneath, RulesetAttr, RulesetCreatedAttr,
    RulesetError, Scope,
};

use crate::view::dir_entries;
use crate::{Access, Layers, Policy, View, lookup, path_to_cstring, sys};

/// The newest tested Landlock ABI. Older kernels enforce the subset that they support.
const MAX_ABI: ABI = ABI::V9;

/// A Landlock ruleset that is built in the parent and enforced in the child.
#[derive(Debug)]
pub(crate) struct Ruleset {
    fd: OwnedFd,
    /// The private tmpfs directories. They exist only in the child, so `apply` adds their rules.
    private_dirs: Vec<CString>,
    /// The `LANDLOCK_ACCESS_FS_*` bits to grant on `private_dirs`.
    private_access: u64,
}

impl Ruleset {
    /// Builds the ruleset of a program under test.
    pub(crate) fn for_program(
        policy: &Policy,
        layers: Layers,
    ) -> Result<Option<Self>, RulesetError> {
        let writable: &[&str] = if policy.has_shared_memory {
            &["/dev/shm"]
        } else {
            &[]
        };
        Self::new(&policy.view, layers, writable, &[])
    }

    /// Builds the ruleset of a process that creates sandboxes. With namespaces there is none,
    /// because Landlock forbids mounting.
    pub(crate) fn for_supervisor(
        view: &View,
        layers: Layers,
    ) -> Result<Option<Self>, RulesetError> {
        if layers.namespaces {
            return Ok(None);
        }
        // It lists the directories that lead to its files, as it could in a mount namespace.
        Self::new(view, layers, &["/dev/shm", "/proc"], &["/"])
    }

    /// `writable` and `listable` are further trees to allow if there are no namespaces.
    fn new(
        view: &View,
        layers: Layers,
        writable: &[&str],
        listable: &[&str],
    ) -> Result<Option<Self>, RulesetError> {
        if layers.landlock_abi == 0 {
            return Ok(None);
        }
        let abi = ABI::from(layers.landlock_abi.min(MAX_ABI as i32));
        let paths_with = |wanted| {
            view.mount_points()
                .filter(move |(_, access)| *access == wanted)
                .map(|(path, _)| path)
        };
        let handled = if layers.namespaces {
            AccessFs::from_write(abi)
        } else {
            AccessFs::from_all(abi)
        };

        let mut rules = landlock::Ruleset::default()
            .handle_access(handled)?
            .scope(Scope::from_all(MAX_ABI))?
            .create()?
            .add_rules(path_beneath_rules(
                paths_with(Access::Write).chain(paths_with(Access::Device)),
                handled,
            ))?;
        if !layers.namespaces {
            let hidden: Vec<&Path> = paths_with(Access::Hidden)
                .chain(paths_with(Access::Private))
                .collect();
            let readable = paths_with(Access::Read)
                .flat_map(|path| visible_subtrees(path, &hidden))
                .chain(["/proc".into()]);
            rules = rules
                .add_rules(path_beneath_rules(readable, AccessFs::from_read(abi)))?
                .add_rules(path_beneath_rules(
                    paths_with(Access::Read).filter(|path| lookup::is_dir(path)),
                    AccessFs::ReadDir,
                ))?
                .add_rules(path_beneath_rules(listable, AccessFs::ReadDir))?
                .add_rules(path_beneath_rules(
                    writable.iter().filter_map(lookup::canonicalize),
                    handled,
                ))?;
        }

        let Some(fd) = Option::<OwnedFd>::from(rules) else {
            return Ok(None);
        };

        let private_dirs = if layers.namespaces {
            paths_with(Access::Private).map(path_to_cstring).collect()
        } else {
            Vec::new()
        };
        Ok(Some(Self {
            fd,
            private_dirs,
            private_access: handled.bits(),
        }))
    }

    pub(crate) fn apply(&self) -> io::Result<()> {
        for path in &self.private_dirs {
            let dir = sys::open(path, libc::O_PATH)?;
            sys::landlock_add_rule(self.fd.as_fd(), dir.as_fd(), self.private_access)?;
        }
        sys::landlock_restrict_self(self.fd.as_fd())
    }
}

impl AsRawFd for Ruleset {
    fn as_raw_fd(&self) -> RawFd {
        self.fd.as_raw_fd()
    }
}

/// Returns a rule for each of the canonical `paths` that exists. A link gets none, because a
/// program may have put it there. The function of this name in the `landlock` crate follows links,
/// and ignores all errors.
fn path_beneath_rules(
    paths: impl IntoIterator<Item = impl AsRef<Path>>,
    access: impl Into<BitFlags<AccessFs>>,
) -> impl Iterator<Item = Result<PathBeneath<File>, RulesetError>> {
    let dir_access = access.into();
    let file_access = dir_access & AccessFs::from_file(MAX_ABI);

    paths.into_iter().filter_map(move |path| {
        let path = path.as_ref();
        let opened = sys::open_without_links(&path_to_cstring(path));
        let file = File::from(lookup::ok(path, opened)?);
        let is_dir = lookup::ok(path, file.metadata())?.is_dir();
        let access = if is_dir { dir_access } else { file_access };
        Some(Ok(PathBeneath::new(file, access)))
    })
}

/// Returns the largest subtrees of `tree` that contain no hidden path. Landlock has no deny rules.
fn visible_subtrees(tree: &Path, hidden: &[&Path]) -> Vec<PathBuf> {
    if hidden.contains(&tree) {
        Vec::new()
    } else if hidden.iter().any(|path| path.starts_with(tree)) {
        dir_entries(tree)
            .flat_map(|entry| visible_subtrees(&entry.path(), hidden))
            .collect()
    } else {
        vec![tree.to_owned()]
    }
}
