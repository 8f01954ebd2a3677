//! The sandbox of Linux: its layers, put together and tried.

use std::ffi::{CStr, CString, OsStr};
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::Command;
use std::sync::OnceLock;

use crate::layers::MOVES;
use crate::namespaces::{exit, wait};
use crate::{Forked, Layers, Policy, View, filter, limits, mounts, namespaces, ruleset};

/// Whether this system can have a sandbox; [`Layers::probe`] says what the machine allows.
pub const EXISTS: bool = true;

/// A system call, with its error. It neither allocates nor locks.
macro_rules! call {
    ($name:ident $(, $arg:expr)*) => {
        // SAFETY: callers pass numbers, and pointers to memory that outlives the call.
        match unsafe { libc::syscall(libc::$name $(, $arg as libc::c_long)*) } {
            -1 => Err(std::io::Error::last_os_error()),
            result => Ok(result as libc::c_int),
        }
    };
}

/// Everything that one process needs to confine itself.
#[derive(Debug)]
pub struct Sandbox {
    namespaces: Option<(namespaces::Namespaces, mounts::Mounts)>,
    directory: CString,
    limits: limits::Limits,
    ruleset: Option<ruleset::Ruleset>,
    filters: Vec<seccompiler::BpfProgram>,
}

impl Sandbox {
    /// Prepares these layers.
    ///
    /// # Errors
    /// When the kernel refuses a ruleset, or seccomp does not know the processor.
    pub fn new(policy: &Policy, layers: Layers) -> io::Result<Self> {
        let namespaces = || {
            (
                namespaces::Namespaces::new(policy),
                mounts::Mounts::new(&policy.view, layers),
            )
        };
        Ok(Self {
            namespaces: layers.namespaces.then(namespaces),
            directory: c_path(&policy.directory),
            limits: limits::Limits::new(policy, layers),
            ruleset: ruleset::Ruleset::new(policy, layers).map_err(io::Error::other)?,
            filters: filter::filters(policy, layers).map_err(io::Error::other)?,
        })
    }

    /// Whether the view is enforced.
    #[must_use]
    pub fn confines_files(&self) -> bool {
        self.namespaces.is_some() || self.ruleset.is_some()
    }

    /// Returns the path of the working directory inside the sandbox, if it has its own mounts.
    #[must_use]
    pub fn mount_point(&self) -> Option<&Path> {
        let directory = Path::new(OsStr::from_bytes(self.directory.as_bytes()));
        self.namespaces.as_ref().map(|_| directory)
    }

    /// Makes a command run in the sandbox. With namespaces the spawned process stays outside: it is
    /// the program's parent, shares its process group, and ends as the program does.
    pub fn wrap(self, command: &mut Command) {
        let enter = move || {
            if let Some((namespaces, _)) = &self.namespaces {
                namespaces.enter_as_child()?;
            }
            self.confine()
        };
        // SAFETY: both functions make system calls only.
        unsafe { command.pre_exec(enter) };
    }

    /// Forks a child of this process into the namespaces, as a tracer needs it. The child goes on
    /// with [`Self::confine`].
    ///
    /// # Errors
    /// When there are no more processes or namespaces.
    ///
    /// # Safety
    /// The child may only make system calls, until it executes a program or exits.
    pub unsafe fn fork(sandbox: Option<&Self>) -> io::Result<Forked> {
        match sandbox.and_then(|sandbox| sandbox.namespaces.as_ref()) {
            Some((namespaces, _)) => namespaces.fork(),
            None => Ok(match namespaces::fork(0)? {
                0 => Forked::Child,
                child => Forked::Parent { child, init: None },
            }),
        }
    }

    /// Confines the child of [`Self::fork`], for good.
    ///
    /// # Errors
    /// That of the first system call that fails. The program must not be executed then.
    pub fn confine(&self) -> io::Result<()> {
        self.limits.apply()?;
        if let Some((_, mounts)) = &self.namespaces {
            mounts.apply()?;
        }
        call!(SYS_chdir, self.directory.as_ptr())?;
        limits::drop_privileges()?;
        if let Some(ruleset) = &self.ruleset {
            ruleset.apply()?;
        }
        self.filters.iter().try_for_each(|one| filter::apply(one))
    }
}

impl Layers {
    /// Tries them in a child; once in a process.
    pub fn probe() -> Self {
        static FOUND: OnceLock<Layers> = OnceLock::new();
        *FOUND.get_or_init(|| {
            let version = call!(SYS_landlock_create_ruleset, 0, 0, 1).ok();
            // The first version would fail right programs.
            let landlock = version.filter(|version| *version >= MOVES).unwrap_or(0);
            let candidates =
                [(true, true), (false, true), (false, false)].map(|(namespaces, seccomp)| Self {
                    namespaces,
                    landlock,
                    seccomp,
                    pid_max: namespaces && kernel_version() >= vec![6, 14],
                });
            candidates
                .into_iter()
                .find(|layers| layers.work())
                .unwrap_or_default()
        })
    }

    fn work(self) -> bool {
        let policy = Policy {
            view: View::default(),
            directory: "/".into(),
            has_network: false,
            is_traced: false,
            memory_bytes: u64::MAX,
        };
        // SAFETY: the child confines itself and exits.
        Sandbox::new(&policy, self).is_ok_and(|sandbox| {
            match unsafe { Sandbox::fork(Some(&sandbox)) } {
                Ok(Forked::Child) => exit(sandbox.confine().is_err().into()),
                Ok(Forked::Parent { child, init: _kept }) => wait(child) == 0,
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

/// A path with a zero byte names no file, and neither does the empty one.
pub(crate) fn c_path(path: &Path) -> CString {
    CString::new(path.as_os_str().as_bytes()).unwrap_or_default()
}

/// Writes a file of the kernel.
pub(crate) fn write(path: &CStr, text: &[u8]) -> io::Result<()> {
    let file = call!(SYS_openat, libc::AT_FDCWD, path.as_ptr(), libc::O_WRONLY)?;
    let written = call!(SYS_write, file, text.as_ptr(), text.len());
    call!(SYS_close, file).and(written).map(drop)
}
