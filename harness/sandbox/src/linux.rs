//! The Linux sandbox. Combines the layers and probes which of them work.

use std::ffi::{CStr, CString};
use std::io;
use std::os::fd::AsFd;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::OnceLock;

use crate::layers::LANDLOCK_ABI_REFER;
use crate::user::UserNamespace;
use crate::{ForkResult, Layers, Policy, View, filter, limits, mounts, namespaces, ruleset, sys};

/// Whether this platform supports sandboxing. [`Layers::probe`] detects the available layers.
pub const IS_SUPPORTED: bool = true;

/// The precomputed state that a process needs to confine itself.
#[derive(Debug)]
pub struct Sandbox {
    namespaces: Option<(namespaces::Namespaces, mounts::MountPlan)>,
    working_dir: CString,
    limits: Option<limits::ResourceLimits>,
    user: Option<UserNamespace>,
    ruleset: Option<ruleset::Ruleset>,
    filters: Vec<seccompiler::BpfProgram>,
    allows_unix_sockets: bool,
    tmp_entries: Option<Vec<PathBuf>>,
}

impl Sandbox {
    /// Prepares a sandbox that enforces `policy` with the given layers.
    ///
    /// # Errors
    /// Fails if the kernel rejects the ruleset, or seccompiler does not support the architecture.
    pub fn new(policy: &Policy, layers: Layers) -> io::Result<Self> {
        let namespaces = || {
            (
                namespaces::Namespaces::new(policy.has_network),
                mounts::MountPlan::for_program(&policy.view, layers),
            )
        };
        Ok(Self {
            namespaces: layers.namespaces.then(namespaces),
            working_dir: path_to_cstring(&policy.working_dir),
            limits: Some(limits::ResourceLimits::new(policy, layers)),
            user: (policy.is_unprivileged
                && !policy.is_traced
                && (crate::is_root() || !layers.namespaces))
                .then(UserNamespace::new),
            ruleset: ruleset::Ruleset::for_program(policy, layers).map_err(io::Error::other)?,
            filters: filter::build_filters(policy, layers).map_err(io::Error::other)?,
            tmp_entries: (!layers.namespaces && layers.landlock_abi > 0)
                .then(|| policy.view.entries_of("/tmp".as_ref())),
            allows_unix_sockets: layers.isolates_named_sockets(policy.has_network),
        })
    }

    /// Prepares a sandbox that only drops capabilities and applies [`Policy::is_unprivileged`].
    #[must_use]
    pub fn unprivileged_only(working_dir: &Path, is_traced: bool) -> Self {
        Self {
            namespaces: None,
            working_dir: path_to_cstring(working_dir),
            limits: None,
            user: (!is_traced).then(UserNamespace::new),
            ruleset: None,
            filters: Vec::new(),
            allows_unix_sockets: true,
            tmp_entries: None,
        }
    }

    /// Configures `command` to run with access to `view` only, but able to create sandboxes.
    ///
    /// It therefore keeps its capabilities, its network and all system calls. With namespaces, it
    /// has a parent as in [`Self::wrap_command`], and none of its descendants outlives that parent.
    ///
    /// # Errors
    /// Fails if the kernel rejects the ruleset, or the current directory is unknown.
    pub fn wrap_supervisor(
        command: &mut Command,
        mut view: View,
        layers: Layers,
    ) -> io::Result<()> {
        let working_dir = std::env::current_dir()?;
        view.traversed_dirs
            .extend(working_dir.ancestors().map(Path::to_owned));
        let working_dir = path_to_cstring(&working_dir);

        let mounts = layers
            .namespaces
            .then(|| mounts::MountPlan::for_supervisor(&view));
        let namespaces = namespaces::Namespaces::new(true);
        let ruleset = ruleset::Ruleset::for_supervisor(&view, layers).map_err(io::Error::other)?;
        let enter = move || {
            if let Some(mounts) = &mounts {
                // SAFETY: this runs in a forked child, which then only confines itself and execs.
                unsafe { namespaces.enter_as_child() }?;
                mounts.apply()?;
                sys::chdir(&working_dir)?;
            }
            sys::set_no_new_privs()?;
            sys::set_cloexec_from(3);
            ruleset.as_ref().map_or(Ok(()), ruleset::Ruleset::apply)
        };
        // SAFETY: the closure only makes raw system calls, which are async-signal-safe.
        unsafe { command.pre_exec(enter) };
        Ok(())
    }

    /// Returns whether the file system view is enforced.
    #[must_use]
    pub fn confines_files(&self) -> bool {
        self.namespaces.is_some() || self.ruleset.is_some()
    }

    /// Returns whether the program may use Unix sockets freely. If not, a tracer must check their
    /// addresses, because they could reach the host's services.
    #[must_use]
    pub fn allows_unix_sockets(&self) -> bool {
        self.allows_unix_sockets
    }

    /// If the sandbox denies `/tmp` instead of mounting a private one, returns the entries of it
    /// that the program needs. A tracer can redirect all others.
    #[must_use]
    pub fn tmp_entries(&self) -> Option<&[PathBuf]> {
        self.tmp_entries.as_deref()
    }

