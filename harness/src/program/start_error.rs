//! Determines why a program could not be started.

use std::io;

use nix::libc::{
    E2BIG, EACCES, EIO, EISDIR, ELOOP, ENAMETOOLONG, ENOENT, ENOEXEC, ENOTDIR, ETXTBSY,
};
use workloads::event::StartError;

use super::Program;
use crate::program::Settings;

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
    pub(crate) fn diagnose(&self, error: &io::Error, settings: &Settings) -> StartError {
        if let Some(inner) = error.get_ref()
            && let Some(start_error) = inner.downcast_ref::<StartError>()
        {
            return start_error.clone();
        }

        let reason = error.to_string();
        if let Some(errno) = error.raw_os_error()
            && !PROGRAM_ERRNOS.contains(&errno)
        {
            return StartError::HostFailure { reason };
        }

        match self.validate(settings) {
            Err(start_error) => start_error,
            Ok(()) => StartError::Other {
                file: self.bin.clone(),
                reason,
            },
        }
    }
}
