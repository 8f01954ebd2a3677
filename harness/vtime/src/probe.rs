//! Probes the host's tracing capabilities by starting a trivial program.

use std::ffi::CString;
use std::sync::OnceLock;

use crate::capabilities::HostCapabilities;
use crate::command::{Command, Error, Settings};
use crate::sys::fd;
use crate::tracer::World;

/// Probes the host's tracing capabilities. The result is cached for the life of the process.
///
/// # Errors
/// [`Error::Unavailable`] when programs cannot be traced at all.
pub fn probe() -> Result<HostCapabilities, Error> {
    static CACHE: OnceLock<Result<HostCapabilities, Error>> = OnceLock::new();
    // Try twice, so that a momentary lack of resources does not switch a run to real time.
    let attempt = || probe_with_program("/bin/true");
    CACHE
        .get_or_init(|| attempt().or_else(|_| attempt()))
        .clone()
}

/// Starts the program at `path` under the tracer and returns the capabilities that worked.
pub(crate) fn probe_with_program(path: &str) -> Result<HostCapabilities, Error> {
    let mut world = World::new_unprobed(Settings::default(), 1)?;
    let program = CString::new(path).unwrap_or_default();
    let command = Command {
        args: vec![program.clone()],
        program,
        env: Vec::new(),
        directory: "/".into(),
        stderr: None,
        sandbox: None,
        root: None,
        shm_parent: None,
    };
    world.start(0, &command)?;

    let pidfd = world
        .tasks
        .processes()
        .values()
        .find_map(|process| process.pidfd.as_ref());
    Ok(HostCapabilities {
        has_pidfd_getfd: pidfd.is_some_and(|pidfd| fd::pidfd_getfd(pidfd, 0).is_ok()),
        ..world.machine.capabilities
    })
}

impl World {
    /// Creates a world for `nodes` nodes, without starting any of them.
    ///
    /// # Errors
    /// [`Error::Unavailable`] if the host does not support virtual time.
    pub fn new(settings: Settings, nodes: usize) -> Result<Self, Error> {
        let capabilities = probe()?;
        let force_injected_polls = settings.force_injected_polls;
        let mut world = Self::new_unprobed(settings, nodes)?;
        world.machine.capabilities = capabilities;
        if force_injected_polls {
            world.machine.capabilities.has_pidfd_getfd = false;
        }
        Ok(world)
    }
}
