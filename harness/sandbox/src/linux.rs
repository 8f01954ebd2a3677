//! The Linux sandbox. Combines the layers and probes which of them work.

use std::ffi::{CStr, CString};
use std::io;
use std::os::fd::{AsFd, AsRawFd, BorrowedFd};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::OnceLock;

use crate::layers::LANDLOCK_ABI_REFER;
use crate::user::{NOBODY, UserNamespace};
use crate::{
    ForkResult, HostIds, Layers, Policy, View, filter, limits, lookup, mounts, namespaces, ruleset,
    sys,
};

/// Whether this platform supports sandboxing. [`Layers::probe`] detects the available layers.
pub const IS_SUPPORTED: bool = true;

/// The precomputed state that a process needs to confine itself.
#[derive(Debug)]
pub struct Sandbox {
    namespaces: Option<namespaces::Namespaces>,
    /// Present exactly if `namespaces` is.
    mounts: Option<mounts::MountPlan>,
    working_dir: CString,
    limits: Option<limits::ResourceLimits>,
    user: Option<UserNamespace>,
    host_user: Option<HostIds>,
    /// Whether the program may use any file of its view, such as a toolchain in `/root`.
    ignores_modes: bool,
    ruleset: Option<ruleset::Ruleset>,
    filters: Vec<seccompiler::BpfProgram>,
    allows_unix_sockets: bool,
    tmp_entries: Option<Vec<PathBuf>>,
}

impl Sandbox {
    /// Prepares a sandbox that enforces `policy` with the given layers.
    ///
    /// # Errors
    /// Fails if the kernel rejects the ruleset, seccompiler does not support the architecture, or
    /// a failed [`lookup`] may have left the view incomplete.
    pub fn new(policy: &Policy, layers: Layers) -> io::Result<Self> {
        let needs_user_namespace = policy.is_unprivileged
            && policy.host_user.is_none()
            && !policy.is_traced
            && (crate::is_root() || !layers.namespaces);
        let is_restricted = layers.landlock_abi > 0 || policy.host_user.is_some();
        let denies_tmp = !layers.namespaces && is_restricted;

        let sandbox = Self {
            namespaces: layers
                .namespaces
                .then(|| namespaces::Namespaces::new(policy.has_network)),
            mounts: layers
                .namespaces
                .then(|| mounts::MountPlan::for_program(&policy.view, layers)),
            working_dir: path_to_cstring(&policy.working_dir),
            limits: Some(limits::ResourceLimits::new(policy, layers)),
            user: needs_user_namespace.then(UserNamespace::new),
            host_user: policy.host_user,
            ignores_modes: !policy.obeys_modes
                && (policy.host_user.is_none() || layers.isolates_files()),
            ruleset: ruleset::Ruleset::for_program(policy, layers).map_err(io::Error::other)?,
            filters: filter::build_filters(policy, layers).map_err(io::Error::other)?,
            tmp_entries: denies_tmp.then(|| policy.view.tmp_entries()),
            allows_unix_sockets: layers.isolates_named_sockets(policy.has_network),
        };
        lookup::check()?;
        Ok(sandbox)
    }

