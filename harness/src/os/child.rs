//! Preparation of a new process between fork and exec.
#![expect(
    unsafe_code,
    reason = "code that runs between fork and exec cannot be safe Rust"
)]

use std::io;
use std::os::unix::process::CommandExt;
use std::process::Command;

use nix::sys::signal::{SigHandler, Signal, signal};
use nix::unistd::{Pid, getpid, getppid, setsid};

/// Signals that are reset to their default action, because a child inherits ignored signals (for
/// example under `nohup`).
const SIGNALS_TO_RESET: [Signal; 6] = [
    Signal::SIGHUP,
    Signal::SIGINT,
    Signal::SIGQUIT,
    Signal::SIGTERM,
    Signal::SIGPIPE,
    Signal::SIGCHLD,
];

/// Configures `command` to start in a new session with default signal dispositions.
///
/// On Linux, the child is also killed when the spawning thread exits, so spawn it from a thread
/// that lives as long as the run.
pub(crate) fn configure_pre_exec(command: &mut Command) {
    let harness = getpid();
    // SAFETY: `set_up_child` only makes async-signal-safe system calls (setsid, sigaction, prctl,
    // getppid). It takes no locks and does not allocate, even on errors.
    unsafe {
        command.pre_exec(move || set_up_child(harness));
    }
}

fn set_up_child(harness: Pid) -> io::Result<()> {
    setsid()?;
    for number in SIGNALS_TO_RESET {
        // SAFETY: `SIG_DFL` installs no handler, so no user code runs in signal context.
        unsafe { signal(number, SigHandler::SigDfl) }?;
    }

    super::kill_on_parent_death()?;
    // The harness may have died before the parent-death signal was set.
    if getppid() == harness {
        Ok(())
    } else {
        Err(nix::errno::Errno::ESRCH.into())
    }
}
