//! Determines why a program could not be started.

use std::io;

use nix::libc::{
    E2BIG, EACCES, EIO, EISDIR, ELOOP, ENAMETOOLONG, ENOENT, ENOEXEC, ENOTDIR, ETXTBSY,
};
use workloads::event::StartError;

use super::Program;

/// The `execve` errors that are caused by the program's file or arguments, and not by the host.
const PROGRAM_ERRNOS: &[i32] = &[
    E2BIG,
    EACCES,
    EISDIR,
    ELOOP,
    ENAMETOOLONG,
    ENOENT,
    ENOEXEC,
    ENOTDIR,
    ETXTBSY,
    // The executable names a truncated or malformed file as its dynamic linker.
    EIO,
    #[cfg(target_os = "linux")]
    nix::libc::ELIBBAD,
];

impl Program {
    /// Determines the specific cause of `error`, which occurred when spawning this program.
    pub(crate) fn diagnose(&self, error: &io::Error) -> StartError {
        if let Some(known) = error.get_ref().and_then(|it| it.downcast_ref()) {
            return StartError::clone(known);
        }
        let reason = error.to_string();
        if error
            .raw_os_error()
            .is_some_and(|errno| !PROGRAM_ERRNOS.contains(&errno))
        {
            return StartError::HostFailure { reason };
        }
        let file = self.bin.clone();
        self.validate()
            .err()
            .unwrap_or(StartError::Other { file, reason })
    }
}
