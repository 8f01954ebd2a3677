//! Records the failures that end a run, and decides whether the machine or a program caused them.

use std::cell::OnceCell;
use std::collections::BTreeSet;
use std::io;

use nix::sys::resource::{Resource, getrlimit};

use super::state::Process;
use crate::command::ExitStatus;
use crate::failure::{Failure, HostFault, ProgramFault};
use crate::model::signals::signal_bit;
use crate::sys::fd::PIPE_BYTES;
use crate::sys::launch::OPEN_FILES;

/// A run that has created fewer threads than this cannot have reached the sandbox's limit.
const FEW_THREADS: u64 = 1024;

/// The first failure of a run, and the failures that programs have asked the kernel for. Those look
/// like failures of the machine.
#[derive(Default)]
pub(crate) struct Failures {
    first: OnceCell<Failure>,
    /// The set of signals that the kernel may send, as with `PR_SET_PDEATHSIG` or `RLIMIT_CPU`.
    requested_signals: u64,
    /// Whether a program has set `RLIMIT_NPROC`.
    are_forks_limited: bool,
    /// Whether a program has set `RLIMIT_SIGPENDING`.
    are_signals_limited: bool,
    /// Whether a program has set `RLIMIT_FSIZE`.
    pub(super) is_file_size_limited: bool,
    /// The device and the inode of each pipe on which a program has used `F_SETPIPE_SZ`.
    pub(super) resized_pipes: BTreeSet<(u64, u64)>,
}

impl Failures {
    pub(super) fn first(&self) -> Option<Failure> {
        self.first.get().copied()
    }

    /// Records that a program has asked the kernel to send `signal` at a later event.
    pub(super) fn on_signal_requested(&mut self, signal: i32) {
        self.requested_signals |= signal_bit(signal);
    }

    /// Records that a program has set the limit of `resource`.
    pub(super) fn on_limit_set(&mut self, resource: u32) {
        if matches!(resource, libc::RLIMIT_CPU | libc::RLIMIT_RTTIME) {
            self.on_signal_requested(libc::SIGKILL);
        }
        self.are_forks_limited |= resource == libc::RLIMIT_NPROC;
        self.are_signals_limited |= resource == libc::RLIMIT_SIGPENDING;
        self.is_file_size_limited |= resource == libc::RLIMIT_FSIZE;
    }

    /// Records a failure, unless there was an earlier one.
    pub(super) fn record(&self, failure: impl Into<Failure>) {
        self.first.get_or_init(|| failure.into());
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
                self.record(ProgramFault::TooManyDescriptors);
            }
            libc::EFBIG => self.record(ProgramFault::FileTooLarge),
            _ => self.record(HostFault::Tracer(errno)),
        }
        errno
    }

    /// Records a failure of the machine if a new pipe is smaller than usual.
    pub(super) fn check_pipe_capacity(&self, bytes: Option<u64>) {
        if bytes.is_some_and(|bytes| bytes < PIPE_BYTES) {
            self.record(HostFault::PipeQuota);
        }
    }

    /// Handles a `fork` or `clone` that failed with `EAGAIN`.
    pub(super) fn on_fork_refused(&self, threads_created: u64) {
        if threads_created < FEW_THREADS && !self.are_forks_limited {
            self.record(HostFault::OutOfProcesses);
        }
    }

    /// Handles a signal that could not be queued. Without a user namespace, the pending signals of
    /// all programs of a user count towards the limit of each.
    pub(super) fn on_signal_refused(&self) {
        if !self.are_signals_limited {
            self.record(HostFault::UserQuota("`ulimit -i`"));
        }
    }

    /// Records a failure of the machine if nothing in the run explains the exit of a process.
    pub(super) fn check_exit(&self, process: &Process, exit: ExitStatus) {
        if exit == ExitStatus::Signal(libc::SIGKILL) && !self.is_explained(process, libc::SIGKILL) {
            self.record(HostFault::OutsideKill);
        }
    }

    /// Records a failure of the machine if nothing in the run explains a signal that affects
    /// `process`. `code` is its `si_code`.
    ///
    /// The sender's ID in the signal cannot tell. A program can forge it, and in a PID namespace
    /// it is 0 for the tracer as well as for any other process outside.
    pub(super) fn check_signal(&self, process: &Process, signal: i32, code: i32) {
        // The kernel sends these two in the name of a process whose write has failed.
        let is_from_kill =
            code == libc::SI_USER && !matches!(signal, libc::SIGPIPE | libc::SIGXFSZ);
        if is_from_kill && !self.is_explained(process, signal) {
            self.record(HostFault::OutsideSignal(signal));
        }
    }

    fn is_explained(&self, process: &Process, signal: i32) -> bool {
        (process.expected_signals | self.requested_signals) & signal_bit(signal) != 0
    }
}
