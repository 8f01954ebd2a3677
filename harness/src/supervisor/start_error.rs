//! Errors from starting a program, with hints for the user.

use super::program::Program;
use nix::libc::{E2BIG, EACCES, EISDIR, ELOOP, ENAMETOOLONG, ENOENT, ENOEXEC, ENOTDIR};
use std::io;
use std::path::PathBuf;

/// The `execve` errors that are caused by the program's file or arguments, and not by the host.
const PROGRAM_ERRNOS: [i32; 8] = [
    E2BIG,
    EACCES,
    EISDIR,
    ELOOP,
    ENAMETOOLONG,
    ENOENT,
    ENOEXEC,
    ENOTDIR,
];

/// The error returned when a process cannot be started.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum StartError {
    /// No such file.
    #[error("there is no file {}", file.display())]
    NotFound {
        /// The requested path.
        file: PathBuf,
        /// Files with similar names in the same directory.
        suggestions: Vec<String>,
    },
    /// A bare name found neither in `PATH` nor in the current directory.
    #[error("there is no program {name} in the directories of PATH")]
    NotInPath {
        /// The program name that was looked up.
        name: String,
    },
    /// The path is a directory.
    #[error("{} is a directory, not a program", file.display())]
    IsDirectory {
        /// The requested path.
        file: PathBuf,
    },
    /// The file does not have execute permission.
    #[error("{} is not executable", file.display())]
    NotExecutable {
        /// The requested path.
        file: PathBuf,
    },
    /// The interpreter of the script is not installed.
    #[error("the first line of {} asks for the interpreter {interpreter}, which is not installed", file.display())]
    MissingInterpreter {
        /// The script.
        file: PathBuf,
        /// The interpreter that the shebang line names.
        interpreter: String,
    },
    /// The shebang line ends with CRLF, so the CR is treated as part of the interpreter name.
    #[error("the lines of {} end as on Windows (CR LF), so its interpreter is not found", file.display())]
    CrlfLineEndings {
        /// The script.
        file: PathBuf,
    },
    /// Neither a binary for this machine nor a script with a `#!` line.
    #[error("{} is no program that this machine can run", file.display())]
    UnknownFormat {
        /// The requested path.
        file: PathBuf,
        /// The shebang line to suggest for this kind of script, if known.
        suggested_shebang: Option<&'static str>,
    },
    /// The user lacks search permission for a parent directory of the file.
    #[error("the directory {} may not be entered", directory.display())]
    PermissionDenied {
        /// The ancestor directory that lacks search permission.
        directory: PathBuf,
    },
    /// The host could not provide a process, a pipe or a sandbox. The program is not at fault.
    #[error("this machine could not start a process: {reason}")]
    HostFailure {
        /// The operating system's error message.
        reason: String,
    },
    /// Any other error.
    #[error("cannot start {}: {reason}", file.display())]
    Other {
        /// The requested path.
        file: PathBuf,
        /// The operating system's error message.
        reason: String,
    },
}

impl StartError {
    /// Returns a suggestion for fixing the error, if there is one.
    #[must_use]
    pub fn hint(&self) -> Option<String> {
        match self {
            Self::NotFound {
                suggestions: nearest,
                ..
            } if nearest.is_empty() => {
                Some("check the path; it is taken from the directory you are in".to_owned())
            }
            Self::NotFound {
                suggestions: nearest,
                ..
            } => Some(format!("did you mean {}?", nearest.join(" or "))),
            Self::NotInPath { name } => Some(format!(
                "install {name}, or give the path of a file, such as ./{name}"
            )),
            Self::IsDirectory { file } => Some(format!(
                "name the file to run, such as {}",
                file.join("node.py").display()
            )),
            Self::NotExecutable { file } => Some(format!("chmod +x {}", file.display())),
            Self::MissingInterpreter { interpreter, .. } => Some(format!(
                "check the spelling of {interpreter} in the first line, or install it"
            )),
            Self::CrlfLineEndings { file } => Some(format!("sed -i 's/\\r$//' {}", file.display())),
            Self::UnknownFormat {
                suggested_shebang: Some(line),
                ..
            } => Some(format!("the first line of the file must be: {line}")),
            Self::UnknownFormat {
                suggested_shebang: None,
                ..
            } => Some(
                "a script needs a first line such as #!/usr/bin/env python3; \
                 a compiled program must be built for this machine"
                    .to_owned(),
            ),
            Self::PermissionDenied { directory } => {
                Some(format!("chmod +x {}", directory.display()))
            }
            Self::HostFailure { .. } | Self::Other { .. } => None,
        }
    }

    /// Determines the specific cause of `error`, which the operating system returned when spawning
    /// `program`.
    pub(crate) fn diagnose(program: &Program, error: &io::Error) -> Self {
        if error
            .raw_os_error()
            .is_some_and(|errno| !PROGRAM_ERRNOS.contains(&errno))
        {
            let reason = error.to_string();
            return Self::HostFailure { reason };
        }
        let unknown = Self::Other {
            file: program.bin.clone(),
            reason: error.to_string(),
        };
        program.validate().err().unwrap_or(unknown)
    }
}
