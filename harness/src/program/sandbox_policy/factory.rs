//! Creates the sandbox of each node.

use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::{fs, io};

use nix::unistd::Pid;
use sandbox::{Access, Policy, Sandbox, View};
use workloads::event::{ResourceLimit, StartError};

use super::host_user::HostUser;
use super::shadow_memory::has_shadow_memory;
use super::{disk_limit_bytes, file_modes, files, host_user, is_within, memory_limit_bytes};
use crate::os;
use crate::program::{Grant, Program, Settings};

/// A factory for the sandboxes of the nodes of one program.
pub(crate) struct SandboxFactory {
    pub(crate) program: Program,
    pub(crate) settings: Settings,
    /// The file system view that all nodes share, or `None` if the sandbox is disabled.
    view: Option<View>,
    is_traced: bool,
    /// The sockets of the tracer.
    hubs: Vec<PathBuf>,
    /// Whether a sanitizer reserves more memory than any limit of the kernel would allow.
    has_shadow_memory: bool,
}

impl SandboxFactory {
    /// Creates a factory for a program whose paths are absolute. The log directory `nodes_dir` and
    /// the run directory that contains it are hidden.
    pub(crate) fn new(program: &Program, nodes_dir: &Path, settings: &Settings) -> Self {
        let view = settings
            .layers
            .map(|_| files::build_view(program, nodes_dir, settings));

        Self {
            view,
            settings: settings.clone(),
            program: program.clone(),
            is_traced: false,
            hubs: Vec::new(),
            // A test command may start any executable.
            has_shadow_memory: program.is_test_command || has_shadow_memory(&program.bin),
        }
    }

    /// Returns a factory for each of `programs`. Consecutive equal programs share one.
    pub(crate) fn per_node(
        programs: &[Program],
        create: impl Fn(&Program) -> Self,
    ) -> Vec<Arc<Self>> {
        let mut factories = Vec::new();
        for group in programs.chunk_by(PartialEq::eq) {
            let factory = Arc::new(create(&group[0]));
            factories.extend(std::iter::repeat_n(factory, group.len()));
        }
        factories
    }

    /// Configures the sandboxes for use under the tracer, and exposes its `/proc` stubs in
    /// `stubs_dir` and the `hubs` that connect sockets to it.
    pub(crate) fn with_tracer(mut self, stubs_dir: Option<&Path>, hubs: &[PathBuf]) -> Self {
        if let Some(view) = &mut self.view {
            view.set_access(Access::Read, stubs_dir);
            view.set_access(Access::Device, hubs);
        }
        self.hubs = hubs.to_vec();
        self.is_traced = true;
        self
    }

    /// Returns a factory with the same view of the files, but with neither a tracer nor a network.
    pub(crate) fn for_debugger(&self) -> Self {
        Self {
            is_traced: false,
            program: Program {
                is_offline: true,
                ..self.program.clone()
            },
            view: self.view.clone(),
            settings: self.settings.clone(),
            hubs: Vec::new(),
            ..*self
        }
    }

    /// Returns the memory limit if the kernel does not enforce it, and one of `pids` exceeds it.
    pub(crate) fn exceeded_memory_limit(&self, pids: &[Pid]) -> Option<ResourceLimit> {
        if !self.has_shadow_memory || self.view.is_none() {
            return None;
        }

        let limit = memory_limit_bytes(&self.settings);
        let is_exceeded = pids.iter().any(|pid| os::resident_bytes(*pid) > limit);
        is_exceeded.then_some(ResourceLimit::Memory(limit))
    }

    /// Returns whether the program may read the file at a canonical path.
    pub(crate) fn can_read(&self, path: &Path) -> bool {
        self.view
            .as_ref()
            .is_none_or(|view| matches!(view.access(path), Access::Read | Access::Write))
    }

    /// Returns the view of the files, without the program's own directories.
    pub(crate) fn view(&self) -> Option<&View> {
        self.view.as_ref()
    }

