//! Enforces a view with a Landlock ruleset. With namespaces, the ruleset closes a gap in read-only
//! mounts, which still allow writing to FIFOs and sockets.

use std::ffi::CString;
use std::io;
use std::os::fd::{AsRawFd, OwnedFd};
use std::path::{Path, PathBuf};

use landlock::{
    ABI, Access as _, AccessFs, RulesetAttr, RulesetCreatedAttr, RulesetError, Scope,
    path_beneath_rules,
};

use crate::view::entries;
use crate::{Access, Layers, Policy, c_path};

/// The newest tested Landlock ABI. Older kernels enforce the subset that they support.
const NEWEST: ABI = ABI::V9;
const RULE_PATH_BENEATH: i32 = 1;

#[derive(Debug)]
pub(crate) struct Ruleset {
    descriptor: OwnedFd,
    /// Directories that exist only in the child. `private_access` holds their access rights.
    private: Vec<CString>,
    private_access: u64,
}

impl Ruleset {
    pub(crate) fn new(policy: &Policy, layers: Layers) -> Result<Option<Self>, RulesetError> {
        if layers.landlock == 0 {
            return Ok(None);
        }
        let abi = ABI::from(layers.landlock.min(NEWEST as i32));
        let with = |wanted| {
            policy
                .view
                .places()
                .filter(move |(_, access)| *access == wanted)
                .map(|(path, _)| policy.view.source(path))
        };
        let handled = match layers.namespaces {
            true => AccessFs::from_write(abi),
            false => AccessFs::from_all(abi),
        };
        let mut rules = landlock::Ruleset::default()
            .handle_access(handled)?
            .scope(Scope::from_all(NEWEST))?
            .create()?
            .add_rules(path_beneath_rules(
                with(Access::Write).chain(with(Access::Device)),
                handled,
            ))?;
        if !layers.namespaces {
            let hidden: Vec<&Path> = with(Access::Hidden).chain(with(Access::Private)).collect();
            let readable = with(Access::Read)
                .flat_map(|path| around(path, &hidden))
                .chain(["/proc".into()]);
            // Locks between processes need it; a tracer gives each node its own.
            let shared = (!policy.is_traced).then_some("/dev/shm");
            rules = rules
                .add_rules(path_beneath_rules(readable, AccessFs::from_read(abi)))?
                .add_rules(path_beneath_rules(
                    with(Access::Read).filter(|path| path.is_dir()),
                    AccessFs::ReadDir,
                ))?
                .add_rules(path_beneath_rules(shared, handled))?;
        }
        Ok(Option::from(rules).map(|descriptor| Self {
            descriptor,
            private: with(Access::Private)
                .filter(|_| layers.namespaces)
                .map(c_path)
                .collect(),
            private_access: handled.bits(),
        }))
    }

    pub(crate) fn apply(&self) -> io::Result<()> {
        #[repr(C, packed)]
        struct PathBeneath(u64, i32);
        let ruleset = self.descriptor.as_raw_fd();
        for path in &self.private {
            let dir = call!(
                SYS_openat,
                libc::AT_FDCWD,
                path.as_ptr(),
                libc::O_PATH | libc::O_CLOEXEC
            )?;
            let rule = PathBeneath(self.private_access, dir);
            call!(
                SYS_landlock_add_rule,
                ruleset,
                RULE_PATH_BENEATH,
                &raw const rule,
                0
            )?;
        }
        call!(SYS_landlock_restrict_self, ruleset, 0).map(drop)
    }
}

/// Returns the largest subtrees of `tree` that contain no hidden path. Landlock has no deny rules.
fn around(tree: &Path, hidden: &[&Path]) -> Vec<PathBuf> {
    if hidden.contains(&tree) {
        Vec::new()
    } else if hidden.iter().any(|place| place.starts_with(tree)) {
        entries(tree)
            .flat_map(|entry| around(&entry.path(), hidden))
            .collect()
    } else {
        vec![tree.to_owned()]
    }
}