    /// Configures `command` to run in the sandbox. With namespaces, the spawned process stays
    /// outside the PID namespace as the program's parent. It shares the program's process group and
    /// mirrors its exit status.
    pub fn wrap_command(self, command: &mut Command) {
        let enter = move || {
            if let Some((namespaces, _)) = &self.namespaces {
                // SAFETY: this runs in a forked child, which then only confines itself and execs.
                unsafe { namespaces.enter_as_child() }?;
            }
            self.confine()
        };
        // SAFETY: the closure only makes raw system calls, which are async-signal-safe.
        unsafe { command.pre_exec(enter) };
    }

    /// Forks a direct child of this process into the namespaces, as a tracer requires. The child
    /// must then call [`Self::confine`].
    ///
    /// # Errors
    /// Fails if a process or namespace cannot be created.
    ///
    /// # Safety
    /// The child may only make raw system calls until it execs or exits.
    pub unsafe fn fork(sandbox: Option<&Self>) -> io::Result<ForkResult> {
        match sandbox.and_then(|sandbox| sandbox.namespaces.as_ref()) {
            // SAFETY: our caller guarantees that the child makes only raw system calls until it
            // execs or exits.
            Some((namespaces, _)) => unsafe { namespaces.fork() },
            // SAFETY: `flags` is 0, and our caller guarantees that the child makes only raw system
            // calls until it execs or exits.
            None => Ok(match unsafe { sys::fork(0) }? {
                0 => ForkResult::Child,
                child => ForkResult::Parent { child, init: None },
            }),
        }
    }

    /// Irreversibly confines the child created by [`Self::fork`].
    ///
    /// # Errors
    /// Returns the first system call error. The caller must not exec the program after an error.
    pub fn confine(&self) -> io::Result<()> {
        if let Some(limits) = &self.limits {
            limits.apply()?;
        }
        let user = (self.user.as_ref()).map(|user| (user, UserNamespace::open_proc_dir()));
        if let Some((_, mounts)) = &self.namespaces {
            mounts.apply()?;
        }
        sys::chdir(&self.working_dir)?;
        if let Some((user, Ok(proc_dir))) = user {
            // Most servers also run as root, and the others report the problem themselves.
            let _ = user.enter(&proc_dir);
        }
        limits::drop_privileges()?;
        if let Some(ruleset) = &self.ruleset {
            ruleset.apply()?;
        }
        self.filters
            .iter()
            .try_for_each(|program| filter::apply(program))
    }
}

impl Layers {
    /// Detects the available layers by testing them in a child process. The result is cached.
    pub fn probe() -> Self {
        static DETECTED: OnceLock<Layers> = OnceLock::new();
        *DETECTED.get_or_init(|| {
            let version = sys::landlock_abi().ok();
            // ABI version 1 forbids moving files between directories, which breaks correct
            // programs.
            let landlock = version
                .filter(|version| *version >= LANDLOCK_ABI_REFER)
                .unwrap_or(0);
            let candidates =
                [(true, true), (false, true), (false, false)].map(|(namespaces, seccomp)| Self {
                    namespaces,
                    landlock_abi: landlock,
                    seccomp,
                    has_namespaced_pid_max: namespaces && kernel_version() >= vec![6, 14],
                });
            candidates
                .into_iter()
                .find(|layers| layers.is_usable())
                .unwrap_or_default()
        })
    }

    /// Returns whether a child process can confine itself with these layers.
    fn is_usable(self) -> bool {
        let policy = Policy {
            view: View::default(),
            working_dir: "/".into(),
            has_network: false,
            is_traced: false,
            has_plain_files: false,
            is_unprivileged: false,
            max_memory_bytes: u64::MAX,
        };
        Sandbox::new(&policy, self).is_ok_and(|sandbox| {
            // SAFETY: the child only makes raw system calls to confine itself, then exits.
            match unsafe { Sandbox::fork(Some(&sandbox)) } {
                Ok(ForkResult::Child) => sys::exit(sandbox.confine().is_err().into()),
                Ok(ForkResult::Parent { child, init: _kept }) => sys::wait(child, 0) == 0,
                Err(_) => false,
            }
        })
    }
}

fn kernel_version() -> Vec<u32> {
    let release = std::fs::read_to_string("/proc/sys/kernel/osrelease").unwrap_or_default();
    release
        .split(['.', '-'])
        .map_while(|part| part.parse().ok())
        .collect()
}

/// Converts a path to a C string. A path with a NUL byte becomes the equally invalid empty path.
pub(crate) fn path_to_cstring(path: &Path) -> CString {
    CString::new(path.as_os_str().as_bytes()).unwrap_or_default()
}

/// Writes to an existing kernel file, such as one in `/proc`, without allocating.
pub(crate) fn write_kernel_file(path: &CStr, contents: &[u8]) -> io::Result<()> {
    sys::write(sys::open(path, libc::O_WRONLY)?.as_fd(), contents)
}
