//! Preparation of a new process between fork and exec.
#![expect(
    unsafe_code,
    reason = "code that runs between fork and exec cannot be safe Rust"
)]

use nix::sys::signal::{SigHandler, Signal, signal};
use nix::unistd::{Pid, getpid, getppid, setsid};
use std::io;
use std::os::unix::process::CommandExt;
use std::process::Command;

/// Signals reset to their default action, because nodes inherit ignored ones (under `nohup`, say).
const DEFAULTED: [Signal; 6] = [
    Signal::SIGHUP,
    Signal::SIGINT,
    Signal::SIGQUIT,
    Signal::SIGTERM,
    Signal::SIGPIPE,
    Signal::SIGCHLD,
];

/// Gives the process its own session and default signals. On Linux it also dies with the thread
/// that spawned it, so spawn from a thread that lives as long as the run.
pub(super) fn prepare(command: &mut Command) {
    let harness = getpid();
    // SAFETY: `set_up_child` makes system calls only (setsid, sigaction, prctl, getppid), which are
    // async-signal-safe; it takes no lock and allocates nothing, on errors neither.
    unsafe {
        command.pre_exec(move || set_up_child(harness));
    }
}

fn set_up_child(harness: Pid) -> io::Result<()> {
    setsid()?;
    for number in DEFAULTED {
        // SAFETY: the default disposition is no handler, so there is no handler to be unsound.
        unsafe { signal(number, SigHandler::SigDfl) }?;
    }
    crate::system::die_with_parent()?;
    // The harness may have died before the line above.
    if getppid() == harness {
        Ok(())
    } else {
        Err(nix::errno::Errno::ESRCH.into())
    }
}
