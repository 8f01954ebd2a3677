//! Records the failures that end a run, and decides whether the machine or a program caused them.

use std::io;

use nix::sys::resource::{Resource, getrlimit};

use super::World;
use super::state::{ProcessId, ThreadState};
use crate::arch;
use crate::command::ExitStatus;
use crate::failure::{Failure, HostFault, ProgramFault};
use crate::sys::launch::OPEN_FILES;
use crate::sys::trace;

/// A run that has created fewer threads than this cannot have reached the sandbox's limit.
const FEW_THREADS: u64 = 1024;

/// The failures that programs have asked the kernel for. They look like those of the machine.
#[derive(Debug, Default)]
pub(super) struct RequestedFailures {
    /// Whether the kernel may send `SIGKILL`, as with `PR_SET_PDEATHSIG` or `RLIMIT_CPU`.
    pub(super) sigkill: bool,
    /// Whether a program has set `RLIMIT_NPROC`.
    pub(super) fork: bool,
}

impl World {
    /// Returns the first failure of the run. Check it after each [`World::run`], and again after
    /// killing the nodes, because the death of a blocked process may go unnoticed until then.
    #[must_use]
    pub fn failure(&self) -> Option<Failure> {
        self.failure.get().copied()
    }

    /// Records a failure, unless there was an earlier one.
    pub(super) fn record_failure(&self, failure: impl Into<Failure>) {
        self.failure.get_or_init(|| failure.into());
    }

    /// Converts the result of one of the tracer's own system calls to an `Option`. Records the
    /// error if it indicates an exhausted resource.
    pub(crate) fn check_resources<T>(&self, result: io::Result<T>) -> Option<T> {
        use libc::{EDQUOT, EFBIG, EMFILE, ENFILE, ENOMEM, ENOSPC};

        if let Err(error) = &result
            && let Some(EMFILE | ENFILE | ENOMEM | ENOSPC | EDQUOT | EFBIG) = error.raw_os_error()
        {
            self.fail_run(error);
        }
        result.ok()
    }

    /// Records an error after which the tracer cannot simulate the run, and returns its errno.
    pub(crate) fn fail_run(&self, error: &io::Error) -> i32 {
        let errno = error.raw_os_error().unwrap_or(libc::ENAMETOOLONG);
        let (max_descriptors, _) = getrlimit(Resource::RLIMIT_NOFILE).unwrap_or_default();
        match errno {
            libc::EMFILE if max_descriptors >= OPEN_FILES => {
                self.record_failure(ProgramFault::TooManyDescriptors);
            }
            libc::EFBIG => self.record_failure(ProgramFault::FileTooLarge),
            _ => self.record_failure(HostFault::Tracer(errno)),
        }
        errno
    }

    /// Handles a `fork` or `clone` that failed with `EAGAIN`.
    pub(super) fn on_fork_refused(&self) {
        if self.stats.threads < FEW_THREADS && !self.requested_failures.fork {
            self.record_failure(HostFault::OutOfProcesses);
        }
    }

    /// Records a failure of the machine if nothing in the run explains the exit of a process.
    pub(super) fn check_exit(&self, id: ProcessId, exit: ExitStatus) {
        let is_explained = self.processes[&id].expects_sigkill || self.requested_failures.sigkill;
        if exit == ExitStatus::Signal(libc::SIGKILL) && !is_explained {
            self.record_failure(HostFault::OutsideKill);
        }
    }

    /// Kills a process that the tracer can no longer control, and ends the run.
    pub(super) fn abandon(&mut self, id: ProcessId, reason: &str) {
        if !self.is_dying(id) {
            tracing::debug!(
                pid = self.processes[&id].tid,
                reason,
                "abandoning a process"
            );
            self.record_failure(ProgramFault::Uncontrollable);
        }
        self.send_sigkill(id);
    }

    /// Kills a process without reaping it.
    pub(super) fn send_sigkill(&mut self, id: ProcessId) {
        let was_dying = self.is_dying(id);
        let process = self.process_mut(id);
        process.expects_sigkill |= !was_dying;

        // The ID of a reaped process may already belong to another one.
        if process.reaped_status.is_none() {
            trace::kill(process.tid, libc::SIGKILL);
        }
    }

    /// Returns whether a process has already been killed. Only that makes a thread leave its stop.
    fn is_dying(&self, id: ProcessId) -> bool {
        let process = &self.processes[&id];
        let has_left_stop = |id| {
            let thread = self.thread(id);
            thread.state != ThreadState::Running && arch::get_registers(thread.tid).is_none()
        };
        process.reaped_status.is_some() || process.threads.iter().copied().all(has_left_stop)
    }
}