    /// Creates the sandbox of the node that owns `node_dir`. Returns `None` if the sandbox is
    /// disabled and the program is not unprivileged.
    ///
    /// Builds and cluster programs can also write to their source directory. In real time, they
    /// can use the network of the host, unless they are offline.
    ///
    /// # Errors
    ///
    /// Fails if the source directory is a symlink that leaves the program's folder, or if the
    /// sandbox cannot be set up.
    pub(crate) fn create(&self, node_dir: &Path) -> io::Result<Option<Sandbox>> {
        let Program { dir, folder, .. } = &self.program;
        let is_unprivileged = self.program.is_unprivileged;
        let directory = dir.as_deref().unwrap_or(node_dir).to_owned();

        let Some(layers) = self.settings.layers else {
            return Ok(self.without_isolation(&directory));
        };
        let Some(mut view) = self.view.clone() else {
            return Ok(self.without_isolation(&directory));
        };

        if let Some(dir) = dir
            && let Some(folder) = folder
            && !is_within(dir, folder)
        {
            return Err(io::Error::other(StartError::DirectoryOutside));
        }

        view.set_access(Access::Write, [node_dir]);
        for path in dir
            .as_deref()
            .into_iter()
            .chain(self.program.writable_sources())
        {
            match folder {
                Some(folder) => view.set_writable_within(path, folder),
                None => view.set_access(Access::Write, [path]),
            }
        }
        if let Some(private_dir) = &self.program.private_dir {
            view.set_access(Access::Write, [private_dir]);
            for dir in self.program.provided_dirs() {
                view.disable_links_below(dir);
            }
        }

        file_modes::open_builds(&view, &self.settings)?;
        self.hand_over_files(node_dir)?;

        let policy = Policy {
            view,
            working_dir: directory,
            has_network: dir.is_some() && !self.is_traced && !self.program.is_offline,
            has_shared_memory: self.has_shared_memory(),
            is_traced: self.is_traced,
            is_unprivileged,
            host_user: self.settings.host_user().map(HostUser::ids),
            obeys_modes: self.obeys_modes(),
            has_plain_files: self.settings.trust().is_graded(),
            max_file_bytes: disk_limit_bytes(&self.settings),
            max_memory_bytes: if self.has_shadow_memory {
                u64::MAX
            } else {
                memory_limit_bytes(&self.settings)
            },
        };
        Sandbox::new(&policy, layers).map(Some)
    }

    /// Returns whether the program may use the host's `/dev/shm`, which POSIX semaphores need. A
    /// tracer gives each node a private one instead, and the build of a submission does without.
    fn has_shared_memory(&self) -> bool {
        let is_confined_build = self.program.is_build && self.settings.host_user().is_some();
        !self.is_traced && !is_confined_build
    }

    /// Returns whether the modes of files must restrict the program, although the harness is root.
    fn obeys_modes(&self) -> bool {
        if self.settings.host_user().is_none() {
            return self.is_traced && self.tests_own_project();
        }
        // Only their modes protect the files of other programs in `/dev/shm`.
        self.has_shared_memory() || self.settings.obeys_modes
    }

    /// Returns whether the program is the test command of a project that the current user owns. It
    /// then needs no privilege, and tests of permissions expect none from the user that they see.
    fn tests_own_project(&self) -> bool {
        let is_own = |file: fs::Metadata| file.uid() == nix::unistd::geteuid().as_raw();
        self.program.grants.iter().any(|grant| match grant {
            Grant::Original(project) => project.metadata().is_ok_and(is_own),
            _ => false,
        })
    }

    /// Resolves all but the last part of `path`. Fails if that leaves the program's folder, in
    /// which a running program may exchange a directory with a link.
    fn resolve_parent(&self, path: &Path) -> io::Result<PathBuf> {
        let resolved = match path.parent().zip(path.file_name()) {
            Some((parent, name)) => parent.canonicalize()?.join(name),
            None => path.canonicalize()?,
        };
        if let Some(folder) = &self.program.folder
            && path.starts_with(folder)
            && !resolved.starts_with(folder.canonicalize()?)
        {
            return Err(io::Error::other(StartError::DirectoryOutside));
        }
        Ok(resolved)
    }

    /// If the program runs as another user, gives that user what it may write.
    fn hand_over_files(&self, node_dir: &Path) -> io::Result<()> {
        let Some(user) = host_user::id(&self.settings) else {
            return Ok(());
        };
        let program = &self.program;
        let mut writable = vec![node_dir];
        writable.extend(program.writable_sources());
        writable.extend(program.private_dir.as_deref());
        writable.extend(self.hubs.iter().map(PathBuf::as_path));
        let mut readable = Vec::from_iter(program.folder.as_deref());
        if program.folder.is_none() {
            readable.push(&program.bin);
        }
        for grant in &program.grants {
            match grant {
                Grant::Write(dir) => writable.push(dir),
                Grant::Hidden(_) => {}
                other => readable.push(other.path()),
            }
        }

        for path in &writable {
            sandbox::transfer_files(&self.resolve_parent(path)?, 0, user)?;
        }
        for path in writable.iter().chain(&readable) {
            file_modes::check_access(path, &self.settings).map_err(io::Error::other)?;
        }
        Ok(())
    }

    /// Returns the sandbox that an unprivileged program needs even with `--sandbox off`.
    fn without_isolation(&self, working_dir: &Path) -> Option<Sandbox> {
        self.program
            .is_unprivileged
            .then(|| Sandbox::unprivileged_only(working_dir, self.is_traced))
    }
}