    /// Prepares a sandbox that only drops capabilities and applies [`Policy::is_unprivileged`].
    #[must_use]
    pub fn unprivileged_only(working_dir: &Path, is_traced: bool) -> Self {
        Self {
            namespaces: None,
            mounts: None,
            working_dir: path_to_cstring(working_dir),
            limits: None,
            user: (!is_traced).then(UserNamespace::new),
            host_user: None,
            ignores_modes: true,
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
    /// Fails like [`Self::new`], or if the current directory is unknown.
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
        lookup::check()?;

        let enter = move || {
            if let Some(mounts) = &mounts {
                // SAFETY: this runs in a forked child, which then only confines itself and execs.
                unsafe { namespaces.enter_as_child() }?;
                mounts.apply()?;
                sys::chdir(&working_dir)?;
            }
            sys::set_no_new_privs()?;
            sys::set_cloexec_from(3);
            if let Some(ruleset) = &ruleset {
                ruleset.apply()?;
            }
            Ok(())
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

    /// If the sandbox denies [`crate::TMP_DIRS`] instead of mounting private ones, returns their
    /// entries that the program needs. A tracer can redirect all others.
    #[must_use]
    pub fn tmp_entries(&self) -> Option<&[PathBuf]> {
        self.tmp_entries.as_deref()
    }

    /// Configures `command` to run in the sandbox. With namespaces, the spawned process stays
    /// outside the PID namespace as the program's parent. It shares the program's process group and
    /// mirrors its exit status.
    pub fn wrap_command(self, command: &mut Command) {
        let enter = move || {
            if let Some(namespaces) = &self.namespaces {
                // SAFETY: this runs in a forked child, which then only confines itself and execs.
                unsafe { namespaces.enter_as_child() }?;
            }
            if let Some(ids) = self.host_user {
                sys::set_owner_of_pipes(ids.user)?;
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
    /// The child may only make raw system calls until it execs or exits. It must not use or drop
    /// any descriptors but `kept_fds` and the standard streams.
    pub unsafe fn fork(
        sandbox: Option<&Self>,
        kept_fds: &[BorrowedFd<'_>],
    ) -> io::Result<ForkResult> {
        if let Some(sandbox) = sandbox
            && let Some(namespaces) = &sandbox.namespaces
        {
            let mut raw_fds: Vec<_> = kept_fds.iter().map(AsRawFd::as_raw_fd).collect();
            raw_fds.extend(sandbox.ruleset.as_ref().map(AsRawFd::as_raw_fd));

            // SAFETY: our caller guarantees that the child makes only raw system calls until it
            // execs or exits, and uses no other descriptors.
            return unsafe { namespaces.fork(raw_fds) };
        }

        // SAFETY: `flags` is 0, and our caller guarantees that the child makes only raw system
        // calls until it execs or exits.
        match unsafe { sys::fork(0) }? {
            0 => Ok(ForkResult::Child),
            child => Ok(ForkResult::Parent { child, init: None }),
        }
    }

    /// Irreversibly confines the child created by [`Self::fork`].
    ///
    /// # Errors
    /// Returns the first system call error. The caller must not exec the program after an error.
    pub fn confine(&self) -> io::Result<()> {
        if self.limits.is_some() {
            limits::raise_oom_score();
        }

        let proc_dir = self.user.is_some().then(UserNamespace::open_proc_dir);
        if let Some(mounts) = &self.mounts {
            mounts.apply()?;
        }

        sys::chdir(&self.working_dir)?;
        if let Some(user) = &self.user
            && let Some(Ok(proc_dir)) = proc_dir
        {
            // Most servers also run as root, and the others report the problem themselves.
            let _ = user.enter(&proc_dir);
        }

        limits::drop_privileges(self.host_user, self.ignores_modes)?;
        if let Some(ruleset) = &self.ruleset {
            ruleset.apply()?;
        }
        if let Some(limits) = &self.limits {
            limits.apply()?;
        }
        for program in &self.filters {
            filter::apply(program)?;
        }
        Ok(())
    }
}

impl Layers {
    /// Detects the available layers by testing them in a child process. The result is cached.
    pub fn probe() -> Self {
        static DETECTED: OnceLock<Layers> = OnceLock::new();
        *DETECTED.get_or_init(Self::detect)
    }

    /// Returns the strongest combination of layers that works.
    fn detect() -> Self {
        // ABI version 1 forbids moving files between directories, which breaks correct programs.
        let landlock_abi = match sys::landlock_abi() {
            Ok(version) if version >= LANDLOCK_ABI_REFER => version,
            _ => 0,
        };

        let landlock_only = Self {
            landlock_abi,
            ..Self::default()
        };
        let with_seccomp = Self {
            seccomp: true,
            ..landlock_only
        };
        let with_namespaces = Self {
            namespaces: true,
            has_namespaced_pid_max: kernel_version() >= vec![6, 14],
            ..with_seccomp
        };

        // Try twice, so that a momentary lack of resources does not weaken the sandbox.
        let is_usable = |layers: &Self| (0..2).any(|_| layers.is_usable());
        let layers = [with_namespaces, with_seccomp, landlock_only]
            .into_iter()
            .find(is_usable)
            .unwrap_or_default();

        let with_user = Self {
            can_change_user: true,
            ..layers
        };
        let needs_user = !layers.namespaces && crate::is_root() && limits::can_supervise_users();
        if needs_user && is_usable(&with_user) {
            with_user
        } else {
            layers
        }
    }

    /// Returns whether a child process can confine itself with these layers.
    fn is_usable(self) -> bool {
        let policy = Policy {
            view: View::default(),
            working_dir: "/".into(),
            has_network: false,
            has_shared_memory: false,
            is_traced: false,
            obeys_modes: false,
            has_plain_files: false,
            is_unprivileged: false,
            host_user: self.can_change_user.then_some(HostIds {
                user: NOBODY,
                group: NOBODY,
            }),
            max_memory_bytes: u64::MAX,
            max_file_bytes: 0,
        };
        let Ok(sandbox) = Sandbox::new(&policy, self) else {
            return false;
        };

        // SAFETY: the child only makes raw system calls to confine itself, then exits.
        match unsafe { Sandbox::fork(Some(&sandbox), &[]) } {
            Ok(ForkResult::Child) => match sandbox.confine() {
                Ok(()) => sys::exit(0),
                Err(_) => sys::exit(1),
            },
            Ok(ForkResult::Parent { child, init }) => {
                let status = sys::wait(child, 0);
                drop(init);
                status == 0
            }
            Err(_) => false,
        }
    }
}

pub(crate) fn kernel_version() -> Vec<u32> {
    let path = Path::new("/proc/sys/kernel/osrelease");
    let release = lookup::ok(path, std::fs::read_to_string(path)).unwrap_or_default();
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
